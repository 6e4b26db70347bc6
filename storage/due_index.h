// DueIndex: the due times of records (storage/due.h), in memory and in order. One thread.
#pragma once

#include <absl/container/btree_set.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>

#include "storage/due.h"

namespace cartwheel {

class DueIndex {
 public:
  // The record at the position changes. An entry of `before` may be missing.
  void Replace(const Position& position, const DueTimes& before, const DueTimes& after) {
    if (before == after || IsHint(position)) return;
    for (const DueKind kind : kDueKinds) {
      auto& entries = entries_[static_cast<size_t>(kind)];
      if (before[kind] != kNotDue) entries.erase(Pack({before[kind], position}));
      if (after[kind] != kNotDue) entries.insert(Pack({after[kind], position}));
    }
  }

  // The first entry behind `after`.
  std::optional<Due> Next(DueKind kind, const Due& after) const {
    const auto& entries = entries_[static_cast<size_t>(kind)];
    const auto found = entries.upper_bound(Pack(after));
    if (found == entries.end()) return std::nullopt;
    const auto [head, high, low] = *found;
    return Due{static_cast<int64_t>(head >> kSlotBits), {static_cast<uint16_t>(head), high, low}};
  }
  // For DueWork::ScanDue.
  template <typename Visit>
  void Scan(DueKind kind, const Due& after, const Visit& visit) const {
    auto due = Next(kind, after);
    while (due && visit(*due, true)) due = Next(kind, *due);
  }

  bool empty() const { return size() == 0; }
  uint64_t held() const { return size() * kBytesPerEntry; }

 private:
  using Packed = std::array<uint64_t, 3>;
  static constexpr int kSlotBits = 16;
  static constexpr uint64_t kBytesPerEntry = 36;  // a node of the B-tree is two thirds full

  size_t size() const {
    size_t size = 0;
    for (const auto& entries : entries_) size += entries.size();
    return size;
  }
  static Packed Pack(const Due& due) {
    const auto ms = static_cast<uint64_t>(std::clamp<int64_t>(due.at_ms, 0, kLatestDueMs));
    return {ms << kSlotBits | due.position.slot, due.position.high, due.position.low};
  }

  std::array<absl::btree_set<Packed>, kDueKinds.size()> entries_;
};

}  // namespace cartwheel
