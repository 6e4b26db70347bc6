// HyperLogLog: estimates the number of distinct elements from 16384 registers. An element's hash
// chooses a register. Its rank is the position of the first one bit in the rest of the hash. Each
// register keeps the largest rank that it has seen. For a union of two sets, take the larger of
// each pair of registers. The estimate is that of Otmar Ertl, "New cardinality estimation
// algorithms for HyperLogLog sketches" (2017), section 4. The stored form is in
// values/hyperloglog_coding.h.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {

inline constexpr size_t kHllRegisters = 16384;
// The largest rank of an element. A register itself has 6 bits.
inline constexpr uint8_t kHllMaxRank = 51;

using HllRegisters = std::array<uint8_t, kHllRegisters>;

// An element's register and rank.
struct HllMark {
  uint16_t index = 0;
  uint8_t rank = 1;
  bool operator==(const HllMark&) const = default;
};
HllMark MarkOf(std::string_view element);

// Returns true if the register was below the mark's rank.
inline bool Raise(HllRegisters* registers, const HllMark& mark) {
  uint8_t& rank = (*registers)[mark.index];
  if (rank >= mark.rank) return false;
  rank = mark.rank;
  return true;
}

uint64_t EstimateCount(const HllRegisters& registers);

}  // namespace cartwheel
