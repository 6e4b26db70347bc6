// Release: the binary that a node runs, and the highest feature level that it supports
// (base/feature.h).
#pragma once

#include <cstdint>
#include <string>

#include "base/feature.h"

namespace cartwheel {

constexpr uint32_t VersionNumber(uint32_t first, uint32_t second, uint32_t third) {
  return (first * 1000 + second) * 1000 + third;
}

// The default is the release of level 0. It says nothing about itself.
struct Release {
  uint32_t highest_level = 0;
  uint32_t version = VersionNumber(0, 1, 0);

  bool operator==(const Release&) const = default;
};

inline constexpr Release kThisRelease{kHighestLevel, VersionNumber(0, 5, 0)};

// Such as "0.2.0".
inline std::string VersionText(const Release& release) {
  return std::to_string(release.version / 1'000'000) + "." +
         std::to_string(release.version / 1000 % 1000) + "." +
         std::to_string(release.version % 1000);
}

}  // namespace cartwheel
