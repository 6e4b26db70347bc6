// LogLevel: how much a line of the log matters. The names are those of Redis.
#pragma once

#include <cstdint>

namespace cartwheel {

enum class LogLevel : uint8_t { kDebug, kVerbose, kNotice, kWarning };

}  // namespace cartwheel
