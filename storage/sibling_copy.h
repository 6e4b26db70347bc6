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

  bool LiveAt(int64_t wall_ms) const { return expires_at_ms == 0 || expires_at_ms > wall_ms; }
  bool operator==(const SiblingCopy&) const = default;
};

// The live versions of an object as clients see them, twins as one; newest first.
std::vector<SiblingCopy> CopiesOf(const Object& object, const View& view);

Rope EncodeCopies(std::span<const SiblingCopy> copies);
// Returns kInvalid for bytes that EncodeCopies would not have written.
Result<std::vector<SiblingCopy>> DecodeCopies(const Bytes& bytes);

}  // namespace cartwheel
