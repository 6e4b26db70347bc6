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

// Whether a flush has ended the key's root, which is still stored.
bool HasFlushedRoot(const Object& object, uint64_t flushed_before);

}  // namespace cartwheel
