// SimEngine: a StorageEngine over a simulated disk. The engine applies a write at once, and Flush
// writes it. The write is on the disk once the simulation calls MarkSynced. Crash undoes the
// unflushed writes. If the disk loses its tail, Crash undoes all unsynced writes. Flip damages a
// stored record. The engine has no clock: the world decides how long a sync takes.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>

#include <bitset>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "storage/due_index.h"
#include "storage/engine.h"
#include "tests/simulation/world/sim_pages.h"

namespace cartwheel::sim {

// When a write counts as stored. kAlways: once synced. kEverySecond: once written.
enum class SyncPolicy : uint8_t { kAlways, kEverySecond };
// The data that a dying process loses. kTail: the unsynced writes. kAll: its whole disk.
// kSinceCopy: all writes since its disk was copied. kLog: the same writes, but its control image
// stays. The copy then stands for the last checkpoint.
enum class Loss : uint8_t { kNothing, kTail, kAll, kSinceCopy, kLog };

class SimEngine : public StorageEngine, public DiskReads, public Eviction {
 public:
  using PutObserver = std::function<void(const Position&, std::string_view image)>;

  explicit SimEngine(SyncPolicy policy) : policy_(policy) {}

  Result<std::optional<Found>> Get(const Position& position) override;
  uint64_t Put(const Position& position, std::string_view image) override;
  uint64_t PutEdited(const Position& position, std::string_view image, const Object& object,
                     const Edited& edited) override;
  uint64_t Drop(const Position& position) override;
  // Small collections are open here, too. Each change goes through the form that the log has.
  bool KeepsOpen(size_t bytes) const override { return bytes >= kOpensFromBytes && !mutation_; }
  void KeepOpen(const Position& position, OpenRecord&& record) override;
  Result<std::optional<Found>> Peek(const Position& position) override;
  // Only after MakeCold.
  PageCache* page_cache() override;
  const OpenRecord* FindOpen(const Position& position) override;
  std::optional<uint64_t> PutOpen(const Position& position, OpenRecord&& record) override;
  Loan Lend(const Position& position) override { return {&open_.at(position)}; }
  // Replays the journal on the written image, as the log would. That must give the same object.
  std::optional<uint64_t> Commit(const Position& position, const Loan& loan,
                                 const Edited& edited) override;
  void TakeBack(const Position& position, const Loan& loan) override;
  Result<void> Flush() override;
  Sequences sequences() const override;
  void SyncSoon(uint64_t sequence) override { wanted_ = std::max(wanted_, sequence); }
  // An open record shows no image, as in the memory engine.
  Result<void> Scan(const Position& first, const Position& last,
                    const Visitor& visit) const override;
  // A damaged record keeps its entries until it is dropped or replaced.
  Result<void> ScanDue(DueKind kind, const Due& after, const DueVisitor& visit) const override;
  uint64_t CountConflicts() const override;
  DueTimes& new_due() override { return new_due_; }
  uint64_t SumOfLeaves(uint32_t first, uint32_t end) const override;
  std::optional<uint64_t> SumOfFineLeaves(uint16_t slot, uint32_t first,
                                          uint32_t end) const override;
  // A damaged record keeps its share in the sums until it is dropped or replaced. Then its whole
  // share goes, as in the lmdb engine. So the sums are never wrong.
  Result<void> Recount(const Position&) override { return {}; }
  KeyCount CountKeys(uint32_t db, uint16_t first, uint16_t last) const override;
  bool Full() const override { return full_; }
  WriteHold hold() const override { return hold_; }
  EngineStats stats() const override;

  Eviction* eviction() override { return this; }
  void Touch(const Position&) override {}
  KeyUse UseOf(const Position&) override { return {}; }
  void SetUse(const Position&, KeyUse) override {}
  bool HasRoomFor(uint64_t) const override { return !full_; }
  void NoteExpiry(const Position&) override {}
  std::optional<Position> NextVictim() override { return std::exchange(victim_, std::nullopt); }

  // After MakeCold, each answer is drawn anew. So a record may be cold again right after its read.
  DiskReads* disk_reads() override { return this; }
  bool MayBeCold() const override { return cold_.has_value(); }
  bool IsCold(const Position&, Reach) override { return cold_->Chance(1, 4); }
  uint64_t ReadAhead(std::vector<Stretch>&&, ReadFor) override { return cold_ ? 1 : 0; }
  bool HasRead(uint64_t) override { return cold_->Chance(1, 2); }
  bool Fetch(std::string_view) const override { return true; }
  bool Prepare(const Position&) override { return true; }
  void MakeCold(uint64_t seed) { cold_.emplace(seed); }

  SyncPolicy policy() const { return policy_; }
  uint64_t written() const { return written_; }
  bool HasUnsynced() const { return synced_ < written_; }
  bool SyncIsWanted() const {
    return policy_ == SyncPolicy::kEverySecond && wanted_ > synced_ && HasUnsynced();
  }
  void MarkSynced(uint64_t sequence);
  // Changes a byte of a synced record, which `choice` selects. Returns nothing if there is none.
  std::optional<Position> Flip(uint64_t choice);
  void Flip(const Position& position, uint64_t offset, int bit);
  void set_victim(const Position& position) { victim_ = position; }
  // As in the memory engine, a write opens a collection. Otherwise only a read does.
  void set_opens_at_write(bool opens) { opens_at_write_ = opens; }
  void set_full(bool full) { full_ = full; }
  // Only the core obeys it. A test must hold the clients and the links itself.
  void set_hold(WriteHold hold) { hold_ = hold; }
  // Copies the disk as it is now.
  void Copy() { copy_ = contents_; }
  // The process dies and starts again, so sequences begin anew. Returns the lost copies that the
  // node kept for others: hints, and records of the slots that it gives away.
  std::vector<std::string> Crash(Loss loss, const std::function<bool(uint16_t)>& gives_away = {});
  uint64_t hints() const { return contents_.hints; }
  // The record as it was written, without later damage. Empty if there is none.
  std::string_view Written(const Position& position) const;
  // Like Written, but sees only synced writes.
  std::string_view OnDisk(const Position& position) const;
  bool IsDamaged(const Position& position) const;
  bool HasDamaged() const;
  // Whether the engine dropped a damaged record since the last call. The next start learns of it.
  bool TakeDroppedDamaged() { return std::exchange(dropped_damaged_, false); }

  void set_put_observer(PutObserver observer) { observer_ = std::move(observer); }
  // The observer sees each dropped record, except damaged ones.
  void set_drop_observer(PutObserver observer) { drop_observer_ = std::move(observer); }
  // Every image passes through `mutation` after the observer saw it. Mutants use this to break the
  // engine on purpose.
  void set_put_mutation(std::function<std::string(const Position&, std::string)> mutation) {
    mutation_ = std::move(mutation);
  }

 private:
  OpenRecord Replayed(const Position& position, const Object& object, const Edited& edited);
  // A slot has fine leaves once it holds this many values of one db.
  static constexpr uint64_t kManyValues = 4;
  static constexpr size_t kOpensFromBytes = 250;

  struct Stored {
    std::string image;
    uint64_t sequence = 0;
    std::string written = "";  // the image before the damage; empty if undamaged
    const std::string& whole() const { return written.empty() ? image : written; }
  };
  struct Undo {
    uint64_t sequence;
    Position position;
    std::optional<Stored> old;  // the record before the write
  };

  void Close(const Position& position);
  void Account(const Position& position, std::string_view image, bool add);

  struct Contents {
    absl::btree_map<Position, Stored> records;
    DueIndex due;
    absl::btree_map<uint32_t, uint64_t> leaf_sums;
    absl::flat_hash_map<uint64_t, uint64_t> value_counts;  // by db << 16 | slot
    uint64_t hints = 0;                                    // how many of the records are hints
    uint64_t notes = 0;                                    // of strict databases
    // Most slots are empty, and nodes ask for the sums of all slots all the time.
    std::bitset<kSlotCount> used_slots;
    std::bitset<kSlotCount> fine_slots;  // slots that have reached kManyValues
  };

  const SyncPolicy policy_;
  Contents contents_;
  Contents copy_;
  std::optional<SimPages> pages_;
  std::map<Position, OpenRecord> open_;
  std::deque<Undo> undo_;  // for the unsynced writes, oldest first
  uint64_t applied_ = 0;
  uint64_t written_ = 0;
  uint64_t synced_ = 0;
  uint64_t wanted_ = 0;  // by SyncSoon
  uint64_t syncs_ = 0;
  DueTimes new_due_;
  std::optional<Position> victim_;
  std::optional<Random> cold_;
  bool full_ = false;
  WriteHold hold_ = WriteHold::kNone;
  bool opens_at_write_ = false;
  bool dropped_damaged_ = false;
  PutObserver observer_;
  PutObserver drop_observer_;
  std::function<std::string(const Position&, std::string)> mutation_;
};

}  // namespace cartwheel::sim
