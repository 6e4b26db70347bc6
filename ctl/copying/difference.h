// Compares one key of the source with its copy in the ring. Pure functions.
#pragma once

#include <cstdint>
#include <string_view>

#include "ctl/copying/dumps.h"

namespace cartwheel::ctl {

// Says how the two differ, or is empty if no client could tell them apart at `now_ms`. It ignores
// encodings. It also ignores the times, delivery counts and idle consumers of a stream's groups,
// which a replica of Redis does not get either.
std::string_view DifferenceOf(const DumpedKey& source, const DumpedKey& ring, int64_t now_ms);

}  // namespace cartwheel::ctl
