// CutOffWatch closes the clients of a node that is cut off and can serve nothing, as Sentinel does
// at a deposed master. They then look for another node (docs/internals/health.md). Later
// connections stay, so an operator can ask what is wrong. The loop's thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/execution/server.h"

namespace cartwheel {

class CutOffWatch {
 public:
  // Call this a few times a second. Returns the ids of the clients that must close now.
  std::vector<uint64_t> Look(const Server& server);
  // A dial of the bus has failed. `is_refused`: the machine says that nothing listens there.
  void NoteDial(const Address& address, bool is_refused, int64_t now_us);
  void NoteLinkUp(NodeId peer) { was_silent_.erase(peer); }
  // A process that ends is not silent first. Failed dials follow, so only the first loss counts.
  void NoteLinkLost(NodeId peer, bool was_silent) { was_silent_.try_emplace(peer, was_silent); }

 private:
  bool HaveAllEnded(const Server& server) const;

  std::map<Address, int64_t> refused_us_;  // only the last few seconds
  std::map<NodeId, bool> was_silent_;      // by peer without a link
  bool has_served_ = false;                // since the start, or since it last closed clients
  std::optional<int64_t> cut_off_us_;
  int64_t looked_us_ = 0;
  int64_t next_closing_us_ = 0;  // none is earlier
};

}  // namespace cartwheel
