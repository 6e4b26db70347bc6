#include "cluster/replica/strict_records.h"

#include "storage/collection/edit.h"

namespace cartwheel {

StrictRecords::StrictRecords(Replica* replica, uint32_t db, uint16_t slot)
    : replica_(replica), db_(db), slot_(slot), findings_(&replica->strict_[db]) {
  findings_->slot = slot;
  // The replicas of a switch have compared their copies before this damage showed.
  for (const Position& position : replica->missing_) {
    if (position.slot == slot) findings_->damaged.emplace_back(position, 0);
  }
  DropHints();
}

// A switch has handed over all acknowledged writes. But a late message or a restored directory can
// still leave a hint, which no replica would take.
void StrictRecords::DropHints() {
  if (!replica_->hints().AnyIn(slot_)) return;
  std::vector<std::pair<Position, size_t>> hints;
  const auto note = [&](const Position& place, ScannedRecord& met) {
    if (met.Head() && met.Head()->db == db_) hints.emplace_back(place, met.ByteSize());
    return true;
  };
  (void)replica_->engine_->Scan(HintPosition(1, first()), HintPosition(UINT64_MAX, last()), note);
  for (const auto& [place, bytes] : hints) {
    replica_->CountHint(place, bytes, 0);
    replica_->engine_->Drop(place);
  }
}

StrictRecords::~StrictRecords() { replica_->strict_.erase(db_); }

// The copy gets no mark. So this node never repeats a dot of a batch that was undone.
void StrictRecords::Install(const KeyRef& key, const Object& object) {
  const uint64_t hash = VersionHash(key.position, object);
  replica_->NoteStoring(key, hash);
  NoteWritten(object.elements ? replica_->PutUnpaged(key, object, hash, 0, {})
                              : replica_->PutImage(key, object, hash, 0, {}, {}));
}

void StrictRecords::Install(const KeyRef& key, const Cell& cell) {
  const uint64_t hash = cell.VersionHash(key.position);
  replica_->BeginCell(key, cell, hash, 0);
  replica_->image_.append(cell.encoded());
  NoteWritten(replica_->PutCell(key, cell, hash));
}

void StrictRecords::Erase(const KeyRef& key) {
  const uint64_t hash = replica_->Head(key).value_or(VersionHead{}).hash;
  if (hash == 0) return;
  replica_->NoteStoring(key, ~hash);  // all replicas report this change under one number
  NoteWritten(replica_->engine_->Drop(key.position));
}

void StrictRecords::EraseQuietly(const KeyRef& key) {
  const bool notes = std::exchange(replica_->notes_changes_, false);
  Erase(key);
  replica_->notes_changes_ = notes;
}

bool StrictRecords::Apply(const KeyRef& key, const Edit& edit) {
  TakenKey& taken = editing_.taken;
  editing_.is_taken = replica_->Take(key, false, &taken, &editing_.object);
  replica_->Apply({key, &edit}, &editing_);
  if (editing_.has_applied) {
    NoteWritten(replica_->StoreEdited(key, &taken, &editing_.object, edit.head().after));
  } else if (editing_.is_taken) {
    replica_->GiveBack(key, &taken, &editing_.object, taken.journal.is_open());
  }
  taken.journal.Reset(false, false);
  replica_->spare_elements()->Keep(&editing_.object.elements);
  editing_.object = {};
  return editing_.has_applied || Apply(key, edit.head().after, [&edit](Object* object) {
           return TryMergeInto(object, edit.Delta());
         });
}

bool StrictRecords::Apply(const KeyRef& key, uint64_t hash,
                          absl::FunctionRef<bool(Object*)> change) {
  StoredVersion version;
  // A record that was set aside counts as none. If it mattered, the hash differs.
  if (!replica_->Load(key, &version)) version = {};
  if (!change(&version.object) || VersionHash(key.position, version.object) != hash) return false;
  NoteWritten(replica_->Store(key, version.object, hash, version.mark, version));
  return true;
}

Result<std::optional<Position>> StrictRecords::Walk(const Position& first, const Position& last,
                                                    WalkBudget* budget,
                                                    const Replica::Visitor& visit) {
  std::vector<Position> damaged;
  auto stop = replica_->Walk(first, last, budget, [&](const Position& at, ScannedRecord& met) {
    if (!met.Head()) damaged.push_back(at);
    return !met.Head() || met.Head()->db != db_ || visit(at, met);
  });
  for (const Position& position : damaged) replica_->SetAside(position);
  return stop;
}

KeyRef StrictRecords::NoteAt(uint32_t number) const {
  return {HintPosition(0, {slot_, 0, uint64_t{db_} << 32 | number}), kLibrariesDb, {}};
}

Result<Bytes> StrictRecords::ReadNote(uint32_t number) {
  StoredVersion version;
  if (auto done = replica_->Load(NoteAt(number), &version); !done)
    return std::unexpected(done.error());
  return version.object.siblings.empty() ? Bytes() : version.object.siblings[0].bytes;
}

void StrictRecords::WriteNote(uint32_t number, Bytes text) {
  constexpr Dot kDot{{1, 1}, 1};
  Object note;
  note.context.Add(kDot);
  note.siblings.push_back({.dot = kDot, .time = 1, .operation = 1, .bytes = std::move(text)});
  NoteWritten(replica_->PutImage(NoteAt(number), note, 1, 0, {}, {}));
}

void StrictRecords::DropNote(uint32_t number) {
  NoteWritten(replica_->engine_->Drop(NoteAt(number).position));
}

std::vector<uint32_t> StrictRecords::ListNotes() const {
  std::vector<uint32_t> numbers;
  (void)replica_->engine_->Scan(NoteAt(0).position, NoteAt(UINT32_MAX).position,
                                [&numbers](const Position& position, ScannedRecord&) {
                                  numbers.push_back(static_cast<uint32_t>(position.low));
                                  return true;
                                });
  return numbers;
}

}  // namespace cartwheel
