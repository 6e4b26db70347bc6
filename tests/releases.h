// The earlier release that a ring may hold. A test plays it with today's code.
#pragma once

#include "cluster/api/release.h"

namespace cartwheel {

inline constexpr Release kLastRelease{4, VersionNumber(0, 5, 0)};

}  // namespace cartwheel
