// EvictionPolicy: which keys the memory engine may evict, and in which order. Plain data, with the
// meanings of Redis's options.
#pragma once

#include <cstdint>

#include "storage/key.h"

namespace cartwheel {

enum class EvictionOrder : uint8_t { kLeastRecent, kLeastFrequent, kRandom, kSoonestExpiry };

// maxmemory-policy
struct EvictionPolicy {
  Evicts evicts = Evicts::kNothing;
  EvictionOrder order = EvictionOrder::kLeastRecent;

  bool operator==(const EvictionPolicy&) const = default;
};

// The reasons why a large record goes. For each reason, an option lazyfree-lazy-* lets another
// thread give the pages back.
struct LazyFree {
  bool eviction = false;
  bool expire = false;
  bool server_del = false;  // a new value has replaced it
  bool user_del = false;
  bool user_flush = false;

  bool operator==(const LazyFree&) const = default;
};

struct EvictionSettings {
  EvictionPolicy policy = {};
  uint32_t samples = 5;
  uint32_t lfu_log_factor = 10;
  uint32_t lfu_decay_minutes = 1;  // 0: frequencies never fall
};

}  // namespace cartwheel
