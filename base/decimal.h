// Decimal: the only form of an integer that Redis accepts in arguments and values. It may begin
// with '-', and fits in 64 bits. It has no leading zeros, no blanks and no '+'.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace cartwheel {

std::optional<int64_t> ParseInteger(std::string_view text);

// Any unsigned 64-bit decimal, leading zeros allowed: SCAN cursors.
std::optional<uint64_t> ParseUnsigned(std::string_view text);

}  // namespace cartwheel
