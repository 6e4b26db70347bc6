// Element: the data under one name in a collection, and its encoding. Its entries correspond to the
// siblings of a string: they are the versions that no other known version has replaced.
#pragma once

#include <absl/container/inlined_vector.h>

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/boxed.h"
#include "storage/causal_context.h"
#include "storage/collection/element_table.h"
#include "storage/counter/counter.h"

namespace cartwheel {

// Each kind of element has its own order. A key has two kinds if clients used it for two types on
// two sides of a network partition.
enum class ElementKind : uint8_t {
  kExpiry = 0,  // the expiry of the key: one element without a name
  kHash = 1,
  kSet = 2,
  kSortedSet = 3,
  kList = 4,
  kStream = 5,
  kChunk = 6,  // of a string (storage/collection/chunks.h)
  kJson = 7,
  kBloom = 8,
};
inline constexpr auto kLastElementKind = ElementKind::kBloom;

// Whether the elements of this kind are a key's value, which TYPE names.
constexpr bool IsCollectionKind(ElementKind kind) {
  return kind != ElementKind::kExpiry && kind != ElementKind::kChunk && kind <= kLastElementKind;
}

// A key of such a kind exists only while it has its root, the element with the first identifier.
constexpr bool IsRooted(ElementKind kind) { return kind >= ElementKind::kJson; }
inline constexpr std::string_view kRootName{"\0\0\0\0\0\0\0\0", sizeof(uint64_t)};

// Four chunks fill a block. Zeros fill up the last one of a string.
inline constexpr size_t kChunkBytes = 992;

// When an element entered its collection: the hybrid time and the dot's counter of that event.
struct Insertion {
  uint64_t time = 0;
  uint64_t counter = 0;  // 0: none

  auto operator<=>(const Insertion&) const = default;
};

struct Entry {
  static constexpr uint64_t kFromNothing = 1;
  static constexpr int64_t kRemoved = -1;

  Dot dot;
  uint64_t time = 0;  // hybrid logical clock: later than all that the entry replaced
  // The key's expiry when the entry was written, 0: never. It applies if a concurrent DEL has
  // removed the key's own expiry.
  int64_t expires_at_ms = 0;
  std::string_view value = {};  // a view: the entry does not own the bytes
  Boxed<Counter> counter = {};
  // Set if the entry has overwritten a field of a hash, which keeps its place in the order.
  Insertion inserted = {};
  // When this version of a hash's field ends, 0: never (storage/collection/deadlines.h).
  // A tombstone has kRemoved (storage/collection/removal.h).
  int64_t deadline_ms = 0;
  // The hybrid time of its origin, if the entry has only changed a field's deadline. From level 2
  // on, increments set it too. A number that has begun from nothing has kFromNothing.
  uint64_t written = 0;

  bool is_tombstone() const { return deadline_ms == kRemoved; }
  Insertion Inserted() const {
    return inserted.counter != 0 ? inserted : Insertion{time, dot.counter};
  }
  uint64_t Written() const { return written != 0 ? written : time; }
  // The base from which a number grew (storage/counter/counter.h). Only programs write elements,
  // and no program runs twice. So a dot can name the base, as an operation does for a string.
  uint64_t base() const;
  bool NewerThan(const Entry& other) const {
    return time != other.time ? time > other.time : dot > other.dot;
  }
  bool operator==(const Entry&) const = default;
};

struct Element {
  absl::InlinedVector<Entry, 1> entries;  // newest first
  // These dots are dead here, although the object's context lacks them.
  CausalContext cover;

  bool empty() const { return entries.empty() && cover.empty(); }
  // The newest entry that is no tombstone, or nullptr.
  const Entry* NewestValue() const {
    for (const Entry& entry : entries) {
      if (!entry.is_tombstone()) return &entry;
    }
    return nullptr;
  }
  // Whether it has nothing but a cover or tombstones. Programs do not see such an element.
  bool IsBare() const { return NewestValue() == nullptr; }
  const Entry* Find(const Dot& dot) const;
  // The earliest insertion of its entries.
  Insertion Inserted() const;
  bool operator==(const Element&) const = default;
};

// The actors of a collection, by the numbers that stand for them in its bytes.
class ActorIndex {
 public:
  size_t size() const { return actors_.size(); }
  const Actor& operator[](size_t index) const { return actors_[index]; }
  // Returns the number of an actor. Adds the actor if it is new.
  size_t Note(const Actor& actor);
  // Forgets the actors from that number on.
  void Shorten(size_t size) { actors_.resize(size); }
  size_t Allocated() const;

  void Encode(Writer* out) const;
  bool Decode(Reader* reader);
  bool operator==(const ActorIndex&) const = default;

 private:
  absl::InlinedVector<Actor, 1> actors_;
};

// Sorts by the name's hash, or by an identifier of 8 bytes or more. The key is a view of the name.
ElementKey KeyOf(ElementKind kind, std::string_view name);
bool IsNameOf(ElementKind kind, std::string_view name);
bool IsKeyOf(ElementKind kind, const ElementKey& key);
double ScoreOf(std::string_view value);
// The number 0 as a field's value, or as a score.
std::string_view ZeroOf(ElementKind kind);
// Scores are doubles of 8 bytes, and no NaN. Members of sets have no value.
bool IsValueOf(ElementKind kind, std::string_view value);
// The same for a whole entry. Only fields of hashes have deadlines.
bool IsEntryOf(ElementKind kind, const Entry& entry);
// A chunk's order is its number. It has one entry, with nothing but the bytes.
bool IsChunk(const ElementKey& key, const Element& element);
// Room for a name. The places of lists and most names of streams need no allocation.
struct NameRoom {
  std::array<char, 48> usual = {};
  std::string large;
};
// Returns a view of the key, or of `room`.
std::string_view NameOf(ElementKind kind, const ElementKey& key, NameRoom* room);

// The element's share of the collection's sum. Dots identify the entries, so their values are not
// hashed, except those of chunks. Indices of actors play no part.
uint64_t ElementHash(ElementKind kind, const ElementKey& key, const Element& element);
uint64_t ContextHash(const CausalContext& context, uint64_t seed);

// Grammar:
//   element := count:varint { entry } [runs when count & 1]       count: twice that of the entries
//   entry := flags:byte actor:varint counter:varint time:fixed64
//            [expires_at_ms:varint when flags & 1] [counter when flags & 2]
//            [age:varint counter:varint when flags & 4] [deadline_ms:varint when flags & 8]
//            [age:varint when flags & 16] value
//            From level 2 on: with flags & 32 the counter has cuts; flags & 64: it is from nothing
//            From level 3 on: flags & 128: it is a tombstone
//   runs := count:varint { actor:varint first:varint more:varint }
// An entry's counter is that of storage/object.h, with all actors in full.
// The flags from 4 on exist from level 1 on. An `age` counts back from `time`. The first gives
// Entry::inserted, and the second Entry::written.
void EncodeElement(const Element& element, ActorIndex* actors, std::string* out);
// Accepts only EncodeElement's form. The values are views of the bytes.
bool DecodeElement(std::string_view bytes, const ActorIndex& actors, Element* element);

// The bytes of an element with one entry, whose actor gets another number. Returns `bytes` if it
// has that number already, or else a view of `room`.
std::string_view WithActor(std::string_view bytes, size_t number, std::string* room);

// An element's bytes, and all that its collection keeps account of. So a change of a collection
// needs no decoded element.
struct ElementFacts {
  std::string_view data = {};      // empty: no element
  uint64_t hash = 0;               // ElementHash
  uint64_t earliest = UINT64_MAX;  // of the entries' times
  uint64_t latest = 0;
  int64_t deadline_ms = 0;  // as DeadlineOf
  bool is_bare = true;
  bool has_cover = false;
  bool expires = false;  // an entry has noted an expiry

  bool exists() const { return !data.empty(); }
  bool operator==(const ElementFacts&) const = default;
};
// `data` is the encoded element.
ElementFacts FactsOf(ElementKind kind, const ElementKey& key, const Element& element,
                     std::string_view data);
// The same from intact bytes, which may be empty. It decodes only unusual elements.
ElementFacts FactsOf(ElementKind kind, const ElementKey& key, std::string_view data,
                     const ActorIndex& actors);

// The usual element, read where it lies. It has one entry, and no cover.
struct LoneEntry {
  uint64_t time = 0;
  int64_t expires_at_ms = 0;
  Insertion inserted;  // as Entry::Inserted
  std::string_view value;
  bool is_tombstone = false;
};
// Returns false for any other element, and for bytes that end too early or too late.
bool ReadLoneEntry(std::string_view bytes, LoneEntry* entry);
// The score in the intact bytes of a member, if that is such an element and no tombstone.
std::optional<double> LoneScoreOf(std::string_view bytes);
// A quick test of an intact element's bytes.
bool MayHaveCounter(std::string_view bytes);

void EncodeRuns(const CausalContext& context, ActorIndex* actors, std::string* out);
bool DecodeRuns(Reader* reader, const ActorIndex& actors, CausalContext* context);

}  // namespace cartwheel
