#include "server/options/slot_metrics.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "server/options/options.h"

namespace cartwheel {
namespace {

constexpr std::pair<std::string_view, uint8_t> kSlotMetricWords[] = {
    {"no", 0},
    {"yes", kSlotTime | kSlotBytes | kSlotMemory},
    {"cpu", kSlotTime},
    {"net", kSlotBytes},
    {"mem", kSlotMemory}};

}  // namespace

std::string ReadSlotMetrics(Options* options, std::span<const std::string> words) {
  constexpr std::string_view kWrong =
      "argument(s) must be one of the following: no, yes, cpu, net, mem";
  uint8_t metrics = 0;
  bool has_word = false;
  for (const std::string& word : words) {
    for (const std::string_view part : SplitAt(word, " \t")) {
      const auto* const found = std::ranges::find_if(
          kSlotMetricWords, [part](const auto& one) { return EqualsIgnoreCase(one.first, part); });
      if (found == std::end(kSlotMetricWords)) return std::string(kWrong);
      metrics |= found->second;
      has_word = true;
    }
  }
  if (!has_word) return std::string(kWrong);
  options->slot_metrics = metrics;
  return {};
}

std::string PrintSlotMetrics(const Options& options) {
  std::string text;
  for (const auto& [name, metrics] : kSlotMetricWords) {
    if (metrics == options.slot_metrics) return std::string(name);
    if (metrics != 0 && (options.slot_metrics & metrics) == metrics)
      text.append(text.empty() ? "" : " ").append(name);
  }
  return text;
}

}  // namespace cartwheel
