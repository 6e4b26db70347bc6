#include "cluster/backup/catching_up.h"

#include <fmt/format.h>

#include <algorithm>

namespace cartwheel {

// Like a read, this makes do with replicas that are behind, and with fallbacks, if no others run.
Result<bool> MayLackWrites(const NodeContext& context, const AntiEntropy& anti_entropy,
                           uint16_t slot, int64_t since_us, bool is_full) {
  const Ring& ring = *context.ring;
  const auto replicas = ring.Replicas(slot);
  const size_t needed = std::min<size_t>(ring.r(), replicas.size());
  size_t compared = 1;
  size_t counted = context.IsBehind(slot) ? 0 : 1;
  size_t uncompared = 0;  // although they run
  size_t live = 1;
  for (const NodeId node : ring.PreferenceList(slot)) {
    if (node == context.self()) continue;
    const bool is_alive = context.liveness.IsAlive(node);
    live += is_alive ? 1 : 0;
    if (!Contains(replicas, node)) continue;
    if (anti_entropy.HasAllOf(node, since_us)) {
      ++compared;
      counted += anti_entropy.WasBehind(node) ? 0 : 1;
    } else if (is_alive) {
      ++uncompared;
    }
  }
  if (counted >= needed || compared == replicas.size()) return false;
  const bool has_all_it_can = uncompared == 0 || is_full;
  if (has_all_it_can && live >= needed) return true;
  const size_t answered = live < needed ? live : counted;
  return Error(ErrorCode::kBusy,
               fmt::format("R={} replicas are needed, {} answered", needed, answered));
}

}  // namespace cartwheel
