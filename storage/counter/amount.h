// Amount: an exact decimal number. Sums of amounts do not depend on their order. So replicas that
// add up the same parts of a counter show the same number.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cartwheel {

// In units of the 17th digit behind the point: INCRBYFLOAT writes no more digits.
using Amount = __int128;
inline constexpr Amount kAmountOfOne = 100'000'000'000'000'000;
// Numbers that are shown or stored stay in the range of a 64-bit integer.
inline constexpr Amount kMostAmount = INT64_MAX * kAmountOfOne;
inline constexpr Amount kLeastAmount = INT64_MIN * kAmountOfOne;

constexpr Amount AmountOf(int64_t integer) { return integer * kAmountOfOne; }
constexpr bool InRange(Amount amount) { return amount >= kLeastAmount && amount <= kMostAmount; }

// Rounds to 17 digits behind the point. Returns nothing if the text is no decimal, or is out of
// range.
std::optional<Amount> ParseAmount(std::string_view text);
// `amount` is in range.
std::string FormatAmount(Amount amount);

}  // namespace cartwheel
