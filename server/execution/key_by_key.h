// Key by key: runs a command such as BLPOP when its keys lie in several slots. Such a command
// takes from the first key that has data, and waits if no key has any.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/execution/command.h"

namespace cartwheel {

// Starts the encoded call once for each key, in their order. The first that finds something gives
// the only answer.
void StartKeyByKey(Call& call, std::string_view bytes, Continuation then);

// For a JSON.MSET over several slots that has succeeded on copies. Each home runs its key's triples
// again, because the coordinator's patches would be lost if their text has been replaced meanwhile.
void JoinTriples(Call& call, std::span<const std::string_view> words, void (*then)(Call&));

}  // namespace cartwheel
