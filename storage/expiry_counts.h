// ExpiryCounts: how many values of each database and slot have an expiry, for INFO, and how many
// records are in conflict. The counts follow the index of due times (storage/due.h). Hints have no
// share. One thread.
#pragma once

#include <absl/container/btree_map.h>

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "storage/due.h"
#include "storage/key.h"
#include "storage/leaf_table.h"
#include "storage/position.h"

namespace cartwheel {

// Additions to the counts, by database and slot.
using ExpiryChanges = std::map<std::pair<uint32_t, uint16_t>, int64_t>;

inline bool CountsAsExpiring(const RecordHead& head, const DueTimes& due) {
  return head.has_value && due[DueKind::kExpiry] != kNotDue;
}

// The conflicts of all databases and slots have this place among the counts.
inline constexpr ExpiryChanges::key_type kPlaceOfConflicts{UINT32_MAX, 0};
inline bool CountsAsConflict(const RecordHead& head, const DueTimes& due) {
  return due[DueKind::kConflict] != kNotDue && head.db < kSelectableDatabases;
}
// A record comes (1) or goes (-1).
inline void NoteInCounts(const Position& position, const RecordHead& head, const DueTimes& due,
                         int change, ExpiryChanges* counts) {
  if (CountsAsExpiring(head, due)) (*counts)[{head.db, position.slot}] += change;
  if (CountsAsConflict(head, due)) (*counts)[kPlaceOfConflicts] += change;
}

class ExpiryCounts {
 public:
  // A record comes (1) or goes (-1).
  void Note(const Position& position, const RecordHead& head, const DueTimes& due, int change) {
    if (CountsAsExpiring(head, due) && !IsHint(position)) Add(head.db, position.slot, change);
    if (CountsAsConflict(head, due) && !IsHint(position)) conflicts_ += change;
  }
  // One record takes the place of another.
  void Replace(const Position& position, const RecordHead& old, const DueTimes& old_due,
               const RecordHead& next, const DueTimes& due) {
    if (old.db == next.db && CountsAsExpiring(old, old_due) == CountsAsExpiring(next, due) &&
        CountsAsConflict(old, old_due) == CountsAsConflict(next, due))
      return;
    Note(position, old, old_due, -1);
    Note(position, next, due, 1);
  }
  void Add(uint32_t db, uint16_t slot, int64_t change);
  void Add(const ExpiryChanges& changes);
  // False if no value of the database counts, or has ever had an expiry.
  bool Knows(uint32_t db) const { return conflicts_ != 0 || counts_.contains(db); }
  uint64_t conflicts() const { return conflicts_ > 0 ? static_cast<uint64_t>(conflicts_) : 0; }
  // The keys of the slots from `first` to `last`.
  KeyCount Count(const LeafTable& leaves, uint32_t db, uint16_t first, uint16_t last) const;

 private:
  // A page holds the counts of some slots. So the first expiry of a small cache takes little
  // memory.
  static constexpr size_t kPageSlots = 64;
  using Page = std::array<int32_t, kPageSlots>;

  // While the index is built anew, a count may be negative.
  absl::btree_map<uint32_t, std::vector<std::unique_ptr<Page>>> counts_;
  int64_t conflicts_ = 0;
};

}  // namespace cartwheel
