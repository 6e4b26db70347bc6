// ReplyBound: the memory that a coordinator has set aside for one read. Only the node that has the
// data knows its size. If the read needs more, that node refuses it and names the size. The
// coordinator then repeats the read with a larger bound (docs/internals/large-reads.md).
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/decimal.h"

namespace cartwheel {

struct ReplyBound {
  static constexpr uint8_t kMostBits = 29;

  uint8_t bits = 0;  // the bound is 2 to this power; 0: there is none

  // The lowest bound above that size.
  static constexpr ReplyBound Above(uint64_t bytes) {
    const auto width = static_cast<uint8_t>(std::bit_width(bytes | 1));
    return {width <= kMostBits ? width : uint8_t{0}};
  }

  constexpr size_t bytes() const { return bits == 0 ? SIZE_MAX : size_t{1} << bits; }
  constexpr explicit operator bool() const { return bits != 0; }
  bool operator==(const ReplyBound&) const = default;
};

// A refusal takes the place of the reply. No error that a command or a script writes has a CR.
inline constexpr std::string_view kRefusalMark = "-\r";

inline std::string RefusalOf(uint64_t bytes) {
  return std::string(kRefusalMark).append(std::to_string(bytes)).append("\r\n");
}

// The size that a refusal names, or 0 for any other reply.
inline uint64_t RefusedBytes(std::string_view reply) {
  if (!reply.starts_with(kRefusalMark)) return 0;
  reply.remove_prefix(kRefusalMark.size());
  return ParseUnsigned(reply.substr(0, reply.find('\r'))).value_or(0);
}

}  // namespace cartwheel
