// LuaMemory: the memory of all Lua states of one node. The loop's thread.
#pragma once

#include <cstddef>

#include "base/memory_budgets.h"

namespace cartwheel {

struct LuaMemory {
  size_t most_bytes = kMostLuaBytes;
  bool is_lowered = false;  // by the node's budgets
  size_t bytes = 0;
};

}  // namespace cartwheel
