// Log writes the process's log lines to standard output or a file, through spdlog. Each line is
// short, reports one event, and is written at once. The loop's thread opens the log. Any thread may
// write.
#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <utility>

#include "base/log_level.h"
#include "base/status.h"

namespace cartwheel {

// Opens the file (empty: standard output), or opens it again after it was moved away.
Result<void> OpenLog(const std::string& path, LogLevel level);
void SetLogLevel(LogLevel level);

void LogText(LogLevel level, std::string_view text);

template <typename... Arguments>
void LogEvent(LogLevel level, fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  LogText(level, fmt::format(format, std::forward<Arguments>(arguments)...));
}

}  // namespace cartwheel
