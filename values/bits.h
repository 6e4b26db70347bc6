// Bits of a byte string, numbered as SETBIT does: bit 0 is the most significant of the first byte.
// Bits past the end are zero.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/work_meter.h"

namespace cartwheel {

bool BitAt(std::string_view bytes, uint64_t offset);
// The bit must be within the string.
void PutBit(std::string* bytes, uint64_t offset, bool bit);

// Both work on the bits [begin, end), which must be within the string.
uint64_t CountBits(std::string_view bytes, uint64_t begin, uint64_t end);
std::optional<uint64_t> FindBit(std::string_view bytes, bool bit, uint64_t begin, uint64_t end);

enum class Bitwise : uint8_t {
  kAnd,
  kOr,
  kXor,
  kNot,
  kOnlyFirst,      // DIFF: in the first source, and in no other
  kOnlyOthers,     // DIFF1: in another source, and not in the first
  kFirstAndOther,  // ANDOR
  kExactlyOne,     // ONE
};

// BITOP. Shorter sources are padded with zeros to the longest. kNot takes one source.
std::string Combine(Bitwise operation, std::span<const std::string_view> sources,
                    WorkMeter* meter = nullptr);

}  // namespace cartwheel
