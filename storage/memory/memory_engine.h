// MemoryEngine: keeps records in an ordered map, and nothing on a disk. An applied write counts as
// stored. Past max_bytes it names victims for its caller to evict. If the policy leaves none, new
// values are refused. Tombstones and drops are still allowed. One thread.
//
// A large collection is open from its write on, and has no image. Get must encode it.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "storage/collection/block_remains.h"
#include "storage/due_index.h"
#include "storage/engine.h"
#include "storage/expiry_counts.h"
#include "storage/leaf_table.h"
#include "storage/memory/evictor.h"
#include "storage/memory/held_record.h"
#include "storage/slot_map.h"

namespace cartwheel {

struct MemoryOptions {
  uint64_t max_bytes = 0;               // of records as really held; 0: no bound
  uint32_t evictable_dbs = UINT32_MAX;  // the databases from this one on are never evicted
  size_t opens_from_bytes = 4096;       // an open collection closes below half of this
};

class MemoryEngine final : public StorageEngine, public Eviction {
 public:
  explicit MemoryEngine(MemoryOptions options = {});
  MemoryEngine(const MemoryEngine&) = delete;
  MemoryEngine& operator=(const MemoryEngine&) = delete;

  Result<std::optional<Found>> Get(const Position& position) override;
  void LookAhead(std::span<const Position> positions) const override;
  uint64_t Put(const Position& position, std::string_view image) override {
    return PutWithDue(position, image, DueOf(image));
  }
  uint64_t PutWithDue(const Position& position, std::string_view image,
                      const DueTimes& due) override {
    return Store(position, HeadOf(image), due, packer_.Pack(position, image));
  }
  uint64_t PutLarge(const Position& position, RecordDraft&& draft) override {
    const Bytes& image = draft.Finish();
    return Store(position, HeadOf(image), DueOf(image), HeldRecord::Adopt(image));
  }
  Bytes Share(const Position& position) override;
  // Only a write opens a record, so KeepOpen does nothing. A read must not pass `max_bytes`.
  bool KeepsOpen(size_t bytes) const override { return bytes >= options_.opens_from_bytes; }
  const OpenRecord* FindOpen(const Position& position) override {
    const HeldRecord* const record = Find(position);
    return record == nullptr ? nullptr : record->open();
  }
  std::optional<uint64_t> PutOpen(const Position& position, OpenRecord&& record) override;
  Loan Lend(const Position& position) override;
  std::optional<uint64_t> Commit(const Position& position, const Loan& loan,
                                 const Edited& edited) override;
  void TakeBack(const Position& position, const Loan& loan) override;
  uint64_t Drop(const Position& position) override;
  Result<void> Flush() override;
  Sequences sequences() const override { return {applied_, applied_, applied_}; }
  void SyncSoon(uint64_t) override {}
  Result<void> Scan(const Position& first, const Position& last,
                    const Visitor& visit) const override;
  Result<void> ScanDue(DueKind kind, const Due& after, const DueVisitor& visit) const override {
    due_.Scan(kind, after, visit);
    return {};
  }
  DueTimes& new_due() override { return new_due_; }
  uint64_t SumOfLeaves(uint32_t first, uint32_t end) const override {
    return leaves_.SumOf(first, end);
  }
  std::optional<uint64_t> SumOfFineLeaves(uint16_t slot, uint32_t first,
                                          uint32_t end) const override {
    return leaves_.SumOfFine(slot, first, end);
  }
  LeafTable* leaf_table() override { return &leaves_; }
  Result<void> Recount(const Position& at) override { return leaves_.Recount(*this, at); }
  KeyCount CountKeys(uint32_t db, uint16_t first, uint16_t last) const override {
    return expiring_.Count(leaves_, db, first, last);
  }
  uint64_t CountConflicts() const override { return expiring_.conflicts(); }
  bool Full() const override;
  bool HasSpareRoom() const override;
  EngineStats stats() const override;

  Eviction* eviction() override { return this; }
  void Touch(const Position& position) override;
  KeyUse UseOf(const Position& position) override;
  void SetUse(const Position& position, KeyUse use) override;
  bool HasRoomFor(uint64_t bytes) const override;
  void NoteExpiry(const Position& position) override;
  void NoteEnd(const Position& position, bool has_expired) override {
    end_ = {position, has_expired};
  }
  std::optional<Position> NextVictim() override;

  bool CanEvict() const { return evictor_.HasCandidates(); }
  void Configure(const EvictionSettings& settings) { evictor_.Configure(settings); }
  void set_lazy_free(const LazyFree& lazy) { lazy_ = lazy; }
  // How many large records have gone for a lazy reason since the last call.
  uint64_t TakeLazilyFreed() { return std::exchange(lazily_freed_, 0); }
  // Uses are noted with this time.
  void set_time(int64_t mono_us) { evictor_.set_time(mono_us); }
  void set_max_bytes(uint64_t bytes) { options_.max_bytes = bytes; }

 private:
  using Map = SlotMap<HeldRecord>;

  // The place of the position: its record, or the one before which it would stand. A write that
  // follows a read of the same position does not search again.
  Map::Place Locate(const Position& position);
  HeldRecord* Find(const Position& position) { return records_.At(Locate(position), position); }
  // The image lasts until the record changes or the turn ends.
  const Bytes& Encoded(const Position& position, const OpenRecord& open);
  uint64_t Store(const Position& position, const RecordHead& head, const DueTimes& due,
                 HeldRecord&& record);
  // The record goes, and one with this head takes its place. Returns its due times.
  // The successor may share `shared` bytes of the record's memory.
  DueTimes Retire(const Position& position, const HeldRecord& record, const RecordHead& next,
                  size_t shared = 0);
  bool IsLazy(const Position& position, const RecordHead& old, const RecordHead& next) const;
  bool IsOver() const { return options_.max_bytes != 0 && memory_bytes() >= options_.max_bytes; }
  uint64_t memory_bytes() const;

  MemoryOptions options_;
  Map records_;
  LeafTable leaves_;
  DueIndex due_;
  ExpiryCounts expiring_;
  DueTimes new_due_;
  RecordPacker packer_;
  Evictor evictor_{&records_, &packer_};
  std::optional<Position> oversized_;  // a record that alone is past the bound
  std::deque<std::string> unpacked_;   // images that Get returned in this turn, and spare buffers
  size_t unpacked_used_ = 0;
  std::map<Position, Bytes> encoded_;             // open records that Get returned in this turn
  std::optional<std::pair<Position, bool>> end_;  // from NoteEnd, until its drop
  std::optional<Position> victim_;                // the last one that NextVictim named
  BlockRemains remains_;
  LazyFree lazy_;
  uint64_t lazily_freed_ = 0;
  uint64_t applied_ = 0;
  uint64_t held_bytes_ = 0;
  uint64_t reserved_bytes_ = 0;  // of those: see EngineStats
  uint64_t hints_ = 0;           // how many records are hints
  uint64_t dead_ = 0;            // how many have no value

  struct Memo {
    Position position;
    Map::Place place;
  };
  std::optional<Memo> memo_;  // forgotten whenever the map changes shape

  // Finds the images in unpacked_, so a turn seldom unpacks a record twice. It may forget any.
  struct Shown {
    Position position;
    uint64_t turn = 0;
    size_t buffer = 0;
  };
  Shown& ShownAt(const Position& position) { return shown_[position.low % shown_.size()]; }
  bool IsShown(const Position& position) {
    return ShownAt(position).turn == turn_ && ShownAt(position).position == position;
  }
  std::array<Shown, 256> shown_;
  uint64_t turn_ = 1;
};

}  // namespace cartwheel
