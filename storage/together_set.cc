#include "storage/together_set.h"

#include <algorithm>
#include <charconv>

#include "base/sort.h"

namespace cartwheel {
namespace {

std::optional<uint32_t> ReadDatabase(std::string_view text) {
  uint32_t db = 0;
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, db);
  if (error != std::errc{} || rest != end || db >= TogetherSet::kDatabases) return std::nullopt;
  return db;
}

}  // namespace

std::optional<TogetherSet> TogetherSet::Parse(std::string_view text) {
  TogetherSet set;
  if (text == "none") return set;
  std::vector<Range> read;
  for (bool more = true; more;) {
    const size_t comma = text.find(',');
    more = comma != std::string_view::npos;
    const std::string_view part = text.substr(0, comma);
    if (more) text.remove_prefix(comma + 1);
    const size_t dash = part.find('-');
    const auto first = ReadDatabase(part.substr(0, dash));
    const auto last = dash == std::string_view::npos ? first : ReadDatabase(part.substr(dash + 1));
    if (!first || !last || *last < *first || read.size() == kMostRanges) return std::nullopt;
    read.push_back({*first, *last});
  }
  Sort(&read, [](const Range& a, const Range& b) { return a.first < b.first; });
  for (const Range& range : read) {
    if (!set.ranges_.empty() && range.first <= set.ranges_.back().last + 1) {
      set.ranges_.back().last = std::max(set.ranges_.back().last, range.last);
    } else {
      set.ranges_.push_back(range);
    }
  }
  return set;
}

std::string TogetherSet::ToString() const {
  std::string text;
  for (const Range& range : ranges_) {
    if (!text.empty()) text += ',';
    text += std::to_string(range.first);
    if (range.last != range.first) text += '-' + std::to_string(range.last);
  }
  return text.empty() ? "none" : text;
}

}  // namespace cartwheel
