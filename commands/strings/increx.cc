#include "commands/strings/increx.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <string>

#include "base/decimal.h"
#include "base/text.h"
#include "commands/key_options.h"
#include "commands/programs.h"
#include "values/float_text.h"

namespace cartwheel {
namespace {

// The two kinds of numbers.
struct WholeNumbers {
  using Number = int64_t;
  static constexpr std::string_view kEvent = "incrby";
  static constexpr std::string_view kIsNone = "is not an integer or out of range";
  static constexpr std::string_view kTooFar = "ERR applied increment would overflow";

  static std::optional<Number> Parse(std::string_view text) { return ParseInteger(text); }
  static bool Add(Number a, Number b, Number* sum) { return !__builtin_add_overflow(a, b, sum); }
  static bool Subtract(Number a, Number b, Number* rest) {
    return !__builtin_sub_overflow(a, b, rest);
  }
  static std::string Text(Number number) { return std::to_string(number); }
  static std::optional<Amount> AsAmount(Number number) { return AmountOf(number); }
  static void Write(ReplyWriter reply, Number number) { reply.Integer(number); }
};

struct FractionalNumbers {
  using Number = long double;
  static constexpr std::string_view kEvent = "incrbyfloat";
  static constexpr std::string_view kIsNone = "is not a valid float";
  static constexpr std::string_view kTooFar = "ERR applied increment would be Infinity";

  static std::optional<Number> Parse(std::string_view text) { return ParseFloat(text); }
  static bool Add(Number a, Number b, Number* sum) {
    *sum = a + b;
    return std::isfinite(*sum);
  }
  static bool Subtract(Number a, Number b, Number* rest) { return Add(a, -b, rest); }
  static std::string Text(Number number) { return FormatFloat(number); }
  static std::optional<Amount> AsAmount(Number number) { return ParseAmount(Text(number)); }
  static void Write(ReplyWriter reply, Number number) { reply.Double(Text(number)); }
};

struct IncrExOptions {
  std::optional<int64_t> by_integer;
  std::optional<long double> by_float;
  std::optional<std::string_view> lower;
  std::optional<std::string_view> upper;
  bool saturates = false;
  ExpiryWord expiry;
  bool persists = false;
  bool keeps_older_expiry = false;  // ENX
};

// Returns an error line, or an empty string.
std::string_view TakeIncrement(bool is_float, std::string_view text, IncrExOptions* options) {
  if (!is_float) {
    options->by_integer = ParseInteger(text);
    return options->by_integer ? "" : "ERR Increment is not an integer or out of range";
  }
  options->by_float = ParseFloat(text);
  if (!options->by_float) return "ERR Increment is not a valid float";
  return std::isfinite(*options->by_float) ? "" : "ERR BYFLOAT increment cannot be Infinity";
}

// The same. No option may come twice.
std::string_view ReadIncrExOptions(std::span<const std::string_view> words, IncrExOptions* read) {
  for (size_t index = 2; index < words.size(); ++index) {
    const auto is = [&](std::string_view name) { return EqualsIgnoreCase(words[index], name); };
    const bool has_value = index + 1 < words.size();
    const bool sets_expiry = read->expiry.given || read->persists;
    if ((is("BYINT") || is("BYFLOAT")) && has_value && !read->by_integer && !read->by_float) {
      const std::string_view error = TakeIncrement(is("BYFLOAT"), words[index + 1], read);
      if (!error.empty()) return error;
      ++index;
    } else if (is("LBOUND") && has_value && !read->lower) {
      read->lower = words[++index];
    } else if (is("UBOUND") && has_value && !read->upper) {
      read->upper = words[++index];
    } else if (is("SATURATE") && !read->saturates) {
      read->saturates = true;
    } else if (is("ENX") && !read->keeps_older_expiry && !read->persists) {
      read->keeps_older_expiry = true;
    } else if (is("PERSIST") && !sets_expiry && !read->keeps_older_expiry) {
      read->persists = true;
    } else if (sets_expiry || !TakeExpiry(words, &index, &read->expiry)) {
      return "ERR syntax error";
    }
  }
  return {};
}

// The expiry that the options give, or 0.
Result<int64_t> DeadlineOfIncrEx(const Execution& x, const IncrExOptions& options) {
  if (options.expiry.given) return ExpiryTime(options.expiry, x.name(), x.now_ms());
  if (!options.keeps_older_expiry) return 0;
  return Error(ErrorCode::kInvalid, "ERR ENX flag requires an expiration");
}

// The counter gets the applied increment, so the additions of two sides add up, as INCR's do.
template <typename Kind>
void StoreIncrement(Execution& x, const IncrExOptions& options, int64_t deadline_ms,
                    typename Kind::Number sum, typename Kind::Number applied) {
  const KeyName key = x.Key(1);
  const bool had_expiry = x.ExpiryOf(key) != 0;
  const bool expires = deadline_ms != 0 && !(options.keeps_older_expiry && had_expiry);
  if (!expires || !x.HasPassed(deadline_ms)) {
    x.PutSum(key, Kind::Text(sum), Kind::AsAmount(applied));
    x.Note(kNotifyString, Kind::kEvent, key);
  } else if (x.Peek(key) == KeyType::kNone) {
    return;
  }
  if (expires || (options.persists && had_expiry)) x.SetExpiry(key, deadline_ms);
}

template <typename Kind>
void IncrementWithin(Execution& x, const IncrExOptions& options, typename Kind::Number amount) {
  using Number = typename Kind::Number;
  using Limits = std::numeric_limits<Number>;
  const std::optional<Number> lower =
      options.lower ? Kind::Parse(*options.lower) : Limits::lowest();
  if (!lower) return x.Error(fmt::format("ERR LBOUND {}", Kind::kIsNone));
  const std::optional<Number> upper = options.upper ? Kind::Parse(*options.upper) : Limits::max();
  if (!upper) return x.Error(fmt::format("ERR UBOUND {}", Kind::kIsNone));
  if (*lower > *upper) return x.Error("ERR LBOUND can't be greater than UBOUND");
  const Result<int64_t> deadline_ms = DeadlineOfIncrEx(x, options);
  if (!deadline_ms) return x.Error(deadline_ms.error().message);

  const auto old = x.Get(x.Key(1));
  if (!old && x.Peek(x.Key(1)) != KeyType::kNone) return x.Error(kWrongType);
  const std::optional<Number> value = old ? Kind::Parse(old->bytes) : Number{0};
  if (!value) return x.Error(fmt::format("ERR value {}", Kind::kIsNone));
  if constexpr (Limits::has_infinity) {
    if (!std::isfinite(*value)) return x.Error("ERR value cannot be Infinity");
  }

  Number sum = 0;
  Number applied = 0;
  const bool has_sum = Kind::Add(*value, amount, &sum);
  if (options.saturates || (has_sum && sum >= *lower && sum <= *upper)) {
    const Number passed_bound = amount > 0 ? *upper : *lower;
    sum = has_sum ? std::clamp(sum, *lower, *upper) : passed_bound;
    if (!Kind::Subtract(sum, *value, &applied)) return x.Error(Kind::kTooFar);
    StoreIncrement<Kind>(x, options, *deadline_ms, sum, applied);
  } else {
    sum = *value;
  }
  x.reply().Array(2);
  Kind::Write(x.reply(), sum);
  Kind::Write(x.reply(), applied);
}

}  // namespace

void IncrEx(Execution& x) {
  IncrExOptions options;
  const std::string_view error = ReadIncrExOptions(x.words(), &options);
  if (!error.empty()) return x.Error(error);
  if (options.by_float) return IncrementWithin<FractionalNumbers>(x, options, *options.by_float);
  IncrementWithin<WholeNumbers>(x, options, options.by_integer.value_or(1));
}

}  // namespace cartwheel
