#include "search/shared_paths.h"

#include <algorithm>
#include <utility>

#include "commands/json/path/matcher.h"

namespace cartwheel {
namespace {

// A filter may refer to the root, so its path must start there.
bool HasFilter(const JsonPath& path) {
  return std::ranges::any_of(path.segments, [](const JsonSegment& segment) {
    return std::ranges::count(segment.selectors, JsonSelector::Kind::kFilter,
                              &JsonSelector::kind) != 0;
  });
}

bool NamesOneMember(const JsonPath& path, size_t at) {
  if (at == path.segments.size()) return false;
  const JsonSegment& segment = path.segments[at];
  return !segment.descends && segment.selectors.size() == 1 &&
         segment.selectors[0].kind == JsonSelector::Kind::kName;
}

}  // namespace

SharedPaths::SharedPaths(Collection* elements, JsonBudget* budget)
    : document_(elements, budget), root_(document_.Root()), walker_(elements, &free_budget_) {}

bool SharedPaths::IsLarge(const JsonNode& node) {
  constexpr size_t kLeastBytes = 4096;
  return node.part.json.size() >= kLeastBytes && node.type() == JsonType::kObject;
}

void SharedPaths::Descend() {
  free_budget_.AllowAll();
  std::vector<Start*> starts;
  for (Start& start : starts_) {
    if (start.path != nullptr && !HasFilter(*start.path)) starts.push_back(&start);
  }
  if (root_) Descend(*root_, std::move(starts));
}

void SharedPaths::Descend(const JsonNode& object, std::vector<Start*> starts) {
  std::erase_if(starts,
                [](const Start* start) { return !NamesOneMember(*start->path, start->passed); });
  if (starts.empty()) return;
  const size_t at = starts[0]->passed;
  const auto name_of = [at](const Start* start) -> std::string_view {
    return start->path->segments[at].selectors[0].name;
  };
  std::ranges::sort(starts, {}, name_of);
  for (Start* const start : starts) *start = {start->path, std::nullopt, at + 1};
  walker_.ForEachChild(object, [&](const JsonNode& member) {
    std::vector<Start*> named;
    for (auto start = std::ranges::lower_bound(starts, member.step, {}, name_of);
         start != starts.end() && name_of(*start) == member.step && !(*start)->node; ++start) {
      (*start)->node = member;
      named.push_back(*start);
    }
    if (IsLarge(member)) Descend(member, std::move(named));
  });
}

void SharedPaths::Match(size_t index, const JsonPath& path, JsonVisitor visit) {
  const std::optional<JsonNode>& node = starts_.empty() ? root_ : starts_[index].node;
  const size_t passed = starts_.empty() ? 0 : starts_[index].passed;
  if (node) MatchJsonPath(std::span(path.segments).subspan(passed), &document_, *node, visit);
}

}  // namespace cartwheel
