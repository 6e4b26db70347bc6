#include "cluster/quorum/operations/partners.h"

namespace cartwheel {
namespace {

// The prompt peers of a slot. Ids count on from this node's, and wrap.
struct Partners {
  NodeId first = 0;  // in the replicas' order
  NodeId next = 0;
  NodeId previous = 0;
};

Partners PartnersOf(const NodeContext& context, std::span<const NodeId> replicas) {
  const NodeId self = context.self();
  Partners found;
  for (const NodeId node : replicas) {
    if (node == self || !context.liveness.IsPrompt(node)) continue;
    if (found.first == 0) found = {node, node, node};
    if (node - self < found.next - self) found.next = node;
    if (node - self > found.previous - self) found.previous = node;
  }
  return found;
}

}  // namespace

// That is the lazy replica, so the question takes this node's lazy copies along. Without a majority
// of copies, the first replica is the most likely to have a write. Leases are those of the first.
NodeId PartnerOfReads(const NodeContext& context, uint16_t slot) {
  const Partners partners = PartnersOf(context, context.ring->Replicas(slot));
  const bool is_fixed =
      context.state->ReadLeaseUs() == 0 && context.WantsMajority(slot, context.ring->w());
  return is_fixed ? partners.previous : partners.first;
}

NodeId LazyReplica(const NodeContext& context, uint16_t slot, uint8_t w) {
  const auto replicas = context.ring->Replicas(slot);
  // Leases, tracking, search indexes and R = 1 want the third copy soon. A sync takes too long to
  // choose a disk.
  if (replicas.size() != 3 || w != 2 || context.ring->r() == 1 || context.ring->in_motion() ||
      context.state->ReadLeaseUs() != 0 || context.replica.tells_changes() ||
      !context.options.stores_in_turn || !Contains(replicas, context.self()))
    return 0;
  const Partners partners = PartnersOf(context, replicas);
  if (partners.next == partners.previous) return 0;
  constexpr int64_t kNoiseUs = 500;
  const bool is_next_far = context.liveness.UsualUs(partners.next) >
                           context.liveness.UsualUs(partners.previous) * 3 / 2 + kNoiseUs;
  return is_next_far ? partners.next : partners.previous;
}

}  // namespace cartwheel
