// The level gate: refuses the programs that a home of an earlier release does not know
// (docs/internals/formats.md). The coordinator asks before it sends a command to its home. The node
// that runs a program asks again, because a script names its commands only then.
#pragma once

#include <cstdint>
#include <string>

#include "base/feature.h"
#include "commands/command_row.h"

namespace cartwheel {

inline bool IsAboveLevel(const CommandRow& row, uint32_t level) {
  return (row.flags & kFromLevel5) != 0 && !Has(level, Feature::kNewestPrograms);
}
// The error line for such a row.
std::string WhyAboveLevel(const CommandRow& row, uint32_t level);

}  // namespace cartwheel
