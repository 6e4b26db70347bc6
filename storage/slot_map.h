// SlotMap: an ordered map from positions. A slot's entries lie in a sorted array. Hashes are spread
// evenly, so a search computes where in the array to begin, and that memory can be prefetched. A
// B-tree would wait for each node in turn, and leave a third of its room empty.
//
// A slot with many keys has several such *runs*, which a B-tree finds.
// One thread writes. While no thread writes, several may read.
#pragma once

#include <absl/container/btree_map.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <iterator>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/prefetch.h"
#include "storage/position.h"

namespace cartwheel {

template <typename Value>
class SlotMap {
  struct Hash {  // a position within its slot
    uint64_t high;
    uint64_t low;
    bool operator<(const Hash& other) const { return wide() < other.wide(); }
    bool operator==(const Hash& other) const { return wide() == other.wide(); }
    unsigned __int128 wide() const { return static_cast<unsigned __int128>(high) << 64 | low; }
  };
  struct Entry {
    Hash hash;
    Value value;
  };
  using Run = std::vector<Entry>;
  // The runs before a slot's last one, by the highest hash that each may hold. None is empty.
  using EarlierRuns = absl::btree_map<Hash, Run>;

 public:
  // Where a position stands, or would stand. Valid until the map changes shape.
  struct Place {
    const Run* run;
    size_t index;
  };

  // The first split must not take memory that a tight `maxmemory` has promised to keys.
  SlotMap() : last_runs_(kEngineSlots) { earlier_runs_.reserve(kEngineSlots); }

  Place LowerBound(const Position& position) const {
    const Hash hash = HashOf(position);
    auto [run, index] = Guess(position);
    while (index < run->size() && (*run)[index].hash < hash) ++index;
    while (index > 0 && !((*run)[index - 1].hash < hash)) --index;
    return {run, index};
  }
  // Returns the value of exactly this position, or nullptr. `place` is its LowerBound.
  Value* At(Place place, const Position& position) {
    return Holds(place, position) ? &RunAt(place)[place.index].value : nullptr;
  }
  const Value* Find(const Position& position) const {
    const Place place = LowerBound(position);
    return Holds(place, position) ? &(*place.run)[place.index].value : nullptr;
  }

  // The two misses of a search. Call each for several positions in turn.
  void PrefetchSlot(uint16_t slot) const {
    PrefetchWhole(&last_runs_[slot]);
    if (!earlier_runs_.empty()) PrefetchLine(&earlier_runs_[slot]);
  }
  void PrefetchEntries(const Position& position) const {
    constexpr size_t kUsualError = 4;
    const auto [run, index] = Guess(position);
    PrefetchRange(run->data() + (index - std::min(index, kUsualError)),
                  run->data() + std::min(index + kUsualError + 1, run->size()));
  }

  // Adds a new position. `place` is its LowerBound.
  Place Insert(Place place, const Position& position, Value value) {
    if (place.run->size() == kMostInRun) {
      Split(position.slot, &RunAt(place));
      place = LowerBound(position);
    }
    Run& run = RunAt(place);
    if (run.size() == run.capacity()) run.reserve(RoomFor(run.size() + 1));
    run.insert(IteratorAt(place), {HashOf(position), std::move(value)});
    ++size_;
    return place;
  }
  void Erase(Place place, const Position& position) {
    Run& run = RunAt(place);
    run.erase(IteratorAt(place));
    --size_;
    if (run.empty() && &run != &last_runs_[position.slot]) {
      auto& earlier = earlier_runs_[position.slot];
      earlier->erase(earlier->lower_bound(HashOf(position)));
      if (earlier->empty()) earlier.reset();
    } else if (const size_t room = RoomFor(run.size() + run.size() / 8); room < run.capacity()) {
      run = Moved(run, room);
    }
  }

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  // Walks in order from a position to the end of a slot. Valid until the map changes.
  class Cursor {
   public:
    bool valid() const { return slot_ < end_; }
    Position position() const {
      return {static_cast<uint16_t>(slot_), entry().hash.high, entry().hash.low};
    }
    const Value& value() const { return entry().value; }
    void Next() {
      ++place_.index;
      SkipEnds();
    }
    // Prefetches this entry and the following ones.
    void Prefetch(size_t entries) const {
      const Entry* const first = &entry();
      PrefetchRange(first, first + std::min(entries + 1, place_.run->size() - place_.index));
    }

   private:
    friend class SlotMap;
    Cursor(const SlotMap* map, Place place, uint16_t slot, uint16_t last_slot)
        : map_(map), slot_(slot), end_(last_slot + uint32_t{1}), place_(place) {
      SkipEnds();
    }
    const Entry& entry() const { return (*place_.run)[place_.index]; }
    void SkipEnds() {
      while (place_.index == place_.run->size()) {
        const bool ends_slot = place_.run == &map_->last_runs_[slot_];
        if (ends_slot && ++slot_ >= end_) return;
        place_ = {ends_slot ? map_->FirstRun(slot_) : map_->RunAfter(slot_, *place_.run), 0};
      }
    }

    const SlotMap* map_;
    uint32_t slot_;
    uint32_t end_;
    Place place_;
  };
  Cursor Seek(const Position& first, uint16_t last_slot) const {
    return Cursor(this, LowerBound(first), first.slot, last_slot);
  }
  // The cursor stands at the slot's first entry.
  Cursor Begin(uint16_t slot) const { return Cursor(this, {FirstRun(slot), 0}, slot, slot); }
  // With a random number, each entry of the slot has about the same chance. The slot must have one.
  Cursor Draw(uint16_t slot, uint64_t random) const {
    const Cursor cursor(this, Guess({slot, random, 0}), slot, slot);
    return cursor.valid() ? cursor : Begin(slot);
  }

 private:
  // An insertion moves half of them.
  static constexpr size_t kMostInRun = 128;

  static Hash HashOf(const Position& position) { return {position.high, position.low}; }
  static bool Holds(Place place, const Position& position) {
    return place.index < place.run->size() && (*place.run)[place.index].hash == HashOf(position);
  }
  // The room for so many entries. It fills one of jemalloc's sizes, which has four to a doubling.
  static size_t RoomFor(size_t entries) {
    const size_t bytes = entries * sizeof(Entry);
    const size_t step = std::max<size_t>(std::bit_floor(bytes) / 4, 16);
    return ((bytes + step - 1) & ~(step - 1)) / sizeof(Entry);
  }
  static Run Moved(std::span<Entry> entries, size_t room) {
    Run run;
    run.reserve(room);
    std::ranges::move(entries, std::back_inserter(run));
    return run;
  }

  Run& RunAt(Place place) { return const_cast<Run&>(*place.run); }
  typename Run::iterator IteratorAt(Place place) {
    return RunAt(place).begin() + static_cast<ptrdiff_t>(place.index);
  }
  const EarlierRuns* EarlierIn(size_t slot) const {
    return earlier_runs_.empty() ? nullptr : earlier_runs_[slot].get();
  }
  const Run* FirstRun(size_t slot) const {
    const EarlierRuns* const earlier = EarlierIn(slot);
    return earlier != nullptr ? &earlier->begin()->second : &last_runs_[slot];
  }
  const Run* RunAfter(size_t slot, const Run& run) const {
    const EarlierRuns& earlier = *earlier_runs_[slot];
    const auto next = std::next(earlier.lower_bound(run.back().hash));
    return next != earlier.end() ? &next->second : &last_runs_[slot];
  }

  // Returns the position's run, and its likely index. It reads no entry.
  Place Guess(const Position& position) const {
    const Run* const run = &last_runs_[position.slot];
    if (const EarlierRuns* const earlier = EarlierIn(position.slot))
      return GuessAmong(*earlier, run, position);
    return {run, static_cast<size_t>((position.high >> 32) * run->size() >> 32)};
  }
  static Place GuessAmong(const EarlierRuns& earlier, const Run* last, const Position& position) {
    const auto found = earlier.lower_bound(HashOf(position));
    const Run* const run = found != earlier.end() ? &found->second : last;
    const uint64_t from = found != earlier.begin() ? std::prev(found)->first.high : 0;
    const uint64_t to = found != earlier.end() ? found->first.high : UINT64_MAX;
    const double share =
        static_cast<double>(position.high - from) / (static_cast<double>(to - from) + 1);
    return {run, static_cast<size_t>(share * static_cast<double>(run->size()))};
  }

  // The run keeps its upper half, and so its highest hash.
  [[gnu::noinline]] void Split(uint16_t slot, Run* run) {
    constexpr size_t kHalf = kMostInRun / 2;
    Run lower = Moved(std::span(*run).first(kHalf), RoomFor(kHalf));
    *run = Moved(std::span(*run).subspan(kHalf), RoomFor(kHalf));
    earlier_runs_.resize(kEngineSlots);
    if (earlier_runs_[slot] == nullptr) earlier_runs_[slot] = std::make_unique<EarlierRuns>();
    const Hash highest = lower.back().hash;
    earlier_runs_[slot]->emplace(highest, std::move(lower));
  }

  std::vector<Run> last_runs_;                              // by slot
  std::vector<std::unique_ptr<EarlierRuns>> earlier_runs_;  // likewise, from the first split on
  size_t size_ = 0;
};

}  // namespace cartwheel
