// CausalContext: exactly the write events that a replica or a client has seen. A dot names one
// write event. A context is a version vector, plus a cloud of runs of dots above it. The vector
// stands for all of an actor's events up to a counter. Dots that become contiguous move into the
// vector. See Preguica et al. 2010 on dotted version vectors.
//
// An actor is more than a node id, because a disk that loses its tail must not reuse a dot
// (docs/internals/versions.md).
#pragma once

#include <absl/container/inlined_vector.h>

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace cartwheel {

// A node in one of its lives for one key. A birth is a hybrid time that the node never repeats.
struct Actor {
  uint64_t node = 0;
  uint64_t birth = 0;

  auto operator<=>(const Actor&) const = default;
};

struct Dot {
  Actor actor;
  uint64_t counter = 0;  // 1, 2, 3 ... per actor and key

  auto operator<=>(const Dot&) const = default;
};

// Consecutive dots of one actor.
struct DotRun {
  Actor actor;
  uint64_t first = 0;
  uint64_t last = 0;

  auto operator<=>(const DotRun&) const = default;
};

// "<16 hex node id>.<16 hex birth>:<counter>"
std::string ToString(const Dot& dot);

class CausalContext {
 public:
  // No context from outside names a higher counter.
  static constexpr uint64_t kMaxCounter = uint64_t{1} << 62;

  struct Entry {
    Actor actor;
    uint64_t counter;  // all of 1..counter are seen

    auto operator<=>(const Entry&) const = default;
  };

  // Builds a context from a vector and a cloud that came from outside. Returns nothing unless they
  // are sorted and unique, with counters from 1 to kMaxCounter. No run may touch another run or
  // belong in the vector.
  static std::optional<CausalContext> FromParts(const absl::InlinedVector<Entry, 1>& vector,
                                                std::vector<DotRun> cloud);

  // Like FromParts, but in place and without a cloud. After false the context is unspecified.
  bool AssignVector(std::span<const Entry> vector);

  bool empty() const { return vector_.empty() && cloud_.empty(); }
  bool Contains(const Dot& dot) const;
  bool ContainsRun(const DotRun& run) const;
  // Whether this context has seen every event that `other` has seen.
  bool Covers(const CausalContext& other) const;
  // The actor's highest counter in this context, 0 for none. There may be gaps below it.
  uint64_t HighestCounter(const Actor& actor) const;
  // The number of runs and vector entries. Pruning and metrics use it.
  size_t size() const { return vector_.size() + cloud_.size(); }

  void Clear() {
    vector_.clear();
    cloud_.clear();
  }
  void Add(const Dot& dot) {
    // A minter adds the next dot of its only actor, to an object and to a delta.
    if (cloud_.empty() && vector_.size() == 1 && vector_[0].actor == dot.actor &&
        vector_[0].counter + 1 == dot.counter) {
      ++vector_[0].counter;
    } else if (vector_.empty() && cloud_.size() == 1 && cloud_[0].actor == dot.actor &&
               cloud_[0].last + 1 == dot.counter) {
      ++cloud_[0].last;
    } else {
      AddRun({dot.actor, dot.counter, dot.counter});
    }
  }
  void AddRun(const DotRun& run);
  void Join(const CausalContext& other);
  // Removes the dots that `other` has seen.
  void Subtract(const CausalContext& other);

  // Both sorted by actor (and counter).
  const absl::InlinedVector<Entry, 1>& vector() const { return vector_; }
  const std::vector<DotRun>& cloud() const { return cloud_; }

  bool operator==(const CausalContext&) const = default;

 private:
  absl::InlinedVector<Entry, 1>::iterator LowerBound(const Actor& actor);
  absl::InlinedVector<Entry, 1>::const_iterator LowerBound(const Actor& actor) const;
  // The context has seen all of the actor's events up to this counter.
  uint64_t Contiguous(const Actor& actor) const;
  // The actor's first run that ends at or after the counter, or else the first of a later actor.
  std::vector<DotRun>::const_iterator RunAt(const Dot& dot) const;
  void Compact();

  absl::InlinedVector<Entry, 1> vector_;
  std::vector<DotRun> cloud_;
};

}  // namespace cartwheel
