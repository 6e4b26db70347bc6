// JsonPath: a parsed path. It owns its bytes, and serves any number of documents (matcher.h).
// The grammar is that of RFC 9535 without functions, plus `=~` and RedisJSON's legacy paths.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {

struct JsonFilter;

struct JsonSelector {
  enum class Kind : uint8_t { kName, kIndex, kAll, kSlice, kFilter };

  Kind kind = Kind::kAll;
  std::string name;              // with the escapes of compact JSON
  std::optional<int64_t> first;  // also the index
  std::optional<int64_t> end;
  int64_t step = 1;
  std::vector<JsonFilter> filter;  // at most one
};

struct JsonSegment {
  bool descends = false;  // `..`
  std::vector<JsonSelector> selectors;
};

// An expression of a filter.
struct JsonFilter {
  enum class Kind : uint8_t {
    kLiteral,
    kFromRoot,     // `$`
    kFromCurrent,  // `@`
    kOr,
    kAnd,
    kNot,
    kEqual,
    kUnequal,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
    kMatches,
  };

  Kind kind = Kind::kLiteral;
  std::string literal;  // compact JSON
  std::vector<JsonSegment> segments;
  std::vector<JsonFilter> operands;
};

struct JsonPath {
  std::vector<JsonSegment> segments;  // none for the root

  // Whether each segment is one name or one index.
  bool IsSingular() const;
};

constexpr bool IsRootPath(std::string_view text) { return text == "$" || text == "."; }
// A legacy path, such as `.a` or `a[0]`, gives one bare result in the place of an array.
constexpr bool IsLegacyPath(std::string_view text) {
  return text != "$" && !text.starts_with("$.") && !text.starts_with("$[");
}
// The error is a whole line.
std::expected<JsonPath, std::string> ParseJsonPath(std::string_view text);

}  // namespace cartwheel
