// Floors has the floor of each cell: a cache's record of the versions that it does not hold. The
// floor is at least as late as every version that this node has evicted or missed in the cell.
// cluster/cache/cache_watch.h defines the terms. Plain data of the Replica.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "cluster/api/hybrid_clock.h"
#include "storage/position.h"

namespace cartwheel {

class Floors {
 public:
  static constexpr uint32_t kCells = 8192;
  static uint32_t CellOf(const Position& position) { return position.low % kCells; }

  // Call this before any other method.
  void Allocate() { cells_.resize(kCells); }

  uint64_t At(const Position& position) const { return cells_[CellOf(position)].floor; }
  uint64_t Highest() const { return std::ranges::max(cells_, {}, &Cell::floor).floor; }
  // This node has acknowledged a version of that time, and does not hold it.
  void NoteEvicted(uint32_t cell, uint64_t time) {
    cells_[cell].floor = std::max(cells_[cell].floor, time);
    cells_[cell].evicted = std::max(cells_[cell].evicted, time);
  }
  // This node learns now that it may have missed versions up to that time.
  void Raise(uint32_t cell, uint64_t time, int64_t wall_ms) {
    cells_[cell].floor = std::max(cells_[cell].floor, time);
    cells_[cell].raised_ms = wall_ms;
  }
  // Whether a read that began at `began_ms` has seen all writes below the floor at the other
  // replicas. A write may take `settle_ms` to reach them.
  bool WasSettled(const Position& position, int64_t began_ms, int64_t settle_ms) const {
    const Cell& cell = cells_[CellOf(position)];
    return began_ms > std::max(cell.raised_ms, HybridClock::ToWall(cell.evicted) + settle_ms);
  }

  // Like Raise. It also marks this node's earlier versions in the cell as stale.
  void NoteMissed(uint32_t cell, uint64_t time, int64_t wall_ms) {
    Raise(cell, time, wall_ms);
    stale_before_.resize(kCells);
    stale_before_[cell] = std::max(stale_before_[cell], time);
    ++misses_;
  }
  // Marks this node's earlier versions in the slot as stale. The caller must raise all floors.
  void NoteMissedSlot(uint16_t slot, uint64_t time) {
    stale_before_.resize(kCells);
    slot_stale_before_.resize(kSlotCount);
    slot_stale_before_[slot] = std::max(slot_stale_before_[slot], time);
    ++misses_;
  }
  bool has_stale() const { return !stale_before_.empty(); }
  // Only if has_stale, and not for a hint.
  uint64_t StaleBefore(const Position& position) const {
    const uint64_t of_slot = slot_stale_before_.empty() ? 0 : slot_stale_before_[position.slot];
    return std::max(stale_before_[CellOf(position)], of_slot);
  }
  // How often versions were marked as stale.
  uint64_t misses() const { return misses_; }
  // A sweep has dropped all stale versions.
  void ClearStale() {
    stale_before_.clear();
    slot_stale_before_ = std::vector<uint64_t>();
  }

 private:
  struct Cell {
    uint64_t floor = 0;
    uint64_t evicted = 0;
    int64_t raised_ms = 0;
  };

  std::vector<Cell> cells_;
  std::vector<uint64_t> stale_before_;
  std::vector<uint64_t> slot_stale_before_;
  uint64_t misses_ = 0;
};

}  // namespace cartwheel
