// Which names of keys a listing may show to its client.
#pragma once

#include <string>
#include <vector>

#include "server/execution/command.h"

namespace cartwheel {

// Only the console hides any. As in Redis, other clients get the names of all keys.
bool HidesKeys(const Call& call);
// Removes the keys that the call's user may not read.
void KeepReadable(const Call& call, std::vector<std::string>* keys);

}  // namespace cartwheel
