// Fitness: how this node compares with the peers of its site, although it runs and they hear it.
// Its disk may hang, or its bus port may be closed. Then a peer is the better home. Plain data:
// DiskWatch writes the part about disks, and HomeDuty the part about pings.
#pragma once

#include <map>
#include <vector>

#include "cluster/api/types.h"

namespace cartwheel {

struct Fitness {
  // The peers that have synced a write while this node's disk stalled, and still do so.
  std::vector<NodeId> faster_disks;
  // They are enough for W copies, so this node is no home and mints no plain write.
  bool has_sick_disk = false;
  // A late checkpoint has held the peers' requests so long that they may go on without this node.
  bool holds_peers = false;
  // For each peer: the rounds of pings that it has answered since its own last ping arrived.
  std::map<NodeId, int> one_way_rounds;

  bool GivesWay() const { return has_sick_disk || holds_peers; }
  int OneWayRounds(NodeId peer) const {
    const auto found = one_way_rounds.find(peer);
    return found != one_way_rounds.end() ? found->second : 0;
  }
};

}  // namespace cartwheel
