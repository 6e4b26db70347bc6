// DYN.LAYOUT may part the keys of a command that is on its way to their home. The home then answers
// Scattered, and the command begins anew (docs/internals/layouts.md). The loop's thread only.
#pragma once

#include "commands/program_call.h"
#include "server/execution/command.h"

namespace cartwheel {

// Whether a change of layout may part the command's keys before it has run. A change lets the
// operations under way end first, unless they wait for data.
bool MayMeetNewLayout(const Call& call, const ProgramCall& program);

// A change of layout has parted or joined the keys of the command in the call's scratch, which has
// done nothing. Returns whether it has begun anew.
bool RunsInNewLayout(Call& call);

}  // namespace cartwheel
