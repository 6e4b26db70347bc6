#include "search/aggregate/expression.h"

#include <cmath>

#include "search/option_words.h"

namespace cartwheel::aggregate {
namespace {

Value Truth(bool holds) { return Value::Number(holds ? 1 : 0); }

// Beside a number, a text counts as its number. If it has none, the two are unequal and unordered.
Value Compared(std::string_view sign, Value a, Value b, Evaluation* evaluation) {
  const bool asks_equality = sign == "==" || sign == "!=";
  if (a.type != b.type && a.exists() && b.exists()) {
    if (asks_equality && !(a.AsNumber() && b.AsNumber())) return Truth(sign == "!=");
    a = Value::Number(NeedNumber(a, evaluation), a.text);
    b = Value::Number(NeedNumber(b, evaluation), b.text);
  }
  // A computed number is only a double, so the other one is rounded as well.
  if (a.type == Value::Type::kNumber && (a.text.empty() || b.text.empty())) a.text = b.text = "";
  if (std::isnan(a.number) || std::isnan(b.number)) return Truth(sign == "!=");
  const int order = CompareValues(a, b);
  if (asks_equality) return Truth((order == 0) == (sign == "=="));
  return Truth(order == 0 ? sign.size() == 2 : (order < 0) == (sign[0] == '<'));
}

Value Calculated(char sign, const Value& left, const Value& right, Evaluation* evaluation) {
  const double a = NeedNumber(left, evaluation);
  const double b = NeedNumber(right, evaluation);
  if (sign == '+') return Value::Number(a + b);
  if (sign == '-') return Value::Number(a - b);
  if (sign == '*') return Value::Number(a * b);
  if (sign == '^') return Value::Number(std::pow(a, b));
  if (b == 0) return evaluation->Fail("an expression divides by zero: guard it with case()");
  return Value::Number(sign == '/' ? a / b : std::fmod(a, b));
}

Value EvaluateChain(const Expression& chain, const Row& row, Evaluation* evaluation) {
  Value left = Evaluate(chain.operands[0], row, evaluation);
  for (size_t i = 0; i < chain.operators.size() && evaluation->error.empty(); ++i) {
    const std::string_view sign = chain.operators[i];
    const bool is_logic = sign == "||" || sign == "&&";
    if (is_logic && left.IsTrue() == (sign == "||")) return Truth(left.IsTrue());
    Value right = Evaluate(chain.operands[i + 1], row, evaluation);
    if (is_logic) {
      left = Truth(right.IsTrue());
    } else if (sign.find_first_of("=<>") != std::string_view::npos) {
      left = Compared(sign, std::move(left), std::move(right), evaluation);
    } else {
      left = Calculated(sign[0], left, right, evaluation);
    }
  }
  return left;
}

Value EvaluateCall(const Expression& call, const Row& row, Evaluation* evaluation) {
  const Expression& first = call.operands[0];
  if (call.function->name == "case") {
    const bool holds = Evaluate(first, row, evaluation).IsTrue();
    return Evaluate(call.operands[holds ? 1 : 2], row, evaluation);
  }
  if (call.function->name == "exists") {
    return Truth(first.form == Expression::Form::kProperty
                     ? ValueAt(row, first.slot).exists()
                     : Evaluate(first, row, evaluation).exists());
  }
  std::vector<Value> arguments;
  arguments.reserve(call.operands.size());
  for (const Expression& operand : call.operands)
    arguments.push_back(Evaluate(operand, row, evaluation));
  if (!evaluation->Spend(SizeOf(arguments))) return {};
  Value result = call.function->call(arguments, evaluation);
  evaluation->Spend(SizeOf(result.list));
  return result;
}

Value Copied(const Value& value, Evaluation* evaluation) {
  return evaluation->Spend(SizeOf(value)) ? value : Value();
}

}  // namespace

Value Evaluate(const Expression& expression, const Row& row, Evaluation* evaluation) {
  switch (expression.form) {
    case Expression::Form::kConstant: return Copied(expression.constant, evaluation);
    case Expression::Form::kCall: return EvaluateCall(expression, row, evaluation);
    case Expression::Form::kChain: return EvaluateChain(expression, row, evaluation);
    case Expression::Form::kNot:
      return Truth(!Evaluate(expression.operands[0], row, evaluation).IsTrue());
    case Expression::Form::kProperty: break;
  }
  const Value& value = ValueAt(row, expression.slot);
  if (value.type != Value::Type::kMissing) return Copied(value, evaluation);
  return evaluation->Fail(fmt::format("a row lacks the property {}: guard it with exists()",
                                      QuotedWord(expression.constant.text)));
}

}  // namespace cartwheel::aggregate
