// Key by key: runs a command such as BLPOP when its keys lie in several slots. Such a command
// takes from the first key that has data, and waits if no key has any.
#pragma once

#include <string>
#include <string_view>

#include "server/execution/command.h"

namespace cartwheel {

// Starts the encoded call once for each key, in their order. The first that finds something gives
// the only answer.
void StartKeyByKey(Call& call, std::string_view bytes, Continuation then);

}  // namespace cartwheel
