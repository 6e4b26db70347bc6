#include "cluster/programs/home/ticket_service.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/sort.h"

namespace cartwheel {

void TicketService::GiveUp(const NodeStep& step, const TicketId& id) {
  const Ticket* const ticket = room_->Find(id);
  if (ticket == nullptr) return;
  if (!room_->IsWoken(id)) return room_->Leave(id);
  StopAwaiting(step, context_->SlotOf(ticket->keys[0]), id);
}

void TicketService::StopAwaiting(const NodeStep& step, uint16_t slot, const TicketId& id) {
  const std::optional<uint64_t> woken_by = gates_->Strike(slot, id);
  if (!woken_by) return;
  waker_->TakeBack(step, id, *woken_by);
  tasks_->served.push_back(*woken_by);
  home_->OpenIfAllCame(step, slot);
}

void TicketService::LoseTickets(const NodeStep& step, NodeId node) {
  const std::vector<TicketId> tickets = room_->TicketsOf(node);
  for (const TicketId& id : tickets) {
    if (!room_->IsWoken(id)) room_->Leave(id);
  }
  for (const TicketId& id : tickets) GiveUp(step, id);
  if (!tickets.empty() && context_->liveness.IsAlive(node)) {
    step.Request(node, TicketWake{.epoch = context_->epoch()});
  }
}

void TicketService::OnRequest(const NodeStep& step, NodeId from, const TicketsRequest& request) {
  if (!request.listed) {
    const bool same = room_->SumOf(from) == request.sum;
    return step.Respond(from, TicketsResponse{.same = same, .missing = {}});
  }
  std::vector<uint64_t> listed;
  Reader in(request.tickets);
  while (in.ok() && !in.done()) listed.push_back(in.Varint());
  if (!in.ok()) {
    ++context_->counters.messages_bad;
    return;
  }
  Sort(&listed);
  for (const TicketId& id : room_->TicketsOf(from)) {
    if (!std::binary_search(listed.begin(), listed.end(), id.number)) GiveUp(step, id);
  }
  std::string missing;
  for (const uint64_t number : listed) {
    if (room_->Find({from, number}) == nullptr) PutVarint(&missing, number);
  }
  step.Respond(from, TicketsResponse{.same = true, .missing = missing});
}

void TicketService::OpenAllGates(const NodeStep& step) {
  while (!gates_->empty()) {
    const uint16_t slot = gates_->FirstClosed();
    Gate gate = gates_->Open(slot);
    for (const WokenClient& woken : gate) {
      if (woken.came) continue;
      room_->Leave(woken.ticket);
      tasks_->served.push_back(woken.woken_by);
    }
    home_->RunWoken(step, slot, std::move(gate));
  }
}

void TicketService::Tick(const NodeStep& step) {
  for (const auto& [slot, id] : gates_->Late(step.now.mono_us)) {
    if (id.node != context_->self()) LoseTickets(step, id.node);
    // The ticket may be gone: an earlier try of its client has run in slices, past the gate.
    StopAwaiting(step, slot, id);
  }
}

}  // namespace cartwheel
