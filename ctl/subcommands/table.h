// The commands of cartwheelctl. A new one is a file in this folder that defines its row, and a line
// in each of the two lists below.
#pragma once

#include "ctl/frame/subcommand.h"

namespace cartwheel::ctl {

extern const Subcommand kBackup;
extern const Subcommand kConfig;
extern const Subcommand kConflicts;
extern const Subcommand kDemo;
extern const Subcommand kExplain;
extern const Subcommand kExport;
extern const Subcommand kImport;
extern const Subcommand kJoin;
extern const Subcommand kLayout;
extern const Subcommand kLeave;
extern const Subcommand kPlan;
extern const Subcommand kRemove;
extern const Subcommand kRepair;
extern const Subcommand kReplace;
extern const Subcommand kRestore;
extern const Subcommand kSites;
extern const Subcommand kStatus;
extern const Subcommand kStrict;
extern const Subcommand kTop;
extern const Subcommand kWait;

// In the order of --help.
inline constexpr const Subcommand* kSubcommands[] = {
    &kDemo,   &kStatus, &kTop,    &kWait,   &kExplain, &kConflicts, &kConfig,
    &kPlan,   &kJoin,   &kLeave,  &kRemove, &kReplace, &kRepair,    &kLayout,
    &kStrict, &kSites,  &kImport, &kExport, &kBackup,  &kRestore,
};

}  // namespace cartwheel::ctl
