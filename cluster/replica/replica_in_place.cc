// Replica, in place: writes that build no object, and no copy of one (cluster/replica/taken_key.h).
#include <algorithm>
#include <utility>

#include "cluster/replica/replica.h"
#include "cluster/replica/snapshot.h"
#include "storage/collection/edit.h"
#include "storage/collection/liveness.h"
#include "storage/shown.h"
#include "storage/successor.h"

namespace cartwheel {

// The other rules of a write compare the old object with the new one.
bool Replica::WritesInPlace(const KeyRef& key) const {
  return key.hint_for == 0 && evicts_ != Evicts::kExpiring && !since_flush_.FlushOf(key.db);
}

bool Replica::MayLend(const KeyRef& key, const Object& object) const {
  if (!snapshots_.empty() || !WritesInPlace(key)) return false;
  if (write_watcher_ != nullptr && !write_watcher_->HasNoted(key)) return false;
  // A borrower unites the siblings, and the journal could not undo that.
  if (!IsUnited(object) || !IsPlain(object) || !object.elements->HasValue()) return false;
  const PageFile* const file = object.elements->file();
  return file == nullptr || (!file->has_lost_page() && !file->MayBeCold());
}

[[gnu::flatten, gnu::noinline]] bool Replica::Take(const KeyRef& key, bool is_sent, TakenKey* taken,
                                                   Object* object) {
  taken->head = {};
  taken->mark = 0;
  taken->loan.record = nullptr;
  const OpenRecord* open = nullptr;
  const auto record = Find(key, &taken->head, kLargeObjectBytes, &open);
  if (!record || taken->head.record_bytes >= kLargeObjectBytes) return false;
  taken->is_cell = open == nullptr && (!*record || taken->cell.Read((*record)->object));
  if (open != nullptr) {
    taken->mark = open->mark;
    if (MayLend(key, open->object)) taken->loan = engine_->Lend(key.position);
    *object = taken->is_lent() ? std::move(taken->loan.record->object) : Object(open->object);
  } else if (!*record) {
    taken->cell.Clear();
  } else {
    taken->mark = (*record)->mark;
    if (!taken->is_cell && !Decode(key, **record, taken->head, object)) return false;
  }
  taken->journal.Reset(taken->is_lent(), is_sent);
  return true;
}

[[gnu::noinline]] void Replica::GiveBack(const KeyRef& key, TakenKey* taken, Object* object,
                                         bool keeps) {
  if (!taken->is_lent()) return;
  Journal& journal = taken->journal;
  Object& own = taken->loan.record->object;
  if (!keeps && (journal.is_open() || !journal.has_touched())) {
    if (journal.is_open()) journal.Undo(object);
    own = std::move(*object);
    if (journal.has_touched()) engine_->TakeBack(key.position, taken->loan);
  } else if (!journal.has_touched() && !journal.is_open()) {
    own = *object;
  } else {
    if (journal.is_open()) journal.End(*object);
    own = journal.TakeOriginal();
    engine_->TakeBack(key.position, taken->loan);
  }
  taken->loan.record = nullptr;
}

uint64_t Replica::StoreEdited(const KeyRef& key, TakenKey* taken, Object* object, uint64_t hash) {
  if (taken->is_lent() && object->elements->HasValue()) {
    Object& own = taken->loan.record->object;
    own = std::move(*object);
    const auto sequence = engine_->Commit(key.position, taken->loan,
                                          {hash, taken->mark, &taken->journal, taken->head.hash});
    if (sequence) {
      taken->loan.record = nullptr;
      NoteStoring(key, hash);
      if (eviction_ != nullptr && KeyExpiryOf(own) != 0) eviction_->NoteExpiry(key.position);
      return *sequence;
    }
    *object = std::move(own);
  }
  GiveBack(key, taken, object, true);
  const bool has_journal = taken->journal.is_open() && !taken->is_cell && object->elements &&
                           taken->head.record_bytes != 0;
  return Store(key, *object, hash, taken->mark, taken->head, {},
               has_journal ? &taken->journal : nullptr);
}

uint64_t Replica::PutCell(const KeyRef& key, const Cell& cell, uint64_t hash) {
  EndRecord(0, image_.size(), hash, &image_);
  const uint64_t sequence = engine_->PutWithDue(key.position, image_, DueOf(cell));
  if (eviction_ != nullptr && cell.has_value() && cell.expires_at_ms() != 0)
    eviction_->NoteExpiry(key.position);
  return sequence;
}

// A snapshot may store and load other records, so this comes before the image.
void Replica::BeginCell(const KeyRef& key, const Cell& cell, uint64_t hash, uint64_t mark) {
  NoteStoring(key, hash);
  image_.clear();
  BeginRecord({hash, mark, cell.has_value(), key.db, key.bytes, {}, {}, {}}, 0, &image_);
}

inline const Counter* Replica::ReplaceCell(TakenKey* taken, const CellWrite& write, int64_t wall_ms,
                                           Boxed<Counter>* of_tombstone) {
  Cell& cell = taken->cell;
  while (!births_.MayCountUnder(taken->mark)) {
    // A damaged context may name future births.
    const uint64_t birth = births_.Next(wall_ms);
    if (cell.HighestCounter({self_, birth}) == 0) taken->mark = birth;
  }
  const Actor actor{self_, taken->mark};
  const Dot dot{actor, cell.HighestCounter(actor) + 1};
  SiblingCopy* const version = write.version;
  if (version != nullptr && version->GoesOnCounting()) {
    version->counter->Add(dot, version->added);
  } else if (cell.has_counter() || (version != nullptr && !version->IsPlain())) {
    *of_tombstone = CompleteOver(cell, {dot, write.time, write.operation, KeepsOrigins()}, version);
  }
  const Boxed<Counter>& kept = version != nullptr ? version->counter : *of_tombstone;
  cell.Replace(dot, write.time, write.operation, version);
  return kept ? &*kept : nullptr;
}

[[gnu::flatten, gnu::noinline]] uint64_t Replica::Succeed(const KeyRef& key, TakenKey* taken,
                                                          const CellWrite& write, int64_t wall_ms,
                                                          std::string* encoded) {
  Boxed<Counter> of_tombstone;
  const Counter* const counter = ReplaceCell(taken, write, wall_ms, &of_tombstone);
  Writer out(encoded);
  taken->cell.Encode(counter, &out);
  return taken->cell.VersionHash(key.position);
}

[[gnu::flatten, gnu::noinline]] StoredBytes Replica::Overwrite(const KeyRef& key, TakenKey* taken,
                                                               const CellWrite& write,
                                                               int64_t wall_ms) {
  const Cell& cell = taken->cell;
  Boxed<Counter> of_tombstone;
  const Counter* const counter = ReplaceCell(taken, write, wall_ms, &of_tombstone);
  const uint64_t hash = cell.VersionHash(key.position);
  BeginCell(key, cell, hash, taken->mark);
  const size_t head_bytes = image_.size();
  Writer out(&image_);
  cell.Encode(counter, &out);
  out.Flush();
  const uint64_t sequence = PutCell(key, cell, hash);
  return {std::string_view(image_).substr(head_bytes), sequence};
}

std::optional<StoredBytes> Replica::MintCell(const KeyRef& key, uint64_t operation,
                                             SiblingCopy&& version, bool announces_expiry,
                                             const View& view) {
  // Mint counts the object's fields towards the bound, too.
  const size_t bytes = version.bytes.size() + sizeof(Object) + sizeof(Sibling) + sizeof(Cell);
  if (version.bytes.size() > Cell::kMostValueBytes || bytes > limits_.object_max_bytes)
    return std::nullopt;
  if (!WritesInPlace(key) || Refuses(true) || !TakeCell(key)) return std::nullopt;
  if (taken_.cell.operation() == operation) return std::nullopt;
  if (announces_expiry && taken_.cell.has_value() && !taken_.cell.LiveAt(view)) return std::nullopt;
  return MintOverTaken(key, operation, &version, view);
}

std::optional<StoredBytes> Replica::DeleteCell(const KeyRef& key, uint64_t operation,
                                               std::string_view cell, const View& view) {
  if (!WritesInPlace(key) || Refuses(false) || !TakeCell(key) || taken_.cell.empty() ||
      taken_.cell.encoded() != cell)
    return std::nullopt;
  return MintOverTaken(key, operation, nullptr, view);
}

inline StoredBytes Replica::MintOverTaken(const KeyRef& key, uint64_t operation,
                                          SiblingCopy* version, const View& view) {
  Touch(key);
  const uint64_t time =
      TimeAbove(std::max(taken_.cell.hybrid_time(), FloorAt(key.position)), view.true_ms(), true);
  return Overwrite(key, &taken_, {operation, time, version}, view.true_ms());
}

[[gnu::flatten, gnu::noinline]] bool Replica::TakeCell(const KeyRef& key) {
  taken_.head = {};
  const OpenRecord* open = nullptr;
  const auto record = Find(key, &taken_.head, kLargeObjectBytes, &open);
  if (!record || open != nullptr || taken_.head.record_bytes >= kLargeObjectBytes) return false;
  taken_.mark = *record ? (*record)->mark : 0;
  if (*record) return taken_.cell.Skim((*record)->object);
  taken_.cell.Clear();
  return true;
}

void Replica::Observe(uint64_t time, const View& view) {
  latest_taken_ = std::max(latest_taken_, time);
  if (!clock_->Observe(time, view.true_ms(), limits_.max_clock_skew_ms))
    ++counters_->clock_skew_refused;
}

Result<VersionHead> Replica::Merge(const KeyRef& key, const Cell& incoming, const View& view,
                                   PutCheck* check) {
  // Merge may empty a dead value, and notices amnesia.
  const bool stays =
      incoming.has_value() ? incoming.LiveAt(view) : incoming.hybrid_time() >= view.flushed_before;
  const auto knows_own = [&](const Actor& own) {
    return incoming.HighestCounter(own) <= taken_.cell.HighestCounter(own);
  };
  // As KeepLatest.
  const auto is_latest = [&] {
    // For a program's result, only KeepLatest looks at the trace of a missing key.
    const bool is_plain_value = incoming.has_value() && IsTimeOfPlainWrite(incoming.hybrid_time());
    return (taken_.head.hash != 0 || is_plain_value) &&
           incoming.hybrid_time() >
               (taken_.head.hash != 0 ? taken_.cell.hybrid_time() : FloorAt(key.position)) &&
           !key_notes()->Replaces(key.position, incoming.hybrid_time());
  };
  if (stays && WritesInPlace(key) && (reaped_.empty() || reaped_.Find(key.position) == 0) &&
      TakeCell(key) && (!is_cache() || is_latest()) && incoming.Supersedes(taken_.cell) &&
      (taken_.mark == 0 || knows_own({self_, taken_.mark}))) {
    Observe(incoming.hybrid_time(), view);
    merged_sets_.Note({incoming.operation(), incoming.dot(), incoming.hybrid_time()});
    Touch(key);
    const uint64_t hash = incoming.VersionHash(key.position);
    BeginCell(key, incoming, hash, taken_.mark);
    image_.append(incoming.encoded());
    return VersionHead{hash, PutCell(key, incoming, hash), 0};
  }
  Object object;
  if (!DecodeObject(incoming.encoded(), &object))
    return Error(ErrorCode::kInvalid, "malformed object");
  return Merge(key, std::move(object), view, incoming.encoded(), check);
}

void Replica::TakeFor(const EditOfKey& edit, Editing* editing) {
  const Edit::Head& head = edit.edit->head();
  // If a cache has the version before the edit, it has evicted no later one.
  const bool needs_floor = is_cache() && (evicts_ != Evicts::kAll || head.before == 0);
  editing->is_taken = edit.key.hint_for == 0 && !needs_floor && head.dots.actor.node != self_ &&
                      head.time >= edit.view.flushed_before &&
                      Take(edit.key, false, &editing->taken, &editing->object);
}

void Replica::Apply(const EditOfKey& edit, Editing* editing) const {
  TakenKey& taken = editing->taken;
  Object& object = editing->object;
  const Edit::Head& head = edit.edit->head();
  const auto has_parent = [&] {
    return !taken.is_cell || taken.cell.empty() ||
           DecodeIntactObject(taken.cell.encoded(), &object);
  };
  editing->has_applied = editing->is_taken && taken.head.hash == head.before && has_parent() &&
                         edit.edit->Apply(&object, &taken.journal) &&
                         VersionHash(edit.key.position, object) == head.after &&
                         ByteSize(object) <= limits_.record_max_bytes;
}

Result<VersionHead> Replica::StoreOrMerge(const EditOfKey& edit, Editing* editing) {
  TakenKey& taken = editing->taken;
  const Edit::Head& head = edit.edit->head();
  Result<VersionHead> stored = VersionHead{head.after};
  if (editing->has_applied) {
    Observe(head.time, edit.view);
    Touch(edit.key);
    const size_t set_aside = set_aside_.size();
    stored->sequence = StoreEdited(edit.key, &taken, &editing->object, head.after);
    if (set_aside_.size() != set_aside) stored = LostPage();
  } else {
    if (editing->is_taken) GiveBack(edit.key, &taken, &editing->object, taken.journal.is_open());
    stored = Merge(edit.key, edit.edit->Delta(), edit.view);
  }
  taken.journal.Reset(false, false);
  spare_elements_.Keep(&editing->object.elements);
  editing->object = {};
  return stored;
}

Result<VersionHead> Replica::Merge(const KeyRef& key, const Edit& edit, const View& view) {
  const EditOfKey one{key, &edit, view};
  Editing editing;
  TakeFor(one, &editing);
  Apply(one, &editing);
  return StoreOrMerge(one, &editing);
}

// Another write may have come since the round has run. This version then merges with it.
Result<uint64_t> Replica::StoreOwn(const KeyRef& key, std::string_view encoded, OwnWrite* write,
                                   const View& view) {
  Object& object = write->object;
  if (IsEdit(encoded)) {
    Edit edit;
    CHECK(edit.Decode(encoded));
    const EditOfKey own{key, &edit, view};
    Editing editing;
    editing.is_taken = Take(key, false, &editing.taken, &editing.object);
    editing.taken.mark = write->mark;
    Apply(own, &editing);
    const uint64_t amnesia = counters_->clock_amnesia;
    const Result<VersionHead> stored = StoreOrMerge(own, &editing);
    counters_->clock_amnesia = amnesia;
    return stored.transform([](const VersionHead& head) { return head.sequence; });
  }
  const Result<VersionHead> head = Head(key);
  const bool is_same = head && head->hash == write->before;
  if (!encoded.empty()) {
    if (Cell& cell = taken_.cell; is_same && WritesInPlace(key) && cell.Skim(encoded)) {
      BeginCell(key, cell, write->after, write->mark);
      image_.append(encoded);
      return PutCell(key, cell, write->after);
    }
    CHECK(DecodeIntactObject(encoded, &object));
  }
  if (!is_same) {
    const uint64_t amnesia = counters_->clock_amnesia;
    const Result<VersionHead> merged = Merge(key, std::move(object), view);
    counters_->clock_amnesia = amnesia;
    return merged.transform([](const VersionHead& stored) { return stored.sequence; });
  }
  const bool has_journal = write->journal.is_open() && head->record_bytes != 0;
  if (write->after == 0) {
    if (object.elements) EmptyDead(&object, view);
    write->after = VersionHash(key.position, object);
  }
  const uint64_t sequence = Store(key, object, write->after, write->mark, *head, {},
                                  has_journal ? &write->journal : nullptr);
  spare_elements_.Keep(&object.elements);
  return sequence;
}

Result<uint64_t> Replica::Merge(std::span<const EditOfKey> edits) {
  constexpr size_t kMostInGroup = 16;
  editing_.resize(kMostInGroup);
  Result<uint64_t> after = 0;
  while (after && !edits.empty()) {
    size_t count = 0;
    for (; count < std::min(edits.size(), kMostInGroup); ++count) {
      const auto is_same = [&](const EditOfKey& other) {
        return other.key.position.low == edits[count].key.position.low;
      };
      if (std::ranges::any_of(edits.first(count), is_same)) break;
      TakeFor(edits[count], &editing_[count]);
    }
    for (size_t i = 0; i < count; ++i) Apply(edits[i], &editing_[i]);
    for (size_t i = 0; i < count; ++i) {
      const Result<VersionHead> stored = StoreOrMerge(edits[i], &editing_[i]);
      if (after)
        after = stored.transform(
            [&](const VersionHead& head) { return std::max(*after, head.sequence); });
    }
    edits = edits.subspan(count);
  }
  return after;
}

}  // namespace cartwheel
