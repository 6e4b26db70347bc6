// Origin: the plain write on which a copy builds. EXPIRE, PERSIST, GETEX and INCR
// write such copies. A copy brings no value of its own, so it undoes no SET or DEL that it has not
// seen (docs/internals/origins.md). Plain data; storage/orphans.h has its rule in the merge.
#pragma once

#include <cstdint>
#include <tuple>

#include "storage/causal_context.h"

namespace cartwheel {

struct Origin {
  uint64_t operation = 0;     // the base of its number (storage/counter/counter.h)
  Dot dot = {};               // within the object's context
  uint64_t time = 0;          // no later than that of the copy
  bool from_nothing = false;  // the write was an INCR of a missing key
  bool is_orphan = false;     // another write has replaced it
  bool is_voted = false;      // most replicas have voted on the copy (storage/late_sets.h)

  // Of two versions, clients see the one with the greater rank.
  auto Rank() const { return std::tuple(!is_orphan, !from_nothing, time, dot); }
  bool operator==(const Origin&) const = default;
};

}  // namespace cartwheel
