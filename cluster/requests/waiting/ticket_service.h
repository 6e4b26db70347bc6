// TicketService ends the tickets at this home whose clients no longer wait. It knows this when the
// coordinator has returned the ticket, lacks it, or is silent. If such a client was called, the
// home calls the next one, and the slot's gate may open.
#pragma once

#include "cluster/context/node_context.h"
#include "cluster/requests/home/home.h"
#include "cluster/requests/waiting/gates.h"
#include "cluster/requests/waiting/summoner.h"
#include "cluster/requests/waiting/wait_tasks.h"
#include "cluster/requests/waiting/waiting_room.h"

namespace cartwheel {

class TicketService {
 public:
  TicketService(NodeContext* context, WaitingRoom* room, Gates* gates, WaitTasks* tasks,
                Summoner* summoner, Home* home)
      : context_(context),
        room_(room),
        gates_(gates),
        tasks_(tasks),
        summoner_(summoner),
        home_(home) {}

  // The client no longer waits. If it was called, the home calls the next client instead.
  void GiveUp(const NodeStep& step, const TicketId& id);
  // The node ignored a call, or is unreachable. If it is alive, it renews its tickets.
  void LoseTickets(const NodeStep& step, NodeId node);
  // Compares the node's tickets with those in the room.
  void OnRequest(const NodeStep& step, NodeId from, const TicketsRequest& request);
  // The slots may have other homes now, where the clients will ask for new tickets.
  void OpenAllGates(const NodeStep& step);
  // Gives up the called clients that have not come in time.
  void Tick(const NodeStep& step);

 private:
  NodeContext* context_;
  WaitingRoom* room_;
  Gates* gates_;
  WaitTasks* tasks_;
  Summoner* summoner_;
  Home* home_;
};

}  // namespace cartwheel
