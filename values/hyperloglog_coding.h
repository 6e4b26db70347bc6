// HyperLogLog coding: registers as the string that Redis keeps under the key, so that values move
// between the two.
//
//   value  := "HYLL" encoding:byte 3 zero bytes, count:fixed64, registers
//   count  := the estimate that was last taken; its top bit: the registers have changed since
//   dense  (encoding 0) := register i at bits 6 i to 6 i + 5, from the least significant bit of the
//                          first byte on; 12288 bytes
//   sparse (encoding 1) := runs that are 16384 registers in all:
//     00nnnnnn           n + 1 registers of 0
//     01nnnnnn nnnnnnnn  n + 1 registers of 0
//     1rrrrrnn           n + 1 registers of r + 1, at most 32
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "values/hyperloglog.h"

namespace cartwheel {

inline constexpr size_t kHllHeaderBytes = 16;

// Whether the value has the head and a possible length of a HyperLogLog. The runs of a sparse one
// may still be damaged.
bool IsHyperLogLog(std::string_view value);

// The functions below need a value for which IsHyperLogLog is true.
bool IsDense(std::string_view value);
// Raises the registers to those of the value. If it is damaged, returns false with some raised.
[[nodiscard]] bool MergeRegisters(std::string_view value, HllRegisters* registers);
// Adds elements without unpacking the registers. `raised` gets the new value, or stays empty if no
// register grows. Returns false if that needs all registers: a sparse value is damaged, gets many
// elements, or must become dense.
[[nodiscard]] bool AddToPacked(std::string_view value, std::span<const std::string_view> elements,
                               uint64_t sparse_max_bytes, std::string* raised);
// The stored count, unless the registers have changed since.
std::optional<uint64_t> KeptCount(std::string_view value);
void KeepCount(std::string* value, uint64_t count);
// The runs of a sparse value, as PFDEBUG DECODE shows them.
std::string DescribeRuns(std::string_view value);

// The count's eight bytes, even if they are stale. 0 in a new value.
uint64_t RawCount(std::string_view value);
// `raw` marked as out of date.
uint64_t StaleCount(uint64_t raw);

// Sparse, unless `dense` is set, a register is above 32, or the value would be longer than
// `sparse_max_bytes` (hll-sparse-max-bytes).
std::string EncodeHyperLogLog(const HllRegisters& registers, bool dense, uint64_t sparse_max_bytes,
                              uint64_t raw_count);

}  // namespace cartwheel
