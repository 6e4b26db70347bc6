// Replica holds the copies on this node: its own, and the hints that it keeps for others. It loads
// them, mints new versions on them, and merges other nodes' versions into them. Every write of an
// object goes through this class. Dynamo, sections 4.4 and 4.6. The rules of minting are in
// docs/architecture.md, "Versions". Replica knows nothing of quorums and peers.
#pragma once

#include <algorithm>
#include <cstdint>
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
#include "cluster/replica/ends.h"
#include "cluster/replica/floors.h"
#include "cluster/replica/hint_index.h"
#include "cluster/replica/key_notes.h"
#include "cluster/replica/miss_notes.h"
#include "cluster/replica/reaped_versions.h"
#include "cluster/replica/values_since_flush.h"
#include "storage/engine.h"
#include "storage/object.h"
#include "storage/record.h"
#include "storage/sibling_copy.h"

namespace cartwheel {

// Names one copy of a key. The node computes the position once, when an operation enters it.
struct KeyRef {
  Position position;
  uint32_t db = 0;
  std::string_view bytes;
  NodeId hint_for = 0;  // the copy that is kept for that node; 0: this node's own

  // The position of this copy's record.
  Position place() const { return hint_for == 0 ? position : HintPosition(hint_for, position); }
};

// A stored version without its object.
struct VersionHead {
  uint64_t hash = 0;        // VersionHash, 0: nothing there
  uint64_t sequence = 0;    // an answer about this version must wait for this sequence
  size_t record_bytes = 0;  // 0 for an open record, which costs nothing to read
};

struct StoredVersion : VersionHead {
  Object object;
  uint64_t mark = 0;  // the birth under which this node may continue counting; 0: none
};

// What a write replaces: all siblings of a copy, or those that a context covers.
struct Replacing {
  bool all = false;
  const CausalContext* context = nullptr;
  const Object* successor = nullptr;  // if it supersedes the copy, Load leaves the object empty
};

inline constexpr size_t kAnySize = SIZE_MAX;

// A write that is to be minted.
struct NewVersion {
  uint64_t operation = 0;
  uint8_t attempt = 0;    // nodes that were asked before and may have minted it
  CausalContext context;  // what the writer has seen
  // The retried siblings in that context. This copy may lack them (storage/object.h).
  std::vector<Replaced> replaces = {};
  bool plain = false;  // the minter adds its whole context to `context`
  Kind kind = Kind::kValue;
  int64_t expires_at_ms = 0;
  Bytes bytes;

  // An asked node gave no answer, and may have minted the write.
  void NoteUnanswered() { attempt = std::max(attempt, static_cast<uint8_t>(attempt + 1)); }
  void Clear() {
    operation = 0;
    attempt = 0;
    context.Clear();
    replaces.clear();
    plain = false;
    kind = Kind::kValue;
    expires_at_ms = 0;
    bytes.clear();
  }
};

// A program's result for one key. These versions, newest first, replace all that the key held.
// Without any version, the key is deleted.
struct Overwriting {
  uint64_t operation = 0;  // of the newest; each older one has the next number
  uint64_t time = 0;       // of all versions; later than the versions that they replace
  std::vector<SiblingCopy> versions;
};

struct Minted {
  Object delta;  // {context + dots, new versions}, which the other replicas merge
  uint64_t sequence = 0;
  bool fresh = false;             // this copy had no live value before
  std::string_view encoded = {};  // the delta's bytes, if known; valid until the next write
};

struct ReplicaLimits {
  uint32_t siblings_warn = 25;
  uint32_t siblings_max = 100;
  uint64_t object_max_bytes = 1ULL << 30;
  int64_t max_clock_skew_ms = 60000;
  // Bounds every object, whether minted or merged: no engine takes a record of 4 GiB.
  uint64_t record_max_bytes = 3'500'000'000;
};

class Replica {
 public:
  Replica(NodeId self, StorageEngine* engine, HybridClock* clock, Births births,
          const ReplicaLimits& limits, StatusCounters* counters)
      : self_(self),
        engine_(engine),
        clock_(clock),
        births_(births),
        limits_(limits),
        counters_(counters) {
    limits_.object_max_bytes = std::min(limits_.object_max_bytes, limits_.record_max_bytes);
  }

  // Counts the hints that the engine holds. Call it once, at the start.
  Result<void> FindHints();

  // Fills an empty `version`. If there is no record, `version` stays empty.
  // If `by` replaces all siblings of a large copy, Load leaves out their bytes. Of any other record
  // over `most` bytes it reads only the head, and no object.
  // kCollision: another key stands at the position.
  // kDamaged: the record was damaged. Load has set it aside (dropped it), so that other replicas
  // repair it. The key gives this error until something is stored there.
  Result<void> Load(const KeyRef& key, StoredVersion* version, const Replacing& by = {},
                    size_t most = kAnySize);
  // Like Load, without decoding. If `object` is given, it gets a view of the encoded object. The
  // view is valid until the key is written or the turn ends. Without `object`, Head does not check
  // a large record for damage. A record over `most` bytes leaves `object` unchanged.
  Result<VersionHead> Head(const KeyRef& key, std::string_view* object = nullptr,
                           size_t most = kAnySize);
  // A write beside a sibling loads that sibling and stores it again. Returns the size of the record
  // if it has over `least` bytes, and a sibling that `replaced` does not cover. Otherwise 0.
  size_t BytesBeside(const KeyRef& key, const CausalContext& replaced, size_t least);
  // Appends the object that Head has just given. A large one is shared if the engine allows it.
  void AppendStored(const KeyRef& key, std::string_view object, Rope* out);
  // Loads a key of which this node is no replica. Merges the hints for `nodes` and any left-over.
  // The hash is that of the merge. Ignores key.hint_for.
  Result<void> LoadKept(const KeyRef& key, std::span<const NodeId> nodes, StoredVersion* version);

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
  // Writes `current` after a program has changed its elements.
  uint64_t Rewrite(const KeyRef& key, StoredVersion&& current, const View& view);
  // Returns the dot of a program's first event on an object with that mark. If the dot has a new
  // birth, that birth becomes the mark.
  Dot FirstDot(const Object& object, uint64_t mark, int64_t wall_ms);
  // A hybrid time for a program's writes, later than all that they replace.
  uint64_t TimeAbove(uint64_t covered, int64_t wall_ms);
  // Merges another node's object into this copy. Writes nothing if the object adds nothing, or only
  // a version that was just reaped here. Fails with kTooMany if the merge is too large for a
  // record. A caller that has the bytes of `incoming` passes them as `encoded`.
  Result<VersionHead> Merge(const KeyRef& key, Object&& incoming, const View& view,
                            std::string_view encoded = {});

  // While the node's clock may be wrong, it empties no expired values. Nothing brings them back.
  void set_knows_time(bool knows) { knows_time_ = knows; }
  bool knows_time() const { return knows_time_; }

  // Whether the engine has no room for such a write.
  bool Refuses(bool has_value) const {
    return engine_->Full() && (has_value || engine_->TakesNothing());
  }

  // Drops a damaged record. Its mark is lost with it, so the key's next mint begins a new birth.
  void SetAside(const Position& place);
  // Whether one of the next two calls has something for the log.
  bool HasNews() const { return !set_aside_.empty() || many_siblings_; }
  // Returns the positions of the records that were set aside since the last call, for the log.
  std::vector<Position> TakeSetAside() { return std::exchange(set_aside_, {}); }
  // A key that a write since the last call left with more siblings than siblings_warn.
  struct ManySiblings {
    std::string key;
    size_t siblings;
  };
  std::optional<ManySiblings> TakeManySiblings() {
    return std::exchange(many_siblings_, std::nullopt);
  }
  // The other replicas have restored these records. From now on, no record means no key.
  void ForgetSetAside() { missing_.clear(); }

  // Drops the copy if it still has that hash. Returns false if the copy has changed.
  bool Drop(const KeyRef& key, uint64_t hash);

  // Replaces a copy by the same object with a pruned context. The context may then lack this node's
  // own dots, so the next mint begins a new birth.
  void Replace(const KeyRef& key, const Object& object);

  // Empties the key's values that had expired at `wall_ms`. With `all`, none of its strings lives.
  // Returns whether the key has lost its last value.
  bool EmptyExpired(const KeyRef& key, bool all, int64_t wall_ms);
  // How many keys of the slot and db hold a value that was not flushed. Expired values count until
  // they are swept.
  uint64_t ValueCount(uint32_t db, uint16_t slot) const;
  ValuesSinceFlush* since_flush() { return &since_flush_; }
  // The first time at which SweepExpired has work on an object that was stored since the last
  // reset.
  int64_t first_end_ms() const { return first_end_ms_; }
  void ResetFirstEnd() { first_end_ms_ = kNoEnd; }

  // While this is set, the replica notes each version of a client's key that it stores, except
  // hints.
  bool notes_changes() const { return notes_changes_; }
  void set_notes_changes(bool notes) { notes_changes_ = notes; }
  std::vector<KeyChange> TakeChanges() { return std::exchange(changes_, {}); }

  // --- as a cache (replica_cache.cc) ---
  // The setting only widens, because the cache's rules must outlast past evictions.
  void SetEvicts(Evicts evicts);
  Evicts evicts() const { return evicts_; }
  bool is_cache() const { return evicts_ != Evicts::kNothing; }
  // Whether the rules of a cache hold in the database. Scripts and libraries are never evicted.
  bool Caches(uint32_t db) const { return is_cache() && db < kSelectableDatabases; }
  // Under a volatile policy, a value without an expiry must stay. Tombstones may always go.
  bool MayEvict(uint32_t db, const Object& object) const;
  bool MayEvict(const RecordView& record) const;
  std::optional<RecordView> RecordAt(const Position& position) const;
  bool HoldsEvictable(const Position& position) const;
  // A client uses the key.
  void Touch(const KeyRef& key) { engine_->Touch(key.place()); }
  // Returns the uses before this read. The read is a use itself, unless it peeks.
  KeyUse Use(const KeyRef& key, bool peeks) {
    const KeyUse use = engine_->UseOf(key.position);
    if (!peeks) Touch(key);
    return use;
  }
  // Drops the copy, and raises its floor. Adds the key to `evicted` if it had a value.
  void Evict(const Position& position, std::vector<Key>* evicted = nullptr);
  // Evicts until the engine has room.
  void MakeRoom(std::vector<Key>* evicted);
  // Stores the version whatever the floor is, unless the key has one.
  void BringBack(const KeyRef& key, const Object& object);
  // Evicts the stale versions among `budget` records from *from on. Returns false at the end.
  bool SweepStale(uint32_t budget, Position* from);
  // A new version of the key must be later than this hybrid time.
  uint64_t FloorAt(const Position& position) const { return is_cache() ? floors_.At(position) : 0; }
  Floors* floors() { return &floors_; }
  MissNotes* miss_notes() { return &miss_notes_; }
  KeyNotes* key_notes() { return &key_notes_; }
  // A peer has replaced the key's versions before that time. Drops such a copy.
  void TakeKeyNote(const Position& position, uint64_t time);
  // Drops all versions before that time that must otherwise stay. Returns how many.
  size_t DropStaying(uint64_t time);

  // The versions that Merge does not take again.
  ReapedVersions* reaped() { return &reaped_; }
  const HintIndex& hints() const { return hints_; }
  StorageEngine* engine() const { return engine_; }
  Births* births() { return &births_; }

 private:
  tl::unexpected<Status> Full();
  // The bounds on hints and the rules of a cache need the record's bytes.
  bool MayOpen(const KeyRef& key) const { return key.hint_for == 0 && !is_cache(); }
  // Returns the key's open record, if any, and fills its head.
  const OpenRecord* FindOpen(const KeyRef& key, VersionHead* head);
  // Returns the key's intact record, if any, and fills its head. Of a large record over `most`
  // bytes, the caller may read only the head.
  Result<std::optional<RecordView>> Find(const KeyRef& key, VersionHead* head,
                                         size_t most = kAnySize);
  // Decodes the record that Find has found.
  Result<void> Decode(const KeyRef& key, const RecordView& record, StoredVersion* version);
  Dot NextDot(const Object& current, const CausalContext& given, int64_t wall_ms, uint64_t* mark);
  // Returns the head of the record that `current` will replace.
  VersionHead Before(const KeyRef& key, StoredVersion* current);
  // Returns the storage sequence. `hash` is the object's VersionHash. `before` is the old head.
  uint64_t Store(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
                 const VersionHead& before, std::string_view encoded = {});
  // The engine's part of Store.
  uint64_t Put(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
               const VersionHead& before, std::string_view encoded);
  bool WasReaped(const KeyRef& key, const Object& incoming, const Object& current,
                 const View& view) const;
  // Call this before `object` replaces the record. For a drop, `object` is nullptr.
  void CountSinceFlush(const KeyRef& key, const Object* object);
  void CountHint(const Position& place, size_t bytes_before, size_t bytes_after);
  bool PastBounds(const Object& next, size_t siblings_before, size_t bytes_before) const;
  // Empties the values that are surely dead. Returns whether there were any.
  bool EmptyDead(Object* object, const View& view) const {
    return DropDeadBytes(object, {knows_time_ ? view.wall_ms : 0, view.flushed_before});
  }
  void NoteMany(const KeyRef& key, const Object& next);
  bool IsStale(const Position& place, const RecordView& record) const;
  // The merge of a cache: the later of two versions replaces the other whole.
  VersionHead KeepLatest(const KeyRef& key, StoredVersion&& current, Object&& incoming);
  // Call this before a version of that time, which may be evicted, replaces this node's copy.
  void NoteIfStaying(const KeyRef& key, uint64_t time);
  // Accepts a write of that time without storing it. Drops the copy with the hash `replaced`.
  void GiveUp(const KeyRef& key, uint64_t time, uint64_t replaced);

  NodeId self_;
  StorageEngine* engine_;
  HybridClock* clock_;
  Births births_;
  ReplicaLimits limits_;
  StatusCounters* counters_;
  HintIndex hints_;
  Evicts evicts_ = Evicts::kNothing;
  Floors floors_;
  MissNotes miss_notes_{births_.era()};
  KeyNotes key_notes_;
  ReapedVersions reaped_;
  ValuesSinceFlush since_flush_;
  int64_t first_end_ms_ = kNoEnd;
  bool knows_time_ = true;
  bool notes_changes_ = false;
  std::vector<KeyChange> changes_;
  std::vector<Position> set_aside_;
  std::set<Position> missing_;  // set aside in this run, and not stored again since
  std::optional<ManySiblings> many_siblings_;
  std::string image_;  // of the record that is being stored
  std::string delta_;  // Minted::encoded
};

}  // namespace cartwheel
