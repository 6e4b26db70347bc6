// The value of `cluster-slot-stats-enabled`: yes, no, or some of Redis's names of metrics.
#pragma once

#include <cstdint>
#include <span>
#include <string>

namespace cartwheel {

struct Options;

// No node counts the memory of a slot. That word is accepted because a redis.conf may have it.
enum SlotMetric : uint8_t { kSlotTime = 1, kSlotBytes = 2, kSlotMemory = 4 };

// Returns the reason if the words are wrong.
std::string ReadSlotMetrics(Options* options, std::span<const std::string> words);
std::string PrintSlotMetrics(const Options& options);

}  // namespace cartwheel
