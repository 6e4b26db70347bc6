// FlushWaits: the clients whose flush is decided. Each gets its answer when all live members know
// of the flush, or at its deadline. So the client finds no flushed key at another node.
// DYN.UPGRADE waits for its new level in the same way, and DYN.IMPORT for its notes.
//
// A member that has not heard of the flush may still hold read leases from those that have. The
// answer then also waits until these are over.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "cluster/api/read_lease.h"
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
    bool has_leases = false;
    bool leaves_out = false;  // some members are down, and not among `unaware`
  };

  void Add(Wait wait) {
    waits_.Add(++added_, {std::move(wait.unaware), wait.deadline_us},
               {wait.client_op_id, wait.epoch, wait.deadline_us, wait.has_leases, wait.leaves_out});
  }

  // The member has shown that it knows this epoch.
  void HearOfEpoch(ControlStep step, NodeId member, uint64_t epoch) {
    waits_.StrikeOffIf(member, [epoch](const Client& client) { return epoch >= client.epoch; });
    Tick(step);
  }

  // Answers the clients that need wait no longer.
  void Tick(ControlStep step) {
    const int64_t now_us = step.now.mono_us;
    for (Client& client : waits_.TakeEnded(now_us)) {
      if (client.has_leases && (client.leaves_out || now_us >= client.deadline_us)) {
        client.deadline_us = now_us + kLongestGrantUs;
        after_leases_.push_back(client);
      } else {
        step.Reply(client.op_id, Done{});
      }
    }
    for (; !after_leases_.empty() && after_leases_.front().deadline_us <= now_us;
         after_leases_.pop_front())
      step.Reply(after_leases_.front().op_id, Done{});
  }

  int64_t NextDeadline() const {
    return std::min(waits_.NextDeadline(),
                    after_leases_.empty() ? INT64_MAX : after_leases_.front().deadline_us);
  }

 private:
  struct Client {
    uint64_t op_id;
    uint64_t epoch;
    int64_t deadline_us;
    bool has_leases;
    bool leaves_out;
  };

  Surveys<Client> waits_;
  std::deque<Client> after_leases_;
  uint64_t added_ = 0;
};

}  // namespace cartwheel
