// Departure: the last steps of a member that leaves. The member votes for its own departure.
// Without that vote, the others may be too few to learn the decision. So it tells them, and exits
// only when a majority of them knows.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/membership/control_step.h"
#include "cluster/membership/gossip.h"
#include "cluster/membership/own_ring.h"
#include "cluster/ring/node_options.h"
#include "cluster/ring/sites.h"

namespace cartwheel {

class Departure {
 public:
  // All three outlive this.
  Departure(const NodeOptions& options, const OwnRing* ring, const Gossip* gossip)
      : options_(options), ring_(*ring), gossip_(*gossip) {}

  // --- before the ring decides ---
  // The members that are down and so block the departure. Empty if this node may depart.
  std::vector<NodeId> Missed() const;
  // Whether no member is missed. Otherwise warns the operator.
  bool MayBegin(ControlStep step);

  // --- once the ring's state lacks this node ---
  // Begins to tell the members.
  void Begin(ControlStep step);
  void Tick(ControlStep step);
  int64_t NextDeadline() const { return under_way() ? next_us_ : INT64_MAX; }
  void Receive(ControlStep step, NodeId from, const ControlMessage& message);

  // This is durable: a node that restarts goes on telling the members.
  bool under_way() const { return !unaware_.empty(); }
  void Restore() { unaware_ = VotersOf(ring_.state()); }
  // The departure ended since the last call.
  bool TakeDirty() { return std::exchange(dirty_, false); }

 private:
  static constexpr int64_t kMissedLogMs = 60'000;

  void Count(ControlStep step, NodeId from, const Digest& digest);

  const NodeOptions& options_;
  const OwnRing& ring_;
  const Gossip& gossip_;
  std::vector<NodeId> unaware_;  // members that do not know yet that this node has left
  int64_t next_us_ = INT64_MAX;
  bool dirty_ = false;
  RareWarning missed_warning_{kMissedLogMs};
};

}  // namespace cartwheel
