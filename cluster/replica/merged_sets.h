// MergedSets: the latest plain SETs that other nodes have minted, and this one has merged. A record
// forgets the operation of a version that is replaced. If that SET is then retried here, a twin
// would put its value over the later write (docs/internals/versions.md#replaced-sets).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "storage/late_sets.h"
#include "storage/object.h"

namespace cartwheel {

// A version of a plain SET.
struct MintedSet {
  uint64_t operation = 0;
  Dot dot;
  uint64_t time = 0;

  // Whether the copy is one version that follows this one, and all else that the copy has seen.
  bool IsReplacedIn(const Object& copy) const {
    if (!NeedsMajority(operation) || copy.siblings.size() != 1 || copy.elements) return false;
    const Sibling& lone = copy.siblings.front();
    // EXPIRE may have copied an older value.
    return copy.context.Contains(dot) && lone.operation != operation &&
           (!lone.origin || lone.origin->time > time);
  }
};

class MergedSets {
 public:
  // Allocates now, so that it counts as memory that an empty node needs.
  MergedSets() { sets_.reserve(kMost); }

  void Note(const MintedSet& set) {
    if (!NeedsMajority(set.operation)) return;
    sets_.size() < kMost ? sets_.push_back(set) : void(sets_[oldest_++ % kMost] = set);
  }
  // Retries are rare, so this reads all entries.
  bool IsReplacedIn(const Object& copy, uint64_t operation) const {
    return std::ranges::any_of(sets_, [&](const MintedSet& set) {
      return set.operation == operation && set.IsReplacedIn(copy);
    });
  }

 private:
  static constexpr size_t kMost = 4096;

  std::vector<MintedSet> sets_;
  size_t oldest_ = 0;
};

}  // namespace cartwheel
