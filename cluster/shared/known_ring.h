// KnownRing is the ring as this node knows it. It says where a key belongs, and which nodes hold
// it. It knows nothing of liveness. Only Node changes it, at the end of a step.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string_view>

#include "base/clock.h"
#include "cluster/replica/replica.h"
#include "cluster/ring/cluster_state.h"
#include "cluster/ring/ring.h"

namespace cartwheel {

using NodeList = absl::InlinedVector<NodeId, 8>;

struct KnownRing {
  // Both are set while a ring is known.
  const ClusterState* state = nullptr;
  std::optional<Ring> ring;
  // With named sites, `state` is the view of this node's site (cluster/ring/sites.h).
  const ClusterState* with_sites = nullptr;
  uint8_t site = 0;
  std::array<std::optional<Ring>, kMostSites> far_rings;  // of the other sites, by their numbers
  // The closed database, once this node has promised to store nothing more in it. The switch sets
  // it (cluster/strict/switch/switch_steps.h), and the next state ends it.
  std::optional<uint32_t> sealed;

  bool IsSealed(uint32_t db) const { return sealed == db; }
  // The members of all sites.
  const ClusterState& whole() const { return with_sites != nullptr ? *with_sites : *state; }
  const Ring& RingOf(uint8_t number) const { return number == site ? *ring : *far_rings[number]; }
  // Whether only another site may write the database.
  bool IsHomedElsewhere(uint32_t db) const {
    if (state->home_sites.empty()) return false;
    const auto home = state->home_sites.find(db);
    return home != state->home_sites.end() && home->second.site != site && !home->second.is_closed;
  }

  uint64_t epoch() const { return state->epoch; }
  uint64_t placement() const { return ring->placement_version(); }

  KeyRef Locate(uint32_t db, std::string_view key) const {
    return {PositionOf(db, key, state->settings.keys), db, key};
  }
  uint16_t SlotOf(const KeyName& key) const {
    return state->settings.keys.SlotOf(key.db, key.bytes);
  }
  // Whether a round of that slot may use the key.
  bool IsInRoundsOf(uint16_t slot, const KeyName& key) const {
    return SlotOf(key) == slot && !state->IsStrict(key.db) && !IsHomedElsewhere(key.db) &&
           !IsSealed(key.db);
  }
  View ViewOf(uint32_t db, const Now& now) const { return state->ViewOf(db, now.wall_ms); }

  // The R or W of an operation whose client has asked for `wanted`. 0 means the ring's default.
  uint8_t ROf(uint8_t wanted) const {
    return wanted != 0 ? std::min(wanted, ring->n()) : ring->r();
  }
  uint8_t WOf(uint8_t wanted) const {
    if (wanted == 0) return ring->nominal_w();
    // In motion, the other placement may have more replicas.
    return std::min(wanted,
                    ring->in_motion() ? std::max(state->serving.n, state->target.n) : ring->n());
  }

  bool Replicates(uint16_t slot, NodeId node) const { return Contains(ring->Replicas(slot), node); }
  // Whether the node is a replica of the slot in either placement.
  bool Holds(uint16_t slot, NodeId node) const { return ring->Holds(slot, node); }
  // The replicas, and in motion those of the other placement.
  NodeList HoldersOf(uint16_t slot) const { return HoldersIn(*ring, slot); }
  NodeList HoldersInAllSites(uint16_t slot) const {
    if (with_sites == nullptr) return HoldersOf(slot);
    NodeList all;
    for (const Site& one : with_sites->sites) {
      for (const NodeId node : HoldersIn(RingOf(one.number), slot)) all.push_back(node);
    }
    return all;
  }
  static NodeList HoldersIn(const Ring& of, uint16_t slot) {
    const auto replicas = of.Replicas(slot);
    NodeList holders(replicas.begin(), replicas.end());
    for (const NodeId node : of.OtherReplicas(slot)) {
      if (!Contains(replicas, node)) holders.push_back(node);
    }
    return holders;
  }
  // Whether `is` holds for W of the slot's replicas, in each placement.
  template <typename Is>
  bool HasQuorum(uint16_t slot, const Is& is) const {
    const auto has = [&](std::span<const NodeId> replicas) {
      const auto count = static_cast<size_t>(std::count_if(replicas.begin(), replicas.end(), is));
      return count >= std::min<size_t>(ring->nominal_w(), replicas.size());
    };
    return has(ring->Replicas(slot)) && has(ring->OtherReplicas(slot));
  }
};

}  // namespace cartwheel
