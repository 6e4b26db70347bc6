// What a simulation wants to know about the copies on the nodes' disks.
#pragma once

#include <string>
#include <string_view>

#include "storage/object.h"
#include "tests/simulation/world/sim_engine.h"

namespace cartwheel::sim {

// A replica's object without the bytes of expiring values, which each replica drops by its clock.
std::string Comparable(const SimEngine& engine, const Position& position, Object* object);

// Whether `image` replaces the record `old` because the reaper has shortened its long context.
bool IsPruned(std::string_view old, std::string_view image);

}  // namespace cartwheel::sim
