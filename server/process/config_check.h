// The checks of options that need the machine: those of `--check-config`, and the part that it
// shares with a start. The calls block.
#pragma once

#include "base/status.h"
#include "server/options/options.h"

namespace cartwheel {

// Raises the limit of open files as far as the options need. Returns how many clients fit.
uint32_t RaiseFileLimitFor(const Options& options);

// Lowers the options that ask for more than this process can have, and logs a warning for each.
void LowerOptionsToLimits(Options* options);

// Logs to standard output what a start would log about the options. The error names every mistake.
// It opens no port and changes no file, so it works beside a node that runs with these options.
Result<void> CheckConfig(CommandLine command_line);

}  // namespace cartwheel
