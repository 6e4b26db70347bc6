// The functions that an expression may call. They are pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "search/aggregate/value.h"

namespace cartwheel::aggregate {

// One expression's run on one row. That is a single step, so its work has a bound.
struct Evaluation {
  static constexpr uint64_t kMostWork = 8 << 20;

  // Keeps the first reason.
  Value Fail(std::string reason) {
    if (error.empty()) error = std::move(reason);
    return {};
  }
  // Returns false after any failure. A byte costs one unit.
  bool Spend(uint64_t more) {
    work += more;
    if (work > kMostWork) Fail("an expression handles more than 8 MiB in one row");
    return error.empty();
  }

  uint64_t work = 0;
  std::string error;
};

struct Function {
  std::string_view name;
  size_t least = 1;  // arguments
  size_t most = 1;
  // It is nullptr for `case` and `exists`, which choose how their arguments are evaluated.
  Value (*call)(std::span<Value> arguments, Evaluation* evaluation) = nullptr;
};

// Ignores case. Returns nullptr for an unknown name.
const Function* FindFunction(std::string_view name);
// Fails if the value is no number.
double NeedNumber(const Value& value, Evaluation* evaluation);

}  // namespace cartwheel::aggregate
