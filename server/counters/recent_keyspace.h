// RecentKeyspace keeps the last lines of INFO's section `keyspace`. Counting a ring takes two round
// trips, and some clients send INFO before nearly each command. Under such a load, a plain INFO
// repeats the last count for a moment.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace cartwheel {

class RecentKeyspace {
 public:
  static constexpr int64_t kBurst = 200;  // so many INFOs in a row still count
  static constexpr int64_t kKeptUs = 50'000;

  // For each plain INFO. Returns nullptr if it must count.
  const std::string* TryRepeat(int64_t now_us) {
    const bool is_spent = paid_until_us_ >= now_us + kBurst * kKeptUs;
    if (!is_spent) paid_until_us_ = std::max(paid_until_us_, now_us) + kKeptUs;
    return is_spent && now_us < kept_until_us_ ? &lines_ : nullptr;
  }
  void Keep(std::string_view lines, int64_t now_us) {
    lines_ = lines;
    kept_until_us_ = now_us + kKeptUs;
  }

 private:
  std::string lines_;
  int64_t kept_until_us_ = 0;
  int64_t paid_until_us_ = 0;  // each count moves it on by kKeptUs
};

}  // namespace cartwheel
