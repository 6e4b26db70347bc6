// Put back: undoes a blocking pop whose answer has not reached its client.
#pragma once

#include <string>
#include <string_view>

#include "commands/program_call.h"

namespace cartwheel {

// Whether the encoded call is BLPOP or one of its kin, whose elements are only in its reply. BLMOVE
// and XREADGROUP leave them in a key.
bool TakesElementsAway(std::string_view call);
bool TakesElementsAway(const ProgramCall& call);

// The encoded call that puts the elements of the reply back in their place; empty if there are
// none.
std::string CallThatPutsBack(std::string_view call, std::string_view reply);

}  // namespace cartwheel
