// A hash of a JSON text that does not depend on the server that has printed it. A pure function.
#pragma once

#include <cstdint>
#include <string_view>

namespace cartwheel {

// Blanks, the order of members, and the spelling of strings and numbers do not count. It takes any
// bytes, and does not check them.
uint64_t SumOfJson(std::string_view text);

}  // namespace cartwheel
