// Late SETs. A SET may fail before most replicas have it, and turn up when its node returns. The
// increments that most replicas have voted on meanwhile were no other side of a network partition:
// their clients have seen numbers without that SET. So the two are not added up. The later one
// shows, as with two strings (docs/internals/origins.md#late-sets).
#pragma once

#include <cstdint>

#include "storage/object.h"

namespace cartwheel {

// These bits of an operation id mark a SET that is acknowledged only if most of its replicas live.
// A sibling has no free flag. Sixteen bits keep the random ids of earlier releases apart.
inline constexpr uint64_t kMajorityBits = uint64_t{0xFFFF} << 44;
inline constexpr uint64_t kMajorityMark = uint64_t{0xA5C3} << 44;

constexpr bool NeedsMajority(uint64_t operation) {
  return (operation & kMajorityBits) == kMajorityMark;
}
constexpr uint64_t MarkedOperation(uint64_t operation, bool needs_majority) {
  if (needs_majority) return (operation & ~kMajorityBits) | kMajorityMark;
  return NeedsMajority(operation) ? operation ^ kMajorityBits : operation;
}
// Whether MarkedOperation may have taken the mark away.
constexpr bool HasLostMark(uint64_t operation) { return NeedsMajority(operation ^ kMajorityBits); }

// For UniteSiblings, once each version has one sibling. Cuts the increments that a late SET
// follows. A late SET that they follow becomes a tombstone that stands apart.
void SettleLateSets(Object* object, const View& view);

}  // namespace cartwheel
