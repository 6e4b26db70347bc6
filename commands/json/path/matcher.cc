#include "commands/json/path/matcher.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "commands/json/document/items.h"
#include "commands/json/path/pattern.h"

namespace cartwheel {
namespace {

class JsonMatcher {
 public:
  JsonMatcher(JsonDocument* document, const JsonNode& root)
      : document_(document), budget_(document->budget()), root_(root) {}

  void Match(std::span<const JsonSegment> path, const JsonNode& node, JsonVisitor visit) {
    budget_->Spend(kCompareWork);
    if (path.empty()) return visit(node);
    if (!IsJsonContainer(node.part.json)) return;
    for (const JsonSelector& selector : path.front().selectors)
      Select(selector, node, [&](const JsonNode& child) { Match(path.subspan(1), child, visit); });
    if (path.front().descends)
      document_->ForEachChild(node, [&](const JsonNode& child) { Match(path, child, visit); });
  }

 private:
  using Kind = JsonFilter::Kind;

  void Select(const JsonSelector& selector, const JsonNode& node, JsonVisitor visit) {
    budget_->Spend(kCompareWork);
    switch (selector.kind) {
      case JsonSelector::Kind::kName:
        if (const auto member = document_->Member(node, selector.name)) visit(*member);
        return;
      case JsonSelector::Kind::kAll: return document_->ForEachChild(node, visit);
      case JsonSelector::Kind::kFilter:
        return document_->ForEachChild(node, [&](const JsonNode& child) {
          if (Holds(selector.filter.front(), child)) visit(child);
        });
      default:
        if (node.type() == JsonType::kArray) SelectItems(selector, node, visit);
    }
  }

  void SelectItems(const JsonSelector& selector, const JsonNode& array, JsonVisitor visit) {
    JsonItems items(document_, array);
    const auto size = static_cast<int64_t>(items.size());
    const auto absolute = [size](int64_t index) { return index < 0 ? size + index : index; };
    const auto each = [&](int64_t first, int64_t end, JsonVisitor one) {
      items.ForEach(std::max<int64_t>(first, 0), std::max<int64_t>(end, 0), one);
    };
    const int64_t step = selector.step;
    const int64_t first = absolute(selector.first.value_or(step < 0 ? -1 : 0));
    if (selector.kind == JsonSelector::Kind::kIndex) return each(first, first + 1, visit);
    if (step == 0) return;
    if (step > 0) {
      int64_t passed = 0;
      return each(first, absolute(selector.end.value_or(size)), [&](const JsonNode& item) {
        if (passed++ % step == 0) visit(item);
      });
    }
    std::vector<JsonNode> range;
    each(selector.end ? absolute(*selector.end) + 1 : 0, first + 1, [&](const JsonNode& item) {
      budget_->CheckMatches(++reversed_);
      range.push_back(item);
    });
    for (int64_t index = std::ssize(range) - 1; index >= 0; index += step) visit(range[index]);
    reversed_ -= range.size();
  }

  // Returns how many values the operand has.
  size_t Evaluate(const JsonFilter& operand, const JsonNode& current, JsonNode* last) {
    if (operand.kind == Kind::kLiteral) {
      *last = {{operand.literal}};
      return 1;
    }
    if (operand.kind == Kind::kFromCurrent) return Count(operand.segments, current, last);
    const auto [known, is_new] = from_root_.try_emplace(&operand);
    auto& [count, node] = known->second;
    if (is_new) count = Count(operand.segments, root_, &node);
    *last = node;
    return count;
  }

  size_t Count(std::span<const JsonSegment> path, const JsonNode& start, JsonNode* last) {
    size_t count = 0;
    Match(path, start, [&](const JsonNode& match) {
      *last = match;
      ++count;
    });
    return count;
  }

  bool Holds(const JsonFilter& filter, const JsonNode& current) {
    budget_->Spend(kCompareWork);
    const auto holds = [&](const JsonFilter& operand) { return Holds(operand, current); };
    if (filter.kind == Kind::kOr) return std::ranges::any_of(filter.operands, holds);
    if (filter.kind == Kind::kAnd) return std::ranges::all_of(filter.operands, holds);
    if (filter.kind == Kind::kNot) return !holds(filter.operands.front());
    JsonNode a;
    JsonNode b;
    if (filter.operands.empty()) return Evaluate(filter, current, &a) > 0;
    const size_t left = Evaluate(filter.operands[0], current, &a);
    const size_t right = Evaluate(filter.operands[1], current, &b);
    const bool both = left == 1 && right == 1;
    // As in RedisJSON, and unlike RFC 9535: a missing value equals nothing, not even another one.
    const auto equal = [&] { return both && document_->Equal(a, b, false); };
    const auto ties = [&] { return !IsJsonContainer(a.part.json) && equal(); };
    switch (filter.kind) {
      case Kind::kEqual: return equal();
      case Kind::kUnequal: return !equal();
      case Kind::kLess: return both && Less(a, b);
      case Kind::kGreater: return both && Less(b, a);
      case Kind::kLessOrEqual: return ties() || (both && Less(a, b));
      case Kind::kGreaterOrEqual: return ties() || (both && Less(b, a));
      default: return both && Matches(a, b, filter.operands[1].kind == Kind::kLiteral);
    }
  }

  std::string_view StringOf(const JsonNode& node, std::string* room) {
    budget_->Spend(node.part.json.size());
    return Unescaped(InsideQuotes(node.part.json), room);
  }

  bool Less(const JsonNode& a, const JsonNode& b) {
    if (a.type() != b.type()) return false;
    if (a.type() == JsonType::kString) return StringOf(a, &left_) < StringOf(b, &right_);
    if (a.type() == JsonType::kBoolean) return a.part.json == "false" && b.part.json == "true";
    if (a.type() != JsonType::kNumber) return false;
    const JsonNumber one = ReadJsonNumber(a.part.json);
    const JsonNumber other = ReadJsonNumber(b.part.json);
    return one.integer && other.integer ? one.integer < other.integer : one.real < other.real;
  }

  const JsonPattern& Compiled(std::string_view source) {
    constexpr size_t kMostKept = 32;
    for (const JsonPattern& pattern : patterns_) {
      if (pattern.source() == source) return pattern;
    }
    if (patterns_.size() == kMostKept) patterns_.pop_back();
    return patterns_.emplace_back(source, budget_);
  }

  // A broken pattern in the path is an error. One in the document matches nothing.
  bool Matches(const JsonNode& subject, const JsonNode& pattern, bool is_literal) {
    if (subject.type() != JsonType::kString || pattern.type() != JsonType::kString) return false;
    const JsonPattern& regex = Compiled(StringOf(pattern, &right_));
    if (regex.error().empty()) return regex.IsFoundIn(StringOf(subject, &left_));
    if (is_literal) budget_->Fail("ERR invalid regular expression: " + regex.error());
    return false;
  }

  JsonDocument* const document_;
  JsonBudget* const budget_;
  const JsonNode& root_;
  std::map<const JsonFilter*, std::pair<size_t, JsonNode>> from_root_;  // alike for all children
  std::vector<JsonPattern> patterns_;
  size_t reversed_ = 0;  // the items that slices with a negative step hold just now
  std::string left_;     // room for the operands of a comparison
  std::string right_;
};

}  // namespace

void MatchJsonPath(std::span<const JsonSegment> path, JsonDocument* document, const JsonNode& root,
                   JsonVisitor visit) {
  JsonMatcher(document, root).Match(path, root, visit);
}

}  // namespace cartwheel
