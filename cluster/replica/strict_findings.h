// StrictFindings: what the replica and the sweeps have found in a strict database. They change none
// of its records, and leave that work to cluster/strict/. Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "storage/position.h"

namespace cartwheel {

struct StrictFindings {
  // The sweeps meet the other keys again.
  static constexpr size_t kMostDue = 8192;

  uint16_t slot = 0;
  // Records of the slot that were set aside, with their likely version hashes. A damaged record
  // does not tell its database.
  std::vector<std::pair<Position, uint64_t>> damaged;
  bool has_damaged_note = false;
  std::vector<std::string> due;  // keys that a sweep would have changed
};

}  // namespace cartwheel
