// FlushWaits: the clients whose flush is decided. Each gets its answer when all live members know
// of the flush, or at its deadline. So the client finds no flushed key at another node.
// DYN.UPGRADE waits for its new level in the same way, and DYN.IMPORT for its notes.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/api/survey.h"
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

  void Add(Wait wait) {
    waits_.Add(++added_, {std::move(wait.unaware), wait.deadline_us},
               {wait.client_op_id, wait.epoch});
  }

  // The member has shown that it knows this epoch.
  void HearOfEpoch(ControlStep step, NodeId member, uint64_t epoch) {
    waits_.StrikeOffIf(member, [epoch](const Client& client) { return epoch >= client.epoch; });
    Tick(step);
  }

  // Answers the clients that need wait no longer.
  void Tick(ControlStep step) {
    for (const Client& client : waits_.TakeEnded(step.now.mono_us))
      step.Reply(client.op_id, Done{});
  }

  int64_t NextDeadline() const { return waits_.NextDeadline(); }

 private:
  struct Client {
    uint64_t op_id;
    uint64_t epoch;
  };

  Surveys<Client> waits_;
  uint64_t added_ = 0;
};

}  // namespace cartwheel
