// Tells the calls that only read from all others. A coordinator may run those twice.
#pragma once

#include <string_view>

#include "commands/execution.h"

namespace cartwheel {

// Whether no command of the encoded call can write or publish. A script or function with the flag
// `no-writes` counts, if this node knows it. This decodes the whole call.
bool OnlyReads(std::string_view call, const ProgramSettings& settings);

}  // namespace cartwheel
