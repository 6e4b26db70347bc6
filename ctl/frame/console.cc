#include "ctl/frame/console.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>

#include "base/text.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

// A program that runs for days may warn without end.
constexpr size_t kMostKeptWarnings = 100;

bool Print(std::FILE* file, std::string_view text) {
  return std::fwrite(text.data(), 1, text.size(), file) == text.size() && std::fflush(file) == 0;
}

size_t TerminalColumns(int descriptor, size_t otherwise) {
  winsize size{};
  return ioctl(descriptor, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : otherwise;
}

bool ReadYes() {
  pollfd input{STDIN_FILENO, POLLIN, 0};
  while (poll(&input, 1, 100) <= 0) {
    if (StopRequested()) return false;
  }
  std::array<char, 256> line{};
  const ssize_t count = read(STDIN_FILENO, line.data(), line.size());
  const auto words = SplitAt({line.data(), count > 0 ? static_cast<size_t>(count) : 0}, " \r\n");
  return words.size() == 1 &&
         (EqualsIgnoreCase(words[0], "y") || EqualsIgnoreCase(words[0], "yes"));
}

}  // namespace

std::string Quoted(std::string_view key) {
  std::string text;
  AppendQuoted(key.substr(0, kShownBytes), &text);
  return key.size() > kShownBytes ? text + "..." : text;
}

std::string Counted(uint64_t count, std::string_view noun, std::string_view plural) {
  const std::string many = plural.empty() ? std::string(noun) + "s" : std::string(plural);
  return std::to_string(count) + " " + (count == 1 ? std::string(noun) : many);
}

Console::Console(bool json, bool yes)
    : json_(json), yes_(yes), is_terminal_(isatty(STDERR_FILENO) == 1) {}

void Console::Say(std::string_view line) {
  if (json_) return;
  const std::lock_guard lock(mutex_);
  EraseStatus();
  Print(results_, WithoutControls(line) + "\n");
}

void Console::Say(const TextTable& table) {
  for (const std::string& line : table.Lines(TerminalColumns(STDOUT_FILENO, SIZE_MAX))) Say(line);
}

void Console::BeginLongList(std::string_view name) {
  if (!json_) return;
  const std::lock_guard lock(mutex_);
  has_long_list_ = true;
  Print(results_, "{" + JsonString(name) + ": [");
}

void Console::AddToLongList(const JsonObject& element) {
  const std::lock_guard lock(mutex_);
  if (!has_long_list_) return;
  Print(results_, (is_long_list_empty_ ? "" : ", ") + element.ToString());
  is_long_list_empty_ = false;
}

Result<void> Console::Confirm(std::string_view question) {
  if (yes_) return {};
  Print(stderr, WithoutControls(question) + " [y/N] ");
  const bool agrees = ReadYes();
  if (isatty(STDIN_FILENO) != 1 || StopRequested()) Print(stderr, "\n");
  if (agrees) return {};
  return Error(ErrorCode::kInvalid, "nothing has changed: answer y, or give --yes");
}

void Console::Warn(std::string_view line) {
  const std::lock_guard lock(mutex_);
  EraseStatus();
  if (warnings_.size() < kMostKeptWarnings) warnings_.emplace_back(line);
  Print(stderr, "cartwheelctl: warning: " + WithoutControls(line) + "\n");
}

Result<void> Console::WarnAndAsk(std::string_view line) {
  Warn(line);
  if (yes_ || !is_terminal_ || isatty(STDIN_FILENO) != 1) return {};
  Print(stderr, "Go on? [y/N] ");
  if (ReadYes()) return {};
  return Error(ErrorCode::kInvalid, "the answer was no; --yes goes on without asking");
}

bool Console::has_screen() const { return !json_ && isatty(fileno(results_)) == 1; }

Console::ScreenSize Console::SizeOfScreen() {
  winsize size{};
  const bool is_known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 1;
  return {TerminalColumns(STDOUT_FILENO, 80), is_known ? size.ws_row : size_t{24}};
}

void Console::ShowScreen(std::span<const std::string> lines) {
  const ScreenSize size = SizeOfScreen();
  std::string text = "\x1b[H";
  for (const std::string& line : lines.first(std::min(lines.size(), size.rows - 1))) {
    text += "\x1b[K" + TextTable(std::vector{line}).Lines(size.columns).front() + "\n";
  }
  const std::lock_guard lock(mutex_);
  Print(results_, text + "\x1b[J");
}

void Console::ShowStatus(std::string_view text, const JsonObject& facts) {
  const std::lock_guard lock(mutex_);
  if (!is_terminal_) {
    Print(stderr, (json_ ? facts.ToString() : WithoutControls(text)) + "\n");
    return;
  }
  // A line that wraps could not be replaced.
  Print(stderr,
        "\r" + WithoutControls(text).substr(0, TerminalColumns(STDERR_FILENO, 120) - 1) + "\x1b[K");
  shows_status_ = true;
}

void Console::ClearStatus() {
  const std::lock_guard lock(mutex_);
  EraseStatus();
}

void Console::EraseStatus() {
  if (shows_status_) Print(stderr, "\r\x1b[K");
  shows_status_ = false;
}

int Console::Finish(const Result<void>& outcome) {
  ClearStatus();
  if (!outcome) Print(stderr, "cartwheelctl: " + WithoutControls(outcome.error().message) + "\n");
  if (json_) {
    result_.Add("ok", outcome.has_value());
    if (!outcome) result_.Add("error", outcome.error().message);
    const std::string object = result_.AddList("warnings", warnings_).ToString() + "\n";
    if (!Print(results_, has_long_list_ ? "], " + object.substr(1) : object)) return 1;
  }
  return outcome ? 0 : 1;
}

}  // namespace cartwheel::ctl
