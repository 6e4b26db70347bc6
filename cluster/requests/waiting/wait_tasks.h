// WaitTasks lists the current step's remaining work for waiting clients. Much of this work comes up
// while a round runs, and would start other rounds. So the classes only note it here, and
// Coordinator::FinishWaits does it at the end of the step.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/messages/messages.h"

namespace cartwheel {

struct WaitTasks {
  // Tasks of this node as a home.
  std::vector<uint64_t> served;     // a round's id for each of its called clients that is served
  std::vector<TicketId> dismissed;  // called clients whose programs were refused
  std::vector<std::pair<NodeId, ProgramResponse>> waits;  // answers to clients that now wait
  std::vector<TicketId> to_call;
  // Tasks for this node's clients.
  std::vector<uint64_t> returned;  // tickets at this node that are not needed
  std::vector<uint64_t> to_try;    // sleepers that may have something to try
};

}  // namespace cartwheel
