// WATCH and UNWATCH. They keep the versions of keys in the connection's Transaction.
#pragma once

#include "server/execution/command.h"

namespace cartwheel {

void WatchCommand(Call& call);
void UnwatchCommand(Call& call);

}  // namespace cartwheel
