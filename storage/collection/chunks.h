// Chunks: the form of a large string that programs change in place. Its bytes are elements of equal
// size, so copies share them, and the engine logs and pages them as those of a collection.
//
// The form is no part of the version. Such an object has one sibling, which has the length, and no
// other elements. It has the hash of the same version with plain bytes. If a merge leaves anything
// beside that sibling, the string gets plain bytes again (docs/internals/large-collections.md).
//
// A page that is cold or lost interrupts these functions (storage/collection/interruption.h). So
// does a meter that is overdrawn. The meter may be nullptr.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/work_meter.h"
#include "storage/object.h"

namespace cartwheel {

// Bytes that replace those at an offset.
struct StringEdit {
  uint64_t offset = 0;
  std::string_view bytes;
};

constexpr uint64_t CountChunks(uint64_t length) { return (length + kChunkBytes - 1) / kChunkBytes; }

// Appends `count` bytes from `offset` on. A missing chunk counts as zeros.
void ReadChunks(const Object& object, uint64_t offset, size_t count, WorkMeter* meter,
                std::string* out);
// Adds the chunks that the edit needs. Zeros fill them.
void WriteChunks(const StringEdit& edit, WorkMeter* meter, Elements* chunks);
// Adds zeros for each missing chunk between two lengths.
void FillChunks(uint64_t from, uint64_t length, WorkMeter* meter, Elements* chunks);

// Gives a chunked string plain bytes. Leaves other objects as they are.
void Unchunk(Object* object);
// MergeInto, if either side is chunked.
void MergeChunked(Object* mine, Object&& theirs);

}  // namespace cartwheel
