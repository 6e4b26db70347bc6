// The master that SENTINEL FAILOVER has named in the place of database 0's leader. It travels in
// the nodes' notices, and the latest choice wins. It ends when that node fails, and is not stored.
#pragma once

#include "server/execution/server.h"

namespace cartwheel {

// 0 unless the ring has such a master, and this node reaches it.
NodeId NamedMaster(const Node& node);
// 0 returns to the leader.
void NameMaster(Node* node, NodeId master);
// Takes over the peers' later choices, and ends one whose node has failed.
void FollowNamedMaster(Node* node, bool serves);

}  // namespace cartwheel
