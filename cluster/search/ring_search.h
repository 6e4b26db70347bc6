// RingSearch: the seam between a node and search (docs/internals/search.md). Its inputs only take
// notes. The work happens at the end of a turn. The loop's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "cluster/shared/node_context.h"

namespace cartwheel {
namespace strict {
class Databases;
}

class RingSearch {
 public:
  RingSearch(NodeContext* context, strict::Databases* strict);
  ~RingSearch();

  void Start(const NodeStep& step, uint64_t client, SearchOperation&& operation);
  void On(const NodeStep& step, NodeId from, const MatchesRequest& request);
  void On(const NodeStep& step, NodeId from, const MatchesResponse& response);
  void On(const IndexesNotice& notice);
  void OnPeerLost(NodeId peer);
  void Tick(const NodeStep& step);

  // While this is false, the node need not call the next two.
  bool is_in_use() const { return is_in_use_; }
  // Begins the turn's slice. `has_data`: this node's site has the ring's data.
  void BeginSlice(const NodeStep& step, bool has_data);
  // Returns operations that the node must start. It then calls this again.
  std::vector<ClientOp> Work(const NodeStep& step);
  // The documents that Work has deleted for no client. The node must publish their events.
  std::vector<Key> TakeDeletedKeys();

  int64_t NextDeadline() const { return next_us_; }
  bool has_slices() const { return has_slices_; }
  std::vector<LocalIndexStatus> Status() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
  bool is_in_use_ = false;
  bool has_slices_ = false;
  int64_t next_us_ = INT64_MAX;
};

}  // namespace cartwheel
