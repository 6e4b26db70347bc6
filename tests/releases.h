// The earlier releases that a ring may hold. A test plays one with today's code.
#pragma once

#include "cluster/api/release.h"

namespace cartwheel {

inline constexpr Release kLevel0Release{0, VersionNumber(0, 1, 0)};
inline constexpr Release kLevel1Release{1, VersionNumber(0, 2, 0)};
inline constexpr Release kLevel2Release{2, VersionNumber(0, 3, 0)};
inline constexpr Release kLevel3Release{3, VersionNumber(0, 4, 0)};

}  // namespace cartwheel
