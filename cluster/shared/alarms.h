// Alarms: names that are due at a time, each at most once. An alarm cannot be cancelled, so its
// owner must expect names that are gone. Times are in mono_us.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace cartwheel {

template <typename Name>
class Alarms {
 public:
  // If the name has an alarm already, the earlier one counts.
  void Set(const Name& name, int64_t due_us) {
    const auto [known, is_new] = times_.emplace(name, due_us);
    if (!is_new && known->second <= due_us) return;
    by_time_.erase({std::exchange(known->second, due_us), name});
    by_time_.emplace(due_us, name);
    next_us_ = by_time_.begin()->first;
  }
  // INT64_MAX if there is no alarm.
  int64_t NextDeadline() const { return next_us_; }
  std::optional<Name> TakeDue(int64_t now_us) {
    if (by_time_.empty() || next_us_ > now_us) return std::nullopt;
    Name name = by_time_.begin()->second;
    by_time_.erase(by_time_.begin());
    times_.erase(name);
    next_us_ = by_time_.empty() ? INT64_MAX : by_time_.begin()->first;
    return name;
  }

 private:
  std::map<Name, int64_t> times_;
  std::set<std::pair<int64_t, Name>> by_time_;  // the same pairs
  int64_t next_us_ = INT64_MAX;
};

}  // namespace cartwheel
