// Tells the calls that merge from those that decide. Two sides of a network partition may both run
// a call that merges: the merge keeps the effects of both. A call that decides, such as SET NX or a
// pop, would be wrong on one of them. So would one that builds on a value that does not merge.
#pragma once

#include "commands/program_call.h"

namespace cartwheel {

// Deciding is the default. A call that only reads decides nothing, unless it watches keys.
bool Decides(const ProgramCall& call, ScriptEngine* scripts);

}  // namespace cartwheel
