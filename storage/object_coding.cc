// Encodes and decodes contexts and objects. The grammar is in object.h. The input may come from a
// client, a peer or a damaged disk. So the remaining bytes bound every count, and the decoders
// accept only the encoders' form.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "storage/collection/chunks.h"
#include "storage/collection/spare_elements.h"
#include "storage/counter/counter_coding.h"
#include "storage/object.h"
#include "storage/object_outline.h"
#include "storage/origin_coding.h"

namespace cartwheel {
namespace {

// From this size on, reserve an object's room at once: growing the string would move it.
constexpr size_t kLargeObject = 64 << 10;

// The fewest bytes that one element of a list can take.
constexpr size_t kLeastActorBytes = 17;
constexpr size_t kLeastRunBytes = 3;
constexpr size_t kLeastSiblingBytes = 21;
constexpr uint8_t kOfLevel2 = kSiblingHasOrigin | kSiblingHasCuts | kSiblingStandsApart;

using ActorList = absl::InlinedVector<CausalContext::Entry, 4>;

// `room` holds the list if the context's own vector is not enough.
Actors ActorsOf(const CausalContext& context, ActorList* room) {
  if (context.cloud().empty()) return context.vector();
  ActorList& actors = *room;
  actors.assign(context.vector().begin(), context.vector().end());
  for (const DotRun& run : context.cloud()) actors.push_back({run.actor, 0});
  // This puts an actor's vector entry first, so that std::unique keeps it.
  std::sort(actors.begin(), actors.end(), [](const auto& a, const auto& b) {
    return a.actor != b.actor ? a.actor < b.actor : a.counter > b.counter;
  });
  const auto same = [](const auto& a, const auto& b) { return a.actor == b.actor; };
  actors.erase(std::unique(actors.begin(), actors.end(), same), actors.end());
  return actors;
}

[[gnu::always_inline]] inline uint64_t IndexOf(Actors actors, const Actor& actor) {
  const uint64_t index = FindActor(actors, actor);
  CHECK(index < actors.size());
  return index;
}

void WriteContext(const CausalContext& context, Actors actors, Writer* out) {
  out->Varint(actors.size());
  for (const auto& entry : actors) {
    out->Fixed64(entry.actor.node);
    out->Fixed64(entry.actor.birth);
    out->Varint(entry.counter);
  }
  out->Varint(context.cloud().size());
  for (const DotRun& run : context.cloud()) {
    out->Varint(IndexOf(actors, run.actor));
    out->Varint(run.first);
    out->Varint(run.last - run.first);
  }
}

void WriteReplaces(const std::vector<Replaced>& replaces, Writer* out) {
  out->Varint(replaces.size());
  for (const Replaced& replaced : replaces) {
    out->Fixed64(replaced.operation);
    out->Byte(replaced.attempt);
  }
}

// Writes the byte of the kind with these flags, and all that follows it in front of the value.
[[gnu::noinline]] void WriteLevel2(const Sibling& sibling, uint8_t flags, Actors actors,
                                   Writer* out) {
  out->Byte(flags | (sibling.origin ? kSiblingHasOrigin : 0) |
            (sibling.has_cuts() ? kSiblingHasCuts : 0) |
            (sibling.stands_apart ? kSiblingStandsApart : 0));
  if (sibling.has_cuts()) WriteCuts(*sibling.counter, actors, out);
  if (sibling.origin) WriteOrigin(*sibling.origin, actors, sibling.has_cuts(), out);
}

// With a rope, `text` is its tail.
[[gnu::flatten, gnu::noinline]] void WriteVersions(const Object& object, std::string* text,
                                                   Rope* rope) {
  Writer out(text);
  ActorList room;
  const Actors actors = ActorsOf(object.context, &room);
  WriteContext(object.context, actors, &out);
  out.Varint(object.siblings.size());
  for (const Sibling& sibling : object.siblings) {
    out.Varint(IndexOf(actors, sibling.dot.actor));
    out.Varint(sibling.dot.counter);
    out.Fixed64(sibling.time);
    out.Fixed64(sibling.operation);
    out.Varint(static_cast<uint64_t>(sibling.expires_at_ms));
    const uint8_t retried = sibling.attempt != 0 ? kSiblingRetried : 0;
    const uint8_t replaces = sibling.replaces.empty() ? 0 : kSiblingReplaces;
    const uint8_t counts = sibling.counter && !sibling.has_cuts() ? kSiblingCounts : 0;
    const uint8_t chunked = sibling.chunked_bytes != 0 ? kSiblingChunked : 0;
    const uint8_t flags =
        static_cast<uint8_t>(sibling.kind) | retried | replaces | counts | chunked;
    if (sibling.origin || sibling.has_cuts() || sibling.stands_apart) {
      WriteLevel2(sibling, flags, actors, &out);
    } else {
      out.Byte(flags);
    }
    out.Varint(sibling.size());
    if (rope != nullptr && sibling.bytes.is_large()) {
      out.Flush();
      rope->Append(sibling.bytes);
    } else {
      out.Raw(sibling.bytes);
    }
    if (sibling.attempt != 0) out.Byte(sibling.attempt);
    if (!sibling.replaces.empty()) WriteReplaces(sibling.replaces, &out);
    if (counts != 0) WriteCounter(*sibling.counter, actors, &out);
  }
}

void WriteObject(const Object& object, std::string* text, Rope* rope) {
  WriteVersions(object, text, rope);
  if (object.elements) object.elements->Encode(text);
}

// Reads {actor:varint counter:varint}.
[[gnu::always_inline]] inline std::optional<Dot> ReadDot(Reader* reader, Actors actors) {
  const uint64_t index = reader->Varint();
  const uint64_t counter = reader->Varint();
  if (!reader->ok() || index >= actors.size() || counter == 0) return std::nullopt;
  return Dot{actors[static_cast<size_t>(index)].actor, counter};
}

bool ReadActors(Reader* reader, ActorList* actors) {
  const auto count = ReadCount(reader, kLeastActorBytes);
  if (!count) return false;
  for (size_t i = 0; i < *count; ++i) {
    const uint64_t node = reader->Fixed64();
    const uint64_t birth = reader->Fixed64();
    actors->push_back({{node, birth}, reader->Varint()});
    if (i > 0 && (*actors)[i].actor <= (*actors)[i - 1].actor) return false;
  }
  return reader->ok();
}

[[gnu::noinline]] bool ReadCloud(Reader* reader, Actors actors, size_t runs,
                                 CausalContext* context) {
  std::vector<DotRun> cloud;
  cloud.reserve(runs);
  for (size_t i = 0; i < runs; ++i) {
    const auto first = ReadDot(reader, actors);
    const uint64_t more = reader->Varint();
    if (!first || more > CausalContext::kMaxCounter) return false;
    cloud.push_back({first->actor, first->counter, first->counter + more});
  }
  absl::InlinedVector<CausalContext::Entry, 1> vector;
  vector.reserve(actors.size());
  // An actor with counter 0 must have a run in the cloud. Runs sort as the actors do.
  auto run = cloud.begin();
  for (const auto& entry : actors) {
    while (run != cloud.end() && run->actor < entry.actor) ++run;
    if (entry.counter > 0) {
      vector.push_back(entry);
    } else if (run == cloud.end() || run->actor != entry.actor) {
      return false;
    }
  }
  auto whole = CausalContext::FromParts(vector, std::move(cloud));
  if (!whole) return false;
  *context = *std::move(whole);
  return true;
}

bool ReadContext(Reader* reader, ActorList* actors, CausalContext* context) {
  if (!ReadActors(reader, actors)) return false;
  const auto runs = ReadCount(reader, kLeastRunBytes);
  if (!runs) return false;
  return *runs == 0 ? context->AssignVector(*actors) : ReadCloud(reader, *actors, *runs, context);
}

[[gnu::noinline]] bool ReadReplaces(Reader* reader, std::vector<Replaced>* replaces) {
  const uint64_t count = reader->Varint();
  if (count == 0 || count > kMostReplaced) return false;
  for (uint64_t i = 0; i < count; ++i) {
    const uint64_t operation = reader->Fixed64();
    replaces->push_back({operation, reader->Byte()});
    if (replaces->back().attempt == 0) return false;
  }
  return reader->ok();
}

[[gnu::noinline]] bool ReadChunkedBytes(Reader* reader, uint8_t kind, Sibling* sibling) {
  const uint64_t length = reader->Varint();
  sibling->chunked_bytes = static_cast<uint32_t>(length);
  return length > 0 && length <= UINT32_MAX &&
         (kind & ~(kSiblingRetried | kSiblingReplaces)) == kSiblingChunked;
}

[[gnu::noinline]] bool ReadLevel2(Reader* reader, Actors actors, uint8_t flags, Sibling* sibling) {
  const bool has_cuts = (flags & kSiblingHasCuts) != 0;
  sibling->stands_apart = (flags & kSiblingStandsApart) != 0;
  if (has_cuts) {
    Reader cuts(LeapOverCuts(reader, actors.size()));
    if (!ReadCounter(&cuts, actors, true, &sibling->counter) || !cuts.done()) return false;
  }
  if ((flags & kSiblingHasOrigin) != 0) {
    sibling->origin = Origin{sibling->base()};
    if (!ReadOrigin(reader, actors, sibling->dot, sibling->time, has_cuts, &*sibling->origin))
      return false;
  }
  // An orphan has a value only for its increments. No number is chunked.
  const bool is_value = (flags & static_cast<uint8_t>(Kind::kTombstone)) == 0;
  if (sibling->IsCounted() ? (flags & kSiblingChunked) != 0 : is_value && sibling->is_orphan())
    return false;
  return (flags & kSiblingCounts) == 0 || (flags & kOfLevel2) == kSiblingStandsApart;
}

// Skips what ReadLevel2 reads. Returns the other flags, or nothing for an orphan.
std::optional<uint8_t> SkipLevel2(Reader* reader, size_t actors) {
  const uint8_t flags = reader->Byte();
  const bool has_cuts = (flags & kSiblingHasCuts) != 0;
  if (has_cuts) LeapOverCuts(reader, actors);
  if ((flags & kSiblingHasOrigin) != 0 && (LeapOverOrigin(reader, has_cuts) & kOriginIsOrphan) != 0)
    return std::nullopt;
  return flags & ~kOfLevel2;
}

bool IsInContext(const CausalContext& context, const Sibling& sibling) {
  return context.Contains(sibling.dot) &&
         (!sibling.origin || context.Contains(sibling.origin->dot));
}

// Without a source the sibling gets no bytes.
bool ReadSibling(Reader* reader, Actors actors, const Bytes* source, Sibling* sibling) {
  const auto dot = ReadDot(reader, actors);
  if (!dot) return false;
  sibling->dot = *dot;
  sibling->time = reader->Fixed64();
  sibling->operation = reader->Fixed64();
  sibling->expires_at_ms = static_cast<int64_t>(reader->Varint());
  const uint8_t flags = reader->Byte();
  if ((flags & kOfLevel2) != 0 && !ReadLevel2(reader, actors, flags, sibling)) return false;
  const uint8_t kind = flags & ~kOfLevel2;
  const std::string_view bytes =
      (kind & kSiblingChunked) == 0 ? reader->Bytes() : std::string_view();
  if ((kind & kSiblingChunked) != 0 && !ReadChunkedBytes(reader, kind, sibling)) return false;
  const uint8_t kind_alone = kind & static_cast<uint8_t>(~(kSiblingRetried | kSiblingReplaces |
                                                           kSiblingCounts | kSiblingChunked));
  if (sibling->time > kLatestTime) return false;
  if (!reader->ok() || kind_alone > static_cast<uint8_t>(Kind::kTombstone)) return false;
  sibling->kind = static_cast<Kind>(kind_alone);
  if (source != nullptr) sibling->bytes = source->Keep(bytes);
  if ((kind & kSiblingRetried) != 0) {
    sibling->attempt = reader->Byte();
    if (sibling->attempt == 0) return false;
  }
  if ((kind & kSiblingReplaces) != 0 && !ReadReplaces(reader, &sibling->replaces)) return false;
  return (kind & kSiblingCounts) == 0 || ReadCounter(reader, actors, false, &sibling->counter);
}

// Whether the siblings are in order and inside the context, with no dot twice.
[[gnu::noinline]] bool AreSiblings(const Object& object) {
  const auto& siblings = object.siblings;
  std::vector<Dot> dots;
  for (size_t i = 0; i < siblings.size(); ++i) {
    if (!IsInContext(object.context, siblings[i]) || siblings[i].chunked_bytes != 0) return false;
    if (i > 0 && !siblings[i - 1].NewerThan(siblings[i])) return false;
    dots.push_back(siblings[i].dot);
  }
  std::sort(dots.begin(), dots.end());
  return std::adjacent_find(dots.begin(), dots.end()) == dots.end();
}

}  // namespace

[[gnu::noinline]] void EncodeContext(const CausalContext& context, std::string* out) {
  Writer writer(out);
  ActorList room;
  WriteContext(context, ActorsOf(context, &room), &writer);
}

[[gnu::flatten, gnu::noinline]] Result<CausalContext> DecodeContext(std::string_view bytes) {
  Reader reader(bytes);
  ActorList actors;
  CausalContext context;
  if (ReadContext(&reader, &actors, &context) && reader.done()) return context;
  return Error(ErrorCode::kInvalid, "malformed causal context");
}

void EncodeObject(const Object& object, std::string* out) {
  const bool is_plain = object.siblings.size() <= 1 && !object.elements;  // Writer makes its room
  if (const size_t size = is_plain ? 0 : ByteSize(object); size >= kLargeObject) {
    constexpr size_t kReplacesBytes = 9 * kMostReplaced;
    out->reserve(out->size() + size + object.siblings.size() * kReplacesBytes + kLargeObject);
  }
  WriteObject(object, out, nullptr);
}

void EncodeObject(const Object& object, Rope* out) { WriteObject(object, out->tail(), out); }

void PutWithoutElements(const Object& object, std::string* out) {
  PutBytesBy(out, [&object](std::string* head) { WriteVersions(object, head, nullptr); });
}

void EncodeReplaces(const std::vector<Replaced>& replaces, const Boxed<Counter>& seen,
                    std::string* out) {
  Writer writer(out);
  if (seen) {
    writer.Byte(0);
    WriteCounter(*seen, {}, &writer);
  }
  if (!replaces.empty()) WriteReplaces(replaces, &writer);
}

bool DecodeReplaces(std::string_view bytes, std::vector<Replaced>* replaces, Boxed<Counter>* seen) {
  const bool has_seen = bytes.starts_with('\0');
  Reader reader(bytes.substr(has_seen ? 1 : 0));
  if (has_seen && !ReadCounter(&reader, {}, true, seen)) return false;
  return reader.done() || (ReadReplaces(&reader, replaces) && reader.done());
}

namespace {

// Empties the object, except for its context.
[[gnu::noinline]] void MakeRoom(size_t siblings, Object* object) {
  object->siblings.clear();
  object->siblings.reserve(siblings);
  object->elements = {};
}

enum class Form : uint8_t { kUnchecked, kIntact, kHead };

[[gnu::noinline]] bool ReadElements(Reader* reader, Form form, SpareElements* spares,
                                    Object* object) {
  if (form == Form::kHead) return false;
  if (spares != nullptr) object->elements = spares->Take();
  Elements* const elements = object->elements ? &*object->elements : &object->elements.emplace();
  if (form == Form::kIntact) return elements->DecodeIntact(reader);
  if (!elements->Decode(reader, object->context)) return false;
  const ElementTable* const chunks = elements->Find(ElementKind::kChunk);
  if (!IsChunked(*object) || chunks == nullptr) return !IsChunked(*object) && chunks == nullptr;
  const uint64_t count = CountChunks(object->siblings.front().chunked_bytes);
  return elements->size() == count && chunks->size() == count && elements->CoversNothing() &&
         chunks->LowerBound({count, {}}) == chunks->end();
}

// Every read and write decodes an object, so all but the rare forms are inlined.
[[gnu::flatten]] bool Decode(std::string_view bytes, const Bytes* source, Form form, Object* object,
                             SpareElements* spares = nullptr) {
  Reader reader(bytes);
  ActorList actors;
  if (!ReadContext(&reader, &actors, &object->context)) return false;
  const auto count = ReadCount(&reader, kLeastSiblingBytes);
  if (!count) return false;
  if (!object->siblings.empty() || object->elements || *count > 1) MakeRoom(*count, object);
  for (size_t i = 0; i < *count; ++i) {
    if (!ReadSibling(&reader, actors, source, &object->siblings.emplace_back())) return false;
  }
  const bool has_elements = !reader.done() || (form != Form::kHead && IsChunked(*object));
  if (has_elements && !ReadElements(&reader, form, spares, object)) return false;
  if (!reader.done()) return false;
  return *count == 1 ? IsInContext(object->context, object->siblings[0]) : AreSiblings(*object);
}

}  // namespace

bool DecodeObject(std::string_view bytes, Object* object, const Bytes& source) {
  return Decode(bytes, &source, Form::kUnchecked, object);
}

bool DecodeIntactObject(std::string_view bytes, Object* object, const Bytes& source,
                        SpareElements* spares) {
  return Decode(bytes, &source, Form::kIntact, object, spares);
}

bool DecodeOutline(std::string_view bytes, Object* object) {
  return Decode(bytes, nullptr, Form::kIntact, object);
}

bool DecodeHead(std::string_view bytes, Object* object) {
  const Bytes none;
  return Decode(bytes, &none, Form::kHead, object);
}

bool GlanceAt(std::string_view bytes, size_t most_context, Glance* glance) {
  Reader reader(bytes);
  const uint64_t actors = reader.Varint();
  if (actors > most_context) return false;
  for (uint64_t i = 0; i < actors; ++i) {
    reader.Raw(sizeof(Actor));
    reader.Varint();
  }
  if (reader.Varint() != 0) return false;
  const uint64_t siblings = reader.Varint();
  if (siblings > 1) return false;
  if (siblings == 1) {
    reader.Varint();
    reader.Varint();
    glance->time = reader.Fixed64();
    reader.Fixed64();
    glance->expires_at_ms = static_cast<int64_t>(reader.Varint());
    const uint8_t flags = SkipLevel2(&reader, actors).value_or(UINT8_MAX);
    const uint64_t length = reader.Varint();
    if (flags != kSiblingChunked) reader.Raw(length);
    const uint8_t kind = flags != kSiblingChunked ? flags : 0;
    if ((kind & ~kSiblingCounts) > static_cast<int>(Kind::kTombstone)) return false;
    glance->kind = static_cast<Kind>(kind & ~kSiblingCounts);
    if ((kind & kSiblingCounts) != 0) SkipCounter(&reader, actors, false);
  }
  glance->elements = reader.rest();
  return reader.ok();
}

bool Supersedes(const Object& next, std::string_view bytes) {
  if (next.elements) return false;
  Reader reader(bytes);
  const uint64_t actors = reader.Varint();
  for (uint64_t i = 0; i < actors; ++i) {
    const DotRun seen{{reader.Fixed64(), reader.Fixed64()}, 1, reader.Varint()};
    if (!reader.ok() || !next.context.ContainsRun(seen)) return false;
    for (const Sibling& sibling : next.siblings) {
      if (sibling.dot.actor == seen.actor && sibling.dot.counter <= seen.last) return false;
    }
  }
  const uint64_t runs = reader.Varint();
  if (runs != 0 || reader.Varint() != 1) return false;
  // Only the end of the one sibling shows whether elements follow.
  reader.Varint();
  reader.Varint();
  reader.Fixed64();
  reader.Fixed64();
  reader.Varint();
  const uint8_t kind = SkipLevel2(&reader, actors).value_or(UINT8_MAX);
  reader.Bytes();
  if ((kind & (kSiblingRetried | kSiblingReplaces | kSiblingChunked)) != 0) return false;
  if ((kind & kSiblingCounts) != 0) SkipCounter(&reader, actors, false);
  return reader.done();
}

Result<Object> DecodeObject(std::string_view bytes) {
  Object object;
  if (!DecodeObject(bytes, &object)) return Error(ErrorCode::kInvalid, "malformed object");
  return object;
}

}  // namespace cartwheel
