// These functions choose among the two peers of a slot with three replicas
// (docs/internals/requests.md). They go by the nodes' ids, and not by the slot, so that the frames
// of all slots share packets.
#pragma once

#include <cstdint>

#include "cluster/shared/node_context.h"

namespace cartwheel {

// The prompt replica that this node asks about a read. Returns 0 if there is none.
NodeId PartnerOfReads(const NodeContext& context, uint16_t slot);

// The replica whose copy of a write with `w` copies may be lazy. Returns 0 if none may.
NodeId LazyReplica(const NodeContext& context, uint16_t slot, uint8_t w);

}  // namespace cartwheel
