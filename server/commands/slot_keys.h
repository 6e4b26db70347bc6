// CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT. Their rows are in server/commands/cluster.cc. A node's
// own copies may lack an acknowledged write, so it asks the slot's replicas, as SCAN does. In
// cluster mode, a node that is no replica asks nobody, as in Redis Cluster.
#pragma once

#include "server/execution/command.h"

namespace cartwheel {

void ClusterCountKeysInSlot(Call& call);
void ClusterGetKeysInSlot(Call& call);

}  // namespace cartwheel
