// Roots: a JSON document or Bloom filter exists only while it has its root. Its other elements
// *hang* on that root, and may reach a replica before it (docs/internals/roots.md).
#pragma once

#include <cstdint>
#include <optional>

#include "storage/collection/element.h"
#include "storage/object.h"

namespace cartwheel {

// Such an element gives its key no type, no age and no expiry.
inline bool HangsOnRoot(ElementKind kind, const ElementKey& key) {
  return IsRooted(kind) && key != ElementKey();
}

// The context for a tombstone, if the whole one would end elements whose root may be on its way.
// That root would survive the tombstone, and show without them. It is never interrupted.
std::optional<CausalContext> SparingContextOf(const Object& deleted);
// For a write that ends all elements of a document or filter. Adds the missing events that came
// before them, so that their root ends too.
void AddMissingCauses(const Object& ended, CausalContext* context);

// A quick test of whether DropFlushedRoot may find something.
bool MayHaveFlushedRoot(const Object& object, uint64_t flushed_before);
// Drops the flushed entries of a root, and a flushed expiry beside it. That needs no event, because
// every replica drops the same. Returns false if a page is lost.
[[nodiscard]] bool DropFlushedRoot(uint64_t flushed_before, Object* object);

// If a key lacks events and has no live root, a root may be on its way. Only the reaper can rule
// that out. Returns the wall time from which the key awaits its root, and 0 for any other key.
int64_t AwaitsRootFrom(const Object& object);

}  // namespace cartwheel
