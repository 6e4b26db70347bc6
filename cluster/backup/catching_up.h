// Whether a node that has compared with its peers may give a slot to a backup or a follower.
#pragma once

#include <cstdint>

#include "cluster/repair/anti_entropy.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// Whether the slot may lack acknowledged writes here, after the comparisons that began at
// `since_us`. It fails if a read would, or if another comparison may bring more. That cannot if
// the node `is_full`.
Result<bool> MayLackWrites(const NodeContext& context, const AntiEntropy& anti_entropy,
                           uint16_t slot, int64_t since_us, bool is_full);

}  // namespace cartwheel
