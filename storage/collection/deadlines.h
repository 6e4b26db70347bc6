// Deadlines of a hash's fields (docs/internals/field-expiry.md). Each entry ends at its own
// deadline, as a sibling of a string does. A field has *expired* when all its entries have ended.
// It is hidden from then on, but only an event removes it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "storage/collection/elements.h"

namespace cartwheel {

// When the last entry ends, 0: never.
int64_t DeadlineOf(const Element& field);

inline bool HasExpired(const Element& field, int64_t wall_ms) {
  const int64_t deadline_ms = DeadlineOf(field);
  return deadline_ms != 0 && deadline_ms <= wall_ms;
}

// Leaves the entries that programs see, the one with the latest value first. Never store the
// result.
void KeepShownEntries(int64_t wall_ms, Element* field);

// Like Elements::CountExpired, but it is never interrupted. It then returns 0, and a program learns
// of that from its PageReader.
size_t CountExpiredIfReadable(const Elements& elements, int64_t wall_ms);
// The same without waiting for the disk.
size_t CountExpiredInMemory(const Elements& elements, int64_t wall_ms);

// Whether there are fields, and all have expired.
bool HaveAllFieldsExpired(const Elements& elements, int64_t wall_ms);

}  // namespace cartwheel
