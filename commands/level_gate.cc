#include "commands/level_gate.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/feature.h"
#include "base/text.h"
#include "commands/key_options.h"
#include "commands/scan_options.h"

namespace cartwheel {
namespace {

// The option among the words that level 1 has added to an older command. Empty if there is none.
std::string_view OptionOfLevel1(std::string_view name, std::span<const std::string_view> words) {
  if (name == "set") {
    const auto options = ParseSetOptions(words.subspan(3));
    if (options && (options->flags & kIfEqual) != 0) return "IFEQ";
  } else if (name == "hscan") {
    const auto options = ParseScanOptions(words.subspan(3), Scanned::kFields);
    if (options && options->no_values) return "NOVALUES";
  } else if (name == "zrank" || name == "zrevrank") {
    if (words.size() > 3) return "WITHSCORE";
  } else if (name == "xread") {
    const auto keys_and_ids = words.subspan(FirstStreamOf(words));
    if (std::ranges::count(keys_and_ids.last(keys_and_ids.size() / 2), "+") > 0) return "+";
  }
  return {};
}

bool AggregatesByCount(const CommandRow& row, std::span<const std::string_view> words) {
  size_t last_key = 0;
  ForEachKey(row, words, [&last_key](size_t index) { last_key = index; });
  for (size_t index = last_key + 1; index + 1 < words.size(); ++index) {
    if (EqualsIgnoreCase(words[index], "AGGREGATE") && EqualsIgnoreCase(words[index + 1], "COUNT"))
      return true;
  }
  return false;
}

std::string_view KeyConditionOfHSetEx(std::span<const std::string_view> words) {
  for (size_t index = 2; index < words.size(); ++index) {
    const std::string_view word = words[index];
    if (EqualsIgnoreCase(word, "NX") || EqualsIgnoreCase(word, "XX")) return word;
    if (EqualsIgnoreCase(word, "FIELDS") && ++index < words.size()) {
      index += 2 * std::min<size_t>(ParseUnsigned(words[index]).value_or(SIZE_MAX), words.size());
    }
  }
  return {};
}

// XADD's options end at its id.
std::string_view ReferencesNamedInTrim(std::span<const std::string_view> words) {
  for (size_t index = 2; index < words.size(); ++index) {
    const auto is = [&](std::string_view option) { return EqualsIgnoreCase(words[index], option); };
    if (is("KEEPREF") || is("DELREF") || is("ACKED")) return words[index];
    if (is("NOMKSTREAM")) continue;
    if (!is("MAXLEN") && !is("MINID") && !is("LIMIT")) break;
    if (++index < words.size() && (is("~") || is("="))) ++index;
  }
  return {};
}

// The same as OptionOfLevel1. Below level 3, every command passes here.
std::string_view OptionOfLevel3(const CommandRow& row, std::span<const std::string_view> words) {
  if (words.size() < 4) return {};
  const std::string_view name = row.name;
  if (name == "set") {
    const auto options = ParseSetOptions(words.subspan(3));
    return options ? NameOfComparison(options->flags & ~kIfEqual) : "";
  }
  if (name == "xadd" || name == "xtrim") return ReferencesNamedInTrim(words);
  if (name == "xreadgroup") return ClaimNamedIn(words) ? "CLAIM" : "";
  if (name == "hsetex") return KeyConditionOfHSetEx(words);
  if (name == "zscan") {
    const auto options = ParseScanOptions(words.subspan(3), Scanned::kScoredMembers);
    return options && options->no_values ? "NOSCORES" : "";
  }
  if (name == "bitop") {
    for (const std::string_view operation : {"DIFF", "DIFF1", "ANDOR", "ONE"}) {
      if (EqualsIgnoreCase(words[1], operation)) return operation;
    }
  }
  const bool joins =
      name == "zunion" || name == "zinter" || name == "zunionstore" || name == "zinterstore";
  return joins && AggregatesByCount(row, words) ? "AGGREGATE COUNT" : "";
}

[[gnu::cold]] std::string NameWithOption(const CommandRow& row, std::string_view option) {
  std::string name = UpperCase(fmt::format("{}{}{}", row.name, option.empty() ? "" : " ", option));
  std::ranges::replace(name, '|', ' ');
  return name;
}

}  // namespace

std::string NeedsLevel1(std::string_view what) { return NeedsFeature(what, Feature::kLevels, 0); }

std::string NeedsFeature(std::string_view what, Feature feature, uint32_t level) {
  return fmt::format(
      "ERR {} needs level {}, and this ring is at level {}: upgrade all nodes, and send "
      "DYN.UPGRADE",
      what, LevelOf(feature), level);
}

[[gnu::noinline]] std::string WhyAboveLevel(const CommandRow& row,
                                            std::span<const std::string_view> words,
                                            uint32_t level) {
  if ((row.flags & kFromLevel4) != 0 && !Has(level, Feature::kRedis88Commands)) {
    return NeedsFeature(NameWithOption(row, {}), Feature::kRedis88Commands, level);
  }
  if (Has(level, Feature::kRedis8Commands)) return {};
  const std::string_view later = OptionOfLevel3(row, words);
  if (!later.empty() || (row.flags & kFromLevel3) != 0) {
    return NeedsFeature(NameWithOption(row, later), Feature::kRedis8Commands, level);
  }
  if (Has(level, Feature::kRedis74Commands)) return {};
  const std::string_view option = OptionOfLevel1(row.name, words);
  if (option.empty() && (row.flags & kFromLevel1) == 0) return {};
  return NeedsLevel1(NameWithOption(row, option));
}

}  // namespace cartwheel
