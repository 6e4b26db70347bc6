#include "tests/simulation/world/read_order_watch.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace cartwheel::sim {

void ReadOrderWatch::Begin(const Node& node, const ClientOp& op) {
  const auto* const read = std::get_if<ReadOperation>(&op.operation);
  if (read == nullptr || read->explain) return;
  if (node.keys().PlaceOfRuns(read->key.db, op.sites) != RunPlace::kInBatches) return;
  const Position position = node.keys().Place(read->key);
  const Ring& ring = node.cluster().ring();
  if (Contains(ring.Replicas(position.slot), node.id())) return;
  open_.push_back({op.id, position, read->r != 0 ? std::min(read->r, ring.n()) : ring.r()});
}

std::optional<std::string> ReadOrderWatch::Judge(uint64_t id, const Answer& answer, bool is_cache) {
  auto at = std::ranges::find(open_, id, &Read::id);
  if (at == open_.end()) return std::nullopt;
  const Read read = std::move(*at);
  at = open_.erase(at);
  const auto* const result = std::get_if<ReadAnswer>(&answer.result);
  if (result == nullptr) return std::nullopt;
  const auto is_alike = [&read](const Read& other) {
    return other.position == read.position && other.r == read.r;
  };
  if (std::any_of(open_.begin(), at, is_alike)) return "a far read overtakes an earlier one";
  if (is_cache) return std::nullopt;
  for (const CausalContext& seen : read.seen) {
    if (!result->object.context.Covers(seen)) return "a far read shows less than an earlier one";
  }
  for (; at != open_.end(); ++at) {
    if (is_alike(*at)) at->seen.push_back(result->object.context);
  }
  return std::nullopt;
}

}  // namespace cartwheel::sim
