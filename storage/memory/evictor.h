// Evictor: notes the uses of the memory engine's records, and chooses the next victim. It keeps no
// list of keys. As Redis does, it draws a few records for each victim, and keeps the best
// candidates for later. It draws for several victims at once, so that the cache misses overlap.
// It drops nothing itself. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "storage/memory/eviction_policy.h"
#include "storage/memory/held_record.h"
#include "storage/slot_map.h"

namespace cartwheel {

class Evictor {
 public:
  Evictor(const SlotMap<HeldRecord>* records, const RecordPacker* packer)
      : records_(records), packer_(packer) {}

  void Configure(const EvictionSettings& settings);
  void set_time(int64_t mono_us) { tick_ = static_cast<uint32_t>(mono_us / kTickUs); }

  UseNote FirstUse() const { return {tick_, kFirstFrequency}; }
  UseNote NextUse(UseNote use);
  KeyUse Describe(UseNote use) const;
  // The reverse of Describe.
  UseNote NoteOf(KeyUse use) const;

  // Counts a record that comes (1) or goes (-1).
  void Count(uint16_t slot, const HeldRecord& record, int change);
  bool MayEvict(const HeldRecord& record) const;
  bool HasCandidates() const;
  // Only if HasCandidates.
  Position Choose();

 private:
  // The ticks wrap around after 497 days.
  static constexpr int64_t kTickUs = 10'000;
  static constexpr uint32_t kTicksPerSecond = 1'000'000 / kTickUs;
  // Above zero, so that a new key outlasts the keys whose frequency has fallen.
  static constexpr uint8_t kFirstFrequency = 5;
  static constexpr size_t kGroupSlots = 128;

  // How many candidates each slot has. One slot may hold a whole database.
  struct Census {
    uint64_t all = 0;
    std::array<uint32_t, kSlotCount / kGroupSlots> groups = {};
    std::vector<uint32_t> slots = std::vector<uint32_t>(kSlotCount);
  };
  struct Candidate {
    Position position;
    UseNote use;
    uint64_t score = 0;  // the highest goes first
  };

  // Some candidates that follow each other in a slot. The first follows the last.
  struct Neighbours {
    uint16_t slot = 0;
    uint32_t count = 0;
  };

  const Census& census() const {
    return settings_.policy.evicts == Evicts::kAll ? of_clients_ : expiring_;
  }
  uint8_t FrequencyOf(UseNote use) const;
  uint64_t ScoreOf(const Position& position, const HeldRecord& record);
  // Adds so many candidates to `drawn_`. Each has a like chance, however the keys are spread
  // over the slots.
  void Draw(uint64_t count);
  void Offer(const Position& position, const HeldRecord& record);
  // Offers the candidates in `drawn_`, and empties it.
  void OfferDrawn();
  // Draws for the next victims, and puts the best into the pool.
  void FillPool();

  const SlotMap<HeldRecord>* records_;
  const RecordPacker* packer_;
  EvictionSettings settings_;
  uint32_t tick_ = 0;
  Random random_{1};
  Census of_clients_;
  Census expiring_;
  std::vector<Candidate> pool_;  // by score
  uint64_t victims_left_ = 0;    // until the next FillPool
  std::vector<Neighbours> drawn_;
  std::vector<SlotMap<HeldRecord>::Cursor> firsts_;  // of those
  std::string image_;
};

}  // namespace cartwheel
