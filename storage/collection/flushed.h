// A node that has missed a flush may change a flushed collection, and the key's record then
// outlives the flush. Readers hide the flushed entries. These functions drop them, so that they
// take no room and DBSIZE does not count the key. Documents and filters only lose their root
// (roots.h).
#pragma once

#include <cstdint>

#include "storage/object.h"

namespace cartwheel {

// A quick test of whether DropFlushed may find something.
bool MayHaveFlushed(const Object& object, uint64_t flushed_before);
// Needs no event, because every replica drops the same. It leaves a wholly flushed object to the
// sweep, which drops its record. Returns false if a page is lost.
// Without `of_all_types` it drops only roots. That suffices in a ring of one.
[[nodiscard]] bool DropFlushed(uint64_t flushed_before, bool of_all_types, Object* object);

}  // namespace cartwheel
