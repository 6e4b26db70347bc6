// Sizes such as 64mb, as Redis's configuration writes them.
#include <array>
#include <charconv>

#include "base/text.h"
#include "server/options/option_values.h"

namespace cartwheel {

std::optional<uint64_t> ParseBytes(std::string_view text) {
  struct Unit {
    std::string_view name;
    uint64_t bytes;
  };
  static constexpr std::array<Unit, 8> kUnits = {{{"", 1},
                                                  {"b", 1},
                                                  {"k", 1000},
                                                  {"kb", 1 << 10},
                                                  {"m", 1'000'000},
                                                  {"mb", 1 << 20},
                                                  {"g", 1'000'000'000},
                                                  {"gb", 1 << 30}}};
  uint64_t number = 0;
  const auto [rest, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{}) return std::nullopt;
  const std::string_view unit = text.substr(static_cast<size_t>(rest - text.data()));
  for (const Unit& known : kUnits) {
    if (!EqualsIgnoreCase(known.name, unit)) continue;
    if (number > static_cast<uint64_t>(INT64_MAX) / known.bytes) return std::nullopt;
    return number * known.bytes;
  }
  return std::nullopt;
}

}  // namespace cartwheel
