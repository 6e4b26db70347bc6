// Converts the control image of the first release, with the cluster states in it. Pure functions.
//
//   image      := 2:byte births:8 may_have_lost:byte membership:bytes
//   membership := 2 state:bytes acceptor has_target [ring:8 host:bytes port had_ring] departing
//   acceptor   := name:8 epoch promised:ballot accepted:ballot state:bytes
//   ballot     := counter node:8
//   state      := 2 ring:8 parent:8 epoch settings lowest_w members serving:placement phase
//                 target:placement placement_version removed flushes history       or no bytes
//   settings   := n r w partitions placement partitioner tokens
//   members    := count { id:8 host:bytes port bus_port zone:bytes weight status }
//   placement  := n count { id:8 zone:bytes weight } count { owner }
//   removed    := count { id:8 }
//   flushes    := count { db hybrid_time }
//   history    := count { epoch wall_ms proposer:8 what:bytes }
// Other numbers are varints.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"

namespace cartwheel::legacy {

bool IsFirstControl(std::string_view image);

// Returns an image of kConvertedLevel. No database stays together, so no key moves. The context key
// follows from `secret` and the ring's id, so equal states stay equal on all nodes. The key is
// provisional: there may be no secret, or a node may have been converted with a wrong one.
Result<std::string> ConvertFirstControl(std::string_view image, std::string_view secret);

}  // namespace cartwheel::legacy
