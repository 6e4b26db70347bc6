// FallbackMarks has the marks of the keys that a cache's node has written as a fallback, and not
// kept. Without them, each of its writes would add an actor to the key's context. Plain data of the
// Replica.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>

#include "storage/causal_context.h"
#include "storage/position.h"

namespace cartwheel {

class FallbackMarks {
 public:
  // The actor has written the version with this context.
  void Note(const Position& position, const Actor& actor, const CausalContext& context) {
    if (last_.size() >= kMost) last_.clear();
    last_[position.low] = {actor, context.HighestCounter(actor)};
  }
  // Returns 0 unless the context has this node's last dot, because no dot may be used twice.
  uint64_t MarkOver(const Position& position, const CausalContext& context) const {
    const auto found = last_.find(position.low);
    return found != last_.end() && context.Contains(found->second) ? found->second.actor.birth : 0;
  }

 private:
  static constexpr size_t kMost = 3500;

  absl::flat_hash_map<uint64_t, Dot> last_;  // by Position::low
};

}  // namespace cartwheel
