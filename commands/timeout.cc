#include "commands/timeout.h"

#include <cmath>
#include <utility>

#include "base/decimal.h"
#include "values/float_text.h"

namespace cartwheel {
namespace {

std::optional<int64_t> Fail(Execution& x, std::string_view line) {
  x.Error(line);
  return std::nullopt;
}

}  // namespace

std::optional<int64_t> ReadTimeout(Execution& x, size_t index) {
  // Most timeouts are whole seconds, and ParseFloat is slow.
  const auto whole = ParseInteger(x.word(index));
  const auto seconds = whole ? static_cast<long double>(*whole) : ParseFloat(x.word(index));
  if (!seconds) return Fail(x, "ERR timeout is not a float or out of range");
  const long double ms = std::ceil(*seconds * 1000);
  // Redis also calls a timeout that is too large "negative".
  if (ms < 0 || ms >= 0x1p63L) return Fail(x, "ERR timeout is negative");
  return static_cast<int64_t>(ms);
}

std::optional<int64_t> ReadTimeoutMs(Execution& x, size_t index) {
  const auto ms = ParseInteger(x.word(index));
  if (!ms) return Fail(x, "ERR timeout is not an integer or out of range");
  if (*ms < 0) return Fail(x, "ERR timeout is negative");
  return ms;
}

void WaitForElements(Execution& x, KeyType type, size_t first, size_t end, int64_t timeout_ms) {
  if (!x.may_wait()) return x.reply().NullArray();
  Waiting waiting{.type = type, .keys = {}, .timeout_ms = timeout_ms};
  for (size_t index = first; index < end; ++index) waiting.keys.push_back(x.Key(index).Copy());
  x.Wait(std::move(waiting));
}

}  // namespace cartwheel
