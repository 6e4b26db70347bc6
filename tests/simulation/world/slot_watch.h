// SlotWatch checks one rule of the wire in every run: a response names the slot that its request
// named (cluster/messages/frame.h). No handler reads that number, so no other check would notice.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <tuple>
#include <utility>

#include "cluster/messages/frame.h"
#include "storage/position.h"

namespace cartwheel::sim {

class SlotWatch {
 public:
  // Notes a frame that arrives. Returns false if it breaks the rule.
  bool Note(int from, int to, Fields fields, const KeyPlacement& keys);

 private:
  void NoteBatch(int from, Fields fields, const KeyPlacement& keys);

  // By the asking node and its request id. A round that loses programs asks again with another
  // slot.
  absl::flat_hash_set<std::pair<int, uint64_t>> requests_;
  absl::flat_hash_set<std::tuple<int, uint64_t, uint64_t>> slots_;
};

}  // namespace cartwheel::sim
