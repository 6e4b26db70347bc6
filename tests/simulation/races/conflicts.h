// What must hold of a race that has met two faults at once. A request with an unknown outcome may
// then leave a trace that no order explains. But no two conflicting requests are both acknowledged,
// and no acknowledged write is lost while the disks last (docs/internals/votes.md#limits).
#pragma once

#include <optional>
#include <span>
#include <string>

#include "tests/simulation/races/slot_history.h"

namespace cartwheel::sim::races {

// The history has one key, and only one of these sets of commands: INCR; SET NX; RPUSH and LPOP.
// Its last request is a GET or LRANGE, when all is calm again.
std::optional<std::string> FindConflict(std::span<const Request> history);

}  // namespace cartwheel::sim::races
