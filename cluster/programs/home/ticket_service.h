// TicketService removes a ticket at this home when its client no longer waits. That is so if the
// coordinator returns the ticket, does not list it, or does not respond. If the client was woken,
// the home wakes the next one, and the slot's gate may open. waiting_room.h defines the terms.
#pragma once

#include "cluster/programs/home/home.h"
#include "cluster/programs/waiting/client_waker.h"
#include "cluster/programs/waiting/gates.h"
#include "cluster/programs/waiting/wait_tasks.h"
#include "cluster/programs/waiting/waiting_room.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class TicketService {
 public:
  TicketService(NodeContext* context, WaitingRoom* room, Gates* gates, WaitTasks* tasks,
                ClientWaker* waker, Home* home)
      : context_(context), room_(room), gates_(gates), tasks_(tasks), waker_(waker), home_(home) {}

  // The client no longer waits. If it was woken, the home wakes the next client instead.
  void GiveUp(const NodeStep& step, const TicketId& id);
  // The node has not sent a woken client's program in time, or is unreachable. Removes its
  // tickets. If the node is alive, asks it to renew them.
  void LoseTickets(const NodeStep& step, NodeId node);
  // Compares the node's tickets with those in the room.
  void OnRequest(const NodeStep& step, NodeId from, const TicketsRequest& request);
  // The slots may have other homes now. The clients will get new tickets there.
  void OpenAllGates(const NodeStep& step);
  // Removes the tickets of woken clients whose programs have not arrived in time.
  void Tick(const NodeStep& step);

 private:
  void StopAwaiting(const NodeStep& step, uint16_t slot, const TicketId& id);

  NodeContext* context_;
  WaitingRoom* room_;
  Gates* gates_;
  WaitTasks* tasks_;
  ClientWaker* waker_;
  Home* home_;
};

}  // namespace cartwheel
