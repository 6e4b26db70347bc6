// Bit offset: the argument that says where in a value a bit is, for SETBIT, GETBIT and BITFIELD.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace cartwheel {

inline constexpr std::string_view kBadBitOffset =
    "ERR bit offset is not an integer or out of range";

// Returns the offset in bits. Its byte must lie below `max_value_bytes`. If `bits` is given, "#n"
// means n times `bits`.
std::optional<uint64_t> ParseBitOffset(std::string_view text, uint64_t max_value_bytes,
                                       std::optional<uint8_t> bits = {});

}  // namespace cartwheel
