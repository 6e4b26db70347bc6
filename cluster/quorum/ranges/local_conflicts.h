// Lists this node's keys in conflict, for DYN.CONFLICTS. It follows the engine's index
// (storage/due.h), so it reads no other record.
#pragma once

#include <vector>

#include "cluster/quorum/ranges/local_keys.h"

namespace cartwheel {

// As ScanLocally and StretchesOfPage. The index has the conflicts of all databases, so a page may
// be short.
LocalPage ListConflictsLocally(const Replica& replica, const ScanRequest& request,
                               const View& view);
std::vector<Stretch> StretchesOfConflicts(const Replica& replica, const ScanRequest& request);

}  // namespace cartwheel
