// Release: the binary that a node runs, and the feature levels that it supports.
//
// A ring has one feature level. It gates all that peers must write and compute alike. A node uses
// only the forms of its ring's level, on the bus and on the disk. So it can go back to an older
// binary until the level rises (docs/upgrading.md).
//
//   level 0   cluster state 4, control image 4, bus 14
//   level 1   cluster state 5, control image 5, bus 15; a ring replaces a provisional context key;
//             a node asks its peers before it takes over as a home; nodes share their subscribers
//             and users
#pragma once

#include <cstdint>
#include <string>

namespace cartwheel {

inline constexpr uint32_t kHighestLevel = 1;

constexpr uint32_t VersionNumber(uint32_t first, uint32_t second, uint32_t third) {
  return (first * 1000 + second) * 1000 + third;
}

// The default is the release of level 0. It says nothing about itself.
struct Release {
  uint32_t highest_level = 0;
  uint32_t version = VersionNumber(0, 1, 0);

  bool operator==(const Release&) const = default;
};

inline constexpr Release kThisRelease{kHighestLevel, VersionNumber(0, 2, 0)};

// Such as "0.2.0".
inline std::string VersionText(const Release& release) {
  return std::to_string(release.version / 1'000'000) + "." +
         std::to_string(release.version / 1000 % 1000) + "." +
         std::to_string(release.version % 1000);
}

}  // namespace cartwheel
