#include <algorithm>
#include <array>
#include <cmath>

#include "search/aggregate/expression.h"
#include "search/language.h"
#include "search/option_words.h"

namespace cartwheel::aggregate {
namespace {

// By binding, the loosest first. An operator stands before its own prefixes.
constexpr std::array<std::string_view, 6> kOperators[] = {
    {"||"}, {"&&"}, {"==", "!=", "<=", ">=", "<", ">"}, {"+", "-"}, {"*", "/", "%"}, {"^"}};
constexpr size_t kComparisons = 2;
constexpr size_t kPowers = 5;

// It keeps the first error, and is at its end from then on.
class ExpressionParser {
 public:
  ExpressionParser(std::string_view text, SlotFinder find)
      : text_(text), rest_(text), find_(find) {}

  SearchResult<Expression> Parse() {
    Expression whole = Nested(0);
    if (!AtEnd()) Expect("an operator");
    if (!error_.empty()) return std::unexpected(error_);
    return whole;
  }

 private:
  using Form = Expression::Form;

  bool AtEnd() {
    rest_.remove_prefix(std::min(rest_.size(), rest_.find_first_not_of(kTextBlanks)));
    return rest_.empty();
  }
  bool Take(std::string_view token) {
    if (token.empty() || AtEnd() || !rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }
  Expression Fail(std::string reason) {
    if (error_.empty()) error_ = std::move(reason);
    rest_ = {};
    return {};
  }
  Expression Expect(std::string_view what) {
    return Fail(fmt::format("the expression {} needs {} at offset {}", QuotedWord(text_), what,
                            text_.size() - rest_.size()));
  }

  // All recursion passes through here.
  Expression Nested(size_t binding) {
    if (depth_ == kMostExpressionDepth) {
      return Fail(
          fmt::format("the expression is too deep: it may have {} levels", kMostExpressionDepth));
    }
    ++depth_;
    Expression inner = Chain(binding);
    --depth_;
    return inner;
  }

  Expression Chain(size_t binding) {
    if (binding == std::size(kOperators)) return Operand();
    Expression first = Chain(binding + 1);
    Expression chain{Form::kChain};
    for (;;) {
      const auto& known = kOperators[binding];
      const auto found = std::ranges::find_if(known, [this](auto one) { return Take(one); });
      if (found == known.end()) break;
      if (chain.operands.empty()) chain.operands.push_back(std::exchange(first, {}));
      chain.operators.push_back(*found);
      // 2^3^2 is 2^(3^2).
      chain.operands.push_back(binding == kPowers ? Nested(binding) : Chain(binding + 1));
    }
    return std::move(chain.operators.empty() ? first : chain);
  }

  Expression Operand() {
    if (Take("(")) {
      Expression inner = Nested(0);
      if (!Take(")")) Expect("')'");
      return inner;
    }
    if (Take("!")) {
      Expression negation{Form::kNot};
      negation.operands.push_back(Nested(kComparisons));
      return negation;
    }
    if (const bool is_negative = Take("-"); is_negative || Take("+")) {
      Expression product{.form = Form::kChain, .operators = {"*"}};
      product.operands.push_back({.constant = Value::Number(is_negative ? -1 : 1)});
      product.operands.push_back(Nested(std::size(kOperators)));
      return product;
    }
    if (Take("@")) return Property();
    if (Take("'")) return Quoted('\'');
    if (Take("\"")) return Quoted('"');
    return !AtEnd() && rest_[0] >= '0' && rest_[0] <= '9' ? Numeral() : Named();
  }

  // A backslash makes the next byte plain, unless that is a letter or a digit.
  std::string TakeWhile(absl::FunctionRef<bool(char)> belongs) {
    std::string taken;
    for (; !rest_.empty(); rest_.remove_prefix(1)) {
      if (rest_[0] == '\\' && rest_.size() > 1 && (!IsWordByte(rest_[1]) || rest_[1] == '_')) {
        rest_.remove_prefix(1);
      } else if (!belongs(rest_[0])) {
        break;
      }
      taken.push_back(rest_[0]);
    }
    return taken;
  }

  Expression Property() {
    std::string name = TakeWhile(IsWordByte);
    if (name.empty()) return Expect("a property's name");
    const std::optional<size_t> slot = find_(name);
    if (!slot) return Fail(fmt::format("the property {} is not loaded", QuotedWord(name)));
    return {Form::kProperty, Value::Text(std::move(name)), *slot};
  }

  Expression Quoted(char quote) {
    std::string text = TakeWhile([quote](char byte) { return byte != quote; });
    if (!Take({&quote, 1})) return Expect("a closing quote");
    return {.constant = Value::Text(std::move(text))};
  }

  Expression Numeral() {
    char last = 0;
    const auto number = ParseDouble(TakeWhile([&last](char byte) {
      const char before = std::exchange(last, byte);
      const bool is_sign = byte == '+' || byte == '-';
      return IsWordByte(byte) || byte == '.' || (is_sign && (before == 'e' || before == 'E'));
    }));
    if (!number) return Expect("a number that ends");
    return {.constant = Value::Number(*number)};
  }

  Expression Named() {
    const std::string name = TakeWhile(IsWordByte);
    if (name.empty()) return Expect("a value");
    if (name == "NULL") return {.constant = Value::Nil()};
    if (name == "inf") return {.constant = Value::Number(INFINITY)};
    if (!Take("("))
      return Fail(fmt::format("{} needs an @ as a property, or quotes", QuotedWord(name)));
    const Function* const function = FindFunction(name);
    if (function == nullptr)
      return Fail(fmt::format("the function {} is not supported", QuotedWord(name)));
    Expression call{.form = Form::kCall, .function = function};
    if (!Take(")")) {
      do {
        call.operands.push_back(Nested(0));
      } while (Take(","));
      if (!Take(")")) return Expect("')'");
    }
    const size_t count = call.operands.size();
    if (count >= function->least && count <= function->most) return call;
    return Fail(fmt::format("the function {} has too {} arguments", function->name,
                            count < function->least ? "few" : "many"));
  }

  const std::string_view text_;
  std::string_view rest_;
  const SlotFinder find_;
  int depth_ = 0;
  std::string error_;
};

}  // namespace

SearchResult<Expression> ParseExpression(std::string_view text, SlotFinder find) {
  return ExpressionParser(text, find).Parse();
}

}  // namespace cartwheel::aggregate
