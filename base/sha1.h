// SHA-1, by which clients name their scripts.
#pragma once

#include <string>
#include <string_view>

namespace cartwheel {

// Returns 40 lower-case hex digits. Redis names scripts this way.
std::string Sha1Hex(std::string_view bytes);

}  // namespace cartwheel
