// KnownRing is the ring as this node knows it. It says where a key belongs, and which nodes hold
// it. It knows nothing of liveness. Only Node changes it, at the end of a step.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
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
    return SlotOf(key) == slot && !state->IsStrict(key.db);
  }
  View ViewOf(uint32_t db, const Now& now) const { return state->ViewOf(db, now.wall_ms); }

  // The R or W of an operation whose client has asked for `wanted`. 0 means the ring's default.
  uint8_t ROf(uint8_t wanted) const {
    return wanted != 0 ? std::min(wanted, ring->n()) : ring->r();
  }
  uint8_t WOf(uint8_t wanted) const {
    return wanted != 0 ? std::min(wanted, ring->n()) : ring->nominal_w();
  }

  bool Replicates(uint16_t slot, NodeId node) const { return Contains(ring->Replicas(slot), node); }
  // Whether the node is a replica of the slot in either placement.
  bool Holds(uint16_t slot, NodeId node) const { return ring->Holds(slot, node); }
  // The replicas, and in motion those of the other placement.
  NodeList HoldersOf(uint16_t slot) const {
    const auto replicas = ring->Replicas(slot);
    NodeList holders(replicas.begin(), replicas.end());
    for (const NodeId node : ring->OtherReplicas(slot)) {
      if (!Contains(replicas, node)) holders.push_back(node);
    }
    return holders;
  }
  // Whether `is` holds for W of the slot's replicas, in each placement.
  template <typename Is>
  bool HasQuorum(uint16_t slot, const Is& is) const {
    const auto has = [&](std::span<const NodeId> replicas) {
      const auto count = static_cast<size_t>(std::count_if(replicas.begin(), replicas.end(), is));
      return count >= std::min<size_t>(ring->w(), replicas.size());
    };
    return has(ring->Replicas(slot)) && has(ring->OtherReplicas(slot));
  }
};

}  // namespace cartwheel
