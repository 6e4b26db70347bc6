// Floors has the floor of each cell: a cache's record of the versions that it does not hold. The
// floor is at least as late as every version that this node has evicted or missed in the cell.
// A cell also has the traces of its latest dropped versions (cluster/replica/undoing.h).
// cluster/cache/cache_watch.h defines the terms. Plain data of the Replica.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <vector>

#include "cluster/api/hybrid_clock.h"
#include "cluster/replica/undoing.h"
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
  // The same for a known version of one key.
  void NoteDropped(const Position& position, const Object& version);
  // These are for a key of which this node has no copy. UndoingTime compares the version with the
  // dropped one. If one of them may undo the other, it returns the later time. Otherwise 0.
  uint64_t UndoingTime(const Position& position, const Object& version) const;
  // The floor, or a later time after a deletion: a version that undoes it may be on its way.
  uint64_t VouchesFrom(const Position& position) const;
  // A program has seen each write that is this much older than its own.
  void set_race_ms(int64_t ms) { race_time_ = HybridClock::FromWall(ms); }

  // This node learns now that it may have missed versions up to that time.
  void Raise(uint32_t cell, uint64_t time) {
    cells_[cell].floor = std::max(cells_[cell].floor, time);
    cells_[cell].raise = ++raises_;
  }
  // A read notes this number when it begins. It sees the writes of all raises until then.
  uint64_t raises() const { return raises_; }
  bool WasRaisedAfter(const Position& position, uint64_t raises) const {
    return cells_[CellOf(position)].raise > raises;
  }
  // The latest version of the key that this node may have acknowledged, and does not hold.
  uint64_t LatestDropped(const Position& position) const;

  // Like Raise. It also marks this node's earlier versions in the cell as stale.
  void NoteMissed(uint32_t cell, uint64_t time) {
    Raise(cell, time);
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
  // A program here may have built on a stale version before the note came. So this node's own
  // results in the cell are stale until `now`.
  void DoubtOwn(uint32_t cell, uint64_t now) {
    own_stale_before_.resize(kCells);
    own_stale_before_[cell] = std::max(own_stale_before_[cell], now);
  }
  uint64_t OwnStaleBefore(const Position& position) const {
    return own_stale_before_.empty() ? 0 : own_stale_before_[CellOf(position)];
  }
  bool has_stale() const { return !stale_before_.empty(); }
  // Only if has_stale, and not for a hint.
  uint64_t StaleBefore(const Position& position) const {
    const uint64_t of_slot = slot_stale_before_.empty() ? 0 : slot_stale_before_[position.slot];
    return std::max(stale_before_[CellOf(position)], of_slot);
  }
  // A read has found the key's latest version. That copy is not stale, until the next raise.
  void NoteConfirmed(const Position& position) {
    if (has_stale()) confirmed_[position.low] = raises_;
  }
  bool IsConfirmed(const Position& position) const {
    const auto found = confirmed_.find(position.low);
    return found != confirmed_.end() && !WasRaisedAfter(position, found->second);
  }
  // How often versions were marked as stale.
  uint64_t misses() const { return misses_; }
  // A sweep has dropped all stale versions.
  void ClearStale() {
    stale_before_.clear();
    own_stale_before_.clear();
    confirmed_ = {};
    slot_stale_before_ = std::vector<uint64_t>();
  }

 private:
  struct Cell {
    uint64_t floor = 0;
    uint64_t evicted = 0;   // from NoteEvicted
    uint64_t untraced = 0;  // of the traces that had no room
    uint64_t raise = 0;     // the number of the last one
  };
  using Traces = std::array<Trace, 4>;

  const Trace* FindTrace(const Position& position) const;
  bool MayRace(uint64_t earlier, uint64_t later) const {
    return earlier < later && later - earlier < race_time_;
  }

  std::vector<Cell> cells_;
  std::vector<Traces> traces_;  // by cell; empty before the first one
  uint64_t race_time_ = HybridClock::FromWall(3000);
  std::vector<uint64_t> stale_before_;
  std::vector<uint64_t> own_stale_before_;
  std::vector<uint64_t> slot_stale_before_;
  absl::flat_hash_map<uint64_t, uint64_t> confirmed_;  // raises_ then, by Position::low
  uint64_t misses_ = 0;
  uint64_t raises_ = 0;
};

}  // namespace cartwheel
