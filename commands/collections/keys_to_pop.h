// The words that LMPOP, ZMPOP and their blocking forms share: numkeys key ... WHERE [COUNT count].
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "commands/execution.h"

namespace cartwheel {

struct KeysToPop {
  size_t first = 0;  // the keys are the words from `first` to before `end`
  size_t end = 0;
  std::string_view where;  // LEFT, MIN
  uint64_t count = 1;
};

// Parses the words from `index` on. On an error, replies and returns nothing. `is_end` accepts the
// valid words for WHERE.
std::optional<KeysToPop> ReadKeysToPop(Execution& x, size_t index,
                                       bool (*is_end)(std::string_view word));

}  // namespace cartwheel
