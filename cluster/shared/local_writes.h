// LocalWrites passes writes to this node's Replica. It decides whether the write goes to the node's
// own copy or to a hint, and whether there is room. It notes left-overs for handoff, and changed
// keys for waiting clients. It refuses the keys of strict and sealed databases. Each function
// writes the copy for key.hint_for, if that is set.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/api/status_counters.h"
#include "cluster/replica/replica.h"
#include "cluster/ring/node_options.h"
#include "cluster/shared/known_ring.h"
#include "storage/collection/edit.h"

namespace cartwheel {

class LocalWrites {
 public:
  LocalWrites(const NodeOptions* options, const KnownRing* known, Replica* replica,
              StatusCounters* counters)
      : options_(options), known_(known), replica_(replica), counters_(counters) {}

  Result<Minted> Mint(KeyRef key, NewVersion&& version, const Now& now) {
    if (replica_->IsStrict(key.db)) return OnlyByBatch();
    if (known_->IsSealed(key.db)) return Sealed();
    const View view = known_->ViewOf(key.db, now);
    NoteChanged(key);
    if (!IsKept(&key)) return replica_->Mint(key, std::move(version), view);
    if (auto room = RoomForHint(); !room) return std::unexpected(room.error());
    const auto replicas = known_->ring->Replicas(key.position.slot);
    return replica_->MintKept(key, replicas, std::move(version), view);
  }
  // Replica::MintCell, for this node's own copy.
  std::optional<StoredBytes> MintCell(KeyRef key, uint64_t operation, SiblingCopy&& version,
                                      bool announces_expiry, const Now& now) {
    if (!MayMintInPlace(&key)) return std::nullopt;
    return replica_->MintCell(key, operation, std::move(version), announces_expiry,
                              known_->ViewOf(key.db, now));
  }
  // Replica::DeleteCell, likewise.
  std::optional<StoredBytes> DeleteCell(KeyRef key, uint64_t operation, std::string_view cell,
                                        const Now& now) {
    if (!MayMintInPlace(&key)) return std::nullopt;
    return replica_->DeleteCell(key, operation, cell, known_->ViewOf(key.db, now));
  }

  Result<VersionHead> Merge(KeyRef key, Object&& object, const Now& now,
                            std::string_view encoded = {}, PutCheck* check = nullptr) {
    if (auto room = Admit(&key, AddsData(object)); !room) return std::unexpected(room.error());
    return replica_->Merge(key, std::move(object), known_->ViewOf(key.db, now), encoded, check);
  }
  // The cell must be checked.
  Result<VersionHead> Merge(KeyRef key, const Cell& cell, const Now& now,
                            PutCheck* check = nullptr) {
    if (auto room = Admit(&key, cell.has_value()); !room) return std::unexpected(room.error());
    return replica_->Merge(key, cell, known_->ViewOf(key.db, now), check);
  }
  // Sets their views.
  Result<uint64_t> Merge(std::span<EditOfKey> edits, const Now& now) {
    for (EditOfKey& edit : edits) {
      if (auto room = Admit(&edit.key, edit.edit->HasValue()); !room)
        return std::unexpected(room.error());
      edit.view = known_->ViewOf(edit.key.db, now);
    }
    return replica_->Merge(edits);
  }

  // Whether there is room for another hint. Always true for 0, the node's own copy.
  bool HasRoomFor(NodeId hint_for) const {
    return hint_for == 0 || replica_->hints().bytes() < options_->hints_max_bytes;
  }
  // These store a program's result. The caller must have checked that there is room.
  Minted Overwrite(KeyRef key, StoredVersion&& current, Overwriting&& by, const Now& now) {
    if (IsKept(&key)) ++counters_->hints_stored;
    return replica_->Overwrite(key, std::move(current), std::move(by), known_->ViewOf(key.db, now));
  }
  uint64_t Rewrite(KeyRef key, StoredVersion&& current, const Now& now) {
    if (IsKept(&key)) ++counters_->hints_stored;
    return replica_->Rewrite(key, std::move(current), known_->ViewOf(key.db, now));
  }

  Result<uint64_t> StoreOwn(KeyRef key, std::string_view encoded, OwnWrite* write, const Now& now) {
    if (replica_->IsStrict(key.db)) return OnlyByBatch();
    if (known_->IsSealed(key.db)) return Sealed();
    IsKept(&key);
    return replica_->StoreOwn(key, encoded, write, known_->ViewOf(key.db, now));
  }

  // Returns whether a write has made a left-over since the last call.
  bool TakeWroteLeftOver() { return std::exchange(wrote_left_over_, false); }

  // While this is set, Mint and Merge list the keys that they change.
  void set_notes_changed(bool notes) { notes_changed_ = notes; }
  // Lists a key that may have changed without a write.
  void AddChanged(Key&& key) { changed_.push_back(std::move(key)); }
  bool has_changed() const { return !changed_.empty(); }
  std::vector<Key> TakeChanged() { return std::exchange(changed_, {}); }

  [[gnu::noinline]] static std::unexpected<Status> OnlyByBatch() {
    return Error(ErrorCode::kBusy, "the database has become strict: nothing is written");
  }
  [[gnu::noinline]] static std::unexpected<Status> Sealed() {
    return Error(ErrorCode::kBusy, "the database is changing its layout: try again");
  }

 private:
  bool MayMintInPlace(KeyRef* key) {
    if (IsKept(key) || replica_->IsStrict(key->db) || known_->IsSealed(key->db)) return false;
    NoteChanged(*key);
    return true;
  }
  // Before a merge.
  Result<void> Admit(KeyRef* key, bool has_value) {
    if (replica_->IsStrict(key->db)) return OnlyByBatch();
    if (known_->IsSealed(key->db)) return Sealed();
    if (IsKept(key)) {
      if (auto room = RoomForHint(); !room) return room;
    }
    if (replica_->RefusesCopy(has_value)) {
      ++counters_->disk_full_refusals;
      return Error(ErrorCode::kFull, "no room on this node");
    }
    NoteChanged(*key);
    return {};
  }

  void NoteChanged(const KeyRef& key) {
    if (notes_changed_) AddChanged({key.db, std::string(key.bytes)});
  }
  // Returns whether the write is a hint. It is not if this node has since become a replica.
  bool IsKept(KeyRef* key) {
    const bool holds = known_->Holds(key->position.slot, options_->id);
    if (key->hint_for == 0) {
      // The sender may use another placement.
      if (!holds) wrote_left_over_ = true;
      return false;
    }
    if (holds) key->hint_for = 0;
    return key->hint_for != 0;
  }
  Result<void> RoomForHint() {
    if (replica_->hints().bytes() >= options_->hints_max_bytes) {
      ++counters_->hints_refused;
      return Error(ErrorCode::kFull, "hints-max-bytes is reached");
    }
    ++counters_->hints_stored;
    return {};
  }

  const NodeOptions* options_;
  const KnownRing* known_;
  Replica* replica_;
  StatusCounters* counters_;
  bool wrote_left_over_ = false;
  bool notes_changed_ = false;
  std::vector<Key> changed_;
};

}  // namespace cartwheel
