#include "cluster/replica/replica.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/replica/ends.h"
#include "storage/collection/events.h"
#include "storage/collection/liveness.h"
#include "storage/collection/merge.h"
#include "storage/object_outline.h"

namespace cartwheel {
namespace {

constexpr size_t kKeptImageBytes = 1 << 20;
// The replica remembers this many set-aside records. A disk that loses more is not worth the
// memory.
constexpr size_t kMostMissing = 100'000;

tl::unexpected<Status> Damaged() {
  return Error(ErrorCode::kDamaged, "this node's copy of the record was damaged and is set aside");
}

// Returns `time`, or `old` + 1 if that is later.
uint64_t LaterThan(uint64_t old, uint64_t time) {
  return std::min(std::max(time, old + 1), kLatestTime);
}

Status Collision(const KeyRef& key) {
  return {ErrorCode::kCollision, "another key has the hash of '" + std::string(key.bytes) + "'"};
}

bool Replaces(const Replacing& by, const Object& object) {
  return by.all || std::all_of(object.siblings.begin(), object.siblings.end(),
                               [&](const Sibling& s) { return by.context->Contains(s.dot); });
}

// The copy's ByteSize, even if the copy was loaded without its values.
size_t BytesOf(const StoredVersion& version) {
  const size_t stored = version.record_bytes >= kLargeObjectBytes ? version.record_bytes : 0;
  return std::max(ByteSize(version.object), stored);
}

// Whether the object has a value that the flush left alive.
bool HoldsValueSince(const Object& object, uint64_t flushed_before) {
  return !AllFlushed(object, flushed_before) && HoldsValue(object);
}

}  // namespace

const OpenRecord* Replica::FindOpen(const KeyRef& key, VersionHead* head) {
  const OpenRecord* const open = MayOpen(key) ? engine_->FindOpen(key.position) : nullptr;
  if (open == nullptr || open->db != key.db || open->key != key.bytes) return nullptr;
  *head = {open->version_hash, open->sequence, 0};
  return open;
}

Result<std::optional<RecordView>> Replica::Find(const KeyRef& key, VersionHead* head, size_t most) {
  const Position place = key.place();
  auto found = engine_->Peek(place);
  if (found && found->has_value() && (*found)->unread && (*found)->image.size() <= most) {
    found = engine_->Get(place);
  }
  if (!found) return tl::unexpected(found.error());
  if (!found->has_value()) {
    if (!missing_.empty() && missing_.contains(place)) return Damaged();
    return std::nullopt;
  }
  const auto record = ParseRecord((*found)->image);
  if ((*found)->damaged || !record) {
    SetAside(place);
    return Damaged();
  }
  if (record->db != key.db || record->key != key.bytes) return tl::unexpected(Collision(key));
  if (floors_.has_stale() && IsStale(place, *record)) {
    Evict(place);
    return std::nullopt;
  }
  *head = {record->version_hash, (*found)->sequence, (*found)->image.size()};
  return *record;
}

Result<VersionHead> Replica::Head(const KeyRef& key, std::string_view* object, size_t most) {
  VersionHead head;
  if (object == nullptr && FindOpen(key, &head) != nullptr) return head;
  const auto record = Find(key, &head, object != nullptr ? most : 0);
  if (!record) return tl::unexpected(record.error());
  if (!record->has_value()) return head;
  if (object != nullptr && head.record_bytes <= most) *object = (*record)->object;
  return head;
}

size_t Replica::BytesBeside(const KeyRef& key, const CausalContext& replaced, size_t least) {
  VersionHead head;
  if (FindOpen(key, &head) != nullptr) return 0;
  const auto record = Find(key, &head, 0);
  if (!record || !record->has_value() || head.record_bytes <= least || Caches(key.db)) return 0;
  // A large collection has no outline.
  if (head.record_bytes >= kLargeObjectBytes && (*record)->CountPieces() == 0) return 0;
  Object outline;
  if (!DecodeOutline((*record)->outline, &outline)) return 0;
  return Replaces({.context = &replaced}, outline) ? 0 : head.record_bytes;
}

Result<void> Replica::Decode(const KeyRef& key, const RecordView& record, StoredVersion* version) {
  const Bytes source = record.CountPieces() > 0 ? engine_->Share(key.place()) : Bytes();
  if (!DecodeIntactObject(record.object, &version->object, source)) {
    SetAside(key.place());
    *version = {};
    return Damaged();
  }
  version->mark = record.mark;
  if (version->object.elements && MayOpen(key) && engine_->KeepsOpen(version->record_bytes)) {
    engine_->KeepOpen(key.position, {version->hash, record.mark, key.db, std::string(key.bytes),
                                     version->object, version->sequence});
  }
  return {};
}

void Replica::AppendStored(const KeyRef& key, std::string_view object, Rope* out) {
  if (object.size() >= Bytes::kLarge) return out->Append(engine_->Share(key.place()).Keep(object));
  out->tail()->append(object);
}

Result<void> Replica::Load(const KeyRef& key, StoredVersion* version, const Replacing& by,
                           size_t most) {
  if (const OpenRecord* const open = FindOpen(key, version)) {
    version->object = open->object;
    version->mark = open->mark;
    return {};
  }
  auto record = Find(key, version, kLargeObjectBytes);
  if (!record) return tl::unexpected(record.error());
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
    record = Find(key, version);
    if (!record) return tl::unexpected(record.error());
  }
  return record->has_value() ? Decode(key, **record, version) : Result<void>();
}

tl::unexpected<Status> Replica::Full() {
  ++counters_->disk_full_refusals;
  return Error(ErrorCode::kFull, "no room on the node that stores this key");
}

void Replica::SetAside(const Position& place) {
  ++counters_->records_set_aside;
  set_aside_.push_back(place);
  // The engine must see the damage too: it tells the next start that something is missing.
  const auto found = engine_->Get(place);
  if (IsHint(place)) {
    if (found && found->has_value()) CountHint(place, (*found)->image.size(), 0);
  } else if (missing_.size() < kMostMissing) {
    missing_.insert(place);  // not for hints: nothing repairs a hint
  }
  engine_->Drop(place);
}

Result<void> Replica::FindHints() {
  const Position first{kSlotCount, 0, 0};
  const Position last{kEngineSlots - 1, UINT64_MAX, UINT64_MAX};
  return engine_->Scan(first, last, [this](const Position& position, std::string_view image) {
    CountHint(position, 0, image.size());
    return true;
  });
}

void Replica::CountHint(const Position& place, size_t bytes_before, size_t bytes_after) {
  hints_.Replace(place, bytes_before, bytes_after);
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
  if (hints_.records() == 0) return {};
  for (const NodeId node : nodes) {
    StoredVersion kept;
    if (auto done = load({key.position, key.db, key.bytes, node}, &kept); !done) return done;
    if (kept.hash == 0 || kept.hash == version->hash) continue;
    version->sequence = std::max(version->sequence, kept.sequence);
    MergeInto(&version->object, std::move(kept.object));
    version->hash = VersionHash(key.position, version->object);
  }
  return {};
}

bool Replica::Drop(const KeyRef& key, uint64_t hash) {
  const auto head = Head(key);
  if (!head || head->hash != hash) return false;
  if (key.hint_for != 0) CountHint(key.place(), head->record_bytes, 0);
  CountSinceFlush(key, nullptr);
  engine_->Drop(key.place());
  return true;
}

uint64_t Replica::ValueCount(uint32_t db, uint16_t slot) const {
  const uint64_t stored = engine_->ValueCount(db, slot);
  return since_flush_.FlushOf(db) ? since_flush_.Count(db, slot, stored) : stored;
}

void Replica::CountSinceFlush(const KeyRef& key, const Object* object) {
  const std::optional<uint64_t> flushed_before = since_flush_.FlushOf(key.db);
  if (!flushed_before || key.hint_for != 0) return;
  StoredVersion old;
  const bool held = Load(key, &old, {.all = true}) && HoldsValueSince(old.object, *flushed_before);
  const bool holds = object != nullptr && HoldsValueSince(*object, *flushed_before);
  since_flush_.Add(key.db, key.position.slot, int{holds} - int{held});
}

// `*mark` comes in as the mark of `current`, and goes out as the mark of the new version.
Dot Replica::NextDot(const Object& current, const CausalContext& given, int64_t wall_ms,
                     uint64_t* mark) {
  if (*mark >= births_.era()) {
    const Actor actor{self_, *mark};
    const uint64_t known = current.context.HighestCounter(actor);
    if (given.HighestCounter(actor) <= known) return {actor, known + 1};
    ++counters_->clock_amnesia;
  }
  // A damaged context may name future births. Under such a birth, the new version would count as
  // replaced.
  const auto is_named = [&](const Actor& actor) {
    return current.context.HighestCounter(actor) != 0 || given.HighestCounter(actor) != 0;
  };
  do {
    *mark = births_.Next(wall_ms);
  } while (is_named({self_, *mark}));
  return {{self_, *mark}, 1};
}

Dot Replica::FirstDot(const Object& object, uint64_t mark, int64_t wall_ms) {
  return NextDot(object, object.context, wall_ms, &mark);
}

// An object that was already past the bounds may be written as long as it does not grow.
bool Replica::PastBounds(const Object& next, size_t siblings_before, size_t bytes_before) const {
  if (next.siblings.size() > std::max<size_t>(limits_.siblings_max, siblings_before)) return true;
  return ByteSize(next) > std::max<size_t>(limits_.object_max_bytes, bytes_before);
}

void Replica::NoteMany(const KeyRef& key, const Object& next) {
  if (next.siblings.size() <= limits_.siblings_warn) return;
  ++counters_->siblings_past_warn;
  many_siblings_ = {std::string(key.bytes), next.siblings.size()};
}

uint64_t Replica::Store(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
                        const VersionHead& before, std::string_view encoded) {
  if (key.hint_for != 0 && Caches(key.db)) {
    if (MayEvict(key.db, object)) {
      GiveUp(key, object.LatestTime(), before.hash);
      return 0;
    }
    miss_notes_.Add(key.hint_for, Floors::CellOf(key.position), object.LatestTime());
  }
  if (evicts_ == Evicts::kExpiring && before.hash != 0 && MayEvict(key.db, object)) {
    NoteIfStaying(key, object.LatestTime());
  }
  first_end_ms_ = std::min(first_end_ms_, FirstEndOf(object));
  const Position place = key.place();
  CountSinceFlush(key, &object);
  if (!missing_.empty()) missing_.erase(place);
  if (notes_changes_ && key.hint_for == 0 && key.db < kSelectableDatabases) {
    changes_.push_back({{key.db, std::string(key.bytes)}, hash});
  }
  const uint64_t sequence = Put(key, object, hash, mark, before, encoded);
  if (KeyExpiryOf(object) != 0) engine_->NoteExpiry(place);
  return sequence;
}

uint64_t Replica::Put(const KeyRef& key, const Object& object, uint64_t hash, uint64_t mark,
                      const VersionHead& before, std::string_view encoded) {
  const Position place = key.place();
  if (object.elements && MayOpen(key) && engine_->FindOpen(place) != nullptr) {
    const auto sequence =
        engine_->PutOpen(place, {hash, mark, key.db, std::string(key.bytes), object});
    if (sequence) return *sequence;
  }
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
  return large ? engine_->PutLarge(place, std::move(*large)) : engine_->Put(place, image_);
}

Result<Minted> Replica::Mint(const KeyRef& key, NewVersion&& version, const View& view) {
  if (Refuses(version.kind == Kind::kValue)) return Full();
  version.plain = version.plain || Caches(key.db);
  Touch(key);
  StoredVersion current;
  const Replacing by{.all = version.plain, .context = &version.context};
  // A damaged copy counts as none.
  if (auto done = Load(key, &current, by); !done && done.error().code != ErrorCode::kDamaged) {
    return tl::unexpected(std::move(done.error()));
  }
  if (current.record_bytes >= kLargeObjectBytes &&
      (current.object.Find(version.operation) || current.object.Replaces(version.operation))) {
    // The operation was minted before. Its delta needs the bytes, so load them.
    if (auto done = Load(key, &current); !done) return tl::unexpected(std::move(done.error()));
  }
  if (const Sibling* done = current.object.Find(version.operation)) {
    Minted again{.delta = version.plain ? current.object : DeltaOf(version.context, *done),
                 .sequence = current.sequence};
    for (Sibling& sibling : again.delta.siblings) {
      if (sibling.operation != version.operation) continue;
      sibling.attempt = std::max(sibling.attempt, version.attempt);
    }
    return again;
  }
  if (current.object.Replaces(version.operation)) {
    return Minted{.delta = std::move(current.object), .sequence = current.sequence};
  }
  if (!version.plain && version.kind == Kind::kValue && current.object.elements &&
      current.object.Newest(view) == nullptr && IsAlive(current.object, view)) {
    return Error(ErrorCode::kCollection,
                 "the key holds a collection, which merges by itself: "
                 "DYN.SIBLINGS key ELEMENT name shows the versions of one element");
  }
  uint64_t mark = current.mark;
  Sibling sibling;
  sibling.dot = NextDot(current.object, version.context, view.wall_ms, &mark);
  if (version.plain) version.context.Join(current.object.context);
  CoverTwins(current.object, &version.context);
  sibling.time = clock_->Tick(view.wall_ms);
  for (const Sibling& old : current.object.siblings) {
    // The new sibling must be later than those it covers, even if their clock ran far ahead.
    if (version.context.Contains(old.dot)) sibling.time = LaterThan(old.time, sibling.time);
  }
  if (is_cache()) {
    const uint64_t latest = std::max(current.object.LatestTime(), FloorAt(key.position));
    sibling.time = LaterThan(latest, sibling.time);
  }
  sibling.operation = version.operation;
  sibling.expires_at_ms = version.expires_at_ms;
  sibling.kind = version.kind;
  sibling.attempt = version.attempt;
  sibling.replaces = std::move(version.replaces);
  sibling.bytes = std::move(version.bytes);

  Minted minted;
  minted.fresh = !IsAlive(current.object, view);
  const size_t bytes_before = BytesOf(current);
  Object next = std::move(current.object);
  const size_t siblings_before = next.siblings.size();
  if (version.plain) {
    // A plain write covers all siblings here, so its delta is the whole new object.
    PutInto(&next, version.context, std::move(sibling));
    minted.delta = std::move(next);
    if (PastBounds(minted.delta, siblings_before, bytes_before)) {
      return Error(ErrorCode::kTooMany, "the value is past object-max-bytes");
    }
    minted.sequence =
        Store(key, minted.delta, VersionHash(key.position, minted.delta), mark, current);
    return minted;
  }
  PutInto(&next, version.context, std::move(sibling));
  minted.delta = DeltaOf(version.context, *next.Find(version.operation));
  EmptyDead(&next, view);
  if (PastBounds(next, siblings_before, bytes_before)) {
    return Error(ErrorCode::kTooMany, "the key has too many siblings: merge them first");
  }
  if (next.siblings.size() > 1) ++counters_->siblings_created;
  NoteMany(key, next);
  minted.sequence = Store(key, next, VersionHash(key.position, next), mark, current);
  return minted;
}

Result<Minted> Replica::MintKept(const KeyRef& key, std::span<const NodeId> nodes,
                                 NewVersion&& version, const View& view) {
  if (version.plain) {
    StoredVersion kept;
    if (auto done = LoadKept(key, nodes, &kept); !done) return tl::unexpected(done.error());
    version.context.Join(kept.object.context);
    for (const Replaced& replaced : ReplacedWith(kept.object)) {
      NoteReplaced(replaced, &version.replaces);
    }
  }
  return Mint(key, std::move(version), view);
}

uint64_t Replica::TimeAbove(uint64_t covered, int64_t wall_ms) {
  return LaterThan(covered, clock_->Tick(wall_ms));
}

VersionHead Replica::Before(const KeyRef& key, StoredVersion* current) {
  if (key.hint_for == 0) return *current;
  // `current` is the merge of all copies that this node keeps of the key.
  StoredVersion kept;
  (void)Load(key, &kept, {.all = true});
  current->mark = std::max(current->mark, kept.mark);
  return kept;
}

uint64_t Replica::Rewrite(const KeyRef& key, StoredVersion&& current, const View& view) {
  const VersionHead before = Before(key, &current);
  EmptyDead(&current.object, view);
  return Store(key, current.object, VersionHash(key.position, current.object), current.mark,
               before);
}

Minted Replica::Overwrite(const KeyRef& key, StoredVersion&& current, Overwriting&& by,
                          const View& view) {
  const VersionHead before = Before(key, &current);
  uint64_t mark = current.mark;
  Dot dot = NextDot(current.object, current.object.context, view.wall_ms, &mark);
  const std::vector<Replaced> replaces = ReplacedWith(current.object);
  const bool deletes = by.versions.empty();
  if (deletes) by.versions.emplace_back();

  Minted minted;
  minted.fresh = !IsAlive(current.object, view);
  Object& next = minted.delta;
  CausalContext seen;
  if (current.object.elements) seen = SeenIn(current.object);
  next.context = std::move(current.object.context);
  next.siblings.resize(by.versions.size());
  for (size_t i = by.versions.size(); i-- > 0; ++dot.counter) {
    next.context.Add(dot);
    next.siblings[i] = {.dot = dot,
                        .time = by.time,
                        .operation = by.operation + i,
                        .expires_at_ms = by.versions[i].expires_at_ms,
                        .kind = deletes ? Kind::kTombstone : Kind::kValue,
                        .attempt = 0,
                        .bytes = std::move(by.versions[i].bytes),
                        .replaces = replaces,
                        .counter = std::move(by.versions[i].counter)};
    if (by.versions[i].added != 0) next.siblings[i].counter->Add(dot, by.versions[i].added);
  }
  CoverReplaced(std::move(seen), by.time, &next);
  NoteMany(key, next);
  if (!NeedsPieces(next)) {
    delta_.clear();
    EncodeObject(next, &delta_);
    minted.encoded = delta_;
  }
  minted.sequence = Store(key, next, VersionHash(key.position, next), mark, before, minted.encoded);
  return minted;
}

bool Replica::EmptyExpired(const KeyRef& key, bool all, int64_t wall_ms) {
  StoredVersion version;
  if (!Load(key, &version, {.all = all}) || version.hash == 0) return false;
  DropDeadBytes(&version.object, {wall_ms, 0});
  Store(key, version.object, version.hash, version.mark, {});
  return !IsAlive(version.object, {wall_ms, 0});
}

void Replica::Replace(const KeyRef& key, const Object& object) {
  const auto head = Head(key);
  if (head) Store(key, object, VersionHash(key.position, object), 0, *head);
}

}  // namespace cartwheel
