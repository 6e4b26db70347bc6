// Replica, at its records: loads, walks, stores and drops them.
#include <algorithm>
#include <utility>

#include "cluster/replica/replica.h"
#include "cluster/replica/snapshot.h"
#include "storage/collection/liveness.h"
#include "storage/object_outline.h"

namespace cartwheel {
namespace {

constexpr size_t kKeptImageBytes = 1 << 20;
// The replica remembers this many set-aside records. A disk that loses more is not worth the
// memory.
constexpr size_t kMostMissing = 100'000;
// For Find: only a record with large strings may stay unread. A compressed one is expanded.
constexpr size_t kBelowLarge = kLargeObjectBytes - 1;

size_t SizeOfPlain(std::string_view image) {
  return IsCompressed(image) ? PlainBytesOf(image) : image.size();
}

[[gnu::noinline]] std::unexpected<Status> Damaged() {
  return Error(ErrorCode::kDamaged, "this node's copy of the record was damaged and is set aside");
}

[[gnu::noinline]] Status Collision(const KeyRef& key) {
  return {ErrorCode::kCollision, "another key has the hash of '" + std::string(key.bytes) + "'"};
}

bool Replaces(const Replacing& by, const Object& object) {
  return by.all || std::all_of(object.siblings.begin(), object.siblings.end(),
                               [&](const Sibling& s) { return by.context->Contains(s.dot); });
}

// Whether the object has a value that the flush left alive.
bool HoldsValueSince(const Object& object, uint64_t flushed_before) {
  return !AllFlushed(object, flushed_before) && HoldsValue(object);
}

}  // namespace

const OpenRecord* Replica::FindOpen(const KeyRef& key, VersionHead* head) {
  const OpenRecord* const open = engine_->FindOpen(key.place());
  if (open == nullptr || open->db != key.db || open->key != key.bytes) return nullptr;
  if (floors_.has_stale() && IsStale(key.place(), ScannedRecord({}, open))) {
    Evict(key.position);
    return nullptr;
  }
  *head = {open->version_hash, open->sequence, 0};
  return open;
}

Result<std::optional<RecordView>> Replica::Find(const KeyRef& key, VersionHead* head, size_t most,
                                                const OpenRecord** open) {
  const auto is_open = [&] { return open != nullptr && (*open = FindOpen(key, head)) != nullptr; };
  if (is_open()) return std::nullopt;
  const Position place = key.place();
  auto found = engine_->Peek(place);
  if (found && found->has_value()) {
    // The engine may have opened the record just now.
    if ((*found)->is_open && is_open()) return std::nullopt;
    if ((*found)->is_open || ((*found)->unread && SizeOfPlain((*found)->image) <= most)) {
      found = engine_->Get(place);
    }
  }
  if (!found) return std::unexpected(found.error());
  if (!found->has_value()) {
    if (!missing_.empty() && missing_.contains(place)) return Damaged();
    head->sequence = erasing_.sequence();
    return std::nullopt;
  }
  const auto record = ParseRecord((*found)->image);
  if ((*found)->damaged || !record) {
    SetAside(place);
    return Damaged();
  }
  if (record->db != key.db || record->key != key.bytes) return std::unexpected(Collision(key));
  if (floors_.has_stale() && IsStale(place, ScannedRecord((*found)->image))) {
    Evict(place);
    return std::nullopt;
  }
  *head = {record->version_hash, (*found)->sequence, SizeOfPlain((*found)->image)};
  return *record;
}

[[gnu::flatten, gnu::noinline]] Result<VersionHead> Replica::HeadUpTo(size_t most,
                                                                      const KeyRef& key,
                                                                      std::string_view* object) {
  VersionHead head;
  const OpenRecord* open = nullptr;
  const auto record = Find(key, &head, most, &open);
  if (!record) return std::unexpected(record.error());
  if (object != nullptr && record->has_value() && head.record_bytes <= most) {
    *object = (*record)->object;
  }
  return head;
}

Result<VersionHead> Replica::Encoded(const KeyRef& key, std::string_view* object) {
  VersionHead head;
  const auto record = Find(key, &head, SIZE_MAX, nullptr);
  if (!record) return std::unexpected(record.error());
  if (record->has_value()) *object = (*record)->object;
  return head;
}

bool Replica::NeedsAllBytes(const KeyRef& key) {
  VersionHead head;
  const OpenRecord* open = nullptr;
  const auto record = Find(key, &head, kBelowLarge, &open);
  return record && record->has_value() && (*record)->CountPieces() == 0;
}

size_t Replica::CollectionBytes(const KeyRef& key) {
  VersionHead head;
  const OpenRecord* open = nullptr;
  const auto record = Find(key, &head, kBelowLarge, &open);
  if (open != nullptr) return ByteSize(open->object);
  return record && record->has_value() && (*record)->CountPieces() == 0 ? head.record_bytes : 0;
}

size_t Replica::OpenBytes(const Position& position) const {
  const OpenRecord* const open = engine_->FindOpen(position);
  return open != nullptr ? ByteSize(open->object) : 0;
}

Result<std::optional<Position>> Replica::Walk(const Position& first, const Position& last,
                                              WalkBudget* budget, const Visitor& visit) const {
  std::optional<Position> stop;
  const auto done = engine_->Scan(first, last, [&](const Position& position, ScannedRecord& met) {
    if (budget->IsSpent() || !visit(position, met)) stop = position;
    if (!stop) budget->spent += met.was_loaded() ? met.ByteSize() : WalkBudget::kPassedBytes;
    return !stop;
  });
  if (!done) return std::unexpected(done.error());
  return stop;
}

size_t Replica::BytesBeside(const KeyRef& key, const CausalContext& replaced, size_t least) {
  VersionHead head;
  const OpenRecord* open = nullptr;
  const auto record = Find(key, &head, kBelowLarge, &open);
  if (!record || !record->has_value() || head.record_bytes <= least || Caches(key.db)) return 0;
  // A large collection has no outline.
  if (head.record_bytes >= kLargeObjectBytes && (*record)->CountPieces() == 0) return 0;
  Object outline;
  if (!DecodeOutline((*record)->outline, &outline)) return 0;
  return Replaces({.context = &replaced}, outline) ? 0 : head.record_bytes;
}

[[gnu::noinline]] Result<void> Replica::Decode(const KeyRef& key, const RecordView& record,
                                               const VersionHead& head, Object* object) {
  const Bytes source = record.CountPieces() > 0 ? engine_->Share(key.place()) : Bytes();
  if (!DecodeIntactObject(record.object, object, source, &spare_elements_)) {
    SetAside(key.place());
    return Damaged();
  }
  if (object->elements && engine_->KeepsOpen(head.record_bytes)) {
    engine_->KeepOpen(key.place(), {head.hash, record.mark, key.db, std::string(key.bytes), *object,
                                    head.sequence});
    // The engine may have given it a file.
    if (const OpenRecord* const open = engine_->FindOpen(key.place())) *object = open->object;
  }
  return {};
}

void Replica::AppendStored(const KeyRef& key, std::string_view object, Rope* out) {
  if (object.size() >= Bytes::kLarge) return out->Append(engine_->Share(key.place()).Keep(object));
  out->tail()->append(object);
}

Result<void> Replica::LoadUpTo(size_t most, const KeyRef& key, StoredVersion* version,
                               const Replacing& by) {
  const OpenRecord* open = nullptr;
  auto record = Find(key, version, kLargeObjectBytes, &open);
  if (open != nullptr) {
    version->object = open->object;
    version->mark = open->mark;
    return {};
  }
  if (!record) return std::unexpected(record.error());
  if (!record->has_value()) return {};
  // Merge must see the context of a marked copy, to notice amnesia.
  if (by.successor != nullptr && (*record)->mark == 0 &&
      version->record_bytes < kLargeObjectBytes && Supersedes(*by.successor, (*record)->object)) {
    return {};
  }
  if ((*record)->CountPieces() > 0 && (by.all || by.context != nullptr)) {
    version->mark = (*record)->mark;
    if (DecodeOutline((*record)->outline, &version->object) && Replaces(by, version->object))
      return {};
    version->object = {};
  }
  if (version->record_bytes > most) return {};
  if (version->record_bytes > kLargeObjectBytes) {
    *version = {};
    record = Find(key, version, SIZE_MAX, nullptr);
    if (!record) return std::unexpected(record.error());
  }
  if (!record->has_value()) return {};
  version->mark = (*record)->mark;
  Result<void> decoded = Decode(key, **record, *version, &version->object);
  if (!decoded) *version = {};
  return decoded;
}

std::optional<LoneString> Replica::FindLoneString(const KeyRef& key) {
  VersionHead head;
  const OpenRecord* open = nullptr;
  const auto record = Find(key, &head, kBelowLarge, &open);
  return record && record->has_value() ? LoneString::Of(**record) : std::nullopt;
}

Result<void> Replica::LoadExcerpt(const KeyRef& key, std::span<const StringRange> ranges,
                                  StoredVersion* version) {
  const OpenRecord* open = nullptr;
  const auto found = Find(key, version, kBelowLarge, &open);
  const std::optional<RecordView> record = found.value_or(std::nullopt);
  const std::optional<LoneString> string = record ? LoneString::Of(*record) : std::nullopt;
  const auto stored = engine_->Peek(key.place());
  const auto is_intact = [&](size_t piece) {
    return !(*stored)->unread ||
           (disk_reads_->Fetch(record->Piece(piece)) && record->IsPieceIntact(piece));
  };
  // Load deals with damage.
  if (!string || !stored || !*stored || !std::ranges::all_of(string->PiecesOf(ranges), is_intact)) {
    *version = {};
    return Load(key, version);
  }
  version->object = string->Excerpt(ranges);
  version->mark = record->mark;
  return {};
}

[[gnu::noinline]] void Replica::SetAside(const Position& place) {
  ++counters_->records_set_aside;
  set_aside_.push_back(place);
  for (Snapshot* const snapshot : snapshots_) snapshot->OnLost(place);
  // The engine must see the damage too: it tells the next start that something is missing.
  const auto found =
      engine_->FindOpen(place) != nullptr ? engine_->Peek(place) : engine_->Get(place);
  if (IsHint(place)) {
    if (found && found->has_value()) CountHint(place, (*found)->image.size(), 0);
  } else if (missing_.size() < kMostMissing) {
    missing_.insert(place);  // not for hints: nothing repairs a hint
  }
  const auto sum = [&] { return IsHint(place) ? 0 : engine_->LeafSum(place.leaf()); };
  const uint64_t sum_before = sum();
  if (watcher_ != nullptr) watcher_->OnDrop(place);
  engine_->Drop(place);
  for (auto& [db, findings] : strict_) {
    if (place.slot == findings.slot) findings.damaged.emplace_back(place, sum_before - sum());
    if (IsNote(place)) findings.has_damaged_note = true;
  }
}

bool Replica::HasStrictIn(uint16_t slot) const {
  return std::ranges::any_of(strict_, [slot](const auto& one) { return one.second.slot == slot; });
}

bool Replica::LeaveToHome(uint32_t db, std::string_view key) {
  const auto found = strict_.find(db);
  if (found == strict_.end()) return false;
  std::vector<std::string>& due = found->second.due;
  if (due.size() < StrictFindings::kMostDue) due.emplace_back(key);
  return true;
}

Result<void> Replica::FindHints() {
  const Position first{kSlotCount, 0, 0};
  const Position last{kEngineSlots - 1, UINT64_MAX, UINT64_MAX};
  return engine_->Scan(first, last, [this](const Position& position, ScannedRecord& met) {
    CountHint(position, 0, met.ByteSize(), met.open() != nullptr);
    return true;
  });
}

void Replica::CountHint(const Position& place, size_t bytes_before, size_t bytes_after,
                        bool is_open) {
  if (IsNote(place)) return;
  const bool may_open = is_open || (bytes_after != 0 && engine_->KeepsOpen(bytes_after));
  hints_.Replace(place, bytes_before, bytes_after, may_open);
  if (PageCache* const pages = page_cache()) pages->set_has_hints(hints_.records() != 0);
  counters_->hints_pending = hints_.records();
  counters_->hints_pending_bytes = hints_.bytes();
}

Result<void> Replica::LoadKept(const KeyRef& key, std::span<const NodeId> nodes,
                               StoredVersion* version) {
  // A damaged copy counts as none. A fallback's "nothing" counts only beside a replica's answer.
  const auto load = [this](const KeyRef& copy, StoredVersion* to) {
    auto done = Load(copy, to);
    return !done && done.error().code == ErrorCode::kDamaged ? Result<void>() : done;
  };
  if (auto done = load({key.position, key.db, key.bytes}, version); !done) return done;
  // The left-over would not learn of dots that a hint mints under its mark, and outlives the hint.
  version->mark = 0;
  if (hints_.records() == 0) return {};
  for (const NodeId node : nodes) {
    StoredVersion kept;
    if (auto done = load({key.position, key.db, key.bytes, node}, &kept); !done) return done;
    if (kept.hash == 0 || kept.hash == version->hash) continue;
    version->sequence = std::max(version->sequence, kept.sequence);
    if (!TryMergeInto(&version->object, std::move(kept.object))) return LostPage();
    version->hash = VersionHash(key.position, version->object);
  }
  return {};
}

bool Replica::Drop(const KeyRef& key, uint64_t hash) {
  const auto head = Head(key);
  if (!head || head->hash != hash) return false;
  if (key.hint_for != 0) CountHint(key.place(), head->record_bytes, 0);
  CountSinceFlush(key, nullptr);
  for (Snapshot* const snapshot : snapshots_) snapshot->BeforeWrite(key);
  if (watcher_ != nullptr && key.hint_for == 0) watcher_->OnChange(key);
  engine_->DropIntact(key.place());
  return true;
}

bool Replica::MayErase(uint32_t db, int64_t mono_us) const {
  return erasing_.IsOn(mono_us) && hints_.records() == 0 && db < kSelectableDatabases &&
         !IsStrict(db);
}

[[gnu::noinline]] uint64_t Replica::Erase(const KeyRef& key, uint64_t hash, int64_t wall_ms,
                                          bool has_expired) {
  CountSinceFlush(key, nullptr);
  NoteStoring(key, ~hash);
  if (eviction_ != nullptr) eviction_->NoteEnd(key.position, has_expired);
  const uint64_t sequence = engine_->DropIntact(key.position);
  erasing_.Note(sequence, wall_ms);
  return sequence;
}

void Replica::DropLeftOver(const Position& position) {
  for (Snapshot* const snapshot : snapshots_) snapshot->OnLost(position);
  if (watcher_ != nullptr) watcher_->OnDrop(position);
  engine_->Drop(position);
}

KeyCount Replica::CountKeys(uint32_t db, uint16_t first, uint16_t last) const {
  if (!since_flush_.FlushOf(db) || IsStrict(db)) return engine_->CountKeys(db, first, last);
  return since_flush_.Count(db, first, last,
                            [&](uint16_t slot) { return engine_->ValueCount(db, slot); });
}

void Replica::CountSinceFlush(const KeyRef& key, const Object* object) {
  const std::optional<uint64_t> flushed_before = since_flush_.FlushOf(key.db);
  if (!flushed_before || key.hint_for != 0) return;
  StoredVersion old;
  const bool held = Load(key, &old, {.all = true}) && HoldsValueSince(old.object, *flushed_before);
  const bool holds = object != nullptr && HoldsValueSince(*object, *flushed_before);
  const auto expires = [](const Object& of) { return DueOf(of)[DueKind::kExpiry] != kNotDue; };
  since_flush_.Add(key.db, key.position.slot, int{holds} - int{held},
                   int{holds && expires(*object)} - int{held && expires(old.object)});
}

void Replica::NoteStoring(const KeyRef& key, uint64_t hash) {
  for (Snapshot* const snapshot : snapshots_) snapshot->BeforeWrite(key);
  if (write_watcher_ != nullptr) write_watcher_->BeforeWrite(key);
  if (!missing_.empty()) missing_.erase(key.place());
  if (tells_changes_ && key.hint_for == 0 && key.db < kSelectableDatabases) {
    if (watcher_ != nullptr) watcher_->OnChange(key);
    if (notes_changes_) changes_.push_back({{key.db, std::string(key.bytes)}, hash});
  }
}

uint64_t Replica::Store(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
                        const VersionHead& before, std::string_view encoded,
                        const Journal* journal) {
  if (key.hint_for != 0 && Caches(key.db)) {
    if (mark != 0) fallback_marks_.Note(key.position, {self_, mark}, object.context);
    if (MayEvict(key.db, object)) {
      GiveUp(key, object, before.hash);
      return 0;
    }
    miss_notes_.Add(key.hint_for, Floors::CellOf(key.position), object.LatestTime());
  }
  if (evicts_ == Evicts::kExpiring && before.hash != 0 && MayEvict(key.db, object)) {
    NoteIfStaying(key, object.LatestTime());
  }
  const Position place = key.place();
  CountSinceFlush(key, &object);
  if (object.siblings.size() > 1) sibling_watch_.OnStoring(key, object);
  NoteStoring(key, hash);
  const uint64_t sequence = Put(key, object, hash, mark, before, encoded, journal);
  if (eviction_ != nullptr && KeyExpiryOf(object) != 0) eviction_->NoteExpiry(place);
  return sequence;
}

uint64_t Replica::Put(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
                      const VersionHead& before, std::string_view encoded, const Journal* journal) {
  const Position place = key.place();
  if (object.elements &&
      (engine_->KeepsOpen(ByteSize(object)) || engine_->FindOpen(place) != nullptr)) {
    const auto sequence =
        engine_->PutOpen(place, {hash, mark, key.db, std::string(key.bytes), object});
    if (sequence && IsHint(place)) CountHint(place, before.record_bytes, ByteSize(object), true);
    if (sequence) return *sequence;
  }
  if (page_cache_ != nullptr && object.elements && object.elements->HasShelves()) {
    return PutUnpaged(key, object, hash, mark, before);
  }
  return PutImage(key, object, hash, mark, before, encoded, journal);
}

uint64_t Replica::PutImage(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
                           const VersionHead& before, std::string_view encoded,
                           const Journal* journal) {
  const Position place = key.place();
  Boxed<RecordDraft> large;
  if (NeedsPieces(object)) {
    large = RecordDraft(hash, key.db, key.bytes, object, mark);
  } else {
    image_.clear();
    // A string that doubles would take up to three times the size of a large collection.
    if (object.elements) image_.reserve(ByteSize(object) * 65 / 64 + key.bytes.size());
    AppendRecord(hash, key.db, key.bytes, object, mark, &image_, encoded);
    if (image_.size() > kKeptImageBytes) large = RecordDraft(std::exchange(image_, {}));
  }
  if (key.hint_for != 0)
    CountHint(place, before.record_bytes, large ? large->image().size() : image_.size());
  if (large) return engine_->PutLarge(place, std::move(*large));
  if (journal == nullptr) return engine_->PutWithDue(place, image_, DueOf(object));
  return engine_->PutEdited(place, image_, object, {hash, mark, journal, before.hash});
}

void Replica::set_notes_changes(bool notes) {
  notes_changes_ = notes;
  tells_changes_ = notes || watcher_ != nullptr;
}

void Replica::set_watcher(RecordWatcher* watcher) {
  watcher_ = watcher;
  set_notes_changes(notes_changes_);
}

}  // namespace cartwheel
