// Float text: numbers with a fraction, as commands read and write them. INCRBYFLOAT uses long
// doubles, as in Redis. So decimal fractions add up as people expect, while 17 digits behind the
// point are enough.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace cartwheel {

// Accepts a text that strtold reads completely, including "inf" and hexadecimal numbers. Refuses
// blanks, NaN, and numbers that overflow to infinity or underflow to zero.
std::optional<long double> ParseFloat(std::string_view text);
// The same for a double, such as a score.
std::optional<double> ParseDouble(std::string_view text);

// Prints up to 17 digits behind the point, and no exponent. A zero has no sign. `value` must be
// finite.
std::string FormatFloat(long double value);

}  // namespace cartwheel
