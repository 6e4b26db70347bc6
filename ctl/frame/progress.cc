#include "ctl/frame/progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "ctl/frame/stop.h"

namespace cartwheel::ctl {

std::string FormatBytes(uint64_t bytes) {
  if (bytes < 1000) return fmt::format("{} B", bytes);
  auto amount = static_cast<double>(bytes) / 1000;
  const char* prefix = "kMGTPE";
  while (amount >= 999.95) {
    amount /= 1000;
    ++prefix;
  }
  return fmt::format("{:.1f} {}B", amount, *prefix);
}

std::string FormatDuration(int64_t duration_ms) {
  const int64_t seconds = duration_ms / 1000;
  if (seconds < 60) return fmt::format("{}.{} s", seconds, duration_ms % 1000 / 100);
  if (seconds < 3600) return fmt::format("{} min {} s", seconds / 60, seconds % 60);
  return fmt::format("{} h {} min", seconds / 3600, seconds % 3600 / 60);
}

Progress::Progress(Console* console, std::string doing, Total total)
    : console_(console),
      doing_(std::move(doing)),
      total_(total),
      start_ms_(SteadyMs()),
      shown_ms_(start_ms_) {}

int64_t Progress::elapsed_ms() const { return SteadyMs() - start_ms_; }

void Progress::Update(uint64_t keys, uint64_t bytes) {
  const int64_t now_ms = SteadyMs();
  if (now_ms - shown_ms_ < (console_->is_terminal() ? 200 : 5000)) return;
  shown_ms_ = now_ms;
  const auto spent_ms = static_cast<uint64_t>(now_ms - start_ms_);
  std::string text = doing_ + ":";
  JsonObject facts;
  facts.Add("doing", doing_).Add("keys", keys).Add("bytes", bytes).Add("elapsed_ms", spent_ms);
  if (keys > 0 || bytes == 0) {
    text += fmt::format(" {} keys, {} keys/s,", keys, keys * 1000 / spent_ms);
  }
  if (bytes > 0) {
    text += fmt::format(" {}, {}/s,", FormatBytes(bytes), FormatBytes(bytes * 1000 / spent_ms));
  }
  const auto [done, all] =
      total_.bytes > 0 ? std::pair(bytes, total_.bytes) : std::pair(keys, total_.keys);
  if (done > 0 && all > 0) {
    const double share = std::min(1.0, static_cast<double>(done) / static_cast<double>(all));
    const auto left_ms = static_cast<int64_t>(static_cast<double>(spent_ms) * (1 - share) / share);
    text += fmt::format(" {:.0f} %, {} left,", 100 * share, FormatDuration(left_ms));
    facts.Add("left_ms", left_ms);
  }
  text.pop_back();
  console_->ShowStatus(text, facts);
}

StepBar::StepBar(Console* console)
    : console_(console), start_ms_(SteadyMs()), shown_ms_(start_ms_) {}

int64_t StepBar::elapsed_ms() const { return SteadyMs() - start_ms_; }

void StepBar::Update(std::string_view doing, uint64_t done, uint64_t total) {
  constexpr uint64_t kCells = 20;
  if (!console_->is_terminal() && SteadyMs() - shown_ms_ < 5000) return;
  shown_ms_ = SteadyMs();
  const uint64_t filled = total == 0 ? 0 : std::min(kCells, kCells * done / total);
  const std::string bar =
      total == 0 ? ""
                 : fmt::format("[{:<{}}] {}/{} ", std::string(filled, '#'), kCells, done, total);
  JsonObject facts;
  facts.Add("doing", doing).Add("done", done).Add("total", total).Add("elapsed_ms", elapsed_ms());
  console_->ShowStatus(fmt::format("{}{} ({})", bar, doing, FormatDuration(elapsed_ms())), facts);
}

}  // namespace cartwheel::ctl
