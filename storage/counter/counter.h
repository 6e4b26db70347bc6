// Counter: makes INCRs on two sides of a network partition add up. If one side counts a key from 5
// to 10, and the other from 5 to 20, it is 25 when they meet.
//
// A counted version remembers its base, from which it grew, and the additions since then, in parts.
// Clients see versions of one base as one number (storage/shown.h).
// An actor adds up its INCRs in a part of its own. So of two states of a part, the later one
// contains the other (docs/internals/versions.md).
//
// From level 2 on, a part also has a cut: how much of it a SET or DEL has seen. Such parts belong
// to the key, and all that is not cut counts, whatever its base.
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

  Amount cut = 0;         // the sum in the state that a reset has seen
  uint64_t cut_at = 0;    // the rank of that state; 0: none
  bool is_total = false;  // Counter::AddUp has made it of all parts

  // Orders the states of a part. A total lies just before the state whose name it has.
  uint64_t Rank() const { return latest == 0 ? 1 : 2 * latest + (is_total ? 0 : 1); }
  bool IsCut() const { return cut_at == Rank(); }
  void CutWhole() {
    cut = sum;
    cut_at = Rank();
  }
  bool operator==(const CounterPart&) const = default;
};
using CounterParts = absl::InlinedVector<CounterPart, 1>;

struct Counter {
  // The operation of the plain write that the number grew from. The number may have grown from
  // nothing. The base is then the previous value's expiry, the time of the last flush, or 0.
  uint64_t base = 0;
  CounterParts parts = {};  // sorted by name
  bool has_cuts = false;    // it has the form and the rules of level 2

  // Notes an INCR.
  void Add(const Dot& dot, Amount amount);
  // Takes the new and later parts and cuts of another counter.
  void Join(const CounterParts& others);
  // Takes the parts, and cuts them whole. Its own parts with increments stay as they are.
  void TakeAsCut(const CounterParts& others);
  // Whether some increment is not cut.
  bool Counts() const;
  // Replaces all parts with their sum, without the cuts. Correct only if every replica holds these
  // parts or later states of them. The new part has the name of an old one, and counts as its
  // earliest state. So if a counter with the old parts turns up, they replace the new one.
  void AddUp();

  bool operator==(const Counter&) const = default;
};

// `value`, plus the amount by which `joined` exceeds `own`, both without their cuts. Stays in
// range.
Amount Counted(Amount value, const CounterParts& own, const CounterParts& joined);

}  // namespace cartwheel
