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
  std::vector<uint64_t> served;  // WokenClient::woken_by of each woken client that is done or gone
  std::vector<TicketId> dismissed;  // woken clients whose programs were refused
  std::vector<std::pair<NodeId, ProgramResponse>> waits;  // answers to programs that must wait
  std::vector<TicketId> to_wake;
  // Tasks for this node's clients.
  std::vector<uint64_t> returned;  // unneeded tickets whose home is this node
  std::vector<uint64_t> to_try;    // WaitingClient::number of the clients that need NextTry
};

}  // namespace cartwheel
