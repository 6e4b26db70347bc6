// WaitingClients manages the waiting clients that this node coordinates. It chooses a client's next
// program, until one finds something or the wait ends. It also renews the tickets. Forwarder sends
// the programs, and reports their outcomes. waiting_room.h defines the terms.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "cluster/api/client_op.h"
#include "cluster/programs/shared/forwarded_program.h"
#include "cluster/programs/waiting/wait_tasks.h"
#include "cluster/programs/waiting/waiting_client_table.h"
#include "cluster/programs/waiting/waiting_room.h"
#include "cluster/shared/node_context.h"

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

  // `id` is the ClientOp::id. Returns the WaitingClient::number.
  uint64_t Add(const NodeStep& step, uint64_t id, ProgramOperation&& operation);
  // Returns the client's next program, unless one is under way or none must run.
  // If the wait is over, answers the client instead.
  std::optional<Try> NextTry(const NodeStep& step, uint64_t number);
  void EndWait(const EndWaitOperation& operation);
  // As if their timeouts were over.
  void EndPresent();
  // The process ends, and so do the waits of its own clients. Guests go on elsewhere.
  void EndAll();
  // Takes out the clients of a database that stays together, unless their programs are under way.
  void GiveUp(const NodeStep& step, uint32_t db, std::vector<ClientOp>* operations);

  // The program has found nothing, and its home keeps a ticket. Returns false if the program
  // belongs to no waiting client.
  bool NoteWaiting(const ForwardedProgram& program, const ProgramResponse& response);
  // Whether the client keeps waiting after its program found no quorum. It does if it already
  // counts as blocked, and the program has not run.
  bool GoesOnWaiting(const ForwardedProgram& program, char which);
  // The client keeps waiting without a ticket. The next renewal sends its program again.
  void WaitAgain(const ForwardedProgram& program);
  // The program's client gets its answer, so this node returns its other tickets to their homes.
  void OnAnswered(const NodeStep& step, const ForwardedProgram& program) {
    Remove(step, ClientOf(program));
  }
  // Says how the wait of the program's client ends. Returns kNot if there is no such client.
  WaitEnd EndOf(const ForwardedProgram& program);

  void OnTicketWake(const NodeStep& step, NodeId from, const TicketWake& wake);
  void OnWoken(const NodeStep& step, NodeId home, uint64_t ticket);
  void OnTicketsResponse(const NodeStep& step, NodeId from, const TicketsResponse& response);
  // Some slots may have other homes now.
  void RenewSoon() { renews_soon_ = true; }
  // Acts on RenewSoon. Returns false if there is nothing to do.
  bool RenewIfAsked(const NodeStep& step) {
    if (!std::exchange(renews_soon_, false) || table_.empty()) return false;
    RenewAfterChange(step);
    return true;
  }

  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return std::min(renew_us_, table_.NextDeadline()); }

 private:
  WaitingClient* ClientOf(const ForwardedProgram& program) {
    return table_.Find(program.head.ticket.number >> WaitingClientTable::kIndexBits);
  }
  void Finish(const NodeStep& step, WaitingClient* client);
  void Remove(const NodeStep& step, WaitingClient* client);
  void ReturnTicket(const NodeStep& step, NodeId home, uint64_t ticket);
  void RenewAfterChange(const NodeStep& step);
  void RenewTickets(const NodeStep& step);
  void SendTickets(const NodeStep& step, NodeId home);

  NodeContext* context_;
  const WaitingRoom* room_;
  WaitTasks* tasks_;
  WaitingClientTable table_;
  int64_t renew_us_ = kNoDeadline;
  bool renews_soon_ = false;
  bool ends_ = false;
};

// The reply to a client whose wait ends without a result.
std::string ReplyOfEndedWait(WaitEnd how, std::string_view call);

}  // namespace cartwheel
