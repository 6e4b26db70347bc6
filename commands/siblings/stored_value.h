// Resolves a key outside a client's command, for a backup or MIGRATE.
#pragma once

#include <optional>
#include <string>

#include "commands/execution.h"

namespace cartwheel {

// The value that GET would show of this united object. Nothing if its resolver fails.
std::optional<std::string> ResolveCopy(const ProgramSettings& settings, const KeyName& key,
                                       Object united, const View& view, const WorkMeter& meter);
// Execution::HidesValue, for a key of the workspace.
bool HidesValue(const ProgramSettings& settings, const KeyName& key, int64_t now_ms,
                Workspace* workspace);

}  // namespace cartwheel
