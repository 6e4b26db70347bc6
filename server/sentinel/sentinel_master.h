// The node that the SENTINEL commands name as the master, and the other Sentinels. The master is
// the home of database 0, so all nodes name the same, and its clients' programs need no further
// hop. SENTINEL FAILOVER may name another (named_master.h). With `redis-mode both`, it is also the
// master of all slots. The loop's thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "server/execution/server.h"

namespace cartwheel {

// For these two, the node must know its ring.
NodeId LeaderOfFirstDatabase(const Node& node);
NodeId MasterOfRing(const Node& node);
// nullptr while this node cannot serve. Its opinion is then worth little, so clients ask the next.
const Member* SentinelMaster(const Server& server);
// The reply of ROLE at a data port. Clients of Sentinel check it against the listed role.
void WriteDataRole(const Server& server, const Session& session, ReplyWriter* reply);

struct OtherSentinel {
  const Member* member;
  uint16_t port;
};
// The peers, with ports of the kind that the client uses. For a client of the Sentinel port, these
// are only the peers that have announced one.
std::vector<OtherSentinel> OtherSentinels(const Server& server, const Session& session);

// Whether clients send this to a Sentinel. With `sentinel-auth no` it needs no password at a data
// port. An application's channels are not among them, so that a missing password gets its error.
bool IsForSentinel(const Command& command, std::span<const std::string_view> words);

// Sends Sentinel's events to this node's subscribers. Some clients ask only once, and then wait for
// +switch-master. Only the Sentinel port has the events about other Sentinels.
class MasterWatch {
 public:
  // Tells what has changed since the last call.
  void Look(Server* server);

 private:
  void LookAtMaster(Server* server);
  void LookAtSentinels(Server* server);

  std::optional<Member> named_;
  std::map<NodeId, bool> is_alive_;  // of the peers with a Sentinel port
};

}  // namespace cartwheel
