// The speeds of the links between the sites of a simulated world.
#pragma once

#include <cstdint>
#include <vector>

#include "base/random.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

inline constexpr int64_t kMbit = 125'000;  // in bytes a second

// It also holds for the nodes that start later.
inline void SetLinkSpeed(int site, int other_site, int64_t bytes_a_second, World* world) {
  std::vector<int> one;
  std::vector<int> other;
  for (int node = 0; node < world->size(); ++node) {
    if (world->SiteOf(node) == site) one.push_back(node);
    if (world->SiteOf(node) == other_site) other.push_back(node);
  }
  world->network().SetSpeed(one, other, bytes_a_second);
}

// From 1 to 128 Mbit/s. It has its own generator, so it changes no other draw of the seed.
inline void DrawLinkSpeeds(uint64_t seed, int sites, World* world) {
  Random random(~seed);
  for (int site = 0; site < sites; ++site) {
    for (int other = 0; other < site; ++other) {
      SetLinkSpeed(site, other, kMbit << random.Below(8), world);
    }
  }
}

}  // namespace cartwheel::sim
