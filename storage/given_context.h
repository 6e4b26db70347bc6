// The rules of a write with a client's context, beyond the merge: which versions it takes along,
// when its condition holds, and which context it answers with (docs/internals/siblings.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "storage/object.h"

namespace cartwheel {

// A key keeps this many deleted and expired versions. Another site may have extended an expired
// one, so a put takes none along before it must.
inline constexpr size_t kMostDeadSiblings = 100;
// Adds the oldest dead versions that are too many to `given`.
void CoverOldestDead(const Object& object, const View& view, CausalContext* given);

// Whether the put of that operation should spread all of `object`, which has its version. Its
// client then gets a much shorter context than `given`.
bool NeedsShorterContext(const Object& object, uint64_t operation, const CausalContext& given);
// Turns the context that a put was given into its answer. `delta` is what the replicas get. A long
// context also gains the versions that the delta has replaced.
void AddPutTo(const Object& delta, uint64_t operation, CausalContext* given);

// These take an object as clients see it (storage/shown.h).
// The condition of IFCURRENT.
bool IsCurrent(const Object& united, CausalContext given, const View& view);
// The expiry of a put of `value` with KEEPTTL, 0 for none.
int64_t ExpiryToKeep(const Object& united, const CausalContext& given, std::string_view value,
                     const View& view);

}  // namespace cartwheel
