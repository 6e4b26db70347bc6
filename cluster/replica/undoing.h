// These functions say whether the later of two versions in a cache would *undo* the earlier one. It
// does if a program has built it on an older value, and has not seen the earlier version. It then
// shows what that version has overwritten or deleted. docs/internals/cache.md has the reasons.
#pragma once

#include <cstdint>

#include "storage/object.h"

namespace cartwheel {

// A cache gives odd hybrid times to plain writes, which build on nothing, and even ones to
// programs.
inline bool IsTimeOfPlainWrite(uint64_t time) { return time % 2 == 1; }

// What a cache remembers of a version that it has dropped. The numbers of 32 bits are hashes.
struct Trace {
  uint64_t time = 0;
  uint32_t key = 0;
  uint32_t base = 0;  // Sibling::base; 0: the version has no value
  // A dot that each successor has seen.
  uint32_t actor = 0;
  uint32_t counter = 0;  // its low half
};

// Leaves Trace::key to the caller.
Trace TraceOf(const Object& version);

// Either version may be a delta.
bool Undoes(const Object& later, const Object& earlier);
bool Undoes(const Object& later, const Trace& earlier);
// The same if nothing but the time of the other version is known.
bool MayUndo(const Object& later, uint64_t earlier_time);
bool MayUndo(const Trace& later, const Object& earlier);

}  // namespace cartwheel
