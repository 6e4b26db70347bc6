// The version of Redis whose commands and replies Cartwheel follows.
#pragma once

#include <string_view>

namespace cartwheel {

inline constexpr std::string_view kRedisVersion = "7.4.7";
inline constexpr int kRedisVersionNumber = 0x070407;

}  // namespace cartwheel
