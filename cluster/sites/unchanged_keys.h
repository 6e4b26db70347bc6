// For DYN.QUORUM SITES. A command may find its result in place, as a repeated DEL does. The earlier
// write may wait in any node's queue, or be dropped. So a replica sends its copy of the key again.
//
//   keys := { db:varint key:bytes }
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/shared/node_context.h"

namespace cartwheel::sites {

// The keys of an operation that need this. `call` is empty unless the operation is a program.
std::string UnchangedKeys(const Key& key, std::string_view call, bool has_written);

// Gives this node's copies of the request's keys to the queues. After kParked, the node gets the
// request again when the records are in memory.
enum class Resent : uint8_t { kQueued, kParked, kFailed };
Resent ResendKeys(NodeContext* context, const NodeStep& step, NodeId from,
                  const SitesRequest& request);

}  // namespace cartwheel::sites
