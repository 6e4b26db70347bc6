// Standing: how far a server's stream of writes has got, and whether the server is current. A
// replica is current only while it hears its master. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "ctl/frame/connection.h"
#include "ctl/frame/console.h"

namespace cartwheel::ctl {

struct Standing {
  std::string id;         // of its stream
  uint64_t offset = 0;    // it has run all before this one
  uint64_t received = 0;  // a replica may have more than it has run
  std::string master;     // of a replica, as host:port
  std::string why_stale;  // empty if nothing says that it lacks writes; it names the server
  bool shuts_down = false;
  bool fails_over = false;  // FAILOVER holds its writes, until a replica has all
  uint64_t replicas = 0;
};

Standing StandingInInfo(const Endpoint& server, std::string_view info);
Result<Standing> AskStanding(Connection* server);
// The standing of a server that has all the writes up to now. A replica must first hear its master
// again, and come to rest. That may take as long as its master's period of pings.
Result<Standing> AwaitCurrent(const Endpoint& server, Console* console);

}  // namespace cartwheel::ctl
