// CrowdingWatch notices when an unsharded database fills this node, while other members that cannot
// take its keys have room. It warns in the log, and tells the peers through the node's notices, so
// that `cartwheelctl status` and the console show it at any node. The loop's thread only.
#pragma once

#include <cstdint>

#include "server/execution/server.h"

namespace cartwheel {

class CrowdingWatch {
 public:
  // Call about once a second.
  void Look(Server* server);

 private:
  bool IsNearBound(const Server& server);

  uint64_t evicted_keys_ = 0;    // at the last look
  int64_t evicts_until_us_ = 0;  // the node counts as evicting until then
  int64_t quiet_until_us_ = 0;   // the log has the warning already
};

}  // namespace cartwheel
