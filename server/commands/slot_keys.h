// CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT. Their rows are in server/commands/cluster.cc. A
// replica of the slot answers from its own copies. In `both` mode, clients take one node for the
// master of all slots, so any other node asks the replicas.
#pragma once

#include "server/execution/command.h"

namespace cartwheel {

void ClusterCountKeysInSlot(Call& call);
void ClusterGetKeysInSlot(Call& call);

}  // namespace cartwheel
