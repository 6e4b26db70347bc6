// Progress: shows how far a long job is, with its rate and the time left. A terminal gets five
// updates a second, and a log gets a line every five seconds. One thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ctl/frame/console.h"

namespace cartwheel::ctl {

// Such as "1.5 MB", in powers of 1000.
std::string FormatBytes(uint64_t bytes);
// Such as "0.4 s", "3 min 20 s" or "2 h 5 min".
std::string FormatDuration(int64_t duration_ms);

class Progress {
 public:
  // The job's size, in keys or in bytes. 0 means unknown.
  struct Total {
    uint64_t keys = 0;
    uint64_t bytes = 0;
  };

  // `doing` begins the line, such as "copying".
  Progress(Console* console, std::string doing, Total total);
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;
  ~Progress() { console_->ClearStatus(); }

  // Says how much is done in all. It is cheap enough to call for every key.
  void Update(uint64_t keys, uint64_t bytes = 0);
  int64_t elapsed_ms() const;

 private:
  Console* console_;
  std::string doing_;
  Total total_;
  int64_t start_ms_;
  int64_t shown_ms_;
};

// The same for a job of counted steps, with a bar.
class StepBar {
 public:
  explicit StepBar(Console* console);
  StepBar(const StepBar&) = delete;
  StepBar& operator=(const StepBar&) = delete;
  ~StepBar() { console_->ClearStatus(); }

  // Without a total, it shows only the text and the time.
  void Update(std::string_view doing, uint64_t done = 0, uint64_t total = 0);
  int64_t elapsed_ms() const;

 private:
  Console* console_;
  int64_t start_ms_;
  int64_t shown_ms_;
};

}  // namespace cartwheel::ctl
