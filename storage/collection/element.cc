#include "storage/collection/element.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <span>
#include <utility>

#include "base/allocated.h"
#include "base/check.h"
#include "base/hash.h"
#include "storage/collection/deadlines.h"
#include "storage/collection/value_start.h"
#include "storage/counter/counter_coding.h"
#include "storage/object.h"

namespace cartwheel {
namespace {

constexpr uint64_t kNameSeed = 0xe1;
constexpr uint64_t kDotSeed = 0xe2;
constexpr uint8_t kExpires = 1;
constexpr uint8_t kHasCounter = 2;
constexpr uint8_t kHasInsertion = 4;
constexpr uint8_t kHasDeadline = 8;
constexpr uint8_t kKeepsValue = 16;
constexpr uint8_t kHasCuts = 32;
constexpr uint8_t kBeganFromNothing = 64;
constexpr uint8_t kIsTombstone = 128;
constexpr size_t kActorBytes = 16;
constexpr size_t kLeastEntryBytes = 12;
constexpr size_t kLeastCoverRunBytes = 3;

template <size_t kWords>
uint64_t HashWords(const std::array<uint64_t, kWords>& words, uint64_t seed) {
  return Hash64({reinterpret_cast<const char*>(words.data()), sizeof(words)}, seed);
}

uint64_t DotHash(const Dot& dot) {
  return HashWords<3>({dot.actor.node, dot.actor.birth, dot.counter}, kDotSeed);
}

bool HasIdentifiers(ElementKind kind) {
  return kind == ElementKind::kList || kind == ElementKind::kStream || IsRooted(kind);
}

void PutRun(const DotRun& run, ActorIndex* actors, std::string* out) {
  PutVarint(out, actors->Note(run.actor));
  PutVarint(out, run.first);
  PutVarint(out, run.last - run.first);
}

[[gnu::noinline]] bool ReadNumber(Reader* reader, uint8_t flags, Entry* entry) {
  const bool has_cuts = (flags & kHasCuts) != 0;
  if ((flags & kBeganFromNothing) != 0) {
    if (!has_cuts || (flags & kKeepsValue) != 0) return false;
    entry->written = Entry::kFromNothing;
  }
  if ((flags & kIsTombstone) != 0) {
    if (!has_cuts || (flags & kHasDeadline) != 0) return false;
    entry->deadline_ms = Entry::kRemoved;
  }
  return (flags & kHasCounter) != 0 && ReadCounter(reader, {}, has_cuts, &entry->counter);
}

// The flags of an entry's counter and origin.
uint8_t NumberFlagsOf(const Entry& entry) {
  const uint8_t written = entry.written != 0 ? kKeepsValue : 0;
  if (!entry.counter) return written;
  if (!entry.counter->has_cuts) return kHasCounter | written;
  return kHasCounter | kHasCuts | (entry.is_tombstone() ? kIsTombstone : 0) |
         (entry.written == Entry::kFromNothing ? kBeganFromNothing : written);
}

bool ReadEntry(Reader* reader, const ActorIndex& actors, Entry* entry) {
  const uint8_t flags = reader->Byte();
  const uint64_t actor = reader->Varint();
  const uint64_t counter = reader->Varint();
  entry->time = reader->Fixed64();
  if (actor >= actors.size() || counter == 0 || counter > CausalContext::kMaxCounter ||
      entry->time > kLatestTime) {
    return false;
  }
  entry->dot = {actors[static_cast<size_t>(actor)], counter};
  if ((flags & kExpires) != 0) {
    entry->expires_at_ms = static_cast<int64_t>(reader->Varint());
    if (entry->expires_at_ms == 0) return false;
  }
  if ((flags & (kHasCounter | kHasCuts | kBeganFromNothing | kIsTombstone)) != 0 &&
      !ReadNumber(reader, flags, entry))
    return false;
  if ((flags & kHasInsertion) != 0) {
    entry->inserted.time = entry->time - reader->Varint();
    entry->inserted.counter = reader->Varint();
    if (entry->inserted.counter == 0) return false;
  }
  if ((flags & kHasDeadline) != 0) {
    entry->deadline_ms = static_cast<int64_t>(reader->Varint());
    if (entry->deadline_ms <= 0) return false;
  }
  if ((flags & kKeepsValue) != 0) {
    const uint64_t age = reader->Varint();
    if (age >= entry->time) return false;
    entry->written = entry->time - age;
    if (entry->written == Entry::kFromNothing && (flags & kHasCuts) != 0) return false;
  }
  entry->value = reader->Bytes();
  return reader->ok();
}

// A Reader for elements that DecodeElement has accepted, and that have eight bytes or more. It
// stays within its input, but only Value notices an end that has come too early. If a caller
// ignores a number, only the search for its end remains.
class LoneReader {
 public:
  LoneReader(std::string_view bytes, size_t at) : bytes_(bytes), at_(at) {}

  [[gnu::always_inline]] uint64_t SmallVarint() {
    if (at_ < bytes_.size() && static_cast<uint8_t>(bytes_[at_]) < 0x80) [[likely]]
      return static_cast<uint8_t>(bytes_[at_++]);
    return Varint();
  }
  [[gnu::always_inline]] uint64_t Varint() {
    uint64_t word = Peek();
    const uint64_t last_bytes = ~word & 0x8080808080808080;
    if (last_bytes == 0) [[unlikely]] {
      Reader reader(bytes_.substr(at_));
      word = reader.Varint();
      at_ = bytes_.size() - reader.rest().size();
      return word;
    }
    at_ += static_cast<size_t>(std::countr_zero(last_bytes)) / 8 + 1;
    word &= (last_bytes ^ (last_bytes - 1)) & 0x7f7f7f7f7f7f7f7f;
    word -= (word & 0xff00ff00ff00ff00) >> 1;
    word -= ((word & 0xffff0000ffff0000) >> 2) * 3;
    return word - (word >> 32 << 28) * 15;
  }
  [[gnu::always_inline]] uint64_t Fixed64() {
    const uint64_t word = Peek();
    at_ += sizeof(word);
    return word;
  }
  [[gnu::always_inline]] void PassCounter(bool has_cuts) {
    at_ = EndOfCounter(bytes_, at_, has_cuts);
  }
  [[gnu::always_inline]] bool Value(std::string_view* value) {
    const uint64_t length = SmallVarint();
    if (at_ > bytes_.size() || length != bytes_.size() - at_) return false;
    *value = {bytes_.data() + at_, length};
    return true;
  }

 private:
  // The next eight bytes, with zeros behind the end.
  [[gnu::always_inline]] uint64_t Peek() const {
    const size_t last = bytes_.size() - sizeof(uint64_t);
    if (at_ <= last) return GetFixed64(bytes_.data() + at_);
    return at_ < bytes_.size() ? GetFixed64(bytes_.data() + last) >> 8 * (at_ - last) : 0;
  }
  [[gnu::noinline]] static size_t EndOfCounter(std::string_view bytes, size_t at, bool has_cuts) {
    Reader reader(bytes.substr(std::min(at, bytes.size())));
    SkipCounter(&reader, 0, has_cuts);
    return bytes.size() - reader.rest().size();
  }

  const std::string_view bytes_;
  size_t at_;
};

[[gnu::noinline]] bool AreDistinct(std::span<const Actor> actors) {
  absl::InlinedVector<Actor, 8> sorted(actors.begin(), actors.end());
  std::ranges::sort(sorted);
  return std::ranges::adjacent_find(sorted) == sorted.end();
}

[[gnu::noinline]] ElementFacts FactsOfDecoded(ElementKind kind, const ElementKey& key,
                                              std::string_view data, const ActorIndex& actors) {
  Element element;
  CHECK(DecodeElement(data, actors, &element));
  return FactsOf(kind, key, element, data);
}

}  // namespace

uint64_t Entry::base() const { return counter ? counter->base : DotHash(dot); }

const Entry* Element::Find(const Dot& dot) const {
  const auto found = std::find_if(entries.begin(), entries.end(),
                                  [&](const Entry& entry) { return entry.dot == dot; });
  return found == entries.end() ? nullptr : &*found;
}

Insertion Element::Inserted() const {
  Insertion first;
  for (const Entry& entry : entries) {
    if (entry.is_tombstone()) continue;
    const Insertion own = entry.Inserted();
    if (first.counter == 0 || own < first) first = own;
  }
  return first;
}

size_t ActorIndex::Note(const Actor& actor) {
  // Most often the actor is one of the latest.
  for (size_t i = actors_.size(); i-- > 0;) {
    if (actors_[i] == actor) return i;
  }
  actors_.push_back(actor);
  return actors_.size() - 1;
}

size_t ActorIndex::Allocated() const {
  return size() > 1 ? AllocatedFor(size() * sizeof(Actor)) : 0;
}

void ActorIndex::Encode(Writer* out) const {
  out->Varint(actors_.size());
  for (const Actor& actor : actors_) {
    out->Fixed64(actor.node);
    out->Fixed64(actor.birth);
  }
}

bool ActorIndex::Decode(Reader* reader) {
  const auto count = ReadCount(reader, kActorBytes);
  if (!count) return false;
  actors_.reserve(*count);
  for (size_t i = 0; i < *count; ++i) {
    const uint64_t node = reader->Fixed64();
    actors_.push_back({node, reader->Fixed64()});
  }
  return *count < 2 || AreDistinct(actors_);
}

ElementKey KeyOf(ElementKind kind, std::string_view name) {
  if (kind == ElementKind::kExpiry) return {};
  if (!HasIdentifiers(kind)) return {Hash64(name, kNameSeed), name};
  CHECK(name.size() >= sizeof(uint64_t));
  return {__builtin_bswap64(GetFixed64(name.data())), name.substr(sizeof(uint64_t))};
}

bool IsNameOf(ElementKind kind, std::string_view name) {
  return !HasIdentifiers(kind) || name.size() >= sizeof(uint64_t);
}

bool IsKeyOf(ElementKind kind, const ElementKey& key) {
  return HasIdentifiers(kind) || key == KeyOf(kind, key.rest);
}

double ScoreOf(std::string_view value) { return std::bit_cast<double>(GetFixed64(value.data())); }

std::string_view ZeroOf(ElementKind kind) {
  static constexpr char kZeroScore[sizeof(double)] = {};
  return kind == ElementKind::kSortedSet ? std::string_view(kZeroScore, sizeof(double)) : "0";
}

bool IsValueOf(ElementKind kind, std::string_view value) {
  switch (kind) {
    case ElementKind::kExpiry: return ValueStart::IsSound(value);
    case ElementKind::kSet: return value.empty();
    case ElementKind::kSortedSet:
      return value.size() == sizeof(double) && !std::isnan(ScoreOf(value));
    default: return true;
  }
}

bool IsEntryOf(ElementKind kind, const Entry& entry) {
  if (!IsValueOf(kind, entry.value)) return false;
  if (entry.is_tombstone()) [[unlikely]] {
    return (kind == ElementKind::kHash || kind == ElementKind::kSortedSet) && entry.counter &&
           !entry.counter->Counts() && entry.value == ZeroOf(kind);
  }
  return kind == ElementKind::kHash ||
         (entry.deadline_ms == 0 &&
          (entry.written == 0 || (entry.counter && entry.counter->has_cuts)));
}

bool IsChunk(const ElementKey& key, const Element& element) {
  if (!key.rest.empty() || element.entries.size() != 1 || !element.cover.empty()) return false;
  const Entry& entry = element.entries.front();
  return entry.value.size() == kChunkBytes &&
         entry == Entry{.dot = entry.dot, .value = entry.value};
}

std::string_view NameOf(ElementKind kind, const ElementKey& key, NameRoom* room) {
  if (!HasIdentifiers(kind)) return key.rest;
  const size_t size = sizeof(key.order) + key.rest.size();
  char* name = room->usual.data();
  if (size > room->usual.size()) [[unlikely]] {
    room->large.resize(size);
    name = room->large.data();
  }
  std::copy(key.rest.begin(), key.rest.end(), WriteFixed(std::byteswap(key.order), name));
  return {name, size};
}

[[gnu::noinline]] uint64_t ContextHash(const CausalContext& context, uint64_t seed) {
  uint64_t sum = 0;
  const auto add = [&](const DotRun& run) {
    sum += HashWords<4>({run.actor.node, run.actor.birth, run.first, run.last}, seed);
  };
  for (const auto& entry : context.vector()) add({entry.actor, 1, entry.counter});
  for (const DotRun& run : context.cloud()) add(run);
  return sum;
}

uint64_t ElementHash(ElementKind kind, const ElementKey& key, const Element& element) {
  uint64_t sum = 0;
  for (const Entry& entry : element.entries) {
    sum += kind == ElementKind::kChunk ? Hash64(entry.value, key.order) : DotHash(entry.dot);
  }
  if (element.cover.empty()) return sum;
  return sum +
         ContextHash(element.cover, Hash64(key.rest, key.order + static_cast<uint64_t>(kind)));
}

[[gnu::noinline]] void EncodeRuns(const CausalContext& context, ActorIndex* actors,
                                  std::string* out) {
  PutVarint(out, context.size());
  for (const auto& entry : context.vector()) PutRun({entry.actor, 1, entry.counter}, actors, out);
  for (const DotRun& run : context.cloud()) PutRun(run, actors, out);
}

[[gnu::noinline]] bool DecodeRuns(Reader* reader, const ActorIndex& actors,
                                  CausalContext* context) {
  const auto count = ReadCount(reader, kLeastCoverRunBytes);
  if (!count) return false;
  if (*count == 0) {
    context->Clear();
    return reader->ok();
  }
  absl::InlinedVector<CausalContext::Entry, 1> vector;
  vector.reserve(*count);
  std::vector<DotRun> cloud;
  for (size_t i = 0; i < *count; ++i) {
    const uint64_t actor = reader->Varint();
    const uint64_t first = reader->Varint();
    const uint64_t more = reader->Varint();
    if (actor >= actors.size() || more > CausalContext::kMaxCounter) return false;
    const DotRun run{actors[static_cast<size_t>(actor)], first, first + more};
    if (first != 1) {
      cloud.push_back(run);
    } else if (cloud.empty()) {
      vector.push_back({run.actor, run.last});
    } else {
      return false;
    }
  }
  auto made = CausalContext::FromParts(vector, std::move(cloud));
  if (!reader->ok() || !made) return false;
  *context = *std::move(made);
  return true;
}

[[gnu::flatten, gnu::noinline]] void EncodeElement(const Element& element, ActorIndex* actors,
                                                   std::string* out) {
  Writer writer(out);
  writer.Varint(element.entries.size() * 2 + (element.cover.empty() ? 0 : 1));
  for (const Entry& entry : element.entries) {
    const uint8_t number = NumberFlagsOf(entry);
    writer.Byte((entry.expires_at_ms != 0 ? kExpires : 0) | number |
                (entry.inserted.counter != 0 ? kHasInsertion : 0) |
                (entry.deadline_ms > 0 ? kHasDeadline : 0));
    writer.Varint(actors->Note(entry.dot.actor));
    writer.Varint(entry.dot.counter);
    writer.Fixed64(entry.time);
    if (entry.expires_at_ms != 0) writer.Varint(static_cast<uint64_t>(entry.expires_at_ms));
    if (entry.counter) WriteCounter(*entry.counter, {}, &writer);
    if (entry.inserted.counter != 0) {
      writer.Varint(entry.time - entry.inserted.time);
      writer.Varint(entry.inserted.counter);
    }
    if (entry.deadline_ms > 0) writer.Varint(static_cast<uint64_t>(entry.deadline_ms));
    if ((number & kKeepsValue) != 0) writer.Varint(entry.time - entry.written);
    writer.Bytes(entry.value);
  }
  writer.Flush();
  if (!element.cover.empty()) EncodeRuns(element.cover, actors, out);
}

[[gnu::flatten, gnu::noinline]] bool DecodeElement(std::string_view bytes, const ActorIndex& actors,
                                                   Element* element) {
  Reader reader(bytes);
  const uint64_t count = reader.Varint();
  element->entries.clear();
  element->cover.Clear();
  if (count == 0 || count / 2 > bytes.size() / kLeastEntryBytes) return false;
  for (uint64_t i = 0; i < count / 2; ++i) {
    if (!ReadEntry(&reader, actors, &element->entries.emplace_back())) return false;
    if (i > 0 && !element->entries[i - 1].NewerThan(element->entries[i])) return false;
  }
  if (count % 2 == 0) return reader.done();
  return DecodeRuns(&reader, actors, &element->cover) && reader.done() && !element->cover.empty();
}

std::string_view WithActor(std::string_view bytes, size_t number, std::string* room) {
  constexpr size_t kActorAt = 2;  // behind the count and the flags
  Reader rest(bytes.substr(kActorAt));
  if (rest.Varint() == number) return bytes;
  PutVarint(&room->assign(bytes.substr(0, kActorAt)), number);
  return room->append(rest.rest());
}

[[gnu::flatten, gnu::noinline]] ElementFacts FactsOf(ElementKind kind, const ElementKey& key,
                                                     const Element& element,
                                                     std::string_view data) {
  ElementFacts facts{.data = data,
                     .hash = ElementHash(kind, key, element),
                     .deadline_ms = DeadlineOf(element),
                     .is_bare = element.IsBare(),
                     .has_cover = !element.cover.empty()};
  for (const Entry& entry : element.entries) {
    facts.earliest = std::min(facts.earliest, entry.time);
    facts.latest = std::max(facts.latest, entry.time);
    facts.expires = facts.expires || entry.expires_at_ms != 0;
  }
  return facts;
}

[[gnu::flatten, gnu::noinline]] ElementFacts FactsOf(ElementKind kind, const ElementKey& key,
                                                     std::string_view data,
                                                     const ActorIndex& actors) {
  if (data.empty()) return {};
  const bool is_lone = data.size() > kLeastEntryBytes && data[0] == 2;
  if (!is_lone || (data[1] & (kHasDeadline | kIsTombstone)) != 0 || kind == ElementKind::kChunk)
    return FactsOfDecoded(kind, key, data, actors);
  LoneReader reader(data, 2);
  const uint64_t actor = reader.SmallVarint();
  CHECK(actor < actors.size());
  const Dot dot{actors[actor], reader.Varint()};
  const uint64_t time = reader.Fixed64();
  return {.data = data,
          .hash = DotHash(dot),
          .earliest = time,
          .latest = time,
          .is_bare = false,
          .expires = (data[1] & kExpires) != 0};
}

bool MayHaveCounter(std::string_view bytes) {
  return bytes[0] != 2 || (static_cast<uint8_t>(bytes[1]) & kHasCounter) != 0;
}

std::optional<double> LoneScoreOf(std::string_view bytes) {
  if (bytes[0] != 2 || (static_cast<uint8_t>(bytes[1]) & kIsTombstone) != 0) return std::nullopt;
  return ScoreOf(bytes.substr(bytes.size() - sizeof(double)));
}

// A caller that inlines this pays only for the fields that it uses.
[[gnu::flatten]] bool ReadLoneEntry(std::string_view bytes, LoneEntry* entry) {
  if (bytes.size() <= kLeastEntryBytes || bytes[0] != 2) return false;
  const auto flags = static_cast<uint8_t>(bytes[1]);
  LoneReader reader(bytes, 2);
  entry->is_tombstone = (flags & kIsTombstone) != 0;
  reader.SmallVarint();
  entry->inserted.counter = reader.Varint();
  entry->inserted.time = entry->time = reader.Fixed64();
  entry->expires_at_ms = (flags & kExpires) != 0 ? static_cast<int64_t>(reader.Varint()) : 0;
  if ((flags & ~kExpires) == 0) return reader.Value(&entry->value);
  if ((flags & kHasCounter) != 0) reader.PassCounter((flags & kHasCuts) != 0);
  if ((flags & kHasInsertion) != 0) {
    entry->inserted.time -= reader.Varint();
    entry->inserted.counter = reader.Varint();
  }
  if ((flags & kHasDeadline) != 0) reader.Varint();
  if ((flags & kKeepsValue) != 0) reader.Varint();
  return reader.Value(&entry->value);
}

}  // namespace cartwheel
