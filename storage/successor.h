// Successor: what a new version keeps of those that it replaces. A copy keeps its origin. Any write
// keeps the parts of their counters, and cuts those that its value does not contain. So if another
// side has gone on counting, only its later increments count (docs/internals/origins.md).
//
// A cache merges no versions. There a write keeps only the counter that it continues.
#pragma once

#include <span>
#include <vector>

#include "storage/cell.h"
#include "storage/object.h"
#include "storage/sibling_copy.h"

namespace cartwheel {

// Whether a sibling has an origin or cuts, or stands apart. Its successors must then have them,
// too.
bool HasLevel2Form(const Object& object);

// The increments that a write with that context replaces, as cut parts. Nothing if there are none.
Boxed<Counter> CutsOf(const Object& object, const CausalContext& given);
// Adds such parts to a version that contains none of them. It has its operation.
void KeepCuts(const Boxed<Counter>& cuts, Sibling* version);

// Only one of a key's new versions may keep increments. Each keeps the value that it shows.
void KeepOneNumber(std::span<SiblingCopy> versions);

// The write of one version.
struct Succession {
  Dot dot;
  uint64_t time = 0;
  uint64_t operation = 0;
  bool has_origins = false;  // false in a cache
};
// Gives the version the counter and the origin that it is stored with. Its origin has no dot if it
// is no copy. It gets the `replaced` parts that it lacks as cuts; that may be nullptr.
void Complete(const Succession& write, const Counter* replaced, SiblingCopy* version);
// The object in which these versions, newest first, have replaced all of `old`. Without a version
// it has a tombstone. They get the next dots and operations, and `write->dot` becomes the dot after
// those. It takes the context of `old` away.
Object SuccessorOf(Object* old, std::vector<SiblingCopy>&& versions, Succession* write);
// Complete, for a write over a cell. Without a version, it returns the counter of the tombstone.
Boxed<Counter> CompleteOver(const Cell& cell, Succession write, SiblingCopy* version);

}  // namespace cartwheel
