// SlotMap: the first replica of each key. A partition-aware client learns it from CLUSTER SLOTS.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/reply_parser.h"

namespace cartwheel {

struct SlotMap {
  static constexpr uint16_t kSlots = 16384;

  std::vector<std::string> nodes;               // HOST:PORT
  std::array<uint32_t, kSlots> first_replicas;  // for each slot, an index into `nodes`

  // Ignores hash tags.
  uint32_t FirstReplica(std::string_view key) const;
};

// Parses the answer to CLUSTER SLOTS. Returns nothing if it has another form, or omits a slot.
std::optional<SlotMap> ReadSlotMap(const Reply& reply);

}  // namespace cartwheel
