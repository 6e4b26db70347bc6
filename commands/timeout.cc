#include "commands/timeout.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/decimal.h"
#include "commands/argument_errors.h"
#include "values/float_text.h"

namespace cartwheel {
namespace {

// A result is cut to this, so that callers may count it in microseconds. It is 146,000 years.
constexpr int64_t kLongestTimeoutMs = INT64_MAX / 2000;

template <typename Number>
Result<int64_t> CheckedTimeout(Number ms, int64_t now_ms) {
  if (ms < 0) return ErrorLine("ERR timeout is negative");
  if (ms > static_cast<Number>(INT64_MAX - std::max<int64_t>(now_ms, 0)))
    return ErrorLine("ERR timeout is out of range");
  return std::min(static_cast<int64_t>(ms), kLongestTimeoutMs);
}

std::optional<int64_t> TimeoutOrError(Execution& x, const Result<int64_t>& ms) {
  if (ms) return *ms;
  x.Error(ms.error().message);
  return std::nullopt;
}

}  // namespace

Result<int64_t> ParseTimeoutMs(std::string_view word, int64_t now_ms) {
  const auto ms = ParseInteger(word);
  if (!ms) return ErrorLine("ERR timeout is not an integer or out of range");
  return CheckedTimeout(*ms, now_ms);
}

std::optional<int64_t> ReadTimeout(Execution& x, size_t index) {
  // Most timeouts are whole seconds, and ParseFloat is slow.
  const auto whole = ParseInteger(x.word(index));
  const auto seconds = whole ? static_cast<long double>(*whole) : ParseFloat(x.word(index));
  if (!seconds) return TimeoutOrError(x, ErrorLine("ERR timeout is not a float or out of range"));
  return TimeoutOrError(x, CheckedTimeout(std::ceil(*seconds * 1000), x.now_ms()));
}

std::optional<int64_t> ReadTimeoutMs(Execution& x, size_t index) {
  return TimeoutOrError(x, ParseTimeoutMs(x.word(index), x.now_ms()));
}

void WaitForElements(Execution& x, KeyType type, size_t first, size_t end, int64_t timeout_ms) {
  if (!x.may_wait()) return x.reply().NullArray();
  Waiting waiting{.type = type, .keys = {}, .timeout_ms = timeout_ms};
  for (size_t index = first; index < end; ++index) waiting.keys.push_back(x.Key(index).Copy());
  x.Wait(std::move(waiting));
}

}  // namespace cartwheel
