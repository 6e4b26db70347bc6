// Losses finds out whether this site has lost data, and when it has that back
// (docs/internals/site-progress.md). It sends nothing.
//
// A node's copy of a partition is *empty* after a start without its records, or if the node gains
// the partition when no former replica is left. The partition is *lost* while a copy is empty, and
// no live replica is known to have one that is not.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "cluster/sites/link/link.h"
#include "cluster/sites/link/partition_set.h"

namespace cartwheel::sites {

class Losses {
 public:
  Losses(NodeContext* context, const Links* links) : context_(context), links_(links) {}

  // For a node that was started before, with its last empty().
  void Restore(std::string_view empty);
  // Call it for each state, also in a ring of one site.
  void OnState();
  // A member of this site has these empty copies. Returns whether that is news.
  bool OnReport(NodeId member, std::string_view empty);
  // The peer may come back empty.
  void OnPeerLost(NodeId peer);
  // Judges all partitions again. Returns whether empty() or lost() has changed.
  bool Update(const NodeStep& step);

  const PartitionSet& empty() const { return empty_; }
  const PartitionSet& lost() const { return lost_; }
  uint32_t lost_count() const { return static_cast<uint32_t>(lost_us_.size()); }
  // Whether clients must wait. Invariant: only while a partition is lost, and for at most
  // node-timeout after another site could last send one.
  bool loads() const { return loads_; }
  // False for a moment after a loss is found. A peer may yet report a whole copy.
  bool is_sure() const { return lost_.empty() || has_logged_; }

 private:
  struct Told {
    PartitionSet empty;
    bool is_current = false;
  };

  bool IsInUse() const;
  bool IsWholeAt(NodeId node, uint32_t partition) const;
  bool IsLost(uint32_t partition) const;
  bool Hears(const Link& link, uint32_t partition) const;
  bool HasSource(uint32_t partition) const;
  bool HasLoaded(uint32_t partition, const Now& now) const;
  bool StaysEmpty(uint32_t partition, const Now& now) const;
  void SetLoads(const NodeStep& step, bool loads);

  NodeContext* context_;
  const Links* links_;
  PartitionSet held_;  // by the last state
  PartitionSet empty_;
  PartitionSet lost_;
  std::map<uint32_t, int64_t> lost_us_;  // since when, for each of lost_
  std::map<NodeId, Told> told_;
  int64_t loads_until_us_ = 0;
  bool loads_ = false;
  bool has_logged_ = false;  // the present loss
  // These two hold until the first state.
  bool returns_ = false;
  bool returns_empty_ = false;
};

}  // namespace cartwheel::sites
