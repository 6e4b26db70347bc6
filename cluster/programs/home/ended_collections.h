// The home deletes a collection whose expiry has passed. No replica may do that alone, because
// another may know a later expiry (docs/internals/collections.md).
#pragma once

#include <optional>

#include "cluster/api/client_op.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// Returns the program that deletes the collection, if this node is its home and may do so now.
std::optional<ProgramOperation> DeletionOf(const NodeContext& context, const EndedKey& ended,
                                           const Now& now);

// Returns the program that removes some expired fields of a hash.
ProgramOperation RemovalOfExpiredFields(const NodeContext& context, const Key& key);

}  // namespace cartwheel
