// Replica: the one door to this node's records. These are its own copies, and the hints that it
// keeps for others. It loads, walks and drops them, and sets damaged ones aside. It mints writes on
// them, and merges other nodes' versions into them. Dynamo, sections 4.4 and 4.6. The rules of
// minting are in docs/internals/versions.md. Replica knows nothing of quorums and peers.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "cluster/api/hybrid_clock.h"
#include "cluster/api/status_counters.h"
#include "cluster/api/types.h"
#include "cluster/replica/births.h"
#include "cluster/replica/due_walk.h"
#include "cluster/replica/ends.h"
#include "cluster/replica/erasing.h"
#include "cluster/replica/fallback_marks.h"
#include "cluster/replica/floors.h"
#include "cluster/replica/hint_index.h"
#include "cluster/replica/key_notes.h"
#include "cluster/replica/merged_sets.h"
#include "cluster/replica/miss_notes.h"
#include "cluster/replica/reaped_versions.h"
#include "cluster/replica/record_watcher.h"
#include "cluster/replica/replica_limits.h"
#include "cluster/replica/sibling_watch.h"
#include "cluster/replica/strict_findings.h"
#include "cluster/replica/sweeps.h"
#include "cluster/replica/taken_key.h"
#include "cluster/replica/unreplaced.h"
#include "cluster/replica/values_since_flush.h"
#include "cluster/replica/versions.h"
#include "storage/collection/spare_elements.h"
#include "storage/engine.h"
#include "storage/excerpt.h"

namespace cartwheel {

class SlicedMerge;
class Snapshot;
struct Slicing;

class Replica {
 public:
  // From this size on, a record is not small.
  static constexpr size_t kSmallBytes = 1 << 20;

  Replica(NodeId self, StorageEngine* engine, HybridClock* clock, Births births,
          const ReplicaLimits& limits, StatusCounters* counters)
      : self_(self),
        engine_(engine),
        disk_reads_(engine->disk_reads()),
        eviction_(engine->eviction()),
        clock_(clock),
        counters_(counters),
        births_(births),
        limits_(limits),
        miss_notes_(births.era()) {
    limits_.object_max_bytes = std::min(limits_.object_max_bytes, limits_.record_max_bytes);
  }
  // Counts the hints that the engine holds. Call it once, at the start.
  Result<void> FindHints();

  // --- the views that show no record
  const LeafSums& sums() const { return *engine_; }
  // The table that knows where the slot's values lie. nullptr if the slot has few records.
  const LeafTable* MapOfValues(uint16_t slot) const {
    const LeafTable* const table = engine_->leaf_table();
    return table != nullptr && table->HasFine(slot) ? table : nullptr;
  }
  DiskState& disk() const { return *engine_; }
  // Gives the disk a write that changes nothing: no note has this position.
  void WriteForTest() { engine_->Drop({kSlotCount, 0, UINT64_MAX}); }
  DiskReads* disk_reads() const { return disk_reads_; }  // nullptr if the engine has no disk
  bool MayBeCold() const { return disk_reads_ != nullptr && disk_reads_->MayBeCold(); }
  bool IsCold(const Position& place, Reach reach) const {
    return MayBeCold() && disk_reads_->IsCold(place, reach);
  }
  void LookAhead(std::span<const Position> places) const { engine_->LookAhead(places); }
  const DueWork& due() const { return *engine_; }
  DueWalk WalkOf(DueKind kind) const { return {engine_, kind}; }
  // The earliest due time that was stored since the last call.
  int64_t TakeNewDue(DueKind kind) { return std::exchange(engine_->new_due()[kind], kNotDue); }

  // --- records (replica_records.cc)
  // Fills an empty `version`. If there is no record, `version` stays empty. If `by` replaces all
  // siblings of a large copy, Load leaves out their bytes. kCollision: another key stands at the
  // position. kDamaged: the record was damaged. Load has set it aside (dropped it), so that other
  // replicas repair it. The key gives this error until something is stored there.
  Result<void> Load(const KeyRef& key, StoredVersion* version, const Replacing& by = {}) {
    return LoadUpTo(SIZE_MAX, key, version, by);
  }
  // Returns false if Load would fail, or if the record is not small.
  bool LoadSmall(const KeyRef& key, StoredVersion* version) {
    return LoadUpTo(kSmallBytes, key, version, {}) && version->record_bytes <= kSmallBytes;
  }
  // Loads a key of which this node is no replica. Merges the hints for `nodes` and any left-over.
  // The hash is that of the merge. Ignores key.hint_for.
  Result<void> LoadKept(const KeyRef& key, std::span<const NodeId> nodes, StoredVersion* version);
  // Nothing unless the record is such a string. Valid until the key is written or the turn ends.
  std::optional<LoneString> FindLoneString(const KeyRef& key);
  // Like Load. For a lone string, it reads and checks only the chunks that the ranges need.
  Result<void> LoadExcerpt(const KeyRef& key, std::span<const StringRange> ranges,
                           StoredVersion* version);
  // Like Load, without the object. It does not check a large record for damage. If the record is
  // small and not open, `object` gets its encoded object, as from Encoded.
  Result<VersionHead> Head(const KeyRef& key, std::string_view* object = nullptr) {
    return HeadUpTo(object != nullptr ? kSmallBytes : 0, key, object);
  }
  // The same, but it reads no large record.
  Result<VersionHead> SmallHead(const KeyRef& key, std::string_view* object) {
    return HeadUpTo(kLargeObjectBytes - 1, key, object);
  }
  // Like Load, without decoding. The view is valid until the key is written or the turn ends.
  Result<VersionHead> Encoded(const KeyRef& key, std::string_view* object);
  // Appends the object that Encoded has just given. A large one is shared if the engine allows it.
  void AppendStored(const KeyRef& key, std::string_view object, Rope* out);
  // A write beside a sibling loads that sibling and stores it again. If `replaced` leaves a sibling
  // and the record has over `least` bytes, returns the record's size. Otherwise 0.
  size_t BytesBeside(const KeyRef& key, const CausalContext& replaced, size_t least);
  // Whether the record lacks an outline, so that even a DEL must load all of it.
  bool NeedsAllBytes(const KeyRef& key);
  // About the size of the key's collection, or of a string without an outline. Otherwise 0.
  size_t CollectionBytes(const KeyRef& key);
  // The size of the collection if it is open. Otherwise 0.
  size_t OpenBytes(const Position& position) const;

  using Visitor = StorageEngine::Visitor;
  // Visits the records with first <= position <= last, until the budget is spent or `visit` refuses
  // one. Returns the position of the first record that it has not taken, if there is one. The
  // visitor must not write.
  Result<std::optional<Position>> Walk(const Position& first, const Position& last,
                                       WalkBudget* budget, const Visitor& visit) const;
  // One record, as a walk would show it. Valid until the position is written or the turn ends.
  Result<std::optional<StoredRecord>> Look(const Position& place) const {
    return LookAt(engine_, place);
  }
  std::optional<KeyOutline> RecordAt(const Position& position) const {
    return OutlineAt(engine_, position);
  }

  // Whether the engine has no room for such a write, or for the copy of one that is minted.
  bool Refuses(bool has_value) const {
    return engine_->Full() && (has_value || engine_->TakesNothing());
  }
  bool RefusesCopy(bool has_value) const { return Refuses(has_value) && !engine_->HasSpareRoom(); }

  // Drops a damaged record. Its mark is lost with it, so the key's next mint begins a new birth.
  void SetAside(const Position& place);
  bool HasSetAside() const { return !set_aside_.empty(); }
  // Returns the positions of the records that were set aside since the last call, for the log.
  std::vector<Position> TakeSetAside() { return std::exchange(set_aside_, {}); }
  // The other replicas have restored these records. From now on, no record means no key.
  void ForgetSetAside() { missing_.clear(); }

  // Drops the copy if it still has that hash. Returns false if the copy has changed.
  bool Drop(const KeyRef& key, uint64_t hash);
  // Whether Erase may take the place of a tombstone in this database.
  bool MayErase(uint32_t db, int64_t mono_us) const;
  // Drops the copy, which has that hash. Returns the sequence.
  uint64_t Erase(const KeyRef& key, uint64_t hash, int64_t wall_ms, bool has_expired = false);
  Erasing* erasing() { return &erasing_; }
  // Drops one of the node's own records, whatever it holds.
  void DropLeftOver(const Position& position);

  // How many keys of the slots and db hold a value that was not flushed. Expired values count until
  // they are swept.
  KeyCount CountKeys(uint32_t db, uint16_t first, uint16_t last) const;
  uint64_t ValueCount(uint32_t db, uint16_t slot) const { return CountKeys(db, slot, slot).keys; }
  ValuesSinceFlush* since_flush() { return &since_flush_; }

  // While this is set, the replica notes each stored version of a client's key, except hints.
  bool notes_changes() const { return notes_changes_; }
  bool tells_changes() const { return tells_changes_; }
  void set_notes_changes(bool notes);
  void set_watcher(RecordWatcher* watcher);
  void set_write_watcher(WriteWatcher* watcher) { write_watcher_ = watcher; }
  std::vector<KeyChange> TakeChanges() { return std::exchange(changes_, {}); }

  // --- strict databases (cluster/replica/strict_records.h)
  // Repairs, transfers and sweeps must leave their records alone.
  bool IsStrict(uint32_t db) const { return !strict_.empty() && strict_.contains(db); }
  bool IsStrict(const ScannedRecord& met) const {
    return !strict_.empty() && IsStrict(met.LeafShare().db);
  }
  bool HasStrictIn(uint16_t slot) const;
  // For a sweep. If the key's database is strict, leaves the key to its home and returns true.
  bool LeaveToHome(uint32_t db, std::string_view key);

  // --- pages (replica_pages.cc)
  PageCache* page_cache() const { return page_cache_; }
  // Whether no other node has copies of this node's keys.
  void set_is_alone(bool is_alone) { is_alone_ = is_alone; }
  // Adds the cold pages that a merge of the delta would meet first.
  void AddColdPages(const KeyRef& key, const Object& delta, std::vector<Stretch>* cold);
  // Sets aside each collection that has lost a page. A node that is alone keeps the other elements.
  void MendLostPages();
  struct Salvaged {
    std::string key;
    size_t lost;
    size_t before;  // elements
  };
  std::vector<Salvaged> TakeSalvaged() { return std::exchange(salvages_, {}); }

  // --- new versions (replica.cc, replica_merge.cc)
  // For Events::notes_removals.
  void set_notes_removals(bool notes) { notes_removals_ = notes; }
  bool NotesRemovals(uint32_t db) const { return notes_removals_ && !is_cache() && !IsStrict(db); }
  // The increments that a write over all of the object replaces, if the ring keeps cuts.
  Boxed<Counter> CutsOver(const Object& object) const;
  // Applies a write here under a new dot. If this node has minted the operation before, returns its
  // delta again. If the write has since been replaced, returns the replacing version and leaves
  // `version` unchanged. After kTooMany, kFull, kCollision or kCollection, nothing is written.
  // kCollection means that the key holds a collection, which takes no version beside it.
  Result<Minted> Mint(const KeyRef& key, NewVersion&& version, const View& view);
  // Like Mint, on a hint. A plain write replaces all that this node keeps for `nodes`.
  Result<Minted> MintKept(const KeyRef& key, std::span<const NodeId> nodes, NewVersion&& version,
                          const View& view);
  // Writes a program's result over `current`, which the program has just loaded. The delta is one
  // object with all new versions. The caller must first check that there is room.
  Minted Overwrite(const KeyRef& key, StoredVersion&& current, Overwriting&& by, const View& view);
  // The same object, without storing it. Takes the object of `current` away, and sets its mark.
  Object Succeed(const KeyRef& key, StoredVersion* current, Overwriting&& by, int64_t wall_ms);
  // Writes `current` after a program has changed its elements.
  uint64_t Rewrite(const KeyRef& key, StoredVersion&& current, const View& view);
  // Returns the dot of a program's first event on an object with that mark. Its birth is the mark.
  Dot FirstDot(const Object& object, uint64_t mark, int64_t wall_ms);
  // Returns a hybrid time for a program's writes. It is later than the versions that they replace.
  uint64_t TimeAbove(uint64_t covered, int64_t wall_ms, bool is_plain = false);
  // These prepare a long Merge in slices. While the caller holds the result, a Merge of that object
  // only finishes it. BeginMerge returns nullptr if the merge is quick anyway.
  std::shared_ptr<SlicedMerge> BeginMerge(const KeyRef& key, const Object& incoming,
                                          bool was_offered, const Slicing& slicing);
  // Does one slice. Returns whether it is time for Merge.
  bool AdvanceMerge(const KeyRef& key, SlicedMerge* merge);
  // Merges another node's object into this copy. Writes nothing if the object adds nothing, or only
  // a version that was just reaped here. Fails with kTooMany if the merge is too large for a
  // record. A caller that has the bytes of `incoming` passes them as `encoded`. A cache
  // takes a chunked string without its chunks for a write that it cannot store.
  Result<VersionHead> Merge(const KeyRef& key, Object&& incoming, const View& view,
                            std::string_view encoded = {}, PutCheck* check = nullptr);

  // While the node's clock may be wrong, it empties no expired values. Nothing would bring them
  // back.
  void set_knows_time(bool knows) { knows_time_ = knows; }
  bool knows_time() const { return knows_time_; }
  // By database, while an import fills it.
  void set_standing_clocks(std::map<uint32_t, int64_t> clocks) { standing_ms_ = std::move(clocks); }
  // The time by which a sweep judges the database's expiries, when its own is `wall_ms`.
  int64_t ExpiryClock(uint32_t db, int64_t wall_ms) const;

  // Whether MendLostPages has work, or a Take function has something for the log.
  bool HasNews() const {
    return HasSetAside() || sibling_watch_.has_news() || !salvages_.empty() ||
           (page_cache_ != nullptr && page_cache_->has_lost());
  }
  SiblingWatch* sibling_watch() { return &sibling_watch_; }
  // Replaces a copy by the same object with a pruned context. The context may then lack this node's
  // own dots, so the next mint begins a new birth.
  void Replace(const KeyRef& key, const Object& object);

  // Empties the key's values that had expired at `wall_ms`. With `all`, none of its strings lives.
  // Returns whether the key has lost its last value.
  bool EmptyExpired(const KeyRef& key, bool all, int64_t wall_ms);

  // --- in place (replica_in_place.cc)
  // Like Load, for a small record or an open one. `object` is empty. `is_sent`: other replicas need
  // the key's changes. After true, the taker must call GiveBack or StoreEdited in this step.
  bool Take(const KeyRef& key, bool is_sent, TakenKey* taken, Object* object);
  // Gives a lent record its stored version again. With `keeps`, the object stays, as a copy.
  void GiveBack(const KeyRef& key, TakenKey* taken, Object* object, bool keeps);
  // Stores an object whose changes are all in the open journal. `hash` is its VersionHash.
  uint64_t StoreEdited(const KeyRef& key, TakenKey* taken, Object* object, uint64_t hash);
  // A taker leaves the elements of its object here when it is done.
  SpareElements* spare_elements() { return &spare_elements_; }
  // Whether a cell of the key may be overwritten as bytes.
  bool WritesInPlace(const KeyRef& key) const;
  StoredBytes Overwrite(const KeyRef& key, TakenKey* taken, const CellWrite& write,
                        int64_t wall_ms);
  // Appends the same cell to `encoded`, and stores nothing. Returns its hash.
  uint64_t Succeed(const KeyRef& key, TakenKey* taken, const CellWrite& write, int64_t wall_ms,
                   std::string* encoded);
  // `encoded` is the write's cell or edit, if it has no object. Returns the storage sequence.
  Result<uint64_t> StoreOwn(const KeyRef& key, std::string_view encoded, OwnWrite* write,
                            const View& view);
  // Mint, for the first attempt of a plain write of a value. Returns nothing, and writes nothing,
  // unless both versions are cells. With `announces_expiry`, it also leaves an expired value to
  // Mint. The result is the whole delta.
  std::optional<StoredBytes> MintCell(const KeyRef& key, uint64_t operation, SiblingCopy&& version,
                                      bool announces_expiry, const View& view);
  // The same for a DEL that has read this encoded cell. The copy here must be that cell.
  std::optional<StoredBytes> DeleteCell(const KeyRef& key, uint64_t operation,
                                        std::string_view cell, const View& view);
  // These do what the Merge of their object does. Most often they need no merge.
  Result<VersionHead> Merge(const KeyRef& key, const Cell& incoming, const View& view,
                            PutCheck* check = nullptr);
  Result<VersionHead> Merge(const KeyRef& key, const Edit& edit, const View& view);
  // The same for several edits, in their order. Returns the latest sequence, or the first error.
  Result<uint64_t> Merge(std::span<const EditOfKey> edits);

  // --- as a cache (replica_cache.cc) ---
  // The setting only widens, because the cache's rules must outlast past evictions.
  void SetEvicts(Evicts evicts);
  Evicts evicts() const { return evicts_; }
  bool is_cache() const { return evicts_ != Evicts::kNothing; }
  // Whether the rules of a cache hold in the database. Scripts and libraries are never evicted.
  bool Caches(uint32_t db) const { return is_cache() && db < kSelectableDatabases; }
  // Under a volatile policy, a value without an expiry must stay. Tombstones may always go.
  bool MayEvict(uint32_t db, const Object& object) const;
  bool HoldsEvictable(const Position& position) const;
  // A client uses the key.
  void Touch(const KeyRef& key) {
    if (eviction_ != nullptr) eviction_->Touch(key.place());
  }
  // Returns the uses before this read. The read is a use itself, unless it peeks.
  KeyUse Use(const KeyRef& key, bool peeks) {
    if (eviction_ == nullptr) return {};
    const KeyUse use = eviction_->UseOf(key.position);
    if (!peeks) Touch(key);
    return use;
  }
  void SetUse(const Position& position, KeyUse use);
  // Whether so many more bytes would evict no key.
  bool HasRoomFor(uint64_t bytes) const;
  // Drops the copy, and raises its floor. Adds the key to `evicted` if it had a value.
  void Evict(const Position& position, std::vector<Key>* evicted = nullptr);
  // A new version of the key must be later than this hybrid time.
  uint64_t FloorAt(const Position& position) const { return is_cache() ? floors_.At(position) : 0; }
  // This node has acknowledged no later version of any key. Never 0.
  uint64_t LatestTimeTaken() const;
  Floors* floors() { return &floors_; }
  const Floors* floors() const { return &floors_; }
  MissNotes* miss_notes() { return &miss_notes_; }
  KeyNotes* key_notes() { return &key_notes_; }
  const FallbackMarks& fallback_marks() const { return fallback_marks_; }
  // Evicts until the engine has room.
  void MakeRoom(std::vector<Key>* evicted);
  // Stores the version even below the floor, unless this node has a copy or refuses new values.
  bool BringBack(const KeyRef& key, const Object& object);
  // Evicts the stale versions among `budget` records from *from on. Returns false at the end.
  bool SweepStale(uint32_t budget, Position* from);
  // Keeps a peer's key note. Evicts this node's copy if it is older than `time`.
  void TakeKeyNote(const Position& position, uint64_t time);
  // Drops the versions that must stay and are older than `time`. Returns how many.
  size_t DropStaying(uint64_t time);

  // The versions that Merge does not take again.
  ReapedVersions* reaped() { return &reaped_; }
  Births* births() { return &births_; }
  const HintIndex& hints() const { return hints_; }

 private:
  // The sweeps of this folder work on the engine itself.
  friend class ExpirySweep;
  friend class FieldSweep;
  friend class FlushSweep;
  friend class Scrub;
  friend class Snapshot;
  friend class StrictRecords;
  friend class ValueCensus;

  // Returns the key's open record, if any, and fills its head.
  const OpenRecord* FindOpen(const KeyRef& key, VersionHead* head);
  // Returns the key's intact record, if any, and fills its head. If a large record has over `most`
  // bytes, the caller may read only its head. With `open`, an open record goes there instead.
  Result<std::optional<RecordView>> Find(const KeyRef& key, VersionHead* head, size_t most,
                                         const OpenRecord** open);
  Result<VersionHead> HeadUpTo(size_t most, const KeyRef& key, std::string_view* object);
  // If the record has over `most` bytes, and `by` does not replace it, reads only its head.
  Result<void> LoadUpTo(size_t most, const KeyRef& key, StoredVersion* version,
                        const Replacing& by);
  // Decodes the record that Find has found.
  Result<void> Decode(const KeyRef& key, const RecordView& record, const VersionHead& head,
                      Object* object);
  // Call this before any version of the key is stored.
  void NoteStoring(const KeyRef& key, uint64_t hash);
  void TakeFor(const EditOfKey& edit, Editing* editing);
  void Apply(const EditOfKey& edit, Editing* editing) const;
  Result<VersionHead> StoreOrMerge(const EditOfKey& edit, Editing* editing);
  bool MayLend(const KeyRef& key, const Object& object) const;
  // Fills the cell of `taken_`, if the key has one.
  bool TakeCell(const KeyRef& key);
  StoredBytes MintOverTaken(const KeyRef& key, uint64_t operation, SiblingCopy* version,
                            const View& view);
  const Counter* ReplaceCell(TakenKey* taken, const CellWrite& write, int64_t wall_ms,
                             Boxed<Counter>* of_tombstone);
  // Between these two, the caller appends the cell's bytes to `image_`.
  void BeginCell(const KeyRef& key, const Cell& cell, uint64_t hash, uint64_t mark);
  uint64_t PutCell(const KeyRef& key, const Cell& cell, uint64_t hash);
  void Observe(uint64_t time, const View& view);
  // Returns the storage sequence. `hash` is the object's VersionHash. `before` is the old head.
  // A journal has all changes since `before`.
  uint64_t Store(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
                 const VersionHead& before, std::string_view encoded = {},
                 const Journal* journal = nullptr);
  // The engine's part of Store.
  uint64_t Put(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
               const VersionHead& before, std::string_view encoded,
               const Journal* journal = nullptr);
  // The same as a whole record. The object has no pages.
  uint64_t PutImage(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
                    const VersionHead& before, std::string_view encoded,
                    const Journal* journal = nullptr);
  // The same for a collection that may have pages.
  uint64_t PutUnpaged(const KeyRef& key, Object object, uint64_t hash, uint64_t mark,
                      const VersionHead& before);
  // The object has lost a page. Leaves the readable elements in it, or else sets the copy aside and
  // returns false.
  bool Salvage(const KeyRef& key, Object* object);
  // Call this before `object` replaces the record. For a drop, `object` is nullptr.
  void CountSinceFlush(const KeyRef& key, const Object* object);
  void CountHint(const Position& place, size_t bytes_before, size_t bytes_after,
                 bool is_open = false);

  std::unexpected<Status> Full();
  static std::unexpected<Status> LostPage();
  // A cache merges no versions.
  bool KeepsOrigins() const { return !is_cache(); }
  bool KeepsOriginsOver(const Object& object) const;
  Dot NextDot(const Object& current, const CausalContext& given, int64_t wall_ms, uint64_t* mark);
  // Returns the head of the record that `current` will replace.
  VersionHead Before(const KeyRef& key, StoredVersion* current);
  bool WasReaped(const KeyRef& key, const Object& incoming, const Object& current,
                 const View& view) const;
  Object LoadForMerge(const KeyRef& key);
  bool FinishMerge(const KeyRef& key, const Object& incoming, Object* current);
  bool PastBounds(const Object& next, size_t bytes_before) const;
  // Empties the values that are surely dead. Returns whether there were any.
  bool EmptyDead(Object* object, const View& view) const {
    return DropDeadBytes(object, SurelyAt(view));
  }
  View SurelyAt(const View& view) const {
    return {knows_time_ ? view.wall_ms : 0, view.flushed_before};
  }

  // The merge of a cache: the later of two versions replaces the other whole.
  VersionHead KeepLatest(const KeyRef& key, StoredVersion&& current, Object&& incoming);
  bool GiveUpIfUndone(const KeyRef& key, const StoredVersion& current, const Object& incoming);
  // Accepts a write without storing it. Drops the copy with the hash `replaced`.
  void GiveUp(const KeyRef& key, const Object& version, uint64_t replaced);
  bool IsStale(const Position& place, ScannedRecord record) const;
  // Call this before a version of that time, which may be evicted, replaces this node's copy.
  void NoteIfStaying(const KeyRef& key, uint64_t time);

  NodeId self_;
  StorageEngine* engine_;
  DiskReads* disk_reads_;
  Eviction* eviction_;
  PageCache* const page_cache_ = engine_->page_cache();
  bool notes_removals_ = false;
  bool is_alone_ = false;
  std::vector<Salvaged> salvages_;
  std::multimap<uint64_t, std::weak_ptr<SlicedMerge>> merges_;  // by the incoming version's hash
  HybridClock* clock_;
  uint64_t latest_taken_ = 0;  // a version may be ahead of the clock
  StatusCounters* counters_;
  Births births_;
  ReplicaLimits limits_;
  ReapedVersions reaped_;
  MergedSets merged_sets_;
  Erasing erasing_;
  bool knows_time_ = true;
  std::map<uint32_t, int64_t> standing_ms_;
  SiblingWatch sibling_watch_{engine_, counters_, limits_.siblings_warn};
  std::string delta_;  // Minted::encoded
  std::vector<Editing> editing_;
  SpareElements spare_elements_;
  TakenKey taken_;  // by the replica itself
  HintIndex hints_;
  Evicts evicts_ = Evicts::kNothing;
  Floors floors_;
  MissNotes miss_notes_;
  KeyNotes key_notes_;
  FallbackMarks fallback_marks_;
  ValuesSinceFlush since_flush_;
  std::map<uint32_t, StrictFindings> strict_;  // by database
  bool notes_changes_ = false;
  bool tells_changes_ = false;  // it notes them, or has a watcher
  RecordWatcher* watcher_ = nullptr;
  WriteWatcher* write_watcher_ = nullptr;
  std::vector<KeyChange> changes_;
  std::vector<Snapshot*> snapshots_;  // each enters and removes itself
  std::vector<Position> set_aside_;
  std::set<Position> missing_;  // set aside in this run, and not stored again since
  std::string image_;           // of the record that is being stored
};

}  // namespace cartwheel
