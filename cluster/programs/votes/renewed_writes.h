// The writes of a VoteRequest, with renewals in the place of cells (storage/renewal.h). Only the
// request has that form. Both sides keep and pass on the whole writes, so no other path depends on
// a parent.
#pragma once

#include <string>
#include <string_view>

#include "cluster/shared/node_context.h"

namespace cartwheel {

// For a home that has not stored the writes yet. Leaves `out` empty if none is a renewal.
void ShortenWrites(NodeContext* context, const Now& now, std::string_view writes, std::string* out);
// For a voter. Replaces `out`. Returns false if this node lacks a parent, or a cell is malformed.
[[nodiscard]] bool RestoreWrites(NodeContext* context, std::string_view writes, std::string* out);

}  // namespace cartwheel
