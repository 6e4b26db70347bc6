// RelayedNotes knows how far a node has its miss notes although it cannot hear all its peers. A
// *relay* is a node that does hear them all. It copies their notes, and passes on those for the
// node that *lags*. It tells its peers how far that node has confirmed them. RelayedNotes sends
// nothing. cluster/cache/cache_watch.h defines the other terms.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cluster/shared/node_context.h"

namespace cartwheel {

class RelayedNotes {
 public:
  // This node's notes up to `number` include all that its peers had at `informed_us`.
  struct Offer {
    uint64_t number = 0;
    int64_t informed_us = 0;
  };

  explicit RelayedNotes(const NodeContext* context) : context_(context) {}

  // The peer has this node's notes up to `taken`, and now gets those of the offer.
  void OnRequest(NodeId from, uint64_t taken, const Offer& offer);
  void OnResponse(NodeId from, const MissesResponse& response);
  void Forget(NodeId peer);

  // The node has all its miss notes that any node had at this time.
  int64_t InformedUs(NodeId node) const;
  // Whether this node is a relay for that peer, or for any.
  bool Lags(NodeId peer, int64_t now_us) const;
  bool IsRelay(int64_t now_us) const;
  // Encodes MissesResponse::relayed.
  std::string Encode(int64_t now_us) const;
  // The peer that has last answered as a relay; 0: none.
  NodeId relay() const { return relay_; }

 private:
  // Times in the sense of InformedUs.
  struct Progress {
    int64_t direct_us = 0;   // it has the notes from each peer itself
    int64_t relayed_us = 0;  // it has them through this node
    int64_t told_us = 0;     // it has them through another relay
    std::optional<Offer> unconfirmed;
  };

  const NodeContext* context_;
  std::map<NodeId, Progress> nodes_;
  NodeId relay_ = 0;
};

}  // namespace cartwheel
