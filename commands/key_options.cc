#include "commands/key_options.h"

#include <string>
#include <utility>

#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/command_row.h"

namespace cartwheel {
namespace {

constexpr int64_t kMsPerSecond = 1000;

std::unexpected<Status> InvalidExpiry(std::string_view command) {
  return ErrorLine("ERR invalid expire time in '" + std::string(command) + "' command");
}

struct ExpiryName {
  std::string_view name;
  bool seconds;
  bool absolute;
};
constexpr ExpiryName kExpiryNames[] = {
    {"EX", true, false}, {"PX", false, false}, {"EXAT", true, true}, {"PXAT", false, true}};

constexpr std::pair<std::string_view, uint32_t> kComparisonNames[] = {{"IFEQ", kIfEqual},
                                                                      {"IFNE", kIfUnequal},
                                                                      {"IFDEQ", kIfDigestEqual},
                                                                      {"IFDNE", kIfDigestUnequal}};

// Takes a word that is a flag, unless one of `excluded` is set already.
bool TakeFlag(std::string_view word, std::string_view name, uint32_t flag, uint32_t excluded,
              uint32_t* flags) {
  if (!EqualsIgnoreCase(word, name) || (*flags & excluded) != 0) return false;
  *flags |= flag;
  return true;
}

}  // namespace

bool TakeExpiry(std::span<const std::string_view> words, size_t* index, ExpiryWord* expiry) {
  if (*index + 1 >= words.size()) return false;
  const auto named = ExpiryNamed(words[*index]);
  if (!named) return false;
  const bool same = expiry->seconds == named->seconds && expiry->absolute == named->absolute;
  if (expiry->given && !same) return false;
  *expiry = *named;
  expiry->number = words[++*index];
  return true;
}

std::optional<ExpiryWord> ExpiryNamed(std::string_view word) {
  for (const ExpiryName& known : kExpiryNames) {
    if (EqualsIgnoreCase(word, known.name)) return {{true, known.seconds, known.absolute, {}}};
  }
  return std::nullopt;
}

uint32_t ComparisonNamed(std::string_view word) {
  for (const auto& [name, flag] : kComparisonNames) {
    if (EqualsIgnoreCase(word, name)) return flag;
  }
  return 0;
}

Result<StringOptions> ParseSetOptions(std::span<const std::string_view> words) {
  StringOptions options;
  for (size_t index = 0; index < words.size(); ++index) {
    const std::string_view word = words[index];
    if (TakeFlag(word, "NX", kIfAbsent, kIfPresent | kComparisons, &options.flags) ||
        TakeFlag(word, "XX", kIfPresent, kIfAbsent | kComparisons, &options.flags) ||
        TakeFlag(word, "GET", kReturnOld, 0, &options.flags)) {
      continue;
    }
    if (!options.expiry.given && TakeFlag(word, "KEEPTTL", kKeepTtl, 0, &options.flags)) continue;
    const bool keeps = (options.flags & kKeepTtl) != 0;
    if (!keeps && TakeExpiry(words, &index, &options.expiry)) continue;
    const uint32_t comparison = ComparisonNamed(word);
    const bool has_condition = (options.flags & (kIfAbsent | kIfPresent | kComparisons)) != 0;
    if (comparison == 0 || has_condition || ++index == words.size()) return SyntaxError();
    options.flags |= comparison;
    options.expected = words[index];
  }
  return options;
}

Result<StringOptions> ParseGetExOptions(std::span<const std::string_view> words) {
  StringOptions options;
  for (size_t index = 0; index < words.size(); ++index) {
    if (!options.expiry.given &&
        TakeFlag(words[index], "PERSIST", kPersistTtl, 0, &options.flags)) {
      continue;
    }
    const bool persists = (options.flags & kPersistTtl) != 0;
    if (persists || !TakeExpiry(words, &index, &options.expiry)) return SyntaxError();
  }
  return options;
}

Result<int64_t> ExpiryTime(const ExpiryWord& expiry, std::string_view command, int64_t wall_ms) {
  const auto number = ParseInteger(expiry.number);
  if (!number) return NotAnInteger();
  int64_t ms = *number;
  if (ms <= 0) return InvalidExpiry(command);
  if (expiry.seconds && __builtin_mul_overflow(ms, kMsPerSecond, &ms)) {
    return InvalidExpiry(command);
  }
  if (!expiry.absolute && __builtin_add_overflow(ms, wall_ms, &ms)) return InvalidExpiry(command);
  return ms;
}

std::optional<int64_t> ExpiryOfPlainSet(std::string_view command,
                                        std::span<const std::string_view> words, int64_t wall_ms) {
  if (words.size() == 3) return 0;
  ExpiryWord expiry{.given = true, .seconds = command == "setex", .number = words[2]};
  if (command == "set") {
    const auto options = ParseSetOptions(words.subspan(3));
    if (!options || options->flags != 0) return std::nullopt;
    expiry = options->expiry;
  }
  const auto time = ExpiryTime(expiry, command, wall_ms);
  return time ? std::optional(*time) : std::nullopt;
}

Result<int64_t> ExpireCommandTime(const ExpiryWord& expiry, std::string_view command,
                                  int64_t wall_ms) {
  const auto number = ParseInteger(expiry.number);
  if (!number) return NotAnInteger();
  int64_t ms = *number;
  if (expiry.seconds && __builtin_mul_overflow(ms, kMsPerSecond, &ms)) {
    return InvalidExpiry(command);
  }
  if (!expiry.absolute && __builtin_add_overflow(ms, wall_ms, &ms)) return InvalidExpiry(command);
  // 0 would mean "never". All past times have the same effect, so 1 will do.
  return ms > 0 ? ms : 1;
}

// Redis counts "no expiry" as later than every expiry: LT always shortens it, GT never does.
bool MayExpire(uint32_t flags, int64_t current_ms, int64_t wanted_ms) {
  const auto has = [flags](ValueOption option) { return (flags & option) != 0; };
  if (has(kExpireNx) && current_ms != 0) return false;
  if (has(kExpireXx) && current_ms == 0) return false;
  if (has(kExpireGt) && (current_ms == 0 || wanted_ms <= current_ms)) return false;
  return !(has(kExpireLt) && current_ms != 0 && wanted_ms >= current_ms);
}

Result<uint32_t> ParseExpireConditions(std::span<const std::string_view> words) {
  uint32_t flags = 0;
  for (const std::string_view word : words) {
    if (!TakeFlag(word, "NX", kExpireNx, 0, &flags) &&
        !TakeFlag(word, "XX", kExpireXx, 0, &flags) &&
        !TakeFlag(word, "GT", kExpireGt, 0, &flags) &&
        !TakeFlag(word, "LT", kExpireLt, 0, &flags)) {
      return ErrorLine("ERR Unsupported option " + std::string(word));
    }
  }
  if ((flags & kExpireNx) != 0 && (flags & (kExpireXx | kExpireGt | kExpireLt)) != 0) {
    return ErrorLine("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if ((flags & kExpireGt) != 0 && (flags & kExpireLt) != 0) {
    return ErrorLine("ERR GT and LT options at the same time are not compatible");
  }
  return flags;
}

Result<RestoreOptions> ParseRestoreOptions(std::span<const std::string_view> words) {
  RestoreOptions options;
  bool idle = false;
  bool frequency = false;
  for (size_t index = 0; index < words.size(); ++index) {
    const std::string_view word = words[index];
    const bool last = index + 1 == words.size();
    if (EqualsIgnoreCase(word, "REPLACE")) {
      options.replace = true;
    } else if (EqualsIgnoreCase(word, "ABSTTL")) {
      options.absolute_ttl = true;
    } else if (EqualsIgnoreCase(word, "IDLETIME") && !last && !frequency) {
      const auto seconds = ParseInteger(words[++index]);
      if (!seconds) return NotAnInteger();
      if (*seconds < 0) return ErrorLine("ERR Invalid IDLETIME value, must be >= 0");
      idle = true;
    } else if (EqualsIgnoreCase(word, "FREQ") && !last && !idle) {
      const auto number = ParseInteger(words[++index]);
      if (!number) return NotAnInteger();
      if (*number < 0 || *number > 255) {
        return ErrorLine("ERR Invalid FREQ value, must be >= 0 and <= 255");
      }
      frequency = true;
    } else {
      return SyntaxError();
    }
  }
  return options;
}

Result<int64_t> RestoreTime(std::string_view ttl, bool absolute, int64_t wall_ms) {
  const auto number = ParseInteger(ttl);
  if (!number) return NotAnInteger();
  int64_t ms = *number;
  if (ms < 0) return ErrorLine("ERR Invalid TTL value, must be >= 0");
  if (ms == 0 || absolute) return ms;
  return __builtin_add_overflow(ms, wall_ms, &ms) ? 1 : ms;
}

std::optional<std::string_view> ClaimNamedIn(std::span<const std::string_view> words) {
  std::optional<std::string_view> least_idle;
  for (size_t index = 1, end = FirstStreamOf(words); index + 1 < end; ++index) {
    if (EqualsIgnoreCase(words[index], "CLAIM")) least_idle = words[index + 1];
    if (EqualsIgnoreCase(words[index], "GROUP")) index += 2;
  }
  return least_idle;
}

Result<uint32_t> ParseDatabase(std::string_view text, int64_t databases) {
  const auto number = ParseInteger(text);
  if (!number) return NotAnInteger();
  if (*number < INT32_MIN || *number > INT32_MAX) {
    return ErrorLine("ERR value is out of range, value must between -2147483648 and 2147483647");
  }
  if (*number < 0 || *number >= databases) return ErrorLine("ERR DB index is out of range");
  return static_cast<uint32_t>(*number);
}

}  // namespace cartwheel
