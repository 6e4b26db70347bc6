// Prints strings and doubles as compact JSON has them. Each value has one spelling, so equal bytes
// mean equal strings. Any thread.
#pragma once

#include <string>
#include <string_view>

namespace cartwheel {

// With its quotes. Escapes only quotes, backslashes and control characters, and checks no UTF-8.
void AppendJsonString(std::string_view bytes, std::string* out);
// The fewest digits that give the same double, never as an integer: 3.0, 0.25, 1e21, 1e-7.
// JSON has no infinity and no NaN, so those become null.
void AppendJsonDouble(double number, std::string* out);

}  // namespace cartwheel
