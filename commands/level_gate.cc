#include "commands/level_gate.h"

#include <fmt/format.h>

#include "base/text.h"

namespace cartwheel {

std::string WhyAboveLevel(const CommandRow& row, std::span<const std::string_view> /*words*/,
                          uint32_t level) {
  if (level >= 1 || (row.flags & kFromLevel1) == 0) return {};
  return fmt::format(
      "ERR {} needs level 1, and this ring is at level 0: upgrade all nodes, and send DYN.UPGRADE",
      UpperCase(row.name));
}

}  // namespace cartwheel
