#include "commands/level_gate.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"

namespace cartwheel {

[[gnu::noinline]] std::string WhyAboveLevel(const CommandRow& row, uint32_t level) {
  std::string name = UpperCase(row.name);
  std::ranges::replace(name, '|', ' ');
  return fmt::format(
      "ERR {} needs level {}, and this ring is at level {}: upgrade all nodes, and send "
      "DYN.UPGRADE",
      name, LevelOf(Feature::kNewestPrograms), level);
}

}  // namespace cartwheel
