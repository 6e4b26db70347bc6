#include "cluster/quorum/operations/write_op.h"

namespace cartwheel {

bool WriteOp::EnoughInMotion(std::span<const NodeId> replicas, std::span<const NodeId> down,
                             NodeId besides) const {
  const size_t count = CountOf(replicas, besides);
  const size_t spare = counted(besides) - count;
  const auto without = static_cast<size_t>(std::ranges::count_if(replicas, [&](NodeId node) {
    return Contains(down, node) && !HasStored(node) && !HasFallbackFor(node);
  }));
  return count + std::min(spare, without) >= NeededOf(replicas);
}

bool WriteOp::MayBeEnough(std::span<const NodeId> replicas, std::span<const Asked> asked,
                          std::span<const NodeId> failed) const {
  auto count = static_cast<size_t>(
      std::ranges::count_if(stored_, [&](const Copy& copy) { return copy.IsFor(replicas); }));
  for (const Asked& one : asked) {
    if (HasStored(one.node) || Contains(failed, one.node)) continue;
    count += Contains(replicas, one.node) || Contains(replicas, one.hint_for) ? 1 : 0;
  }
  return count >= NeededOf(replicas);
}

}  // namespace cartwheel
