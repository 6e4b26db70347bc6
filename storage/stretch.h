// Stretch: records that background work is about to read (StorageEngine::ReadAhead).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "storage/position.h"

namespace cartwheel {

// It ends at `last`, or with the record that reaches one of the two bounds.
struct Stretch {
  Position first;
  Position last;
  uint32_t most_records = 1;
  uint64_t most_bytes = UINT64_MAX;
  // If set, large records are wanted with one piece each: this one of the first, and else piece 0.
  std::optional<size_t> piece = {};
};

}  // namespace cartwheel
