// Removals: takes out members that will not come back, for DYN.REMOVE or for a joiner that replaces
// one. Without FORCE, it first asks the members whether they still hear the node. With FORCE and
// without a majority, it makes a new ring.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/random.h"
#include "cluster/api/survey.h"
#include "cluster/membership/changes/decider.h"
#include "cluster/membership/changes/wish.h"
#include "cluster/membership/control_step.h"
#include "cluster/membership/gossip.h"
#include "cluster/membership/own_ring.h"
#include "cluster/ring/node_options.h"

namespace cartwheel {

class Removals {
 public:
  // All of these outlive this.
  Removals(const NodeOptions& options, Random* random, const OwnRing* ring, const Gossip* gossip,
           Decider* decider)
      : options_(options), random_(random), ring_(*ring), gossip_(*gossip), decider_(*decider) {}

  // Takes a wish of kind kRemove.
  void Remove(ControlStep step, Wish wish, bool force);
  // Takes a wish of kind kSites.
  void ChangeSites(ControlStep step, Wish wish);
  // Submits the wish if no member hears the nodes that it would remove. A member that does not
  // answer in time counts as hearing none.
  void Inquire(ControlStep step, Wish wish);

  void Receive(ControlStep step, NodeId from, const HearAsk& ask) const;
  void Receive(ControlStep step, NodeId from, const HearAnswer& answer);
  void Tick(ControlStep step);
  int64_t NextDeadline() const;

 private:
  struct Inquiry {
    uint64_t request;
    Wish wish;
    Survey survey;
  };

  // One of the nodes that this node hears, or 0.
  NodeId HeardHere(std::span<const NodeId> nodes) const;
  void Force(ControlStep step, const Wish& wish);
  void ForceAway(ControlStep step, const Wish& wish);
  uint64_t NewRingId();
  void BeginForced(ControlStep step, const Wish& wish, ClusterState state);

  const NodeOptions& options_;
  Random* const random_;
  const OwnRing& ring_;
  const Gossip& gossip_;
  Decider& decider_;
  std::vector<Inquiry> inquiries_;
};

}  // namespace cartwheel
