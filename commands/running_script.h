// RunningScript: a script that runs in slices, as FUNCTION STATS shows it. Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {

enum class ScriptKind : uint8_t { kNone = 0, kScript = 1, kFunction = 2 };

struct RunningScript {
  ScriptKind kind = ScriptKind::kNone;
  bool is_busy = false;  // it has run for longer than busy-reply-threshold
  int64_t duration_us = 0;
  std::string name = {};                // the SHA1, or the function's name
  std::vector<std::string> words = {};  // the beginning of its command
};

// The error that follows -BUSY. Clients know these words from Redis.
inline std::string_view BusyText(ScriptKind kind) {
  if (kind == ScriptKind::kFunction) {
    return "Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.";
  }
  return "Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
}

}  // namespace cartwheel
