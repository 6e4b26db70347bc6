#include "cluster/replica/replica.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/replica/ends.h"
#include "storage/collection/events.h"
#include "storage/collection/liveness.h"
#include "storage/collection/merge.h"
#include "storage/collection/removal.h"
#include "storage/collection/roots.h"
#include "storage/given_context.h"
#include "storage/shown.h"
#include "storage/sibling_bounds.h"
#include "storage/successor.h"

namespace cartwheel {
namespace {

// Returns `time`, or `old` + 1 if that is later.
uint64_t LaterThan(uint64_t old, uint64_t time) {
  return std::min(std::max(time, old + 1), kLatestTime);
}

// The copy's ByteSize, even if the copy was loaded without its values.
size_t BytesOf(const StoredVersion& version) {
  const size_t stored = version.record_bytes >= kLargeObjectBytes ? version.record_bytes : 0;
  return std::max(ByteSize(version.object), stored);
}

// A merge drops these twins only while the write's context lacks them (storage/object.h).
void CoverEarlierAttempts(const Object& object, const std::vector<Replaced>& replaces,
                          CausalContext* context) {
  for (const Replaced& replaced : replaces) {
    for (const Sibling& twin : object.siblings) {
      if (twin.operation == replaced.operation && twin.attempt < replaced.attempt)
        context->Add(twin.dot);
    }
  }
}

// Returns false if a page is lost.
bool TryPutInto(Object* object, const CausalContext& given, Sibling&& sibling) {
  if (object->elements)
    return RunInterruptible([&] { PutInto(object, given, std::move(sibling)); });
  PutInto(object, given, std::move(sibling));
  return true;
}

}  // namespace

std::unexpected<Status> Replica::Full() {
  ++counters_->disk_full_refusals;
  return Error(ErrorCode::kFull, "no room on the node that stores this key");
}

// `*mark` comes in as the mark of `current`, and goes out as the mark of the new version.
Dot Replica::NextDot(const Object& current, const CausalContext& given, int64_t wall_ms,
                     uint64_t* mark) {
  if (births_.MayCountUnder(*mark)) {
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
bool Replica::PastBounds(const Object& next, size_t bytes_before) const {
  return ByteSize(next) > std::max<size_t>(limits_.object_max_bytes, bytes_before);
}

bool Replica::KeepsOriginsOver(const Object& object) const {
  return KeepsOrigins() || HasLevel2Form(object);
}

Boxed<Counter> Replica::CutsOver(const Object& object) const {
  return KeepsOriginsOver(object) ? CutsOf(object, object.context) : Boxed<Counter>();
}

Result<Minted> Replica::Mint(const KeyRef& key, NewVersion&& version, const View& view) {
  if (Refuses(version.kind == Kind::kValue)) return Full();
  version.plain = version.plain || Caches(key.db);
  Touch(key);
  StoredVersion current;
  const Replacing by{.all = version.plain, .context = &version.context};
  // A damaged copy counts as none.
  auto loaded = Load(key, &current, by);
  if (!loaded && loaded.error().code != ErrorCode::kDamaged)
    return std::unexpected(std::move(loaded.error()));
  if (current.record_bytes >= kLargeObjectBytes &&
      (current.object.Find(version.operation) || current.object.Replaces(version.operation))) {
    // The operation was minted before. Its delta needs the bytes, so load them.
    if (auto done = Load(key, &current); !done) return std::unexpected(std::move(done.error()));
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
  // A large copy may have been loaded without its bytes.
  const bool is_replaced = version.attempt != 0 && current.record_bytes < kLargeObjectBytes &&
                           merged_sets_.IsReplacedIn(current.object, version.operation);
  if (is_replaced || current.object.Replaces(version.operation)) {
    return Minted{.delta = std::move(current.object), .sequence = current.sequence};
  }
  if (!version.plain && version.kind == Kind::kValue && current.object.elements &&
      current.object.Newest(view) == nullptr && IsAlive(current.object, view)) {
    return Error(ErrorCode::kCollection,
                 "the key holds a collection, which merges by itself: "
                 "DYN.SIBLINGS key ELEMENT name shows the versions of one element");
  }
  if (version.plain && current.object.elements) AddMissingCauses(current.object, &version.context);
  uint64_t mark = current.mark;
  Sibling sibling;
  sibling.dot = NextDot(current.object, version.context, view.true_ms(), &mark);
  if (version.plain) version.context.Join(current.object.context);
  CoverEarlierAttempts(current.object, version.replaces, &version.context);
  if (!version.plain) CoverOldestDead(current.object, SurelyAt(view), &version.context);
  CoverTwins(current.object, &version.context);
  sibling.time = clock_->Tick(view.true_ms());
  for (const Sibling& old : current.object.siblings) {
    // The new sibling must be later than those it covers, even if their clock ran far ahead.
    if (version.context.Contains(old.dot)) sibling.time = LaterThan(old.time, sibling.time);
  }
  if (is_cache()) {
    const uint64_t latest = std::max(current.object.LatestTime(), FloorAt(key.position));
    sibling.time = TimeAbove(latest, view.true_ms(), true);
  }
  const bool notes_removal = current.object.elements && NotesRemovals(key.db);
  if (notes_removal) sibling.time = LaterThan(current.object.LatestTime(), sibling.time);
  latest_taken_ = std::max(latest_taken_, sibling.time);
  sibling.operation = version.operation;
  sibling.expires_at_ms = version.expires_at_ms;
  sibling.kind = version.kind;
  sibling.attempt = version.attempt;
  sibling.replaces = std::move(version.replaces);
  sibling.bytes = std::move(version.bytes);
  KeepCuts(version.cuts, &sibling);
  if (KeepsOriginsOver(current.object)) {
    KeepCuts(CutsOf(current.object, version.context), &sibling);
    sibling.stands_apart = !version.plain;
  }

  Minted minted;
  minted.was_damaged = !loaded;
  minted.fresh = !IsAlive(current.object, view);
  if (minted.fresh) minted.expired_at_ms = ExpiredAt(current.object, view);
  const size_t bytes_before = BytesOf(current);
  Object next = std::move(current.object);
  const size_t siblings_before = CountVersions(next);
  const bool puts_value = version.kind == Kind::kValue;
  ElementTombstones tombstones;
  if (notes_removal && version.kind == Kind::kTombstone) tombstones = {next, self_, sibling.time};
  Dot next_dot{sibling.dot.actor, sibling.dot.counter + 1};
  if (version.plain) {
    // A plain write covers all siblings here, so its delta is the whole new object.
    if (!TryPutInto(&next, version.context, std::move(sibling))) return LostPage();
    minted.delta = std::move(next);
    if (PastBounds(minted.delta, bytes_before)) {
      return Error(ErrorCode::kTooMany, "the value is past object-max-bytes");
    }
    if (!tombstones.empty()) tombstones.MoveInto(&minted.delta, &next_dot);
    minted.sequence =
        Store(key, minted.delta, VersionHash(key.position, minted.delta), mark, current);
    return minted;
  }
  if (!TryPutInto(&next, version.context, std::move(sibling))) return LostPage();
  const bool spreads_all = NeedsShorterContext(next, version.operation, version.context);
  minted.delta = spreads_all ? next : DeltaOf(version.context, *next.Find(version.operation));
  EmptyDead(&next, view);
  const std::string_view refusal = RefusalOfSiblings(
      {siblings_before, bytes_before}, {CountVersions(next), ByteSize(next)}, limits_.siblings_max);
  if (puts_value && !refusal.empty()) {
    // The code stands for the line's first word.
    return Error(ErrorCode::kTooMany, std::string(refusal.substr(refusal.find(' ') + 1)));
  }
  if (PastBounds(next, bytes_before)) {
    return Error(ErrorCode::kTooMany, "the siblings are past object-max-bytes: merge them first");
  }
  if (!tombstones.empty()) tombstones.MoveInto(&next, &next_dot, &minted.delta);
  if (next.siblings.size() > 1) ++counters_->siblings_created;
  minted.sequence = Store(key, next, VersionHash(key.position, next), mark, current);
  return minted;
}

Result<Minted> Replica::MintKept(const KeyRef& key, std::span<const NodeId> nodes,
                                 NewVersion&& version, const View& view) {
  if (version.plain) {
    StoredVersion kept;
    if (auto done = LoadKept(key, nodes, &kept); !done) return std::unexpected(done.error());
    Unreplaced::AllOf(kept.object, CutsOver(kept.object)).AddTo(&version);
  }
  return Mint(key, std::move(version), view);
}

uint64_t Replica::TimeAbove(uint64_t covered, int64_t wall_ms, bool is_plain) {
  uint64_t time = LaterThan(covered, clock_->Tick(wall_ms));
  if (is_cache() && IsTimeOfPlainWrite(time) != is_plain)
    time = LaterThan(time, clock_->Tick(wall_ms));
  latest_taken_ = std::max(latest_taken_, time);
  return time;
}

VersionHead Replica::Before(const KeyRef& key, StoredVersion* current) {
  if (key.hint_for == 0) return *current;
  // `current` is the merge of all copies that this node keeps of the key.
  StoredVersion kept;
  (void)Load(key, &kept, {.all = true});
  current->mark = std::max(current->mark, kept.mark);
  return kept;
}

[[gnu::noinline]] uint64_t Replica::Rewrite(const KeyRef& key, StoredVersion&& current,
                                            const View& view) {
  const VersionHead before = Before(key, &current);
  EmptyDead(&current.object, view);
  return Store(key, current.object, VersionHash(key.position, current.object), current.mark,
               before);
}

Object Replica::Succeed(const KeyRef& key, StoredVersion* current, Overwriting&& by,
                        int64_t wall_ms) {
  Object& old = current->object;
  Succession write{NextDot(old, old.context, wall_ms, &current->mark), by.time, by.operation,
                   KeepsOrigins()};
  const bool deletes = by.versions.empty();
  Object next = SuccessorOf(&old, std::move(by.versions), &write);
  if (deletes && old.elements && NotesRemovals(key.db))
    ElementTombstones(old, self_, by.time).MoveInto(&next, &write.dot);
  return next;
}

[[gnu::noinline]] Minted Replica::Overwrite(const KeyRef& key, StoredVersion&& current,
                                            Overwriting&& by, const View& view) {
  const VersionHead before = Before(key, &current);
  Minted minted;
  minted.fresh = !IsAlive(current.object, view);
  const Object& next = minted.delta = Succeed(key, &current, std::move(by), view.true_ms());
  if (!NeedsPieces(next)) {
    delta_.clear();
    EncodeObject(next, &delta_);
    minted.encoded = delta_;
  }
  minted.sequence =
      Store(key, next, VersionHash(key.position, next), current.mark, before, minted.encoded);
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

int64_t Replica::ExpiryClock(uint32_t db, int64_t wall_ms) const {
  const auto found = standing_ms_.find(db);
  return found == standing_ms_.end() ? wall_ms : std::min(wall_ms, found->second);
}

}  // namespace cartwheel
