// Object: all that a replica stores under a key. Its context has every write that the replica has
// seen for the key. Its siblings are the versions that no other known version has replaced. The
// merge is that of dotted version vector sets (Dynamo, section 4.4). It is the whole of
// replication: writes, read repair, hints, anti-entropy and transfer all merge an object into a
// copy.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/boxed.h"
#include "base/bytes.h"
#include "base/rope.h"
#include "base/status.h"
#include "storage/causal_context.h"
#include "storage/collection/elements.h"
#include "storage/counter/counter.h"
#include "storage/origin.h"
#include "storage/position.h"

namespace cartwheel {

class SpareElements;

enum class Kind : uint8_t { kValue = 0, kTombstone = 1 };

// Two times decide whether a version is live. One is the reader's wall clock, which stands still
// while an import fills the key's db. The other is the hybrid time of that db's last flush.
struct View {
  int64_t wall_ms = 0;
  uint64_t flushed_before = 0;  // 0: never
  int64_t stood_ms = 0;         // for how long wall_ms has stood still

  // For all but the question whether something has expired.
  int64_t true_ms() const { return wall_ms + stood_ms; }
  // While an import keeps expired keys, other clients must not see them.
  View ForClients() const { return {true_ms(), flushed_before}; }
};

// No sibling has a later hybrid time: the year 4200.
inline constexpr uint64_t kLatestTime = uint64_t{1} << 62;

// A sibling remembers at most this many operations that it replaced.
inline constexpr size_t kMostReplaced = 32;

// A retried operation, and the attempt whose sibling was replaced.
struct Replaced {
  uint64_t operation = 0;
  uint8_t attempt = 0;
  bool operator==(const Replaced&) const = default;
};

struct Sibling {
  Dot dot;
  uint64_t time = 0;          // hybrid logical clock: milliseconds << 16 | logical
  uint64_t operation = 0;     // one client write, however often it was retried; never 0 once minted
  int64_t expires_at_ms = 0;  // wall clock, 0: never
  Kind kind = Kind::kValue;
  // How many nodes were asked to mint the operation before this one, and did not answer. Each may
  // have minted it earlier. If two copies of a sibling differ here, the greater number wins.
  uint8_t attempt = 0;
  // If not 0, the length of a value whose bytes are the object's elements, and not in `bytes`
  // (storage/collection/chunks.h).
  uint32_t chunked_bytes = 0;
  Bytes bytes;
  // The retried siblings that this one replaced, directly or indirectly, the latest last. The
  // siblings of their earlier attempts count as replaced, too. The list is fixed with the dot.
  std::vector<Replaced> replaces = {};
  // The increments in this value, and from level 2 on those that it has replaced. Below that, it
  // is also set if a number got another expiry, or if the sibling ended together with one.
  Boxed<Counter> counter = {};
  // Set for a copy. Its counter then has cuts, and the origin's operation as its base.
  Boxed<Origin> origin = {};
  // A client has written the value beside others, with a context. So it takes none of their
  // increments, and no part of their values.
  bool stands_apart = false;

  size_t size() const { return chunked_bytes + bytes.size(); }
  // The base from which the number grew. A plain write is a base itself. Its operation names it,
  // because a retried write may have two dots.
  uint64_t base() const {
    if (counter) return counter->base;
    return origin ? origin->operation : operation;
  }
  // What is no copy is its own origin.
  Origin OwnOrigin() const { return origin ? *origin : Origin{base(), dot, time}; }
  bool is_orphan() const { return origin && origin->is_orphan; }
  bool has_cuts() const { return counter && counter->has_cuts; }
  // Whether it is a number under the rules of counters. Such a value is short.
  bool IsCounted() const { return counter && (!counter->has_cuts || counter->Counts()); }
  // The expiry that its record must outlast.
  int64_t EndMs() const { return is_orphan() && kind == Kind::kTombstone ? 0 : expires_at_ms; }
  // Whether the sibling is live on its own. Object::IsLive also considers the rest of its number.
  bool LiveAt(const View& view) const {
    return kind == Kind::kValue && (expires_at_ms == 0 || expires_at_ms > view.wall_ms) &&
           time >= view.flushed_before;
  }
  const Replaced* FindReplaced(uint64_t other) const {
    const auto found = std::find_if(replaces.begin(), replaces.end(),
                                    [other](const Replaced& r) { return r.operation == other; });
    return found == replaces.end() ? nullptr : &*found;
  }
  bool NewerThan(const Sibling& other) const {
    return time != other.time ? time > other.time : dot > other.dot;
  }
  bool operator==(const Sibling&) const = default;
};

// Whether both siblings build on one base, so that clients see one version.
inline bool AreOneVersion(const Sibling& a, const Sibling& b) {
  return (a.counter || b.counter || a.origin || b.origin) && a.base() == b.base();
}

struct Object {
  CausalContext context;
  // Newest first: by time, then by dot.
  absl::InlinedVector<Sibling, 1> siblings;
  // The elements of a hash, a set or another collection (storage/collection/), or a string's
  // chunks.
  Boxed<Elements> elements = {};

  Object() = default;
  Object(CausalContext seen, absl::InlinedVector<Sibling, 1> versions, Boxed<Elements> parts = {});
  Object(const Object&);
  Object(Object&&) noexcept = default;
  Object& operator=(const Object&);
  Object& operator=(Object&&) noexcept;
  ~Object() = default;

  // The sibling of an operation, the newest of its twins, or nullptr.
  const Sibling* Find(uint64_t operation) const;
  // Whether a sibling replaces that operation.
  bool Replaces(uint64_t operation) const;
  // When the sibling expires, 0: never. Siblings of one version expire together, at the latest
  // time. A PERSIST beats that, except in a counter: there an INCR may have missed the EXPIRE.
  int64_t ExpiryOf(const Sibling& sibling) const;
  bool IsLive(const Sibling& sibling, const View& view) const;
  // The hybrid time of the latest version, also of a removed one; 0 if the object is empty.
  uint64_t LatestTime() const;
  // The live sibling with the latest origin, or nullptr. Only after UniteSiblings does a number
  // have all its increments (storage/shown.h).
  const Sibling* Newest(const View& view) const;
  bool operator==(const Object&) const = default;
};

inline bool IsChunked(const Object& object) {
  return !object.siblings.empty() && object.siblings.front().chunked_bytes != 0;
}
// Whether it has elements that are no chunks.
inline bool HasCollection(const Object& object) { return object.elements && !IsChunked(object); }

// Whether the object holds more than tombstones. Expired and flushed values count. Elements
// without their root do not.
bool HoldsValue(const Object& object);
// Whether a delta does more than remove. The root of its elements may be at the receiver.
bool AddsData(const Object& delta);
// Whether nothing is left, not even a tombstone. This happens if each side of a network partition
// removes the elements that the other kept. Only a tombstone lets the replicas forget the key.
inline bool LacksTombstone(const Object& object) {
  return object.siblings.empty() && !HoldsValue(object) && !object.context.empty();
}

// Joins the contexts. A sibling survives if both sides have it, or if the side that lacks it has
// not seen its dot. One exception: an unseen sibling goes if a new sibling of the other side
// replaced a later attempt of its operation. A copy that survives its origin's replacement becomes
// an orphan (storage/orphans.h). The merge is commutative and idempotent. It is
// associative except for retried operations, which still converge.
void MergeInto(Object* mine, Object&& theirs);
inline void MergeInto(Object* mine, const Object& theirs) { MergeInto(mine, Object(theirs)); }

// The same where a collection may have pages. Returns false if one is lost. `mine` is then
// unusable.
[[nodiscard]] inline bool TryMergeInto(Object* mine, Object&& theirs) {
  if (mine->elements || theirs.elements) {
    return RunInterruptible([&] { MergeInto(mine, std::move(theirs)); });
  }
  MergeInto(mine, std::move(theirs));
  return true;
}

// Twins are siblings of one operation, minted by two nodes. Clients see them as one, so this keeps
// only the newest twin. Never store the result: only a write that was minted over a version may
// replace it. Otherwise two writes that met each other's twins would both be lost.
void UniteTwins(Object* object);
// Adds the dots of the twins of covered siblings. A write must replace all twins together.
void CoverTwins(const Object& object, CausalContext* context);

// Adds one operation to a sibling's `replaces`.
void NoteReplaced(const Replaced& replaced, std::vector<Replaced>* replaces);
// Adds the operations that a version must remember if it replaces `old`.
void NoteReplacing(const Sibling& old, std::vector<Replaced>* replaces);
// The operations that a version must remember if it replaces the whole object.
std::vector<Replaced> ReplacedWith(const Object& object);

// Applies a write. Drops the siblings and elements that `given` covers, and joins `given` and the
// dot. Adds `sibling`, whose dot is new, and notes in it which operations it replaces.
void PutInto(Object* object, const CausalContext& given, Sibling sibling);

// The delta of a write, for the other replicas: just the given context, the dot and the new
// sibling.
Object DeltaOf(const CausalContext& given, Sibling sibling);

// Turns expired and flushed siblings into tombstones without bytes. Returns whether there were any.
// The dots stay. So does the hash, except for a flushed number. An emptied number keeps its counter
// and its expiry (storage/shown.h).
bool DropDeadBytes(Object* object, const View& view);

// A copy without any value bytes, for listings. Only counters with cuts keep their parts.
Object WithoutBytes(const Object& object);

// 64 bits over the position, the context, the siblings' dots, attempts and orphans' marks, and a
// collection's hash. It also covers which numbers have ended without an expiry that shows it. Equal
// versions have equal hashes. Never 0, which stands for "nothing there". Merkle leaves add it up,
// and "same" answers compare it.
uint64_t VersionHash(const Position& position, const Object& object);

// The rough size in memory and on the wire. Bounds use it.
size_t ByteSize(const Object& object);

// Grammar (varint, fixed64, bytes as in base/coding.h):
//   context := count { node:fixed64 birth:fixed64 counter:varint }   counter 0: only in the cloud
//              count { actor:varint first:varint more:varint }       actor: index into the first
//              list; more: the run's last dot - first
//   object  := context count { actor:varint counter:varint time:fixed64 operation:fixed64
//                              expires_at_ms:varint kind:byte
//                              [length:byte counter when kind & 64] [origin when kind & 32] bytes
//                              [attempt:byte when kind & 2] [replaces when kind & 4]
//                              [counter when kind & 8] }
//              [elements] (storage/collection/elements.h)
//              kind & 16 exists from level 1 on: `bytes` is then only the length of a chunked value
//              The flags from 32 on exist from level 2 on, and never beside 8. 128: it stands
//              apart.
//              `length` is that of the counter, or 0 if that is above 255.
//   origin := flags:byte actor:varint counter:varint time:fixed64
//             [operation:fixed64 unless kind & 64]    flags & 1: from nothing; flags & 2: an
//             orphan; flags & 4, from level 5 on: voted
//   replaces := count { operation:fixed64 attempt:byte }   of which no attempt is 0
//   counter := base:fixed64 count { actor:varint [node:fixed64 birth:fixed64] first:varint
//                                   more:varint whole:signed fraction:signed [cut when kind & 64] }
//              The context may have forgotten a part's actor. Then `actor` is the length of the
//              first list, and the actor itself follows. `more` is 0 where CounterPart::latest is,
//              else latest - first + 1. The sum is whole + fraction / 10^17.
//   cut := form:byte [distance:varint whole:signed fraction:signed when form & 2]
//              form & 1: the part is cut whole; form & 2: at a rank that is `distance` lower;
//              form & 4: it is a total
//   signed := a varint with the sign in its lowest bit
// Decoders accept only the encoders' form: sorted, nothing twice, every sibling's dot within the
// context. They return kInvalid for all else. They never allocate much more than their input.
void EncodeContext(const CausalContext& context, std::string* out);
Result<CausalContext> DecodeContext(std::string_view bytes);
void EncodeObject(const Object& object, std::string* out);
void EncodeObject(const Object& object, Rope* out);
// Appends a varint length, and the object without its elements.
void PutWithoutElements(const Object& object, std::string* out);
Result<Object> DecodeObject(std::string_view bytes);
// Decodes into an existing object. For malformed bytes, returns false and leaves it unspecified.
// If `source` contains the bytes, large values share it.
bool DecodeObject(std::string_view bytes, Object* object, const Bytes& source = {});
// For the object of an intact record: does not look at the single elements of a collection.
bool DecodeIntactObject(std::string_view bytes, Object* object, const Bytes& source = {},
                        SpareElements* spares = nullptr);
// For an object that was encoded without its elements.
bool DecodeHead(std::string_view bytes, Object* object);
// Whether `next` replaces all of an intact encoded object, and shares no sibling with it. Their
// merge is then just `next`. Costs far less than decoding. For rare forms it always returns false.
bool Supersedes(const Object& next, std::string_view bytes);
//   replaced := [0 counter] [replaces]      the counter has cuts, and exists from level 2 on
// `seen` has the increments that a write replaces. Without either, the bytes are empty.
void EncodeReplaces(const std::vector<Replaced>& replaces, const Boxed<Counter>& seen,
                    std::string* out);
bool DecodeReplaces(std::string_view bytes, std::vector<Replaced>* replaces, Boxed<Counter>* seen);

}  // namespace cartwheel
