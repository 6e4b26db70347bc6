#include "cluster/strict/home_spread.h"

#include <algorithm>

namespace cartwheel::strict {

namespace {

size_t HomesAt(const HomeCounts& counts, NodeId node) {
  const auto found = counts.find(node);
  return found != counts.end() ? found->second : 0;
}

size_t SumOfSquares(const HomeCounts& counts) {
  size_t sum = 0;
  for (const auto& [node, count] : counts) sum += count * count;
  return sum;
}

}  // namespace

NodeId WantNextHome(std::span<const NodeId> voters, HomeCounts* wanted) {
  if (voters.empty()) return 0;
  const NodeId least = *std::ranges::min_element(
      voters, {}, [wanted](NodeId node) { return HomesAt(*wanted, node); });
  ++(*wanted)[least];
  return least;
}

bool ShouldShedHome(NodeId node, const HomeCounts& present, const HomeCounts& wanted) {
  return HomesAt(present, node) > HomesAt(wanted, node) &&
         SumOfSquares(present) > SumOfSquares(wanted);
}

}  // namespace cartwheel::strict
