// Expression: the argument of APPLY or FILTER, as a tree. From the loosest binding to the tightest:
//
//   ||     &&     !     == != < <= > >=     + -     * / %     ^
//   operand := number | 'text' | "text" | NULL | @property | function(arguments) | (expression)
#pragma once

#include <absl/functional/function_ref.h>

#include <optional>
#include <string_view>
#include <vector>

#include "search/aggregate/functions.h"
#include "search/definition.h"

namespace cartwheel::aggregate {

inline constexpr int kMostExpressionDepth = 128;

struct Expression {
  enum class Form : uint8_t { kConstant, kProperty, kCall, kNot, kChain };

  Form form = Form::kConstant;
  Value constant = {};  // of kProperty: its name
  size_t slot = 0;
  const Function* function = nullptr;
  std::vector<Expression> operands = {};
  // A chain such as a + b - c is flat, so a long one is not deep. These join its operands.
  std::vector<std::string_view> operators = {};
};

// Gives a property's slot, or nothing if the rows have no such property.
using SlotFinder = absl::FunctionRef<std::optional<size_t>(std::string_view name)>;

// The error is only the reason, without a code.
SearchResult<Expression> ParseExpression(std::string_view text, SlotFinder find);
// After a failure, which `evaluation` shows, the result means nothing.
Value Evaluate(const Expression& expression, const Row& row, Evaluation* evaluation);

}  // namespace cartwheel::aggregate
