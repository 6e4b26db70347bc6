#include "storage/collection/patch.h"

#include <utility>

#include "base/coding.h"
#include "storage/successor.h"

namespace cartwheel {
namespace {

// Returns false if the edits are malformed.
template <typename Visit>
bool ForEachEdit(std::string_view edits, const Visit& visit) {
  Reader in(edits);
  while (in.ok() && !in.done()) {
    const StringEdit edit{in.Varint(), in.Bytes()};
    if (in.ok()) visit(edit);
  }
  return in.ok();
}

void NoteEdits(std::span<const StringEdit> edits, uint64_t growth, StringEvents* events) {
  uint64_t bytes = 1 + growth;
  for (const StringEdit& edit : edits) bytes += edit.bytes.size();
  events->bytes += bytes;
  if (events->bytes > kMostPatchBytes) events->parent = {};
  if (events->parent.counter == 0) return events->edits.clear();
  for (const StringEdit& edit : edits) {
    PutVarint(&events->edits, edit.offset);
    PutBytes(&events->edits, edit.bytes);
  }
}

}  // namespace

void ChangeString(const StringChange& change, WorkMeter* meter, Object* object, Events* events) {
  if (events->Journals()) events->journal->End(*object);
  if (!events->string) events->string = StringEvents();
  StringEvents& noted = *events->string;
  Boxed<Elements> chunks = std::exchange(object->elements, {});
  const uint64_t before = change.plain ? change.plain->size() : object->siblings.front().size();
  if (change.plain) {
    chunks = Elements();
    WriteChunks({0, *change.plain}, meter, &*chunks);
    noted.parent = {};
    noted.bytes += before;
  } else if (events->empty()) {
    noted.parent = object->siblings.front().dot;
  }
  FillChunks(before, change.length, meter, &*chunks);
  for (const StringEdit& edit : change.edits) WriteChunks(edit, meter, &*chunks);
  NoteEdits(change.edits, change.length - before, &noted);

  Sibling sibling;
  sibling.expires_at_ms = change.expires_at_ms;
  sibling.chunked_bytes = static_cast<uint32_t>(change.length);
  if (change.is_copy) {
    sibling.origin = object->siblings.front().OwnOrigin();
    sibling.stands_apart = object->siblings.front().stands_apart;
  }
  ReplaceAll(std::move(sibling), object, events);
  object->elements = std::move(chunks);
}

bool NeedsWholeString(const Events& events) {
  return IsChunked(events.delta) && events.string->parent.counter == 0;
}

std::string EncodePatch(uint64_t hash, const Events& events) {
  std::string head;
  EncodeObject(events.delta, &head);
  const Dot& parent = events.string->parent;
  std::string patch(kPatchMagic);
  PutFixed64(&patch, hash);
  PutVarint(&patch, events.delta.siblings.front().size());
  PutBytes(&patch, head);
  PutFixed64(&patch, parent.actor.node);
  PutFixed64(&patch, parent.actor.birth);
  PutVarint(&patch, parent.counter);
  return patch += events.string->edits;
}

std::optional<Patch> Patch::Decode(std::string_view bytes) {
  if (!IsPatch(bytes)) return std::nullopt;
  Reader in(bytes.substr(kPatchMagic.size()));
  Patch patch;
  patch.hash_ = in.Fixed64();
  const uint64_t length = in.Varint();
  if (!DecodeHead(in.Bytes(), &patch.head_) || !IsChunked(patch.head_)) return std::nullopt;
  patch.parent_ = {{in.Fixed64(), in.Fixed64()}, in.Varint()};
  patch.edits_ = in.rest();
  bool is_sound = in.ok() && length == patch.head_.siblings.front().size();
  const bool is_whole = ForEachEdit(patch.edits_, [&](const StringEdit& edit) {
    is_sound = is_sound && edit.offset <= length && edit.bytes.size() <= length - edit.offset;
  });
  return is_whole && is_sound ? std::optional(std::move(patch)) : std::nullopt;
}

Object Patch::Changed() const {
  Object changed;
  changed.elements = Elements();
  ForEachEdit(edits_, [&changed](const StringEdit& edit) {
    WriteChunks({edit.offset, edit.bytes.substr(0, 1)}, nullptr, &*changed.elements);
  });
  return changed;
}

bool Patch::Apply(Object* object) const {
  if (!IsChunked(*object) || object->siblings.front().dot != parent_) return false;
  const uint64_t before = object->siblings.front().size();
  const uint64_t length = head_.siblings.front().size();
  if (length < before || length - before > kMostPatchBytes) return false;
  object->context = head_.context;
  object->siblings = head_.siblings;
  Elements* const chunks = &*object->elements;
  return RunInterruptible([&] {
    FillChunks(before, length, nullptr, chunks);
    ForEachEdit(edits_, [chunks](const StringEdit& edit) { WriteChunks(edit, nullptr, chunks); });
  });
}

}  // namespace cartwheel
