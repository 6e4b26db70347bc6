// StatusList: the node's counters and gauges by their names, which DYN.STATUS and INFO (there as
// cartwheel_ with underscores) both show.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "server/process/server.h"

namespace cartwheel {

using StatusEntry = std::pair<std::string_view, uint64_t>;

std::vector<StatusEntry> CountersOf(const Server& server);

}  // namespace cartwheel
