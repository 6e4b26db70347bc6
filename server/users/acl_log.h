// AclLog: the commands and logins that this node has refused lately, for ACL LOG. The log reads no
// clock. The loop's thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

namespace cartwheel {

class AclLog {
 public:
  struct Refusal {
    std::string_view reason;   // "command", "key", "channel", "database", "auth" or "tls-cert"
    std::string_view context;  // "toplevel", "multi" or "lua"
    std::string object;
    std::string user;

    bool operator==(const Refusal&) const = default;
  };
  struct Entry {
    Refusal refusal;
    std::string client;  // as CLIENT INFO shows it
    int64_t at_us = 0;
    int64_t updated_wall_ms = 0;
    // Add sets these.
    int64_t created_wall_ms = 0;
    int64_t id = 0;
    int64_t count = 1;
  };

  // Counts a refusal that repeats a recent one in that entry.
  void Add(Entry entry, size_t most_entries) {
    const auto recent =
        entries_.begin() + std::min<ptrdiff_t>(std::ssize(entries_), kRecentEntries);
    const auto same = std::find_if(entries_.begin(), recent, [&entry](const Entry& old) {
      return old.refusal == entry.refusal && entry.at_us - old.at_us <= kRecentUs;
    });
    if (same != recent) {
      entry.count += same->count;
      entry.created_wall_ms = same->created_wall_ms;
      entry.id = same->id;
      entries_.erase(same);
    } else {
      entry.created_wall_ms = entry.updated_wall_ms;
      entry.id = next_id_++;
    }
    entries_.push_front(std::move(entry));
    while (entries_.size() > most_entries) entries_.pop_back();
  }
  void Clear() { entries_.clear(); }
  // The newest first.
  const std::deque<Entry>& entries() const { return entries_; }

 private:
  static constexpr ptrdiff_t kRecentEntries = 10;
  static constexpr int64_t kRecentUs = 60'000'000;

  std::deque<Entry> entries_;
  int64_t next_id_ = 0;
};

}  // namespace cartwheel
