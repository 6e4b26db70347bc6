// The level gate: refuses the programs and options that a home of an earlier release does not know
// (docs/internals/formats.md). The coordinator asks before it sends a command to its home. The node
// that runs a program asks again, because a script names its commands only then.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/feature.h"
#include "commands/command_row.h"

namespace cartwheel {

// The error line of a ring at level 0.
std::string NeedsLevel1(std::string_view what);
// The error line for a part of the feature, on a ring at a lower level.
std::string NeedsFeature(std::string_view what, Feature feature, uint32_t level);
// The error line for a command that needs a higher level than the ring's. Empty if it may run.
// The words must fit the row's arity.
std::string WhyAboveLevel(const CommandRow& row, std::span<const std::string_view> words,
                          uint32_t level);

}  // namespace cartwheel
