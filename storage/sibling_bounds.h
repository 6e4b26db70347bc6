// When a key has too many siblings for another put. A minter and a program ask the same question.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "base/memory_budgets.h"

namespace cartwheel {

// The live versions of a key.
struct SiblingsSize {
  size_t count = 0;
  size_t bytes = 0;
};

// The error line if a put must not lead from `before` to `after`, or nothing. A key that is past a
// bound may be written as long as it does not grow. Two versions always fit, so that values of any
// size can conflict.
inline std::string_view RefusalOfSiblings(SiblingsSize before, SiblingsSize after,
                                          size_t siblings_max) {
  static_assert(kMostSiblingBytes == 8 * kMiB, "the error names the bound");
  if (after.count > std::max(before.count, siblings_max))
    return "TOOMANYSIBLINGS the key has too many siblings: merge them first";
  if (after.count > 2 && after.bytes > std::max(before.bytes, kMostSiblingBytes))
    return "TOOMANYSIBLINGS the siblings of the key would take over 8 MiB: merge them first";
  return {};
}

}  // namespace cartwheel
