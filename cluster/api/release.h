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

// The default stands for no release: a message then names none.
struct Release {
  uint32_t highest_level = 0;
  uint32_t version = 0;

  bool operator==(const Release&) const = default;
};

inline constexpr Release kThisRelease{kHighestLevel, VersionNumber(0, 6, 0)};

// Such as "0.6.0".
inline std::string VersionText(const Release& release) {
  return std::to_string(release.version / 1'000'000) + "." +
         std::to_string(release.version / 1000 % 1000) + "." +
         std::to_string(release.version % 1000);
}

}  // namespace cartwheel
