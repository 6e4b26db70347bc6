// ValuesSinceFlush counts the keys that were written to a database after its flush. DBSIZE uses
// this count until FlushSweep (cluster/replica/flush_sweep.h) has dropped the flushed records.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "storage/key.h"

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
  void Add(uint32_t db, uint16_t slot, int keys, int expiring) {
    Counts& counts = counts_[{db, slot}];
    counts.keys += keys;
    counts.expiring += expiring;
  }
  // Only if FlushOf has a time. stored(slot) counts the engine's values, old ones included.
  template <typename Stored>
  KeyCount Count(uint32_t db, uint16_t first, uint16_t last, const Stored& stored) const {
    KeyCount count;
    const auto end = counts_.upper_bound({db, last});
    for (auto at = counts_.lower_bound({db, first}); at != end; ++at) {
      const auto most = static_cast<int64_t>(stored(at->first.second));
      const int64_t keys = std::max<int64_t>(std::min(at->second.keys, most), 0);
      count.keys += static_cast<uint64_t>(keys);
      count.expiring += static_cast<uint64_t>(std::clamp<int64_t>(at->second.expiring, 0, keys));
    }
    return count;
  }

 private:
  struct Counts {
    int64_t keys = 0;
    int64_t expiring = 0;
  };

  static bool Covers(uint32_t flushed, uint32_t db) {
    return flushed == UINT32_MAX || flushed == db;
  }

  std::map<uint32_t, uint64_t> flushed_before_;  // by db; few at a time
  std::map<std::pair<uint32_t, uint16_t>, Counts> counts_;
};

}  // namespace cartwheel
