// Copies: the records on this node, its own and the hints that it keeps for others. It loads and
// drops them, sets damaged ones aside, and keeps the counts that follow each write. Only Replica
// makes and stores new versions (replica.h).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "cluster/api/status_counters.h"
#include "cluster/api/types.h"
#include "cluster/replica/ends.h"
#include "cluster/replica/floors.h"
#include "cluster/replica/hint_index.h"
#include "cluster/replica/key_notes.h"
#include "cluster/replica/miss_notes.h"
#include "cluster/replica/sweeps.h"
#include "cluster/replica/values_since_flush.h"
#include "storage/engine.h"
#include "storage/object.h"
#include "storage/record.h"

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

// The siblings that a write replaces: all of a copy, or those that a context covers.
struct Replacing {
  bool all = false;
  const CausalContext* context = nullptr;
  const Object* successor = nullptr;  // if it supersedes the copy, Load leaves the object empty
};

inline constexpr size_t kAnySize = SIZE_MAX;

class Copies {
 public:
  Copies(StorageEngine* engine, uint64_t era, StatusCounters* counters)
      : engine_(engine), counters_(counters), miss_notes_(era) {}

  // Counts the hints that the engine holds. Call it once, at the start.
  Result<void> FindHints();

  // Fills an empty `version`. If there is no record, `version` stays empty. If `by` replaces all
  // siblings of a large copy, Load leaves out their bytes. If any other record has over `most`
  // bytes, Load reads only its head. kCollision: another key stands at the position. kDamaged: the
  // record was damaged. Load has set it aside (dropped it), so that other replicas repair it. The
  // key gives this error until something is stored there.
  Result<void> Load(const KeyRef& key, StoredVersion* version, const Replacing& by = {},
                    size_t most = kAnySize);
  // Like Load, without decoding. If `object` is given, it gets a view of the encoded object. The
  // view is valid until the key is written or the turn ends. Without `object`, Head does not check
  // a large record for damage. A record over `most` bytes leaves `object` unchanged.
  Result<VersionHead> Head(const KeyRef& key, std::string_view* object = nullptr,
                           size_t most = kAnySize);
  // A write beside a sibling loads that sibling and stores it again. If `replaced` leaves a sibling
  // and the record has over `least` bytes, returns the record's size. Otherwise 0.
  size_t BytesBeside(const KeyRef& key, const CausalContext& replaced, size_t least);
  // Appends the object that Head has just given. A large one is shared if the engine allows it.
  void AppendStored(const KeyRef& key, std::string_view object, Rope* out);
  // Loads a key of which this node is no replica. Merges the hints for `nodes` and any left-over.
  // The hash is that of the merge. Ignores key.hint_for.
  Result<void> LoadKept(const KeyRef& key, std::span<const NodeId> nodes, StoredVersion* version);

  // Whether the engine has no room for such a write.
  bool Refuses(bool has_value) const {
    return engine_->Full() && (has_value || engine_->TakesNothing());
  }

  // Drops a damaged record. Its mark is lost with it, so the key's next mint begins a new birth.
  void SetAside(const Position& place);
  bool HasSetAside() const { return !set_aside_.empty(); }
  // Returns the positions of the records that were set aside since the last call, for the log.
  std::vector<Position> TakeSetAside() { return std::exchange(set_aside_, {}); }
  // The other replicas have restored these records. From now on, no record means no key.
  void ForgetSetAside() { missing_.clear(); }

  // Drops the copy if it still has that hash. Returns false if the copy has changed.
  bool Drop(const KeyRef& key, uint64_t hash);

  // How many keys of the slots and db hold a value that was not flushed. Expired values count until
  // they are swept.
  KeyCount CountKeys(uint32_t db, uint16_t first, uint16_t last) const;
  uint64_t ValueCount(uint32_t db, uint16_t slot) const { return CountKeys(db, slot, slot).keys; }
  ValuesSinceFlush* since_flush() { return &since_flush_; }

  // While this is set, the replica notes each version of a client's key that it stores, except
  // hints.
  bool notes_changes() const { return notes_changes_; }
  void set_notes_changes(bool notes) { notes_changes_ = notes; }
  std::vector<KeyChange> TakeChanges() { return std::exchange(changes_, {}); }

  // --- as a cache (copies_cache.cc) ---
  // The setting only widens, because the cache's rules must outlast past evictions.
  void SetEvicts(Evicts evicts);
  Evicts evicts() const { return evicts_; }
  bool is_cache() const { return evicts_ != Evicts::kNothing; }
  // Whether the rules of a cache hold in the database. Scripts and libraries are never evicted.
  bool Caches(uint32_t db) const { return is_cache() && db < kSelectableDatabases; }
  // Under a volatile policy, a value without an expiry must stay. Tombstones may always go.
  bool MayEvict(uint32_t db, const Object& object) const;
  bool MayEvict(const RecordView& record) const;
  std::optional<KeyOutline> RecordAt(const Position& position) const {
    return OutlineAt(engine_, position);
  }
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
  // A new version of the key must be later than this hybrid time.
  uint64_t FloorAt(const Position& position) const { return is_cache() ? floors_.At(position) : 0; }
  Floors* floors() { return &floors_; }
  MissNotes* miss_notes() { return &miss_notes_; }
  KeyNotes* key_notes() { return &key_notes_; }

  const HintIndex& hints() const { return hints_; }
  StorageEngine* engine() const { return engine_; }

 protected:
  // Returns the storage sequence. `hash` is the object's VersionHash. `before` is the old head.
  uint64_t Store(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
                 const VersionHead& before, std::string_view encoded = {});
  // Accepts a write of that time without storing it. Drops the copy with the hash `replaced`.
  void GiveUp(const KeyRef& key, uint64_t time, uint64_t replaced);
  bool IsStale(const Position& place, ScannedRecord record) const;
  StatusCounters* counters() const { return counters_; }

 private:
  // The bounds on hints need the record's bytes.
  static bool MayOpen(const KeyRef& key) { return key.hint_for == 0; }
  // Returns the key's open record, if any, and fills its head.
  const OpenRecord* FindOpen(const KeyRef& key, VersionHead* head);
  // Returns the key's intact record, if any, and fills its head. If a large record has over `most`
  // bytes, the caller may read only its head.
  Result<std::optional<RecordView>> Find(const KeyRef& key, VersionHead* head,
                                         size_t most = kAnySize);
  // Decodes the record that Find has found.
  Result<void> Decode(const KeyRef& key, const RecordView& record, StoredVersion* version);
  // The engine's part of Store.
  uint64_t Put(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
               const VersionHead& before, std::string_view encoded);
  // Call this before `object` replaces the record. For a drop, `object` is nullptr.
  void CountSinceFlush(const KeyRef& key, const Object* object);
  void CountHint(const Position& place, size_t bytes_before, size_t bytes_after);
  // Call this before a version of that time, which may be evicted, replaces this node's copy.
  void NoteIfStaying(const KeyRef& key, uint64_t time);

  StorageEngine* engine_;
  StatusCounters* counters_;
  HintIndex hints_;
  Evicts evicts_ = Evicts::kNothing;
  Floors floors_;
  MissNotes miss_notes_;
  KeyNotes key_notes_;
  ValuesSinceFlush since_flush_;
  bool notes_changes_ = false;
  std::vector<KeyChange> changes_;
  std::vector<Position> set_aside_;
  std::set<Position> missing_;  // set aside in this run, and not stored again since
  std::string image_;           // of the record that is being stored
};

}  // namespace cartwheel
