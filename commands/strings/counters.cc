// Commands on numbers in string values: INCR, DECR, INCRBY, DECRBY, INCRBYFLOAT, INCREX.
#include <cmath>
#include <string>

#include "base/decimal.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/strings/increx.h"
#include "values/float_text.h"

namespace cartwheel {
namespace {

void IncrementBy(Execution& x, int64_t amount) {
  const KeyName key = x.Key(1);
  const auto old = x.Get(key);
  int64_t value = 0;
  if (old) {
    const auto number = ParseInteger(old->bytes);
    if (!number) return x.Error(kNotAnInteger);
    value = *number;
  }
  if (__builtin_add_overflow(value, amount, &value)) {
    return x.Error("ERR increment or decrement would overflow");
  }
  x.PutSum(key, std::to_string(value), AmountOf(amount));
  x.Note(kNotifyString, "incrby", key);
  x.reply().Integer(value);
}

void Incr(Execution& x) { IncrementBy(x, 1); }
void Decr(Execution& x) { IncrementBy(x, -1); }

void IncrBy(Execution& x) {
  const auto amount = ParseInteger(x.word(2));
  if (!amount) return x.Error(kNotAnInteger);
  IncrementBy(x, *amount);
}

void DecrBy(Execution& x) {
  const auto amount = ParseInteger(x.word(2));
  if (!amount) return x.Error(kNotAnInteger);
  if (*amount == INT64_MIN) return x.Error("ERR decrement would overflow");
  IncrementBy(x, -*amount);
}

void IncrByFloat(Execution& x) {
  const KeyName key = x.Key(1);
  const auto old = x.Get(key);
  const auto value = old ? ParseFloat(old->bytes) : 0;
  const auto amount = ParseFloat(x.word(2));
  if (!value || !amount) return x.Error("ERR value is not a valid float");
  const long double sum = *value + *amount;
  if (!std::isfinite(sum)) return x.Error("ERR increment would produce NaN or Infinity");
  const std::string text = FormatFloat(sum);
  x.PutSum(key, text, ParseAmount(FormatFloat(*amount)));
  x.Note(kNotifyString, "incrbyfloat", key);
  x.reply().Bulk(text);
}

constexpr CommandRow kCounterPrograms[] = {
    {"decr", 2, kValueWrite | kFast, OneKey(kChangesKey), Decr, "1.0.0",
     "Subtracts one from an integer.", "key", kAddsUp},
    {"decrby", 3, kValueWrite | kFast, OneKey(kChangesKey), DecrBy, "1.0.0",
     "Subtracts a number from an integer.", "key decrement", kAddsUp},
    {"incr", 2, kValueWrite | kFast, OneKey(kChangesKey), Incr, "1.0.0", "Adds one to an integer.",
     "key", kAddsUp},
    {"incrby", 3, kValueWrite | kFast, OneKey(kChangesKey), IncrBy, "1.0.0",
     "Adds a number to an integer.", "key increment", kAddsUp},
    {"incrbyfloat", 3, kValueWrite | kFast, OneKey(kChangesKey), IncrByFloat, "2.6.0",
     "Adds a decimal fraction to a number.", "key increment:double", kAddsUp},
    {"increx", -2, kValueWrite | kFast, OneKey(kChangesKey), IncrEx, "8.8.0",
     "Adds to a number within bounds, and sets its expiry.",
     "key increment:[BYFLOAT float:double | BYINT integer:integer] [SATURATE] "
     "[LBOUND lowerbound:string] [UBOUND upperbound:string] expiration:[EX seconds | "
     "PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]",
     "after a network partition, the increments of both sides add up, and may pass a bound"},
};

}  // namespace

CommandFamily CounterPrograms() { return {"string", kCounterPrograms}; }

}  // namespace cartwheel
