// ValuesSinceFlush counts the keys that were written to a database after its flush. DBSIZE uses
// this count until FlushSweep (cluster/replica/flush_sweep.h) has dropped the flushed records.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace cartwheel {

class ValuesSinceFlush {
 public:
  // The database (UINT32_MAX: every database) was flushed at this time. Its count begins at zero.
  void Begin(uint32_t db, uint64_t flushed_before) {
    flushed_before_[db] = flushed_before;
    std::erase_if(counts_, [db](const auto& entry) { return Covers(db, entry.first.first); });
  }
  // The sweep has dropped all flushed records.
  void End(uint32_t db) {
    flushed_before_.erase(db);
    std::erase_if(counts_, [this](const auto& entry) { return !FlushOf(entry.first.first); });
  }
  // When the database was flushed, if its old values are still being dropped.
  std::optional<uint64_t> FlushOf(uint32_t db) const {
    std::optional<uint64_t> latest;
    for (const auto& [flushed, time] : flushed_before_) {
      if (Covers(flushed, db)) latest = std::max(latest.value_or(0), time);
    }
    return latest;
  }
  void Add(uint32_t db, uint16_t slot, int change) { counts_[{db, slot}] += change; }
  // Only if FlushOf has a time. `stored` is how many values the engine holds, old ones included.
  uint64_t Count(uint32_t db, uint16_t slot, uint64_t stored) const {
    const auto count = counts_.find({db, slot});
    if (count == counts_.end() || count->second <= 0) return 0;
    return std::min(static_cast<uint64_t>(count->second), stored);
  }

 private:
  static bool Covers(uint32_t flushed, uint32_t db) {
    return flushed == UINT32_MAX || flushed == db;
  }

  std::map<uint32_t, uint64_t> flushed_before_;  // by db; few at a time
  std::map<std::pair<uint32_t, uint16_t>, int64_t> counts_;
};

}  // namespace cartwheel
