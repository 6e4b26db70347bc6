// TogetherSet: the databases whose keys all share one slot (the option `together`), as ranges.
// As text it is "none", or ranges and numbers with commas: "1-15", "1-3,7".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {

class TogetherSet {
 public:
  static constexpr uint32_t kMostRanges = 64;
  static constexpr uint32_t kDatabases = 65536;  // database numbers are below this

  TogetherSet() = default;  // none
  TogetherSet(uint32_t first, uint32_t last) : ranges_{{first, last}} {}
  // Nothing when the text is malformed, or has more than kMostRanges.
  static std::optional<TogetherSet> Parse(std::string_view text);

  bool Contains(uint32_t db) const {
    for (const Range& range : ranges_) {
      if (db <= range.last) return db >= range.first;
    }
    return false;
  }
  // The shortest text for the set. Equal sets have the same text.
  std::string ToString() const;
  bool operator==(const TogetherSet&) const = default;

 private:
  struct Range {
    uint32_t first;
    uint32_t last;
    bool operator==(const Range&) const = default;
  };

  std::vector<Range> ranges_;  // ascending, with gaps between them
};

}  // namespace cartwheel
