// The commands of cartwheelctl. A new one is a file in this folder that defines its row, and a line
// in each of the two lists below.
#pragma once

#include "ctl/frame/subcommand.h"

namespace cartwheel::ctl {

extern const Subcommand kBackup;
extern const Subcommand kImport;
extern const Subcommand kRestore;

// In the order of --help.
inline constexpr const Subcommand* kSubcommands[] = {
    &kImport,
    &kBackup,
    &kRestore,
};

}  // namespace cartwheel::ctl
