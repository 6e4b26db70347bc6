// LuaMemory: the memory of all Lua states of one node. The loop's thread.
#pragma once

#include <cstddef>

namespace cartwheel {

struct LuaMemory {
  // A script may build a value of 512 MB in two pieces.
  static constexpr size_t kMostBytes = size_t{3} << 29;

  size_t most_bytes = kMostBytes;
  bool is_lowered = false;  // by the node's budgets
  size_t bytes = 0;
};

}  // namespace cartwheel
