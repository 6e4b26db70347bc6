#include "commands/siblings/dyn_options.h"

#include <fmt/format.h>

#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/key_options.h"

namespace cartwheel {

Result<void> ParseQuorum(std::string_view name, std::string_view number, const DynLimits& limits,
                         DynOptions* options) {
  const auto wanted = ParseInteger(number);
  if (EqualsIgnoreCase(name, "SITES")) {
    if (wanted.value_or(0) < 1 || *wanted > limits.sites)
      return ErrorLine(fmt::format("ERR SITES must be between 1 and the ring's {}", limits.sites));
    options->sites = static_cast<uint8_t>(*wanted);
    return {};
  }
  const bool is_r = EqualsIgnoreCase(name, "R");
  if (!is_r && !EqualsIgnoreCase(name, "W")) return SyntaxError();
  if (!wanted) return NotAnInteger();
  if (*wanted < 1 || *wanted > limits.n)
    return ErrorLine(fmt::format("ERR {} must be between 1 and N={}", is_r ? 'R' : 'W', limits.n));
  (is_r ? options->r : options->w) = static_cast<uint8_t>(*wanted);
  return {};
}

Result<DynOptions> ParseDynOptions(std::string_view name, std::span<const std::string_view> words,
                                   const DynLimits& limits, int64_t wall_ms) {
  const bool reads = name == "dyn.get";
  const bool puts = name == "dyn.put";
  DynOptions options;
  ExpiryWord expiry;
  for (size_t index = reads ? 2 : puts ? 4 : 3; index < words.size(); ++index) {
    if (puts && TakeExpiry(words, &index, &expiry)) continue;
    const std::string_view word = words[index];
    if (puts && EqualsIgnoreCase(word, "KEEPTTL")) {
      options.keeps_ttl = true;
    } else if (!reads && EqualsIgnoreCase(word, "IFCURRENT")) {
      options.if_current = true;
    } else if (reads != EqualsIgnoreCase(word, "R") || ++index == words.size()) {
      return SyntaxError();
    } else if (auto read = ParseQuorum(word, words[index], limits, &options); !read) {
      return std::unexpected(read.error());
    }
  }
  if (!expiry.given) return options;
  if (options.keeps_ttl) return SyntaxError();
  return ExpiryTime(expiry, name, wall_ms).transform([&options](int64_t at_ms) {
    options.expires_at_ms = at_ms;
    return options;
  });
}

}  // namespace cartwheel
