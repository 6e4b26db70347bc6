// Lets some seeds play `placement arcs`, and changes of the placement.
#pragma once

#include <cstdint>

#include "base/random.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

// Seven divides none of the other periods in which seeds take turns.
inline void ShapePlacement(uint64_t seed, WorldOptions* world) {
  if (seed % 7 < 4) return;
  Random random(~seed);
  if (random.Chance(2, 3)) world->settings.placement = PlacementStrategy::kArcs;
  world->changes_placement = random.Chance(3, 4);
  if (random.Chance(1, 2)) world->zones = 2 + static_cast<int>(random.Below(3));
}

// Asks for the placement that the node's ring does not have.
inline void ChangePlacement(World* world, int node, uint64_t id) {
  if (!world->IsUp(node) || !world->node(node).cluster().ready()) return;
  const bool has_arcs =
      world->node(node).cluster().state().settings.placement == PlacementStrategy::kArcs;
  const auto other = has_arcs ? PlacementStrategy::kEqual : PlacementStrategy::kArcs;
  world->Submit(node, {id, SettingsOperation{{.placement = other}}});
}

}  // namespace cartwheel::sim
