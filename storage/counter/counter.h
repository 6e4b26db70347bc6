// Counter: what makes INCRs add up that two sides of a partition did not know of each other. One
// side counts a key from 5 to 10, the other from 5 to 20: it is 25 when they meet.
//
// A version that was counted remembers from what it grew, its base, and what was added since, in
// parts. Versions of one base belong together: clients see them as one number (storage/shown.h).
// An actor adds up its INCRs in a part of its own. So of two states of a part, the later one
// contains the other (docs/decisions/0016-counters-add-up.md).
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>

#include "storage/causal_context.h"
#include "storage/counter/amount.h"

namespace cartwheel {

struct CounterPart {
  Dot first;            // of the part's first INCR: its name
  uint64_t latest = 0;  // the counter in the dot of its latest INCR; 0: see Counter::AddUp
  Amount sum = 0;       // in range

  bool operator==(const CounterPart&) const = default;
};

using CounterParts = absl::InlinedVector<CounterPart, 1>;

struct Counter {
  // The operation of the plain write that the number grew from. If it grew from nothing: the expiry
  // that ended what had been there, the time of the last flush, or 0.
  uint64_t base = 0;
  CounterParts parts = {};  // sorted by name

  // Notes an INCR.
  void Add(const Dot& dot, Amount amount);
  // Takes what another counter of the same base has more.
  void Join(const CounterParts& others);
  // Makes one part of all. Right only if every replica holds these parts or later states of them:
  // the new part has the name of an old one and counts as its earliest state. So where a counter
  // that still has the old parts turns up, they all take the place of the new one.
  void AddUp();

  bool operator==(const Counter&) const = default;
};

// `value` with all that `joined` has more than `own`. Stays in range.
Amount Counted(Amount value, const CounterParts& own, const CounterParts& joined);

}  // namespace cartwheel
