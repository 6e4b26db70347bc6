#include "io/log/log.h"

#include <fcntl.h>
#include <poll.h>
#include <spdlog/logger.h>
#include <spdlog/sinks/base_sink.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <mutex>

#include "base/text.h"
#include "io/log/log_writer.h"

namespace cartwheel {
namespace {

constexpr std::chrono::milliseconds kLastPatience{1000};

spdlog::level::level_enum ToSpdlog(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug: return spdlog::level::trace;
    case LogLevel::kVerbose: return spdlog::level::debug;
    case LogLevel::kNotice: return spdlog::level::info;
    case LogLevel::kWarning: return spdlog::level::warn;
  }
  return spdlog::level::info;
}

LogWriter& TheLogWriter() {
  static LogWriter* const writer = LogWriter::Start([](uint64_t lines) {
    LogEvent(LogLevel::kWarning, "{} lines of the log were dropped: its output took none", lines);
  });
  return *writer;
}

class WriterSink final : public spdlog::sinks::base_sink<std::mutex> {
 protected:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    TheLogWriter().Write({line.data(), line.size()});
  }
  void flush_() override {}
};

// Never destroyed: other threads may log while the process ends.
spdlog::logger& TheLogger() {
  static spdlog::logger* const logger = [] {
    auto* const made = new spdlog::logger("cartwheel", std::make_shared<WriterSink>());
    made->set_pattern("%Y-%m-%d %H:%M:%S.%e %P %v");
    return made;
  }();
  return *logger;
}

}  // namespace

Result<void> OpenLog(const std::string& path, std::optional<LogLevel> level) {
  const int flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC;
  const int output = path.empty() ? STDOUT_FILENO : open(path.c_str(), flags, 0600);
  if (output < 0) {
    return Error(ErrorCode::kIo,
                 fmt::format("option 'logfile': bad value '{}': {}", path, std::strerror(errno)));
  }
  TheLogWriter().SetOutput(output);
  SetLogLevel(level);
  return {};
}

void SetLogLevel(std::optional<LogLevel> level) {
  TheLogger().set_level(level ? ToSpdlog(*level) : spdlog::level::off);
}

void LogText(LogLevel level, std::string_view text) {
  if (!TheLogger().should_log(ToSpdlog(level))) return;
  const std::string line = (level == LogLevel::kWarning ? "warning: " : "") + WithoutControls(text);
  TheLogger().log(ToSpdlog(level), spdlog::string_view_t(line));
}

uint64_t DroppedLogLines() { return TheLogWriter().dropped(); }

void DrainLog() { TheLogWriter().Drain(kLastPatience); }

void PrintFailure(const Status& status) {
  DrainLog();
  std::string line;
  for (const std::string_view part : SplitAt(status.message, "\n")) {
    line.append(line.empty() ? "cartwheel: " : "\n").append(WithoutControls(part));
  }
  rlimit limit{};
  // LMDB reports a write that this limit has cut short as an I/O error.
  if (status.code == ErrorCode::kIo && getrlimit(RLIMIT_FSIZE, &limit) == 0 &&
      limit.rlim_cur != RLIM_INFINITY) {
    line += fmt::format(" (this process may write files of {} bytes at most: see `ulimit -f`)",
                        limit.rlim_cur);
  }
  line += '\n';
  pollfd room{STDERR_FILENO, POLLOUT, 0};
  if (poll(&room, 1, static_cast<int>(kLastPatience.count())) != 1) return;
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, line.data(), line.size());
}

}  // namespace cartwheel
