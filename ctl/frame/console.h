// Console: all that the program prints or asks. Results go to standard output: lines for people, or
// with --json one object. Warnings, errors and progress go to standard error. No text
// that passes through here can steer a terminal. Any thread, except for result() and Finish.
#pragma once

#include <cstdint>
#include <cstdio>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "ctl/frame/json.h"
#include "ctl/frame/text_table.h"

namespace cartwheel::ctl {

// A key's name for a message: in quotes, with escapes, and cut if it is long.
std::string Quoted(std::string_view key);
// "1 key", "2 keys". Without `plural`, the noun gets an s.
std::string Counted(uint64_t count, std::string_view noun, std::string_view plural = {});

class Console {
 public:
  // `yes` answers every question.
  Console(bool json, bool yes);

  // Standard output carries data, so the results go to standard error. Call it before any output.
  void LeaveOutputToData() { results_ = stderr; }

  // A line of the result for people. With --json it is dropped, so add its facts to result().
  void Say(std::string_view line);
  void Say(const TextTable& table);
  // The members of the object that --json prints. Finish adds "ok", "error" and "warnings".
  JsonObject& result() { return result_; }
  // With --json, begins the object with a list that may be too long for the memory. Each element is
  // printed at once, and Finish prints the rest of the object. Call it at most once.
  void BeginLongList(std::string_view name);
  void AddToLongList(const JsonObject& element);
  void Warn(std::string_view line);
  // Warns. At a terminal without --yes, it also asks whether to go on, and fails on a no.
  Result<void> WarnAndAsk(std::string_view line);
  // Before a change of the ring. Without --yes, it fails unless standard input says yes.
  Result<void> Confirm(std::string_view question);

  // Whether the results are for people, and go to a terminal.
  bool has_screen() const;
  struct ScreenSize {
    size_t columns = 0;
    size_t rows = 0;
  };
  static ScreenSize SizeOfScreen();
  // Replaces all that the terminal shows. It cuts what does not fit, so nothing scrolls.
  void ShowScreen(std::span<const std::string> lines);

  // Tells how the work goes. A terminal shows one line, which each call replaces. Elsewhere each
  // call prints a line: `text`, or `facts` with --json.
  void ShowStatus(std::string_view text, const JsonObject& facts);
  void ClearStatus();
  // Whether a result could not be printed, such as into a pipe that `head` has closed.
  bool has_lost_output() const { return std::ferror(results_) != 0; }
  bool is_terminal() const { return is_terminal_; }

  // Prints the outcome, and returns the exit status.
  int Finish(const Result<void>& outcome);

 private:
  void EraseStatus();

  const bool json_;
  const bool yes_;
  const bool is_terminal_;
  std::FILE* results_ = stdout;
  JsonObject result_;
  std::mutex mutex_;
  std::vector<std::string> warnings_;
  bool shows_status_ = false;
  bool has_long_list_ = false;
  bool is_long_list_empty_ = true;
};

}  // namespace cartwheel::ctl
