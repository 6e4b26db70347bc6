// FragileEngine: a MemoryEngine that fails on demand. Its scans or one of its records can fail, and
// its disk can be late, slow or full.
#pragma once

#include <set>
#include <vector>

#include "storage/memory/memory_engine.h"

namespace cartwheel {

class FragileEngine final : public StorageEngine, public DiskReads {
 public:
  static constexpr uint64_t kUnstored = UINT64_MAX;  // the sequence of the record at `unstored`

  Result<std::optional<Found>> Get(const Position& position) override {
    ++reads;
    cold_reads += cold.count(position);
    if (unreadable == position) return Error(ErrorCode::kIo, "the page cannot be read");
    auto found = inner_.Get(position);
    if (found && found->has_value() && unstored == position) (*found)->sequence = kUnstored;
    return found;
  }
  uint64_t Put(const Position& position, std::string_view image) override {
    return inner_.Put(position, image);
  }
  uint64_t Drop(const Position& position) override { return inner_.Drop(position); }
  Result<void> Flush() override { return inner_.Flush(); }
  void SyncSoon(uint64_t sequence) override { inner_.SyncSoon(sequence); }
  Sequences sequences() const override {
    Sequences now = inner_.sequences();
    if (disk_is_late) now.synced = 0;
    return now;
  }
  Result<void> Scan(const Position& first, const Position& last,
                    const Visitor& visit) const override {
    if (fails) return Error(ErrorCode::kIo, "the disk is gone");
    ++reads;
    return inner_.Scan(first, last, [&](const Position& position, ScannedRecord& record) {
      ++scanned;
      return visit(position, record);
    });
  }
  Result<void> ScanDue(DueKind kind, const Due& after, const DueVisitor& visit) const override {
    if (fails) return Error(ErrorCode::kIo, "the disk is gone");
    return inner_.ScanDue(kind, after, visit);
  }
  uint64_t CountConflicts() const override { return inner_.CountConflicts(); }
  DueTimes& new_due() override { return inner_.new_due(); }
  LeafTable* leaf_table() override { return inner_.leaf_table(); }
  DiskReads* disk_reads() override { return this; }
  bool MayBeCold() const override { return !cold.empty(); }
  bool IsCold(const Position& position, Reach) override { return cold.contains(position); }
  uint64_t ReadAhead(std::vector<Stretch>&& /*stretches*/, ReadFor) override { return 1; }
  bool HasRead(uint64_t /*ticket*/) override { return !is_cold; }
  bool Fetch(std::string_view) const override { return true; }
  bool Prepare(const Position&) override { return true; }
  uint64_t swept_flushes() const override { return swept_flushes_; }
  void NoteSweptFlushes(uint64_t hash) override { swept_flushes_ = hash; }
  uint64_t SumOfLeaves(uint32_t first, uint32_t end) const override {
    return inner_.SumOfLeaves(first, end);
  }
  std::optional<uint64_t> SumOfFineLeaves(uint16_t slot, uint32_t first,
                                          uint32_t end) const override {
    return inner_.SumOfFineLeaves(slot, first, end);
  }
  Result<void> Recount(const Position& at) override { return inner_.Recount(at); }
  KeyCount CountKeys(uint32_t db, uint16_t first, uint16_t last) const override {
    return inner_.CountKeys(db, first, last);
  }
  bool Full() const override { return takes_nothing || inner_.Full(); }
  bool TakesNothing() const override { return takes_nothing; }
  EngineStats stats() const override { return inner_.stats(); }

  bool fails = false;
  std::optional<Position> unreadable;
  bool disk_is_late = false;
  bool takes_nothing = false;
  bool is_cold = false;          // no reading ahead ends
  mutable uint64_t reads = 0;    // of single records, and scans
  mutable uint64_t scanned = 0;  // records
  std::optional<Position> unstored;
  std::set<Position> cold;
  uint64_t cold_reads = 0;  // those that would have waited for the disk

 private:
  MemoryEngine inner_;
  uint64_t swept_flushes_ = 0;
};

}  // namespace cartwheel
