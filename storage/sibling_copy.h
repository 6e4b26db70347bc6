// SiblingCopy: what RENAME, COPY and MOVE carry of a string: the value and the expiry of every live
// version. Not their dots: where they arrive they become versions of their own, which replace what
// was there (Replica::MintSiblings).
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

// An object has no more siblings that are copied; the option siblings-max ends there.
inline constexpr uint64_t kMostCopies = 1'000'000;

struct SiblingCopy {
  int64_t expires_at_ms = 0;  // wall clock, 0: never
  Bytes bytes;
  // Of a number that goes on under the same key: what it grew from, and what INCRs have added
  // since. Encoded copies have none, so a number begins anew where they arrive.
  Boxed<Counter> counter = {};
  Amount added = 0;

  bool LiveAt(int64_t wall_ms) const { return expires_at_ms == 0 || expires_at_ms > wall_ms; }
  bool operator==(const SiblingCopy&) const = default;
};

// The live versions of an object as clients see them, twins as one; newest first.
std::vector<SiblingCopy> CopiesOf(const Object& object, const View& view);

Rope EncodeCopies(std::span<const SiblingCopy> copies);
// kInvalid for what EncodeCopies would not have written.
Result<std::vector<SiblingCopy>> DecodeCopies(const Bytes& bytes);

}  // namespace cartwheel
