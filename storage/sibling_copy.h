// SiblingCopy: the value and the expiry of one live version of a string. RENAME, COPY and MOVE
// carry these, without the dots. At the destination the copies become new versions, which replace
// the old ones (Replica::Overwrite).
//
// Grammar (varint, bytes as in base/coding.h):
//   copies := count { expires_at_ms:varint bytes }    newest first, at least one
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "storage/object.h"

namespace cartwheel {

// The most siblings that are copied of one object. Also the maximum of the option siblings-max.
inline constexpr uint64_t kMostCopies = 1'000'000;

struct SiblingCopy {
  int64_t expires_at_ms = 0;  // wall clock, 0: never
  Bytes bytes;
  // For a number that continues under the same key: its counter, and the amount that INCRs have
  // added since. Encoded copies have neither, so a number begins anew at its destination.
  Boxed<Counter> counter = {};
  Amount added = 0;
  bool counts = false;  // an INCR has run, even if all have added nothing
  // These two also stay with the key. An origin without a dot is the new version itself.
  bool stands_apart = false;
  Origin origin = {};

  // Whether it is a new value, and no more.
  bool IsPlain() const { return !counts && !counter && origin.time == 0; }
  // Whether it is an INCR of a copy with cuts, which changes nothing but its part.
  bool GoesOnCounting() const {
    return counts && counter && counter->has_cuts && origin.dot.counter != 0;
  }
  bool LiveAt(int64_t wall_ms) const { return expires_at_ms == 0 || expires_at_ms > wall_ms; }
  bool operator==(const SiblingCopy&) const = default;
};

// A live version, to be written again under its key. It gets no bytes of a chunked string.
SiblingCopy CopyOf(const Sibling& version);
// The live versions of a united object as clients see them, twins as one; newest first.
std::vector<SiblingCopy> CopiesOf(const Object& object, const View& view);

Rope EncodeCopies(std::span<const SiblingCopy> copies);
// Returns kInvalid for bytes that EncodeCopies would not have written.
Result<std::vector<SiblingCopy>> DecodeCopies(const Bytes& bytes);

}  // namespace cartwheel
