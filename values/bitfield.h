// Bitfield: integers of 1 to 64 bits at any bit of a byte string (BITFIELD). The most significant
// bit comes first. Bits past the end are zero.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {

struct FieldType {
  bool is_signed = false;
  uint8_t bits = 1;  // 1 to 64, unsigned up to 63
  bool operator==(const FieldType&) const = default;
};
// Parses "i8" or "u63". Returns nothing for a text that is no type.
std::optional<FieldType> ParseFieldType(std::string_view text);

enum class FieldVerb : uint8_t { kGet = 0, kSet = 1, kIncrement = 2 };
enum class FieldOverflow : uint8_t { kWrap = 0, kSaturate = 1, kFail = 2 };

struct FieldStep {
  FieldVerb verb = FieldVerb::kGet;
  FieldOverflow overflow = FieldOverflow::kWrap;
  FieldType type;
  uint64_t offset = 0;  // in bits, below 2^60
  int64_t value = 0;    // kSet: the new value; kIncrement: the amount
  bool operator==(const FieldStep&) const = default;
};

// How many bytes the string needs for the steps' writes. 0 if they only read.
uint64_t ReachOf(std::span<const FieldStep> steps);

int64_t ReadField(std::string_view bytes, FieldType type, uint64_t offset);

// Runs a step. kGet and kSet return the old value, kIncrement the new one. Returns nothing if kFail
// refused the step. The string must be as long as ReachOf says.
std::optional<int64_t> TakeStep(const FieldStep& step, std::string* bytes);

}  // namespace cartwheel
