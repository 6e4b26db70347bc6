// FlushWaits: the clients whose flush is decided. Each gets its answer when all live members know
// of the flush, or at its deadline. So the client finds no flushed key at another node.
// DYN.UPGRADE waits for its new level in the same way.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/membership/control_step.h"

namespace cartwheel {

class FlushWaits {
 public:
  struct Wait {
    uint64_t client_op_id;
    uint64_t epoch;  // of the state with the flush
    int64_t deadline_us;
    std::vector<NodeId> unaware;
  };

  void Add(Wait wait) { waits_.push_back(std::move(wait)); }

  // The member has shown that it knows this epoch.
  void HearOfEpoch(ControlStep step, NodeId member, uint64_t epoch) {
    for (Wait& wait : waits_) {
      if (epoch >= wait.epoch) std::erase(wait.unaware, member);
    }
    Tick(step);
  }

  // Answers the clients that need wait no longer.
  void Tick(ControlStep step) {
    std::erase_if(waits_, [&](const Wait& wait) {
      if (!wait.unaware.empty() && step.now.mono_us < wait.deadline_us) return false;
      step.Reply(wait.client_op_id, Done{});
      return true;
    });
  }

  int64_t NextDeadline() const {
    int64_t next = INT64_MAX;
    for (const Wait& wait : waits_) next = std::min(next, wait.deadline_us);
    return next;
  }

 private:
  std::vector<Wait> waits_;
};

}  // namespace cartwheel
