#include "cluster/programs/waiting/waiting_clients.h"

#include <map>
#include <string>
#include <string_view>

#include "base/coding.h"

namespace cartwheel {
namespace {

// A coordinator renews its tickets at this interval.
constexpr int64_t kRenewUs = 1'000'000;
// A coordinator renews its tickets this long after a change of homes. By then its peers have
// noticed the change, too. Before that, a peer could pass a program on to a dead home. If
// HasEnoughWitnesses, that does no harm, so the coordinator also renews at once.
constexpr int64_t kRenewSoonUs = 250'000;

// Whether witnesses (cluster/shared/witness.h) can prove that a program never ran, if a node
// passes it on to a dead home.
bool HasEnoughWitnesses(const NodeContext& context) {
  const auto is_down = [&](const Member& member) { return !context.liveness.IsAlive(member.id); };
  return !context.ring->in_motion() &&
         std::ranges::count_if(context.state->members, is_down) < context.ring->r();
}

}  // namespace

std::string ReplyOfEndedWait(WaitEnd how, std::string_view call) {
  if (how == WaitEnd::kTimeout) return ReplyOfTimeout(call);
  return how == WaitEnd::kUnblocked
             ? "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"
             : "-UNBLOCKED force unblock from blocking operation, this node stops\r\n";
}

uint64_t WaitingClients::Add(const NodeStep& step, uint64_t id, ProgramOperation&& operation) {
  if (!table_.IsSeeded()) table_.Seed(context_->random.Next());
  WaitingClient* const client =
      table_.Add(id, operation.asked_us != 0 ? operation.asked_us : step.now.mono_us);
  client->r = operation.r;
  client->w = operation.w;
  client->waits.push_back({.key = std::move(operation.key), .call = std::move(operation.call)});
  for (auto& [key, call] : operation.others) {
    client->waits.push_back({.key = std::move(key), .call = std::move(call)});
  }
  return client->number;
}

std::optional<WaitingClients::Try> WaitingClients::NextTry(const NodeStep& step, uint64_t number) {
  WaitingClient* const client = table_.Find(number);
  if (client == nullptr || client->runs) return std::nullopt;
  // The first run of the program may have taken longer than the client's timeout.
  if (client->end == WaitEnd::kNot && client->until_us <= step.now.mono_us) {
    client->end = WaitEnd::kTimeout;
  }
  const bool is_over = (ends_ && !IsGuest(client->id)) || client->end == WaitEnd::kGone ||
                       client->end == WaitEnd::kUnblocked;
  // The slots are tried in order.
  const auto is_tried = [](const auto& other) { return other.state != SlotWaitState::kUntried; };
  auto wait = is_over ? client->waits.end() : std::ranges::partition_point(client->waits, is_tried);
  if (wait == client->waits.end() && !is_over && client->end == WaitEnd::kNot) {
    wait = std::ranges::find(client->waits, SlotWaitState::kWoken, &SlotWait::state);
  }
  if (wait == client->waits.end()) {
    if (is_over || client->end != WaitEnd::kNot) {
      Finish(step, client);
      return std::nullopt;
    }
    if (renew_us_ == kNoDeadline) renew_us_ = step.now.mono_us + kRenewUs;
    if (!std::exchange(client->blocked, true)) step.effects->blocked.push_back(client->id);
    return std::nullopt;
  }
  client->runs = true;
  wait->state = SlotWaitState::kRuns;
  wait->woken_early = false;
  const auto index = static_cast<size_t>(wait - client->waits.begin());
  return Try{.client = client->id,
             .program = {wait->key, wait->call, client->r, client->w},
             .ticket = {context_->self(), WaitingClientTable::TicketOf(*client, index)},
             .since = wait->since};
}

void WaitingClients::EndWait(const EndWaitOperation& operation) {
  WaitingClient* const client = table_.FindId(operation.operation);
  if (client == nullptr) return;
  client->end = operation.how;
  tasks_->to_try.push_back(client->number);
}

void WaitingClients::EndPresent() {
  table_.ForEach([this](const WaitingClient& client) {
    if (client.end == WaitEnd::kNot) EndWait({client.id, WaitEnd::kTimeout});
  });
}

void WaitingClients::EndAll() {
  ends_ = true;
  table_.ForEach([this](const WaitingClient& client) { tasks_->to_try.push_back(client.number); });
}

void WaitingClients::GiveUp(const NodeStep& step, uint32_t db, std::vector<ClientOp>* operations) {
  std::vector<WaitingClient*> idle;
  table_.ForEach([&](WaitingClient& client) {
    if (client.waits[0].key.db == db && !client.runs && client.end == WaitEnd::kNot)
      idle.push_back(&client);
  });
  for (WaitingClient* const client : idle) {
    const SlotWait& wait = client->waits[0];
    ProgramOperation program{wait.key, wait.call, client->r, client->w, 0, {}, client->asked_us};
    for (size_t i = 1; i < client->waits.size(); ++i)
      program.others.emplace_back(client->waits[i].key, std::string_view(client->waits[i].call));
    operations->push_back({client->id, std::move(program)});
    Remove(step, client);
  }
}

bool WaitingClients::NoteWaiting(const ForwardedProgram& program, const ProgramResponse& response) {
  SlotWait* wait = nullptr;
  WaitingClient* const client = table_.FindTicket(program.head.ticket.number, &wait);
  // A correct home never answers kWaits to a program without a ticket number.
  if (!program.head.may_wait() || client == nullptr) return false;
  wait->state = wait->woken_early ? SlotWaitState::kWoken : SlotWaitState::kWaits;
  wait->home = response.home;
  wait->since = response.since;
  if (response.outcome.reply.empty()) {
    wait->call = CallAfterWait(wait->call);
  } else {
    wait->call = response.outcome.reply;
  }
  const int64_t longest_ms = (INT64_MAX - client->asked_us) / 1000 - 1;
  if (client->until_us == INT64_MAX && response.timeout_ms != 0 &&
      response.timeout_ms < static_cast<uint64_t>(longest_ms)) {
    table_.SetDeadline(client, client->asked_us + static_cast<int64_t>(response.timeout_ms) * 1000);
  }
  client->runs = false;
  tasks_->to_try.push_back(client->number);
  return true;
}

bool WaitingClients::GoesOnWaiting(const ForwardedProgram& program, char which) {
  if (which != 'R' || !program.head.may_wait() || !program.is_own) return false;
  SlotWait* wait = nullptr;
  const WaitingClient* const client = table_.FindTicket(program.head.ticket.number, &wait);
  return client != nullptr && client->blocked;
}

void WaitingClients::WaitAgain(const ForwardedProgram& program) {
  SlotWait* wait = nullptr;
  WaitingClient* const client = table_.FindTicket(program.head.ticket.number, &wait);
  wait->state = SlotWaitState::kWaits;
  wait->home = 0;
  client->runs = false;
  tasks_->to_try.push_back(client->number);
}

WaitEnd WaitingClients::EndOf(const ForwardedProgram& program) {
  const WaitingClient* const client = ClientOf(program);
  return client == nullptr ? WaitEnd::kNot : client->end;
}

void WaitingClients::Finish(const NodeStep& step, WaitingClient* client) {
  ProgramOutcome outcome;
  outcome.reply = ReplyOfEndedWait(client->end, client->waits[0].call);
  Answer& answer = step.effects->answers.emplace_back();
  answer.id = client->id;
  answer.result = ProgramAnswer{std::move(outcome)};
  Remove(step, client);
}

void WaitingClients::Remove(const NodeStep& step, WaitingClient* client) {
  if (client == nullptr) return;
  for (size_t index = 0; index < client->waits.size(); ++index) {
    const SlotWait& wait = client->waits[index];
    const bool has_ticket =
        wait.state == SlotWaitState::kWaits || wait.state == SlotWaitState::kWoken;
    if (has_ticket) ReturnTicket(step, wait.home, WaitingClientTable::TicketOf(*client, index));
  }
  table_.Remove(client->number);
}

void WaitingClients::ReturnTicket(const NodeStep& step, NodeId home, uint64_t ticket) {
  if (home == context_->self()) {
    tasks_->returned.push_back(ticket);
  } else if (home != 0) {
    step.Request(home, TicketReturn{.epoch = context_->epoch(), .ticket = ticket});
  }
}

void WaitingClients::OnTicketWake(const NodeStep& step, NodeId from, const TicketWake& wake) {
  wake.ticket == 0 ? SendTickets(step, from) : OnWoken(step, from, wake.ticket);
}

void WaitingClients::OnWoken(const NodeStep& step, NodeId home, uint64_t ticket) {
  SlotWait* wait = nullptr;
  WaitingClient* const client = table_.FindTicket(ticket, &wait);
  if (client == nullptr) return ReturnTicket(step, home, ticket);
  // The TicketWake may arrive before the home's answer kWaits.
  if (wait->state == SlotWaitState::kRuns) wait->woken_early = true;
  if (wait->state != SlotWaitState::kWaits) return;
  wait->state = SlotWaitState::kWoken;
  tasks_->to_try.push_back(client->number);
}

void WaitingClients::Tick(const NodeStep& step) {
  while (WaitingClient* const due = table_.TakeDue(step.now.mono_us)) {
    if (due->end == WaitEnd::kNot) due->end = WaitEnd::kTimeout;
    tasks_->to_try.push_back(due->number);
  }
  if (step.now.mono_us >= renew_us_) RenewTickets(step);
}

void WaitingClients::RenewAfterChange(const NodeStep& step) {
  if (HasEnoughWitnesses(*context_)) RenewTickets(step);
  renew_us_ = std::min(renew_us_, step.now.mono_us + kRenewSoonUs);
}

// Sends a program again if its slot has a new home. Asks the other homes whether they still have
// their tickets. So no client waits long with a lost ticket.
void WaitingClients::RenewTickets(const NodeStep& step) {
  std::map<NodeId, uint64_t> sums;
  table_.ForEach([&](WaitingClient& client) {
    for (size_t index = 0; index < client.waits.size(); ++index) {
      SlotWait& wait = client.waits[index];
      if (wait.state != SlotWaitState::kWaits) continue;
      const uint64_t ticket = WaitingClientTable::TicketOf(client, index);
      const NodeId home =
          context_->homes.Of(context_->Locate(wait.key.db, wait.key.bytes).position.slot);
      const bool is_lost = home == context_->self() && room_->Find({home, ticket}) == nullptr;
      // A home that only a peer reaches cannot wake the client.
      if (wait.home == home && !is_lost && context_->liveness.IsAlive(home)) {
        if (home != context_->self()) sums[home] += TicketSum(ticket);
        continue;
      }
      ReturnTicket(step, std::exchange(wait.home, 0), ticket);
      wait.state = SlotWaitState::kWoken;
      tasks_->to_try.push_back(client.number);
    }
  });
  for (const auto& [home, sum] : sums) {
    step.Request(home, TicketsRequest{.epoch = context_->epoch(), .sum = sum, .tickets = {}});
  }
  renew_us_ = table_.empty() ? kNoDeadline : step.now.mono_us + kRenewUs;
}

// Sends the list of all tickets that the home may have.
void WaitingClients::SendTickets(const NodeStep& step, NodeId home) {
  std::string tickets;
  table_.ForEach([&](const WaitingClient& client) {
    for (size_t index = 0; index < client.waits.size(); ++index) {
      const SlotWait& wait = client.waits[index];
      if (wait.state == SlotWaitState::kRuns || wait.home == home) {
        PutVarint(&tickets, WaitingClientTable::TicketOf(client, index));
      }
    }
  });
  step.Request(home,
               TicketsRequest{.epoch = context_->epoch(), .listed = true, .tickets = tickets});
}

void WaitingClients::OnTicketsResponse(const NodeStep& step, NodeId from,
                                       const TicketsResponse& response) {
  if (!response.same) return SendTickets(step, from);
  Reader in(response.missing);
  while (in.ok() && !in.done()) {
    SlotWait* wait = nullptr;
    WaitingClient* const client = table_.FindTicket(in.Varint(), &wait);
    if (client == nullptr || wait->state != SlotWaitState::kWaits || wait->home != from) {
      continue;
    }
    wait->state = SlotWaitState::kWoken;
    tasks_->to_try.push_back(client->number);
  }
}

}  // namespace cartwheel
