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
  if (Has(level, Feature::kRedis74Commands)) return {};
  const std::string_view option = OptionOfLevel1(row.name, words);
  if (option.empty() && (row.flags & kFromLevel1) == 0) return {};
  return NeedsLevel1(fmt::format("{}{}{}", UpperCase(row.name), option.empty() ? "" : " ", option));
}

}  // namespace cartwheel
