#include "commands/collections/listed_order.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "base/decimal.h"

namespace cartwheel {
namespace {

using Cursors = std::vector<Collection::Cursor>;

// Empty if rank_of gives nothing for an element.
template <typename Rank, typename RankOf>
Cursors ListByRank(WorkMeter* meter, Collection& elements, const RankOf& rank_of) {
  Cursors stored;
  std::vector<std::pair<Rank, size_t>> ranks;
  for (auto at = elements.First(); !at.AtEnd(); at.Next()) {
    const std::optional<Rank> rank = rank_of(at);
    if (!rank) return {};
    if (stored.empty()) {
      stored.reserve(elements.Count());
      ranks.reserve(elements.Count());
    }
    ranks.emplace_back(*rank, stored.size());
    stored.push_back(at);
  }
  SortMetered(meter, &ranks, std::less<>());
  Cursors listed;
  listed.reserve(stored.size());
  for (const auto& [rank, index] : ranks) listed.push_back(std::move(stored[index]));
  return listed;
}

}  // namespace

Cursors ListCompact(const ProgramSettings& settings, WorkMeter* meter, Collection& elements) {
  const auto is_small = [&](ElementKind kind, uint64_t most) {
    return elements.kind() == kind && elements.Count() <= most;
  };
  if (is_small(ElementKind::kHash, settings.values.hash_max_listpack_entries)) {
    return ListByRank<Insertion>(meter, elements, [](auto& at) { return at.inserted(); });
  }
  if (is_small(ElementKind::kSet, settings.values.set_max_intset_entries)) {
    return ListByRank<int64_t>(meter, elements, [](auto& at) { return ParseInteger(at.name()); });
  }
  Cursors listed;
  if (is_small(ElementKind::kSortedSet, settings.values.zset_max_listpack_entries)) {
    for (auto at = elements.First(Collection::Order::kScore); !at.AtEnd(); at.Next()) {
      listed.push_back(at);
    }
  }
  return listed;
}

void OrderAsSet(const Execution& x, std::vector<std::string>* members) {
  if (members->size() > x.settings().values.set_max_intset_entries) return;
  std::vector<int64_t> numbers;
  for (const std::string& member : *members) {
    const auto number = ParseInteger(member);
    if (!number) return;
    numbers.push_back(*number);
  }
  SortMetered(x.meter(), &numbers, std::less<>());
  std::ranges::transform(numbers, members->begin(), [](int64_t n) { return std::to_string(n); });
}

}  // namespace cartwheel
