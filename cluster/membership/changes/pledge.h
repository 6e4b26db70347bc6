// Pledge: this node's promise to run no binary below a level. The control image carries the level,
// so an older binary refuses the directory. The ring raises its level only if every member has
// pledged it (cluster/membership/changes/level_raiser.h).
//
// A pledge holds for one epoch of the register: any next state ends it. If no state comes, the node
// proposes one that keeps the level. So a failed rise leaves every node free to go back.
#pragma once

#include <cstdint>
#include <utility>

#include "cluster/membership/changes/decider.h"
#include "cluster/membership/changes/releases.h"
#include "cluster/membership/control_step.h"
#include "cluster/membership/gossip.h"
#include "cluster/membership/own_ring.h"
#include "cluster/ring/node_options.h"

namespace cartwheel {

// The time for one stage of a rise. A peer that has just restarted needs a second to get its links.
inline int64_t LevelStageMs(const NodeOptions& options) {
  return 1500 + options.replica_timeout_ms;
}

class Pledge {
 public:
  // All of these outlive this.
  Pledge(const NodeOptions& options, const OwnRing* ring, const Releases* releases, Gossip* gossip,
         Decider* decider)
      : options_(options),
        ring_(*ring),
        releases_(*releases),
        gossip_(*gossip),
        decider_(*decider) {}

  // Takes the level of the control image, once the ring has its stored state.
  void Restore(uint32_t level);
  // The level that a binary must support to run this node.
  uint32_t NeededLevel() const;
  // NeededLevel() has risen since the last call.
  bool TakeDirty() { return std::exchange(dirty_, false); }
  // Whether the driver has carried out every control image so far.
  bool IsStored(ControlStep step) const { return !dirty_ && !step.effects->control; }

  void Give(ControlStep step, uint32_t level);
  // The rise has failed. Ends the pledges of all members soon.
  void Withdraw(ControlStep step) { withdraw_at_us_ = step.now.mono_us; }
  void Receive(ControlStep step, NodeId from, const LevelAsk& ask);

  void Tick(ControlStep step);
  int64_t NextDeadline() const { return Holds() ? withdraw_at_us_ : INT64_MAX; }

 private:
  bool Holds() const { return level_ > ring_.state().level && state_hash_ == ring_.hash(); }

  const NodeOptions& options_;
  const OwnRing& ring_;
  const Releases& releases_;
  Gossip& gossip_;
  Decider& decider_;
  uint32_t level_ = 0;
  uint64_t state_hash_ = 0;  // of the state at the time of the pledge
  int64_t withdraw_at_us_ = 0;
  bool dirty_ = false;
};

}  // namespace cartwheel
