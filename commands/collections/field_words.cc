#include "commands/collections/field_words.h"

#include <fmt/format.h>

#include <bit>
#include <string>

#include "base/text.h"
#include "commands/argument_errors.h"

namespace cartwheel {
namespace {

// Redis takes no later deadline: the year 4199.
constexpr int64_t kLatestDeadlineMs = (int64_t{1} << 46) - 1;
constexpr std::string_view kFieldsTwice = "ERR FIELDS keyword specified multiple times";

std::unexpected<Status> UnknownFieldOption(std::string_view word) {
  constexpr size_t kMostShownBytes = 128;
  return ErrorLine(fmt::format("ERR unknown argument: {}", word.substr(0, kMostShownBytes)));
}

Result<int64_t> ParseDeadline(const ExpiryWord& expiry, std::string_view command, int64_t wall_ms) {
  const auto number = ParseInteger(expiry.number);
  if (!number) return NotAnInteger();
  if (*number < 0) return ErrorLine("ERR invalid expire time, must be >= 0");
  const int64_t unit_ms = expiry.seconds ? 1000 : 1;
  const int64_t from_ms = expiry.absolute ? 0 : wall_ms;
  if (*number > (kLatestDeadlineMs - from_ms) / unit_ms) {
    return ErrorLine(fmt::format("ERR invalid expire time in '{}' command", command));
  }
  return from_ms + *number * unit_ms;
}

// `rest` begins with numfields. Each field has `step` words.
Result<FieldWords::Words> TakeFields(FieldWords::Words rest, size_t step,
                                     std::string_view bad_count) {
  const int64_t count = ParseInteger(rest.front()).value_or(0);
  if (count < 1 || count > INT32_MAX) return ErrorLine(std::string(bad_count));
  const size_t words = static_cast<size_t>(count) * step;
  if (words >= rest.size()) return ErrorLine("ERR wrong number of arguments");
  return rest.subspan(1, words);
}

uint32_t FieldConditionOf(std::string_view word) {
  if (EqualsIgnoreCase(word, "NX")) return kExpireNx;
  if (EqualsIgnoreCase(word, "XX")) return kExpireXx;
  if (EqualsIgnoreCase(word, "GT")) return kExpireGt;
  return EqualsIgnoreCase(word, "LT") ? uint32_t{kExpireLt} : 0;
}

// The differences between HGETEX and HSETEX.
struct ExSyntax {
  std::string_view command;
  std::string_view timeless;  // the option that stands in the place of a time
  uint32_t timeless_flag;
  bool sets;
};

// Takes the option at words[*index], with its time. Leaves *index at its last word.
Result<void> TakeExOption(FieldWords::Words words, size_t* index, const ExSyntax& syntax,
                          int64_t wall_ms, FieldWords* parsed) {
  const std::string_view word = words[*index];
  const bool is_fnx = EqualsIgnoreCase(word, "FNX");
  if (syntax.sets && (is_fnx || EqualsIgnoreCase(word, "FXX"))) {
    if ((parsed->flags & (kIfAbsent | kIfPresent)) != 0) {
      return ErrorLine("ERR Only one of FXX or FNX arguments can be specified");
    }
    parsed->flags |= is_fnx ? kIfAbsent : kIfPresent;
    return {};
  }
  const bool is_nx = EqualsIgnoreCase(word, "NX");
  if (syntax.sets && (is_nx || EqualsIgnoreCase(word, "XX"))) {
    if ((parsed->flags & (is_nx ? kIfKeyPresent : kIfKeyAbsent)) != 0) return SyntaxError();
    parsed->flags |= is_nx ? kIfKeyAbsent : kIfKeyPresent;
    return {};
  }
  auto expiry = ExpiryNamed(word);
  if (!expiry && !EqualsIgnoreCase(word, syntax.timeless)) return UnknownFieldOption(word);
  if (parsed->deadline_ms || (parsed->flags & syntax.timeless_flag) != 0) {
    return ErrorLine(fmt::format(
        "ERR Only one of EX, PX, EXAT, PXAT or {} arguments can be specified", syntax.timeless));
  }
  if (!expiry) {
    parsed->flags |= syntax.timeless_flag;
    return {};
  }
  if (++*index == words.size()) return ErrorLine("ERR missing expire time");
  expiry->number = words[*index];
  return ParseDeadline(*expiry, syntax.command, wall_ms).transform([parsed](int64_t deadline_ms) {
    parsed->deadline_ms = deadline_ms;
  });
}

// The options may stand before or behind the fields.
Result<FieldWords> ParseEx(FieldWords::Words words, const ExSyntax& syntax, int64_t wall_ms) {
  FieldWords parsed;
  for (size_t index = 2; index < words.size(); ++index) {
    if (!EqualsIgnoreCase(words[index], "FIELDS")) {
      const auto taken = TakeExOption(words, &index, syntax, wall_ms, &parsed);
      if (!taken) return std::unexpected(taken.error());
      continue;
    }
    if (!parsed.fields.empty()) return ErrorLine(std::string(kFieldsTwice));
    if (++index == words.size()) {
      return ErrorLine(
          fmt::format("ERR wrong number of arguments for '{}' command", syntax.command));
    }
    const auto fields =
        TakeFields(words.subspan(index), syntax.sets ? 2 : 1, "ERR invalid number of fields");
    if (!fields) return std::unexpected(fields.error());
    parsed.fields = *fields;
    index += fields->size();
  }
  if (parsed.fields.empty()) return SyntaxError();
  return parsed;
}

}  // namespace

Result<FieldWords> ParseFieldList(FieldWords::Words words, std::string_view bad_count) {
  if (!EqualsIgnoreCase(words[2], "FIELDS")) {
    return ErrorLine("ERR Mandatory argument FIELDS is missing or not at the right position");
  }
  const int64_t count = ParseInteger(words[3]).value_or(0);
  if (count < 1) return ErrorLine(std::string(bad_count));
  if (static_cast<size_t>(count) != words.size() - 4) {
    return ErrorLine("ERR The `numfields` parameter must match the number of arguments");
  }
  return FieldWords{.fields = words.subspan(4)};
}

Result<FieldWords> ParseFieldExpire(FieldWords::Words words, std::string_view command,
                                    ExpiryWord unit, int64_t wall_ms) {
  unit.number = words[2];
  const auto deadline_ms = ParseDeadline(unit, command, wall_ms);
  if (!deadline_ms) return std::unexpected(deadline_ms.error());
  FieldWords parsed{.fields = {}, .deadline_ms = *deadline_ms};
  for (size_t index = 3; index < words.size(); ++index) {
    if (!EqualsIgnoreCase(words[index], "FIELDS")) {
      const uint32_t condition = FieldConditionOf(words[index]);
      if (condition == 0) return UnknownFieldOption(words[index]);
      parsed.flags |= condition;
      continue;
    }
    if (!parsed.fields.empty()) return ErrorLine(std::string(kFieldsTwice));
    if (++index + 1 >= words.size()) {
      return ErrorLine("ERR FIELDS requires at least numfields and one field argument");
    }
    const auto fields =
        TakeFields(words.subspan(index), 1, "ERR Parameter `numFields` should be greater than 0");
    if (!fields) return std::unexpected(fields.error());
    parsed.fields = *fields;
    index += fields->size();
  }
  if (parsed.fields.empty()) return ErrorLine("ERR missing FIELDS argument");
  if (std::popcount(parsed.flags) > 1) return ErrorLine("ERR Multiple condition flags specified");
  return parsed;
}

Result<FieldWords> ParseFieldGetEx(FieldWords::Words words, int64_t wall_ms) {
  return ParseEx(words, {"hgetex", "PERSIST", kPersistTtl, false}, wall_ms);
}

Result<FieldWords> ParseFieldSetEx(FieldWords::Words words, int64_t wall_ms) {
  return ParseEx(words, {"hsetex", "KEEPTTL", kKeepTtl, true}, wall_ms);
}

}  // namespace cartwheel
