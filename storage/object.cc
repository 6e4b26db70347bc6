#include "storage/object.h"

#include <absl/container/fixed_array.h>

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "storage/collection/chunks.h"
#include "storage/collection/merge.h"
#include "storage/orphans.h"

namespace cartwheel {
namespace {

using Siblings = absl::InlinedVector<Sibling, 1>;

bool IsNewer(const Sibling& a, const Sibling& b) { return a.NewerThan(b); }

const Sibling* Find(const Siblings& siblings, const Dot& dot) {
  for (const Sibling& sibling : siblings) {
    if (sibling.dot == dot) return &sibling;
  }
  return nullptr;
}

Sibling* Find(Siblings& siblings, const Dot& dot) {
  return const_cast<Sibling*>(Find(std::as_const(siblings), dot));
}

size_t PartsIn(const Sibling& sibling) {
  return sibling.counter ? sibling.counter->parts.size() : 0;
}

// Two copies of a sibling differ only if one replica has already dropped the bytes of a dead one. A
// dead sibling stays dead, and a listing's copy without bytes never wins.
bool IsBetterCopy(const Sibling& candidate, const Sibling& than) {
  if (candidate.kind != than.kind) return candidate.kind == Kind::kTombstone;
  return candidate.bytes.size() > than.bytes.size();
}

// Whether `sibling` takes (drops) `twin`. A sibling that replaced an attempt also takes the earlier
// attempts. Whatever the clocks say, they were minted earlier, as was all that they replaced. A
// twin has the same attempt if an earlier minter's late answer was used after all. Then the clocks
// decide. A later attempt stays: it may have been minted over writes that `sibling` does not know.
bool Takes(const Sibling& sibling, const Sibling& twin) {
  const Replaced* replaced = sibling.FindReplaced(twin.operation);
  if (replaced == nullptr || twin.FindReplaced(sibling.operation) != nullptr) return false;
  return twin.attempt < replaced->attempt ||
         (twin.attempt == replaced->attempt && sibling.NewerThan(twin));
}

bool Carries(const Siblings& siblings) {
  return std::any_of(siblings.begin(), siblings.end(),
                     [](const Sibling& sibling) { return !sibling.replaces.empty(); });
}

// Returns the siblings of `of` that a sibling of `by` drops. Each of the two must be new to the
// other side.
std::vector<Dot> TwinsIn(const Object& of, const Object& by) {
  std::vector<Dot> twins;
  for (const Sibling& twin : of.siblings) {
    if (by.context.Contains(twin.dot)) continue;
    const bool taken = std::any_of(by.siblings.begin(), by.siblings.end(), [&](const Sibling& s) {
      return !of.context.Contains(s.dot) && Takes(s, twin);
    });
    if (taken) twins.push_back(twin.dot);
  }
  return twins;
}

void Drop(const std::vector<Dot>& dots, Siblings* siblings) {
  const auto dropped = std::remove_if(siblings->begin(), siblings->end(), [&](const Sibling& s) {
    return std::find(dots.begin(), dots.end(), s.dot) != dots.end();
  });
  siblings->erase(dropped, siblings->end());
}

// Drops the twins of the writes that the other side's siblings have replaced. `mine` must hold only
// its survivors. Some sibling always stays: if all take each other in a circle, none is dropped.
void DropTwins(Object* mine, Object* theirs) {
  if (!Carries(mine->siblings) && !Carries(theirs->siblings)) return;
  const std::vector<Dot> in_mine = TwinsIn(*mine, *theirs);
  const std::vector<Dot> in_theirs = TwinsIn(*theirs, *mine);
  const auto coming =
      std::count_if(theirs->siblings.begin(), theirs->siblings.end(),
                    [&](const Sibling& sibling) { return !mine->context.Contains(sibling.dot); });
  const size_t all = mine->siblings.size() + static_cast<size_t>(coming);
  if (in_mine.size() + in_theirs.size() == all) return;
  Drop(in_mine, &mine->siblings);
  Drop(in_theirs, &theirs->siblings);
}

// Of two copies of a sibling, one may have added up its parts. The parts themselves win. One may
// also have been marked as it ended together with others (DropDeadBytes).
void TakeCounter(Sibling* copy, Sibling* own) {
  if (own->origin && (!copy->has_cuts() || copy->base() != own->base())) return;
  if (!own->counter || PartsIn(*copy) > PartsIn(*own)) own->counter = std::move(copy->counter);
  if (copy->origin && !own->origin && own->has_cuts()) own->origin = own->OwnOrigin();
}

// Narrows `winner` to its surviving siblings. If its context covers the other's, that is the whole
// merge. The other then has no survivor that `winner` lacks, so no sibling moves.
void MergeCovered(Object* winner, Object* covered) {
  Siblings& siblings = winner->siblings;
  for (size_t i = 0; i < siblings.size();) {
    if (!covered->context.Contains(siblings[i].dot)) {
      ++i;
      continue;
    }
    Sibling* copy = Find(covered->siblings, siblings[i].dot);
    if (copy == nullptr) {
      siblings.erase(siblings.begin() + static_cast<ptrdiff_t>(i));
      continue;
    }
    siblings[i].attempt = std::max(siblings[i].attempt, copy->attempt);
    if (IsBetterCopy(*copy, siblings[i])) {
      siblings[i].kind = copy->kind;
      siblings[i].bytes = copy->bytes;
    }
    if (copy->counter) TakeCounter(copy, &siblings[i]);
    ++i;
  }
}

// A number was emptied because another of its siblings had expired, and that sibling has been
// replaced. A replica that still holds the value cannot find this out by its clock.
bool EndedWithoutExpiry(const Object& object, const Sibling& sibling) {
  const bool was_value =
      sibling.origin ? !sibling.is_orphan() : sibling.counter && !sibling.has_cuts();
  return sibling.kind == Kind::kTombstone && was_value && object.ExpiryOf(sibling) == 0;
}

// MergeInto, for objects without elements, and without regard to origins.
void MergeSiblings(Object* mine, Object* theirs) {
  if (theirs->context.Covers(mine->context)) {
    MergeCovered(theirs, mine);
    *mine = std::move(*theirs);
    return;
  }
  MergeCovered(mine, theirs);
  DropTwins(mine, theirs);
  const size_t before = mine->siblings.size();
  for (Sibling& sibling : theirs->siblings) {
    if (!mine->context.Contains(sibling.dot)) mine->siblings.push_back(std::move(sibling));
  }
  mine->context.Join(theirs->context);
  if (mine->siblings.size() == before) return;
  std::sort(mine->siblings.begin(), mine->siblings.end(), IsNewer);
}

}  // namespace

Object::Object(CausalContext seen, Siblings versions, Boxed<Elements> parts)
    : context(std::move(seen)), siblings(std::move(versions)), elements(std::move(parts)) {}
Object::Object(const Object&) = default;
Object& Object::operator=(const Object&) = default;
Object& Object::operator=(Object&&) noexcept = default;

const Sibling* Object::Find(uint64_t operation) const {
  for (const Sibling& sibling : siblings) {
    if (sibling.operation == operation) return &sibling;
  }
  return nullptr;
}

bool Object::Replaces(uint64_t operation) const {
  return std::any_of(siblings.begin(), siblings.end(), [operation](const Sibling& s) {
    return s.FindReplaced(operation) != nullptr;
  });
}

int64_t Object::ExpiryOf(const Sibling& sibling) const {
  int64_t expires_at_ms = sibling.expires_at_ms;
  if (siblings.size() == 1) return expires_at_ms;
  bool persists = false;
  bool is_counted = false;
  for (const Sibling& other : siblings) {
    if (!AreOneVersion(sibling, other)) continue;
    expires_at_ms = std::max(expires_at_ms, other.expires_at_ms);
    persists = persists || (other.origin && other.kind == Kind::kValue && other.expires_at_ms == 0);
    is_counted = is_counted || other.IsCounted();
  }
  return persists && !is_counted ? 0 : expires_at_ms;
}

bool Object::IsLive(const Sibling& sibling, const View& view) const {
  if (siblings.size() == 1) return sibling.LiveAt(view);
  if (sibling.kind != Kind::kValue || sibling.time < view.flushed_before) return false;
  const int64_t expires_at_ms = ExpiryOf(sibling);
  return expires_at_ms == 0 || expires_at_ms > view.wall_ms;
}

uint64_t Object::LatestTime() const {
  const uint64_t time = siblings.empty() ? 0 : siblings.front().time;
  return elements ? std::max(time, elements->latest()) : time;
}

bool HoldsValue(const Object& object) {
  return (object.elements && object.elements->HasValue()) ||
         std::any_of(object.siblings.begin(), object.siblings.end(),
                     [](const Sibling& sibling) { return sibling.kind == Kind::kValue; });
}

bool AddsData(const Object& delta) {
  return (delta.elements && delta.elements->HasEntries()) || HoldsValue(delta);
}

const Sibling* Object::Newest(const View& view) const {
  const Sibling* best = nullptr;
  for (const Sibling& sibling : siblings) {
    if (best != nullptr && sibling.OwnOrigin().Rank() <= best->OwnOrigin().Rank()) continue;
    if (IsLive(sibling, view)) best = &sibling;
  }
  if (siblings.size() == 1 || best == nullptr || !best->is_orphan()) return best;
  // Its increments may have ended with the version that has taken them.
  return SharedPartsOf(*this, view).Counts() ? best : nullptr;
}

void MergeInto(Object* mine, Object&& theirs) {
  if (IsChunked(*mine) || IsChunked(theirs)) return MergeChunked(mine, std::move(theirs));
  if (mine->elements || theirs.elements) return MergeCollections(mine, std::move(theirs));
  const bool has_copies = HasCopies(*mine) || HasCopies(theirs);
  if (has_copies) MarkOrphans(mine, &theirs);
  MergeSiblings(mine, &theirs);
  if (has_copies) EmptyOrphans(mine);
}

void UniteTwins(Object* object) {
  Siblings& siblings = object->siblings;
  for (size_t i = 0; i + 1 < siblings.size(); ++i) {
    const auto twins = std::remove_if(
        siblings.begin() + static_cast<ptrdiff_t>(i) + 1, siblings.end(),
        [&](const Sibling& s) { return s.operation != 0 && s.operation == siblings[i].operation; });
    siblings.erase(twins, siblings.end());
  }
}

void CoverTwins(const Object& object, CausalContext* context) {
  if (object.siblings.size() < 2) return;
  std::vector<Dot> twins;
  for (const Sibling& twin : object.siblings) {
    if (twin.operation == 0 || context->Contains(twin.dot)) continue;
    const bool covered =
        std::any_of(object.siblings.begin(), object.siblings.end(), [&](const Sibling& sibling) {
          return sibling.operation == twin.operation && context->Contains(sibling.dot);
        });
    if (covered) twins.push_back(twin.dot);
  }
  for (const Dot& dot : twins) context->Add(dot);
}

void NoteReplaced(const Replaced& replaced, std::vector<Replaced>* replaces) {
  for (Replaced& known : *replaces) {
    if (known.operation != replaced.operation) continue;
    known.attempt = std::max(known.attempt, replaced.attempt);
    return;
  }
  if (replaces->size() == kMostReplaced) replaces->erase(replaces->begin());
  replaces->push_back(replaced);
}

void NoteReplacing(const Sibling& old, std::vector<Replaced>* replaces) {
  for (const Replaced& replaced : old.replaces) NoteReplaced(replaced, replaces);
  if (old.attempt != 0) NoteReplaced({old.operation, old.attempt}, replaces);
}

std::vector<Replaced> ReplacedWith(const Object& object) {
  std::vector<Replaced> replaces;
  for (const Sibling& old : object.siblings) NoteReplacing(old, &replaces);
  return replaces;
}

void PutInto(Object* object, const CausalContext& given, Sibling sibling) {
  Siblings& siblings = object->siblings;
  if (IsChunked(*object)) {
    if (!given.Contains(siblings.front().dot)) Unchunk(object);
    object->elements = {};
  }
  const auto dropped =
      std::remove_if(siblings.begin(), siblings.end(), [&given, &sibling](const Sibling& old) {
        if (!given.Contains(old.dot)) return false;
        NoteReplacing(old, &sibling.replaces);
        return true;
      });
  siblings.erase(dropped, siblings.end());
  if (!siblings.empty()) MarkOrphans(given, object);
  if (object->elements) {
    // This same event ends the covered elements.
    Object ended(given, siblings);
    ended.context.Add(sibling.dot);
    MergeInto(object, std::move(ended));
  }
  object->context.Join(given);
  object->context.Add(sibling.dot);
  const bool alone = siblings.empty();
  siblings.push_back(std::move(sibling));
  if (alone) return;
  std::sort(siblings.begin(), siblings.end(), IsNewer);
  EmptyOrphans(object);
}

Object DeltaOf(const CausalContext& given, Sibling sibling) {
  Object delta;
  delta.context = given;
  delta.context.Add(sibling.dot);
  delta.siblings.push_back(std::move(sibling));
  return delta;
}

bool DropDeadBytes(Object* object, const View& view) {
  bool dropped = false;
  // Emptying one sibling of a version may change the expiry of the others.
  absl::InlinedVector<Sibling*, 2> dead;
  for (Sibling& sibling : object->siblings) {
    if (!object->IsLive(sibling, view)) dead.push_back(&sibling);
  }
  for (Sibling* const one : dead) {
    Sibling& sibling = *one;
    dropped = dropped || sibling.kind != Kind::kTombstone || !sibling.bytes.empty();
    // A plain write that ends with its copies must be known as one of them.
    if (!sibling.origin && sibling.LiveAt(view)) {
      if (!sibling.counter) sibling.counter = Counter{.base = sibling.operation};
      if (sibling.has_cuts()) sibling.origin = sibling.OwnOrigin();
    }
    // A node whose clock is behind must not show the emptied value as a live one.
    sibling.kind = Kind::kTombstone;
    sibling.bytes.clear();
    if (std::exchange(sibling.chunked_bytes, 0) != 0) object->elements = {};
  }
  return dropped;
}

Object WithoutBytes(const Object& object) {
  Object copy;
  copy.context = object.context;
  copy.siblings.reserve(object.siblings.size());
  for (const Sibling& sibling : object.siblings) {
    copy.siblings.push_back({sibling.dot, sibling.time, sibling.operation, sibling.expires_at_ms,
                             sibling.kind, sibling.attempt, 0, Bytes(), sibling.replaces,
                             sibling.counter, sibling.origin, sibling.stands_apart});
    if (sibling.counter && !sibling.has_cuts())
      copy.siblings.back().counter = Counter{.base = sibling.counter->base};
  }
  return copy;
}

[[gnu::noinline]] uint64_t VersionHash(const Position& position, const Object& object) {
  // The stack has room for one actor and a few siblings, the common object.
  absl::FixedArray<uint64_t, 48> words(6 + 4 * object.context.size() + 8 * object.siblings.size());
  uint64_t* end = words.data();
  const auto add = [&end](auto... numbers) { ((*end++ = numbers), ...); };
  const auto append = [&add](const Actor& actor, uint64_t counter) {
    add(actor.node, actor.birth, counter);
  };
  add(position.slot, position.high, position.low, object.context.vector().size(),
      object.context.cloud().size());
  for (const auto& entry : object.context.vector()) append(entry.actor, entry.counter);
  for (const DotRun& run : object.context.cloud()) {
    append(run.actor, run.first);
    add(run.last);
  }
  for (const Sibling& sibling : object.siblings) append(sibling.dot.actor, sibling.dot.counter);
  for (const Sibling& sibling : object.siblings) {
    if (sibling.is_orphan()) add(sibling.operation);
    if (EndedWithoutExpiry(object, sibling)) append(sibling.dot.actor, sibling.dot.counter);
    if (sibling.attempt != 0) add(sibling.operation, sibling.attempt);
  }
  if (HasCollection(object)) add(object.elements->Hash());
  const uint64_t hash =
      Hash64({reinterpret_cast<const char*>(words.data()), reinterpret_cast<const char*>(end)});
  return hash == 0 ? 1 : hash;
}

[[gnu::flatten, gnu::noinline]] size_t ByteSize(const Object& object) {
  // Fixed, so that a plain value has the same size in the offers and bounds of each release.
  constexpr size_t kObjectBytes = 192;
  constexpr size_t kSiblingBytes = 120;
  size_t size = kObjectBytes + object.context.size() * sizeof(Dot);
  for (const Sibling& sibling : object.siblings) {
    size += kSiblingBytes + sibling.bytes.size();
    if (sibling.counter) size += sizeof(Counter) + PartsIn(sibling) * sizeof(CounterPart);
    if (sibling.origin) size += sizeof(Origin);
  }
  if (object.elements) size += object.elements->ByteSize();
  return size;
}

}  // namespace cartwheel
