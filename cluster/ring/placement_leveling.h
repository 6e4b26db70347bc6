// PlacementLeveling: exchanges owners among the partitions that move anyway. It aims to give each
// seat its share of replicas, with as few new copies as possible. If any n neighbours have distinct
// nodes and zones, that holds already. Leveling helps where zones, weights or size prevent this. It
// needs more than n seats.
#pragma once

#include "cluster/ring/placement_circle.h"

namespace cartwheel {

void LevelPlacement(PlacementCircle* circle);

}  // namespace cartwheel
