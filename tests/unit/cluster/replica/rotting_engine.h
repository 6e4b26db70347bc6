// RottingEngine: a memory engine whose disk rots. Like the lmdb engine, it reports whether each
// record's checksum holds. A test can make its leaf sums wrong until they are recounted.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "storage/memory/memory_engine.h"
#include "storage/record.h"

namespace cartwheel {

class RottingEngine final : public StorageEngine {
 public:
  // Flips a bit of the record's last byte, behind the engine's back: no sum changes.
  void Rot(const Position& position) {
    std::string image((*engine_.Get(position))->image);
    image.back() = static_cast<char>(image.back() ^ 1);
    engine_.Put(position, image);
  }
  void SpoilSum(uint32_t leaf) { spoiled_[leaf] = 1; }

  Result<std::optional<Found>> Get(const Position& position) override {
    auto found = engine_.Get(position);
    if (found->has_value()) (*found)->damaged = !RecordIntact((*found)->image);
    return found;
  }
  // Like the lmdb engine: it does not read a large record for its head.
  Result<std::optional<Found>> Peek(const Position& position) override {
    auto found = engine_.Get(position);
    if (found->has_value()) (*found)->unread = (*found)->image.size() > kPeekedBytes;
    return found;
  }
  uint64_t Put(const Position& position, std::string_view image) override {
    return engine_.Put(position, image);
  }
  uint64_t Drop(const Position& position) override { return engine_.Drop(position); }
  Result<void> Flush() override { return engine_.Flush(); }
  void SyncSoon(uint64_t sequence) override { engine_.SyncSoon(sequence); }
  Sequences sequences() const override { return engine_.sequences(); }
  Result<void> Scan(const Position& first, const Position& last,
                    const Visitor& visit) const override {
    if (unreadable_slot.has_value() && first.slot <= *unreadable_slot &&
        last.slot >= *unreadable_slot) {
      auto done = engine_.Scan(first, {*unreadable_slot, 0, 0}, visit);
      return done ? Error(ErrorCode::kIo, "cannot read") : done;
    }
    return engine_.Scan(first, last, visit);
  }
  Result<void> ScanDue(DueKind kind, const Due& after, const DueVisitor& visit) const override {
    return engine_.ScanDue(kind, after, visit);
  }
  uint64_t CountConflicts() const override { return engine_.CountConflicts(); }
  DueTimes& new_due() override { return engine_.new_due(); }
  uint64_t SumOfLeaves(uint32_t first, uint32_t end) const override {
    uint64_t sum = engine_.SumOfLeaves(first, end);
    for (const auto& [leaf, more] : spoiled_) sum += leaf >= first && leaf < end ? more : 0;
    return sum;
  }
  std::optional<uint64_t> SumOfFineLeaves(uint16_t, uint32_t, uint32_t) const override {
    return std::nullopt;
  }
  Result<void> Recount(const Position& at) override {
    for (uint32_t bucket = 0; bucket < kBucketsPerSlot; ++bucket) {
      spoiled_.erase(at.slot * kBucketsPerSlot + bucket);
    }
    return engine_.Recount(at);
  }
  KeyCount CountKeys(uint32_t db, uint16_t first, uint16_t last) const override {
    return engine_.CountKeys(db, first, last);
  }
  bool Full() const override { return false; }
  EngineStats stats() const override { return engine_.stats(); }

  std::optional<uint16_t> unreadable_slot;

 private:
  static constexpr size_t kPeekedBytes = 128 << 10;

  MemoryEngine engine_;
  std::map<uint32_t, uint64_t> spoiled_;
};

}  // namespace cartwheel
