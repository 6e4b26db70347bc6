// CLUSTER SLOT-STATS: the keys and the load of each slot. Its row is in server/commands/cluster.cc.
#pragma once

#include "server/execution/command.h"

namespace cartwheel {

void ClusterSlotStatsCommand(Call& call);

}  // namespace cartwheel
