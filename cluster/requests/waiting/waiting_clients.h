// WaitingClients looks after this node's clients that wait for keys (docs/architecture.md,
// "Waiting"). It says which program of a client goes to its home next, until one finds something
// or the wait ends. It renews their tickets. Forwarder sends the programs, and reports their
// outcomes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "cluster/api/client_op.h"
#include "cluster/context/node_context.h"
#include "cluster/requests/operations/operation.h"
#include "cluster/requests/waiting/sleepers.h"
#include "cluster/requests/waiting/wait_tasks.h"
#include "cluster/requests/waiting/waiting_room.h"

namespace cartwheel {

class WaitingClients {
 public:
  // One run of a client's program.
  struct Try {
    uint64_t client;
    ProgramOperation program;
    TicketId ticket;
    uint64_t since;
  };

  // `room` has the tickets for which this node is the home.
  WaitingClients(NodeContext* context, const WaitingRoom* room, WaitTasks* tasks)
      : context_(context), room_(room), tasks_(tasks) {}

  // Returns the number of the new sleeper.
  uint64_t Add(const NodeStep& step, uint64_t client, ProgramOperation&& operation);
  // Returns the sleeper's next program: one that has not run yet, or one whose key may have
  // something. If there is none, the client sleeps, or its wait is over.
  std::optional<Try> NextTry(const NodeStep& step, uint64_t number);
  void EndWait(const EndWaitOperation& operation);
  // The process ends, and so do all waits.
  void EndAll();

  // The program has found nothing, and its home keeps a ticket. Returns false if it has no sleeper.
  bool FallAsleep(const Operation& op, const ProgramResponse& response);
  // Whether the client keeps waiting after its program found no quorum. It does if it was already
  // asleep, and the program has not run.
  bool GoesOnWaiting(const Operation& op, char which);
  // The program goes to its home again when tickets are renewed.
  void WaitAgain(const Operation& op);
  // The program's client gets its answer, so its other tickets go back.
  void OnAnswered(const NodeStep& step, const Operation& op) { RemoveSleeper(step, SleeperOf(op)); }
  // Says how the wait of the program's client ends. Returns kNot if it has no sleeper.
  WaitEnd EndOf(const Operation& op);

  void OnTicketCall(const NodeStep& step, NodeId from, const TicketCall& call);
  void OnCalled(const NodeStep& step, NodeId home, uint64_t ticket);
  void OnTicketsResponse(const NodeStep& step, NodeId from, const TicketsResponse& response);
  // Some slots may have other homes now.
  void RenewSoon() { renews_soon_ = true; }
  // Acts on RenewSoon. Returns false if there is nothing to do.
  bool RenewIfAsked(const NodeStep& step) {
    if (!std::exchange(renews_soon_, false) || sleepers_.empty()) return false;
    RenewAfterChange(step);
    return true;
  }

  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return std::min(renew_us_, sleepers_.NextDeadline()); }

 private:
  Sleeper* SleeperOf(const Operation& op) {
    return sleepers_.Find(op.ticket.number >> Sleepers::kPlaceBits);
  }
  void FinishSleeper(const NodeStep& step, Sleeper* sleeper);
  void RemoveSleeper(const NodeStep& step, Sleeper* sleeper);
  void ReturnTicket(const NodeStep& step, NodeId home, uint64_t ticket);
  void RenewAfterChange(const NodeStep& step);
  void RenewTickets(const NodeStep& step);
  void SendTickets(const NodeStep& step, NodeId home);

  NodeContext* context_;
  const WaitingRoom* room_;
  WaitTasks* tasks_;
  Sleepers sleepers_;
  int64_t renew_us_ = kNoDeadline;
  bool renews_soon_ = false;
  bool ends_ = false;
};

}  // namespace cartwheel
