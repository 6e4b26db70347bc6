#include "commands/json/path/path.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/utf8.h"
#include "commands/json/text/compact.h"
#include "commands/json/text/scan.h"
#include "values/json_printing.h"

namespace cartwheel {
namespace {

// Recursive descent. The first error empties the rest of the text, which ends all loops.
class JsonPathParser {
 public:
  explicit JsonPathParser(std::string_view text) : text_(text), rest_(text) {}

  std::expected<JsonPath, std::string> Run() {
    if (text_.size() > kMostBytes) Fail("at most 65536 bytes");
    JsonPath path;
    if (!IsLegacyPath(text_)) {
      Take("$");
    } else if (!rest_.starts_with('.') && !rest_.starts_with('[')) {
      path.segments.emplace_back().selectors.push_back(Shorthand());
    }
    Segments(&path.segments);
    if (!rest_.empty()) Fail("'.' or '['");
    if (!error_.empty()) return std::unexpected(std::move(error_));
    return path;
  }

 private:
  using Kind = JsonFilter::Kind;
  static constexpr size_t kMostBytes = 65536;
  // These bound the stack. Each filter may descend through the whole document again.
  static constexpr int kMostFilters = 8;
  static constexpr int kMostParentheses = 64;

  void Fail(std::string_view expected) {
    if (error_.empty()) {
      error_ = fmt::format("ERR invalid JSON path at position {}: expected {}",
                           text_.size() - rest_.size() + 1, expected);
    }
    rest_ = {};
  }
  std::string_view TakeBytes(size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  void SkipBlanks() { TakeBytes(rest_.find_first_not_of(" \t\r\n")); }
  bool Take(std::string_view token) {
    SkipBlanks();
    return rest_.starts_with(token) && !TakeBytes(token.size()).empty();
  }
  bool AtQuote() const { return rest_.starts_with('"') || rest_.starts_with('\''); }

  // A name may become a part of a document, so it must be UTF-8.
  std::string AsJson(std::string_view bytes) {
    for (size_t at = 0; at < bytes.size() && error_.empty();) {
      const size_t length = CharacterBytes(bytes.substr(at));
      if (length == 0) Fail("UTF-8");
      at += length;
    }
    std::string json;
    AppendJsonString(bytes, &json);
    return json;
  }

  // A pattern keeps its escapes if JSON does not know one, such as \d, or if one is \b.
  std::string Quoted(bool is_pattern = false) {
    size_t end = 1;
    bool has_boundary = false;
    while (end < rest_.size() && rest_[end] != rest_[0]) {
      has_boundary = has_boundary || (is_pattern && rest_.substr(end).starts_with("\\b"));
      end += rest_[end] == '\\' ? 2 : 1;
    }
    if (end >= rest_.size()) Fail("a closing quote");
    const std::string_view escaped = InsideQuotes(TakeBytes(end + 1));
    std::string bytes;
    if (!has_boundary && AppendUnescaped(escaped, &bytes)) return AsJson(bytes);
    if (!is_pattern) Fail("a string with the escapes of JSON");
    return AsJson(escaped);
  }

  std::optional<int64_t> Integer() {
    constexpr int64_t kLargest = int64_t{1} << 53;  // sums of indices cannot overflow
    SkipBlanks();
    int64_t number = rest_.starts_with('-') ? -kLargest : kLargest;
    const char* const end = std::from_chars(rest_.begin(), rest_.end(), number).ptr;
    if (TakeBytes(static_cast<size_t>(end - rest_.begin())).empty()) return std::nullopt;
    return std::clamp(number, -kLargest, kLargest);
  }

  void Segments(std::vector<JsonSegment>* segments) {
    while (true) {
      JsonSegment segment;
      segment.descends = Take("..");
      const bool has_dot = segment.descends || Take(".");
      if (Take("[")) {
        do {
          segment.selectors.push_back(Selector());
        } while (Take(","));
        if (!Take("]")) Fail("',' or ']'");
      } else if (has_dot) {
        segment.selectors.push_back(Shorthand());
      } else {
        return;
      }
      segments->push_back(std::move(segment));
    }
  }

  JsonSelector Shorthand() {
    JsonSelector selector;
    if (Take("*")) return selector;
    const char* const ends = filters_ > 0 ? ".[]()*\"' \t\r\n,=!<>&|" : ".[]()*\"' \t\r\n";
    const std::string_view name = TakeBytes(rest_.find_first_of(ends));
    if (name.empty()) Fail("a name or '*'");
    selector.kind = JsonSelector::Kind::kName;
    selector.name = InsideQuotes(AsJson(name));
    return selector;
  }

  JsonSelector Selector() {
    JsonSelector selector;
    if (Take("*")) return selector;
    if (AtQuote()) {
      selector.kind = JsonSelector::Kind::kName;
      selector.name = InsideQuotes(Quoted());
    } else if (Take("?")) {
      if (++filters_ > kMostFilters) Fail("at most 8 nested filters");
      selector.kind = JsonSelector::Kind::kFilter;
      selector.filter.push_back(Chain(Kind::kOr));
      --filters_;
    } else {
      selector.kind = JsonSelector::Kind::kIndex;
      selector.first = Integer();
      if (Take(":")) {
        selector.kind = JsonSelector::Kind::kSlice;
        selector.end = Integer();
        if (Take(":")) selector.step = Integer().value_or(1);
      } else if (!selector.first) {
        Fail("a quoted name, an index, a slice, '*' or '?'");
      }
    }
    return selector;
  }

  JsonFilter Chain(Kind kind) {
    JsonFilter chain;
    chain.kind = kind;
    do {
      chain.operands.push_back(kind == Kind::kOr ? Chain(Kind::kAnd) : Condition());
    } while (Take(kind == Kind::kOr ? "||" : "&&"));
    if (chain.operands.size() == 1) return std::move(chain.operands.front());
    return chain;
  }

  JsonFilter Condition() {
    if (++parentheses_ > kMostParentheses) Fail("at most 64 nested conditions");
    JsonFilter condition;
    if (Take("!")) {
      condition.kind = Kind::kNot;
      condition.operands.push_back(Condition());
    } else if (Take("(")) {
      condition = Chain(Kind::kOr);
      if (!Take(")")) Fail("an operator or ')'");
    } else {
      condition = Comparison();
    }
    --parentheses_;
    return condition;
  }

  JsonFilter Comparison() {
    constexpr std::pair<std::string_view, Kind> kOperators[] = {
        {"==", Kind::kEqual},       {"!=", Kind::kUnequal}, {"=~", Kind::kMatches},
        {"<=", Kind::kLessOrEqual}, {"<", Kind::kLess},     {">=", Kind::kGreaterOrEqual},
        {">", Kind::kGreater}};
    JsonFilter comparison;
    comparison.operands.push_back(Operand(false));
    for (const auto& [token, kind] : kOperators) {
      if (!Take(token)) continue;
      comparison.kind = kind;
      comparison.operands.push_back(Operand(kind == Kind::kMatches));
      return comparison;
    }
    if (comparison.operands.front().kind == Kind::kLiteral) Fail("a comparison");
    return std::move(comparison.operands.front());
  }

  JsonFilter Operand(bool is_pattern) {
    JsonFilter operand;
    if (const bool is_current = Take("@"); is_current || Take("$")) {
      operand.kind = is_current ? Kind::kFromCurrent : Kind::kFromRoot;
      Segments(&operand.segments);
    } else if (AtQuote()) {
      operand.literal = Quoted(is_pattern);
    } else {
      const size_t length = rest_.find_first_of("[](){ \t\r\n,=!<>&|");
      const auto scalar = ParseJson(rest_.substr(0, length), nullptr);
      if (!scalar) Fail("'@', '$', a string, a number, true, false or null");
      if (scalar) operand.literal = scalar->json;
      TakeBytes(length);
    }
    return operand;
  }

  const std::string_view text_;
  std::string_view rest_;
  std::string error_;
  int filters_ = 0;
  int parentheses_ = 0;
};

}  // namespace

bool JsonPath::IsSingular() const {
  return std::ranges::all_of(segments, [](const JsonSegment& segment) {
    return !segment.descends && segment.selectors.size() == 1 &&
           segment.selectors.front().kind <= JsonSelector::Kind::kIndex;
  });
}

std::expected<JsonPath, std::string> ParseJsonPath(std::string_view text) {
  if (IsRootPath(text)) return JsonPath();
  return JsonPathParser(text).Run();
}

}  // namespace cartwheel
