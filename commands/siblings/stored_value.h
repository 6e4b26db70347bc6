// Resolves a key outside a client's command, for a backup.
#pragma once

#include <optional>
#include <string>

#include "commands/execution.h"

namespace cartwheel {

// The value that GET would show of this united object. Nothing if its resolver fails.
std::optional<std::string> ResolveCopy(const ProgramSettings& settings, const KeyName& key,
                                       Object united, const View& view, const WorkMeter& meter);

}  // namespace cartwheel
