#include "storage/collection/chunks.h"

#include <algorithm>
#include <array>
#include <utility>

#include "storage/collection/page_reader.h"

namespace cartwheel {
namespace {

// A chunk belongs to no event. Its bytes identify it.
constexpr Dot kNoDot{{0, 0}, 1};

void Work(WorkMeter* meter, uint64_t work) {
  if (meter == nullptr) return;
  meter->Spend(work);
  if (meter->IsOverdrawn()) Interrupt();
}

// Calls visit(key, offset within the chunk, count) for the chunks of some bytes.
template <typename Visit>
void ForEachChunk(uint64_t offset, uint64_t count, const Visit& visit) {
  for (const uint64_t end = offset + count; offset < end;) {
    const size_t within = offset % kChunkBytes;
    const size_t part = std::min<uint64_t>(kChunkBytes - within, end - offset);
    visit(ElementKey{offset / kChunkBytes, {}}, within, part);
    offset += part;
  }
}

void Overlay(const Elements::Located& old, size_t within, std::string_view bytes,
             Elements* chunks) {
  std::array<char, kChunkBytes> room{};
  if (!old.element.empty()) old.element.entries.front().value.copy(room.data(), room.size());
  bytes.copy(room.data() + within, bytes.size());
  Element chunk;
  chunk.entries.push_back({.dot = kNoDot, .value = {room.data(), room.size()}});
  chunks->Set(old, chunk);
}

std::string AllBytesOf(const Object& object) {
  std::string bytes;
  ReadChunks(object, 0, object.siblings.front().chunked_bytes, nullptr, &bytes);
  return bytes;
}

// Leaves the object as an empty string of the same version.
Object TakeChunks(Object* object) {
  if (!IsChunked(*object)) return {};
  Object taken{{}, object->siblings, std::exchange(object->elements, {})};
  object->siblings.front().chunked_bytes = 0;
  return taken;
}

void GiveBack(Object taken, Object* merged) {
  if (taken.siblings.empty()) return;
  const Sibling& own = taken.siblings.front();
  auto* const kept = std::ranges::find(merged->siblings, own.dot, &Sibling::dot);
  if (kept == merged->siblings.end() || kept->kind != Kind::kValue || kept->size() != 0) return;
  if (merged->siblings.size() > 1 || merged->elements || kept->IsCounted()) {
    kept->bytes = AllBytesOf(taken);
    return;
  }
  kept->chunked_bytes = own.chunked_bytes;
  merged->elements = std::move(taken.elements);
}

}  // namespace

void ReadChunks(const Object& object, uint64_t offset, size_t count, WorkMeter* meter,
                std::string* out) {
  // The copy needs no page to stay in memory. After a short read, a write often needs it.
  constexpr size_t kMostPins = 64;
  const bool unpins = count > kChunkBytes && object.elements;
  const PageFile* const file = unpins ? object.elements->file() : nullptr;
  PageReader* const reader = file != nullptr ? file->cache().reader() : nullptr;
  const size_t pins = reader != nullptr ? reader->CountPins() : 0;
  out->reserve(out->size() + count);
  ForEachChunk(offset, count, [&](const ElementKey& key, size_t within, size_t part) {
    Work(meter, kReadElementWork + part);
    const Element chunk =
        object.elements ? object.elements->Get(ElementKind::kChunk, key) : Element();
    if (chunk.empty()) {
      out->append(part, '\0');
    } else {
      out->append(chunk.entries.front().value.substr(within, part));
    }
    if (reader != nullptr && reader->CountPins() > pins + kMostPins) reader->UnpinAfter(pins);
  });
  if (reader != nullptr && reader->CountPins() > pins) reader->UnpinAfter(pins);
}

void WriteChunks(const StringEdit& edit, WorkMeter* meter, Elements* chunks) {
  std::string_view rest = edit.bytes;
  ForEachChunk(edit.offset, rest.size(), [&](const ElementKey& key, size_t within, size_t part) {
    Work(meter, kWriteElementWork + part);
    Overlay(chunks->Locate(ElementKind::kChunk, key), within, rest.substr(0, part), chunks);
    rest.remove_prefix(part);
  });
}

void FillChunks(uint64_t from, uint64_t length, WorkMeter* meter, Elements* chunks) {
  for (uint64_t index = CountChunks(from); index < CountChunks(length); ++index) {
    Work(meter, kWriteElementWork + kChunkBytes);
    const Elements::Located old = chunks->Locate(ElementKind::kChunk, {index, {}});
    if (old.element.empty()) Overlay(old, 0, {}, chunks);
  }
}

void Unchunk(Object* object) {
  if (!IsChunked(*object)) return;
  object->siblings.front().bytes = AllBytesOf(*object);
  TakeChunks(object);
}

void MergeChunked(Object* mine, Object&& theirs) {
  Object my_chunks = TakeChunks(mine);
  Object their_chunks = TakeChunks(&theirs);
  MergeInto(mine, std::move(theirs));
  GiveBack(std::move(my_chunks), mine);
  GiveBack(std::move(their_chunks), mine);
}

}  // namespace cartwheel
