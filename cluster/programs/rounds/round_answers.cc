#include "cluster/programs/rounds/round_answers.h"

#include <algorithm>
#include <deque>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "cluster/programs/in_place/script_output.h"
#include "cluster/programs/shared/round.h"
#include "cluster/pubsub/expired_events.h"
#include "commands/node_programs.h"

namespace cartwheel {
namespace {

constexpr int64_t kMostHeldUs = 250'000;  // an answer's longest wait for woken clients

}  // namespace

void RoundAnswers::Respond(const NodeStep& step, NodeId to, ProgramResponse&& response,
                           uint64_t after) {
  if (const uint64_t id = response.request; id >= kFirstTransaction && to == context_->self())
    return news_.push_back({id, 0, std::move(response), after});
  if (response.status == ProgramStatus::kElsewhere || response.status == ProgramStatus::kLate)
    sent_back_.Note(to, response.slot, step.now.mono_us);
  if (to == context_->self()) return coordinator_->OnResponse(step, to, std::move(response), after);
  response.placement = context_->placement();
  if (response.body().size() < Bytes::kLarge) return step.Respond(to, response, after);
  const Bytes reply = std::exchange(response.body(), {});
  step.RespondWith(to, std::move(response), reply, after);
}

void RoundAnswers::SayUnderWay(const NodeStep& step, const Round& round, size_t bytes) {
  const auto say = [&](const ProgramHead& head) {
    Respond(step, head.from,
            {.request = head.request,
             .status = ProgramStatus::kUnderWay,
             .bytes = bytes,
             .outcome = {},
             .slot = head.slot});
  };
  std::ranges::for_each(round.entries, say);
  round.ForEachBatched(say);
}

// A client may push an element and then look. It must find that the woken client has taken it.
void RoundAnswers::Settle(const NodeStep& step, Operation* op) {
  CHECK(RoundOf(*op).ran);
  RoundOf(*op).stored = true;
  if (RoundOf(*op).woken_clients > 0) {
    op->hedge_us = step.now.mono_us + kMostHeldUs;
    return operations_->Schedule(*op);
  }
  for (Round::Entry& entry : RoundOf(*op).entries) {
    if (entry.woken_by != 0) tasks_->served.push_back(std::exchange(entry.woken_by, 0));
  }
  Release(step, {op->id});
}

void RoundAnswers::OnServed(const NodeStep& step, uint64_t woken_by) {
  Operation* const op = operations_->Find(woken_by);
  if (op == nullptr || !op->is_round() || RoundOf(*op).woken_clients == 0) return;
  if (--RoundOf(*op).woken_clients > 0 || !RoundOf(*op).stored) return;
  op->hedge_us = kNoDeadline;
  operations_->Schedule(*op);
  Settle(step, op);
}

bool RoundAnswers::GiveUpWoken(const NodeStep& step, Operation* op) {
  if (std::exchange(RoundOf(*op).woken_clients, 0) == 0) return false;
  Settle(step, op);
  return true;
}

// Answers each of these rounds that is stored and first in all its lines. Then does the same for
// the rounds behind it. So each answer waits for all earlier writes of its slot.
void RoundAnswers::Release(const NodeStep& step, std::vector<uint64_t> rounds) {
  for (size_t i = 0; i < rounds.size(); ++i) {
    Operation* op = operations_->Find(rounds[i]);
    if (op == nullptr || op->answered || !RoundOf(*op).stored) continue;
    if (RoundOf(*op).waits > 0 || RoundOf(*op).woken_clients > 0) continue;
    if (RoundOf(*op).lingers) {
      if (!std::exchange(RoundOf(*op).has_answered_early, true)) AnswerRound(step, op);
      continue;
    }
    const std::vector<uint64_t> next = lines_->Leave(op);
    rounds.insert(rounds.end(), next.begin(), next.end());
    if (!RoundOf(*op).has_answered_early) AnswerRound(step, op);
    op->answered = true;
    operations_->FreeIfDone(op);
  }
}

void RoundAnswers::AnswerBatches(const NodeStep& step, const Operation& op) {
  const Round& round = RoundOf(op);
  if (round.doomed) {
    return round.ForEachBatched(
        [&](const ProgramHead& head) { AnswerProgram(step, op, head, {}); });
  }
  if (!round.batched.messages.empty()) {
    ProgramOutcome of_all;
    of_all.messages = std::move(RoundOf(op).batched.messages);
    SendMessages(context_, step, &of_all);
  }
  size_t begin = 0;
  for (const Batched::Part& part : round.batched.parts) {
    if (part.popped) AnswerProgram(step, op, part.head, std::move(*part.popped));
    if (part.replies_end == 0) continue;
    const std::string_view replies =
        std::string_view(round.batched.replies).substr(begin, part.replies_end - begin);
    begin = part.replies_end;
    const BatchResponse response{part.head.request, op.sloppy, replies};
    if (part.head.from == context_->self()) {
      coordinator_->OnResponse(step, part.head.from, response, op.after);
    } else if (replies.size() < Bytes::kLarge) {
      step.Respond(part.head.from, response, op.after);
    } else {
      step.RespondWith(part.head.from, response, Bytes(replies), op.after);
    }
  }
}

void RoundAnswers::AnswerRound(const NodeStep& step, Operation* op) {
  context_->load.Note(step.now.mono_us - op->started_us, step.now.mono_us);
  keeper_->NoteAnswered(&RoundOf(*op), op->asked, op->after, step.now);
  if (RoundOf(*op).is_batched()) return AnswerBatches(step, *op);
  const bool doomed = RoundOf(*op).doomed;
  for (Round::Entry& entry : RoundOf(*op).entries) {
    if (entry.answered) continue;
    // Rounds are answered in their order, so the messages of a slot keep that order.
    if (doomed) entry.outcome.messages.clear();
    SendMessages(context_, step, &entry.outcome);
    // Even without W copies the removal stays here, and nobody repeats it.
    if (!entry.outcome.events.empty() && entry.call.commands[0].row == &kExpireFields) {
      for (const auto& [key, name, event_class] : std::exchange(entry.outcome.events, {})) {
        context_->expired_events.PublishOwn(step, key, name, event_class);
      }
    }
    AnswerProgram(step, *op, entry, std::move(entry.outcome));
  }
}

void RoundAnswers::AnswerProgram(const NodeStep& step, const Operation& op, const ProgramHead& head,
                                 ProgramOutcome&& outcome) {
  const bool doomed = RoundOf(op).doomed;
  ProgramResponse response{.request = head.request,
                           .status = doomed ? ProgramStatus::kNoQuorum : ProgramStatus::kDone,
                           .which = 'W',
                           .needed = op.w,
                           .answered = op.write.answered(),
                           .sloppy = op.sloppy,
                           .outcome = std::move(outcome),
                           .home = context_->other_sites != nullptr ? context_->self() : 0,
                           .slot = head.slot};
  Respond(step, head.from, std::move(response), op.after);
}

void RoundAnswers::RefuseAll(const NodeStep& step, Operation* op, const ProgramResponse& refusal) {
  std::vector<uint64_t> next = lines_->Leave(op);
  RoundOf(*op).UnfoldFrom(0);
  const std::deque<Round::Entry> entries = std::move(RoundOf(*op).entries);
  op->answered = true;
  operations_->Free(op);
  for (const Round::Entry& entry : entries) {
    Dismiss(entry);
    if (entry.answered) continue;
    ProgramResponse response = refusal;
    response.request = entry.request;
    response.slot = entry.slot;
    Respond(step, entry.from, std::move(response));
  }
  Release(step, std::move(next));
}

RoundVerdict RoundAnswers::RefuseSome(const NodeStep& step, Operation* op, RoundVerdict refusal,
                                      const std::function<bool(const Round::Entry&)>& is) {
  RoundOf(*op).Unfold();
  std::deque<Round::Entry>& entries = RoundOf(*op).entries;
  if (std::all_of(entries.begin(), entries.end(), is)) return refusal;
  std::deque<Round::Entry> all = std::move(entries);
  entries.clear();
  std::vector<std::tuple<NodeId, uint64_t, uint16_t>> refused;
  for (Round::Entry& entry : all) {
    if (is(entry)) {
      refused.emplace_back(entry.from, entry.request, entry.slot);
      Dismiss(entry);
    } else {
      RoundOf(*op).Add(std::move(entry));
    }
  }
  for (const auto& [from, request, slot] : refused) {
    ProgramResponse response = refusal.Refusal();
    response.request = request;
    response.slot = slot;
    Respond(step, from, std::move(response));
  }
  return RoundVerdict::GoOn();
}

void RoundAnswers::Dismiss(const Round::Entry& entry) {
  if (!entry.woken) return;
  tasks_->served.push_back(entry.woken_by);
  tasks_->dismissed.push_back(entry.ticket);
}

}  // namespace cartwheel
