// Counter: makes INCRs on two sides of a network partition add up. If one side counts a key from 5
// to 10, and the other from 5 to 20, it is 25 when they meet.
//
// A counted version remembers its base, from which it grew, and the additions since then, in parts.
// Clients see versions of one base as one number (storage/shown.h).
// An actor adds up its INCRs in a part of its own. So of two states of a part, the later one
// contains the other (docs/internals/versions.md).
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>

#include "storage/causal_context.h"
#include "storage/counter/amount.h"

namespace cartwheel {

struct CounterPart {
  Dot first;            // the dot of the part's first INCR, and the part's name
  uint64_t latest = 0;  // the counter in the dot of its latest INCR; 0: see Counter::AddUp
  Amount sum = 0;       // in range

  bool operator==(const CounterPart&) const = default;
};

using CounterParts = absl::InlinedVector<CounterPart, 1>;

struct Counter {
  // The operation of the plain write that the number grew from. The number may have grown from
  // nothing. The base is then the previous value's expiry, the time of the last flush, or 0.
  uint64_t base = 0;
  CounterParts parts = {};  // sorted by name

  // Notes an INCR.
  void Add(const Dot& dot, Amount amount);
  // Takes the new and later parts of another counter of the same base.
  void Join(const CounterParts& others);
  // Replaces all parts with their sum. Correct only if every replica holds these parts or later
  // states of them. The new part has the name of an old one, and counts as its earliest state. So
  // if a counter with the old parts turns up, they replace the new one.
  void AddUp();

  bool operator==(const Counter&) const = default;
};

// `value`, plus the amount by which `joined` exceeds `own`. Stays in range.
Amount Counted(Amount value, const CounterParts& own, const CounterParts& joined);

}  // namespace cartwheel
