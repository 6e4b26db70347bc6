#include "cluster/requests/waiting/waiting_clients.h"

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

// Whether witnesses (cluster/context/witness.h) can prove that a program never ran, if a node
// passes it on to a dead home.
bool HasEnoughWitnesses(const NodeContext& context) {
  const auto is_down = [&](const Member& member) { return !context.liveness.IsAlive(member.id); };
  return !context.ring->in_motion() &&
         std::ranges::count_if(context.state->members, is_down) < context.ring->r();
}

std::string_view ErrorOf(WaitEnd how) {
  return how == WaitEnd::kUnblocked
             ? "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"
             : "-UNBLOCKED force unblock from blocking operation, this node stops\r\n";
}

}  // namespace

uint64_t WaitingClients::Add(const NodeStep& step, uint64_t client, ProgramOperation&& operation) {
  if (!sleepers_.IsSeeded()) sleepers_.Seed(context_->random.Next());
  Sleeper* const sleeper = sleepers_.Add(client, step.now.mono_us);
  sleeper->r = operation.r;
  sleeper->w = operation.w;
  sleeper->places.push_back({.key = std::move(operation.key), .call = std::move(operation.call)});
  for (auto& [key, call] : operation.others) {
    sleeper->places.push_back({.key = std::move(key), .call = std::move(call)});
  }
  return sleeper->number;
}

std::optional<WaitingClients::Try> WaitingClients::NextTry(const NodeStep& step, uint64_t number) {
  Sleeper* const sleeper = sleepers_.Find(number);
  if (sleeper == nullptr || sleeper->runs) return std::nullopt;
  // The first run of the program may have taken longer than the client's timeout.
  if (sleeper->end == WaitEnd::kNot && sleeper->until_us <= step.now.mono_us) {
    sleeper->end = WaitEnd::kTimeout;
  }
  const bool is_over =
      ends_ || sleeper->end == WaitEnd::kGone || sleeper->end == WaitEnd::kUnblocked;
  // The places are tried in order.
  const auto is_tried = [](const auto& other) { return other.state != PlaceState::kUntried; };
  auto place =
      is_over ? sleeper->places.end() : std::ranges::partition_point(sleeper->places, is_tried);
  if (place == sleeper->places.end() && !is_over && sleeper->end == WaitEnd::kNot) {
    place = std::ranges::find(sleeper->places, PlaceState::kWoken, &Sleeper::Place::state);
  }
  if (place == sleeper->places.end()) {
    if (is_over || sleeper->end != WaitEnd::kNot) {
      FinishSleeper(step, sleeper);
      return std::nullopt;
    }
    if (renew_us_ == kNoDeadline) renew_us_ = step.now.mono_us + kRenewUs;
    if (!std::exchange(sleeper->sleeps, true)) step.effects->asleep.push_back(sleeper->client);
    return std::nullopt;
  }
  sleeper->runs = true;
  place->state = PlaceState::kRuns;
  place->woken_early = false;
  const auto index = static_cast<size_t>(place - sleeper->places.begin());
  return Try{.client = sleeper->client,
             .program = {place->key, place->call, sleeper->r, sleeper->w},
             .ticket = {context_->self(), Sleepers::TicketOf(*sleeper, index)},
             .since = place->since};
}

void WaitingClients::EndWait(const EndWaitOperation& operation) {
  Sleeper* const sleeper = sleepers_.FindClient(operation.operation);
  if (sleeper == nullptr) return;
  sleeper->end = operation.how;
  tasks_->to_try.push_back(sleeper->number);
}

void WaitingClients::EndAll() {
  ends_ = true;
  sleepers_.ForEach([this](const Sleeper& sleeper) { tasks_->to_try.push_back(sleeper.number); });
}

bool WaitingClients::FallAsleep(const Operation& op, const ProgramResponse& response) {
  Sleeper::Place* place = nullptr;
  Sleeper* const sleeper = sleepers_.FindTicket(op.ticket.number, &place);
  // A correct home never answers kWaits to a program without a ticket number.
  if (op.ticket.number == 0 || sleeper == nullptr) return false;
  place->state = place->woken_early ? PlaceState::kWoken : PlaceState::kWaits;
  place->home = response.home;
  place->since = response.since;
  if (response.outcome.reply.empty()) {
    place->call = CallAfterWait(place->call);
  } else {
    place->call = response.outcome.reply;
  }
  const int64_t longest_ms = (INT64_MAX - sleeper->asked_us) / 1000 - 1;
  if (sleeper->until_us == INT64_MAX && response.timeout_ms != 0 &&
      response.timeout_ms < static_cast<uint64_t>(longest_ms)) {
    sleepers_.SetDeadline(sleeper,
                          sleeper->asked_us + static_cast<int64_t>(response.timeout_ms) * 1000);
  }
  sleeper->runs = false;
  tasks_->to_try.push_back(sleeper->number);
  return true;
}

bool WaitingClients::GoesOnWaiting(const Operation& op, char which) {
  if (which != 'R' || op.ticket.number == 0 || op.peer != 0) return false;
  Sleeper::Place* place = nullptr;
  const Sleeper* const sleeper = sleepers_.FindTicket(op.ticket.number, &place);
  return sleeper != nullptr && sleeper->sleeps;
}

void WaitingClients::WaitAgain(const Operation& op) {
  Sleeper::Place* place = nullptr;
  Sleeper* const sleeper = sleepers_.FindTicket(op.ticket.number, &place);
  place->state = PlaceState::kWaits;
  place->home = 0;
  sleeper->runs = false;
  tasks_->to_try.push_back(sleeper->number);
}

WaitEnd WaitingClients::EndOf(const Operation& op) {
  const Sleeper* const sleeper = SleeperOf(op);
  return sleeper == nullptr ? WaitEnd::kNot : sleeper->end;
}

void WaitingClients::FinishSleeper(const NodeStep& step, Sleeper* sleeper) {
  ProgramOutcome outcome;
  if (sleeper->end == WaitEnd::kTimeout) {
    outcome.reply = ReplyOfTimeout(sleeper->places[0].call);
  } else {
    outcome.reply = ErrorOf(sleeper->end);
  }
  Answer& answer = step.effects->answers.emplace_back();
  answer.id = sleeper->client;
  answer.result = ProgramAnswer{std::move(outcome)};
  RemoveSleeper(step, sleeper);
}

void WaitingClients::RemoveSleeper(const NodeStep& step, Sleeper* sleeper) {
  if (sleeper == nullptr) return;
  for (size_t index = 0; index < sleeper->places.size(); ++index) {
    const Sleeper::Place& place = sleeper->places[index];
    const bool has_ticket = place.state == PlaceState::kWaits || place.state == PlaceState::kWoken;
    if (has_ticket) ReturnTicket(step, place.home, Sleepers::TicketOf(*sleeper, index));
  }
  sleepers_.Remove(sleeper->number);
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
  Sleeper::Place* place = nullptr;
  Sleeper* const sleeper = sleepers_.FindTicket(ticket, &place);
  if (sleeper == nullptr) return ReturnTicket(step, home, ticket);
  // The TicketWake may arrive before the home's answer kWaits.
  if (place->state == PlaceState::kRuns) place->woken_early = true;
  if (place->state != PlaceState::kWaits) return;
  place->state = PlaceState::kWoken;
  tasks_->to_try.push_back(sleeper->number);
}

void WaitingClients::Tick(const NodeStep& step) {
  while (Sleeper* const due = sleepers_.TakeDue(step.now.mono_us)) {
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
  sleepers_.ForEach([&](Sleeper& sleeper) {
    for (size_t index = 0; index < sleeper.places.size(); ++index) {
      Sleeper::Place& place = sleeper.places[index];
      if (place.state != PlaceState::kWaits) continue;
      const uint64_t ticket = Sleepers::TicketOf(sleeper, index);
      const NodeId home =
          context_->homes.Of(context_->Locate(place.key.db, place.key.bytes).position.slot);
      const bool is_lost = home == context_->self() && room_->Find({home, ticket}) == nullptr;
      if (place.home == home && !is_lost) {
        if (home != context_->self()) sums[home] += TicketSum(ticket);
        continue;
      }
      ReturnTicket(step, std::exchange(place.home, 0), ticket);
      place.state = PlaceState::kWoken;
      tasks_->to_try.push_back(sleeper.number);
    }
  });
  for (const auto& [home, sum] : sums) {
    step.Request(home, TicketsRequest{.epoch = context_->epoch(), .sum = sum, .tickets = {}});
  }
  renew_us_ = sleepers_.empty() ? kNoDeadline : step.now.mono_us + kRenewUs;
}

// Sends the list of all tickets that the home may have.
void WaitingClients::SendTickets(const NodeStep& step, NodeId home) {
  std::string tickets;
  sleepers_.ForEach([&](const Sleeper& sleeper) {
    for (size_t index = 0; index < sleeper.places.size(); ++index) {
      const Sleeper::Place& place = sleeper.places[index];
      if (place.state == PlaceState::kRuns || place.home == home) {
        PutVarint(&tickets, Sleepers::TicketOf(sleeper, index));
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
    Sleeper::Place* place = nullptr;
    Sleeper* const sleeper = sleepers_.FindTicket(in.Varint(), &place);
    if (sleeper == nullptr || place->state != PlaceState::kWaits || place->home != from) {
      continue;
    }
    place->state = PlaceState::kWoken;
    tasks_->to_try.push_back(sleeper->number);
  }
}

}  // namespace cartwheel
