// Times and durations as people write them. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

namespace cartwheel::ctl {

// Such as "90s", "10m" or "1h30m", in milliseconds. The units are s, m, h, d and w.
Result<int64_t> ParseDuration(std::string_view text);
// RFC 3339, seconds since 1970, or a duration before `now_ms`. In milliseconds since 1970.
Result<int64_t> ParseTime(std::string_view text, int64_t now_ms);
// RFC 3339 in UTC, with milliseconds.
std::string FormatTime(int64_t wall_ms);

}  // namespace cartwheel::ctl
