// What the tools change in a ClusterState: its imports, and the time of its last backup. Pure
// functions, like those of cluster/ring/state_changes.h. An error begins with its word for clients.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/status.h"
#include "cluster/api/tool_note.h"
#include "cluster/ring/state_changes.h"

namespace cartwheel {

// The import with this name, if `owner` owns it. An empty owner fits all.
Result<const Import*> OwnedImport(const ClusterState& state, std::string_view name,
                                  std::string_view owner);

// `flush_time` is a hybrid time, for ToolNote::Kind::kEmpty.
Result<ClusterState> WithToolNote(const ClusterState& state, const ToolNote& note,
                                  uint64_t flush_time, const Author& author);
// Whether the state needs no such note any more.
bool HasToolNote(const ClusterState& state, const ToolNote& note);

}  // namespace cartwheel
