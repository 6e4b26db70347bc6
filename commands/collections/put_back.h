// Put back: undoes a blocking pop whose answer has not reached its client.
#pragma once

#include <string>
#include <string_view>

#include "commands/program_call.h"

namespace cartwheel {

// Whether the encoded call is a blocking pop such as BLPOP. Only its reply has its elements. BLMOVE
// and XREADGROUP leave them in a key.
bool TakesElementsAway(std::string_view call);
bool TakesElementsAway(const ProgramCall& call);

// Returns the encoded call that puts the reply's elements back. It is empty if the reply has none.
std::string CallThatPutsBack(std::string_view call, std::string_view reply);

}  // namespace cartwheel
