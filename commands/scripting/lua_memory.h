// LuaMemory: the memory of all Lua states of one node. The loop's thread.
#pragma once

#include <cstddef>
#include <vector>

#include "base/memory_budgets.h"

namespace cartwheel {

class PureRun;

struct LuaMemory {
  size_t most_bytes = kMostLuaBytes;
  bool is_lowered = false;  // by the node's budgets
  size_t bytes = 0;
  std::vector<const PureRun*> large_runs;  // the first one runs, and the others wait for it
};

}  // namespace cartwheel
