#include "cluster/programs/across/transactions.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "cluster/links/long_turns.h"
#include "cluster/programs/across/post.h"
#include "cluster/programs/in_place/script_output.h"
#include "cluster/pubsub/ring_subscriptions.h"
#include "cluster/quorum/operations/client_answers.h"
#include "commands/deciding_calls.h"
#include "commands/reading_calls.h"

namespace cartwheel {
namespace {

constexpr int64_t kContendedUs = 100'000;
constexpr int64_t kLookAtGateUs = 1000;
constexpr int64_t kLookAtLongProgramUs = 20'000;
constexpr size_t kMostContendedSlots = 64;
// Progress postpones a call's deadline, so tries that all fail late need a bound of their own.
constexpr int64_t kMostWastedPercent = 400;

void AddSlots(const AcrossCall& call, absl::flat_hash_set<uint16_t>* slots) {
  for (const CallParts::Part& part : call.split.parts()) slots->insert(part.slot);
}

bool UsesAny(const AcrossCall& call, const absl::flat_hash_set<uint16_t>& slots) {
  return !slots.empty() && std::ranges::any_of(call.split.parts(), [&](const auto& part) {
    return slots.contains(part.slot);
  });
}

bool UsesDatabase(uint32_t db, const auto& calls) {
  return std::ranges::any_of(
      calls, [db](const AcrossCall& call) { return std::ranges::contains(call.databases, db); });
}

}  // namespace

void Transactions::Start(const NodeStep& step, uint64_t client, const ProgramOperation& operation) {
  ProgramCall program;
  const bool is_sound = DecodeCall(operation.call, &program) && program.transaction;
  program.needs_room = NeedsRoom(operation.call);
  auto split = is_sound ? CallParts::Split(program, context_->state->settings.keys) : std::nullopt;
  const int64_t now_us = step.now.mono_us;
  AcrossCall call{.client = client, .split = {}, .began_us = now_us};
  if (!split || !Has(context_->state->level, Feature::kAcrossSlots))
    return Answer(step, call, Scattered{});
  if (split->parts().empty()) {
    EndHold(step, AttemptOfHold(program.hold));
    return Answer(step, call, ProgramAnswer{});
  }
  ++context_->counters.programs;
  call.split = *std::move(split);
  call.layout_epoch = context_->state->layouts.epoch;
  call.r = context_->ROf(operation.r);
  call.w = context_->WOf(operation.w);
  TurnWork work{.bytes = operation.call.size()};
  program.ForEachKey([&](const KeyName& key) {
    ++work.keys;
    if (!std::ranges::contains(call.databases, key.db)) call.databases.push_back(key.db);
  });
  ScriptEngine* const scripts = context_->options.programs.scripts;
  const auto writes = std::ranges::count_if(program.commands, [&](const auto& command) {
    return !OnlyReads(*command.row, command.words, scripts);
  });
  context_->counters.updates += static_cast<uint64_t>(writes);
  call.only_reads = writes == 0;
  call.decides = call.only_reads || Decides(program, scripts);
  call.needs_room = program.needs_room;
  call.hold = program.hold;
  call.only_holds = program.only_holds;
  call.weight = work.Weight();
  call.final_us = now_us + 2 * (context_->timeouts.ReplicaUs() + work.AllowanceUs());
  // A changed key would abort the other calls, too.
  call.may_merge = program.watched.empty() && program.hold == 0 && !RunsScript(program);
  if (attempts_.empty() && waiting_.empty()) due_us_ = now_us + context_->timeouts.HedgeUs() / 2;
  waiting_.push_back(std::move(call));
  may_begin_ = true;
}

uint64_t Transactions::AttemptOfHold(uint64_t hold) const {
  if (hold == 0) return 0;
  for (const auto& [id, attempt] : attempts_) {
    if (attempt.phase() == Attempt::Phase::kHolding && attempt.calls()[0].hold == hold) return id;
  }
  return 0;
}

void Transactions::EndHold(const NodeStep& step, uint64_t transaction) {
  With(step, transaction, [&](Attempt& attempt) { return attempt.Abort(step, {}); });
}

// The whole must need no allowance.
bool Transactions::Group::Takes(const AcrossCall& call) const {
  return calls.empty() ||
         (call.r == calls[0].r && call.w == calls[0].w && TransferUs(weight + call.weight) == 0);
}

void Transactions::EndTurn(const NodeStep& step) {
  if (!std::exchange(may_begin_, false)) return;
  Slots taken;  // by calls that are undecided, or that wait or publish
  int64_t behind_large_us = 0;
  for (const auto& [id, attempt] : attempts_) {
    if (attempt.phase() == Attempt::Phase::kStoring && !attempt.publishes()) continue;
    for (const AcrossCall& call : attempt.calls()) AddSlots(call, &taken);
    if (attempt.is_large()) behind_large_us = step.now.mono_us + 2 * context_->timeouts.ReplicaUs();
  }
  for (const auto& [id, attempt] : publishing_) {
    for (const AcrossCall& call : attempt.calls()) AddSlots(call, &taken);
  }
  Group merged;
  Slots merging;
  resume_us_ = kNoDeadline;
  for (AcrossCall& call : std::exchange(waiting_, {})) {
    const uint64_t replaces = call.only_holds ? 0 : AttemptOfHold(call.hold);
    const bool merges = call.may_merge && merged.Takes(call);
    if (replaces == 0 && step.now.mono_us < context_->transaction_gate.closed_until_us)
      call.resume_us = std::max(call.resume_us, step.now.mono_us + kLookAtGateUs);
    const bool pauses = call.resume_us > step.now.mono_us;
    if (behind_large_us > call.final_us && UsesAny(call, taken)) call.final_us = behind_large_us;
    if (call.wasted_percent >= kMostWastedPercent || call.final_us <= step.now.mono_us) {
      ++context_->counters.no_quorum;
      Answer(step, call, NoQuorum{'R', call.r, 0});
    } else if (pauses ||
               (replaces == 0 && (UsesAny(call, taken) || (!merges && UsesAny(call, merging))))) {
      if (pauses) resume_us_ = std::min(resume_us_, call.resume_us);
      AddSlots(call, &taken);
      waiting_.push_back(std::move(call));
    } else if (merges) {
      AddSlots(call, &merging);
      Route(step, std::move(call), &merged);
    } else {
      AddSlots(call, &taken);
      Group alone;
      Route(step, std::move(call), &alone);
      Begin(step, std::move(alone), replaces);
    }
  }
  CODE_PROBE_IF(context_, "programs/across-calls-merged", merged.calls.size() > 1);
  Begin(step, std::move(merged), 0);
}

// Where peers vote, any replica may stand in for the home. Returns 0 if no node can be the home.
NodeId Transactions::HomeOf(uint16_t slot, const AcrossCall& call) const {
  const Liveness& liveness = context_->liveness;
  const auto may_serve = [&](NodeId node) {
    return liveness.IsAlive(node) && !Contains(call.full, node);
  };
  const NodeId home = context_->homes.Of(slot);
  const bool is_voted = context_->WantsMajority(slot, call.w);
  if (!is_voted && !Contains(call.full, home))
    return may_serve(home) && context_->Replicates(slot, home) ? home : 0;
  if (is_voted && !context_->HasLiveMajority(slot)) return 0;
  NodeId slow = 0;
  for (const NodeId node : context_->ring->Replicas(slot)) {
    if (!may_serve(node)) continue;
    if (liveness.IsPrompt(node) && !context_->homes.IsOffDuty(node)) return node;
    if (slow == 0 || context_->homes.IsOffDuty(slow)) slow = node;
  }
  return slow;
}

void Transactions::Route(const NodeStep& step, AcrossCall call, Group* group) {
  if (call.layout_epoch != context_->state->layouts.epoch) {
    return Answer(step, call,
                  Status{ErrorCode::kBusy, "DYN.LAYOUT came between: nothing is written"});
  }
  const size_t before = group->ways.size();
  for (const CallParts::Part& part : call.split.parts()) {
    const uint16_t slot = part.slot;
    const auto contended = contended_.find(slot);
    group->ways.push_back({HomeOf(slot, call),
                           contended != contended_.end() && contended->second > step.now.mono_us});
    if (group->ways.back().home != 0) continue;
    group->ways.resize(before);
    return OnNoWay(step, std::move(call), slot);
  }
  group->weight += call.weight;
  group->calls.push_back(std::move(call));
}

// With Scattered, the server runs the commands one by one.
void Transactions::OnNoWay(const NodeStep& step, AcrossCall call, uint16_t slot) {
  const auto is_alive = [this](NodeId node) { return context_->liveness.IsAlive(node); };
  const int64_t hedge_us = context_->timeouts.HedgeUs();
  const bool is_voted = context_->WantsMajority(slot, call.w);
  if (!call.full.empty() && (!is_voted || context_->HasLiveMajority(slot))) {
    if (call.needs_room || std::exchange(call.when_full, true))
      return Answer(step, call,
                    Status{ErrorCode::kFull, "no room on the nodes that store this key"});
    call.full.clear();
    Pause(step, 0, &call);
    return waiting_.push_back(std::move(call));
  }
  // A node that was cut off takes good replicas for down.
  if (context_->liveness.back_us() > step.now.mono_us - context_->timeouts.ReplicaUs() / 2) {
    Pause(step, hedge_us, &call);
    return waiting_.push_back(std::move(call));
  }
  const bool has_fallbacks =
      std::ranges::count_if(context_->ring->PreferenceList(slot), is_alive) >=
      std::min(call.w, context_->ring->n());
  CODE_PROBE(context_, "programs/across-lacks-majority");
  if (has_fallbacks && !(is_voted && call.decides)) return Answer(step, call, Scattered{});
  ++context_->counters.no_quorum;
  const auto alive = std::ranges::count_if(context_->ring->Replicas(slot), is_alive);
  Answer(step, call, NoQuorum{'R', context_->MajorityOf(slot), static_cast<uint8_t>(alive)});
}

void Transactions::Begin(const NodeStep& step, Group group, uint64_t replaces) {
  if (group.calls.empty()) return;
  CODE_PROBE_IF(context_, "programs/across-hold-replaced", replaces != 0);
  Attempt attempt(context_, participant_, std::move(group.calls), group.ways, replaces);
  const uint64_t id = attempt.id();
  const auto at = attempts_.emplace(id, std::move(attempt)).first;
  ++context_->transaction_gate.begun;
  ++context_->transaction_gate.under_way;
  Follow(step, at, at->second.Begin(step));
}

void Transactions::Follow(const NodeStep& step, Attempts::iterator at, Attempt::Progress progress) {
  using enum Attempt::Progress;
  Attempt& attempt = at->second;
  std::vector<AcrossCall>& calls = attempt.calls();
  if (progress == kGoesOn) {
    may_begin_ = may_begin_ || (attempt.phase() == Attempt::Phase::kStoring && !waiting_.empty());
    return;
  }
  if (progress == kHolds) {
    Answer(step, calls[0], ProgramAnswer{});
    calls[0].client = kNobody;
    return;
  }
  const bool publishes = progress == kStored && attempt.publishes();
  if (progress == kStored && !publishes) AnswerStored(step, &attempt);
  std::vector<AcrossCall> again;
  for (AcrossCall& call : calls) {
    if (progress == kUnknown) {
      Answer(step, call, Unknown{});
    } else if (progress == kAborted && attempt.phase() != Attempt::Phase::kHolding &&
               OnAborted(step, &attempt.failure(), calls.size() == 1, &call)) {
      again.push_back(std::move(call));
    }
  }
  waiting_.insert(waiting_.begin(), std::move_iterator(again.begin()),
                  std::move_iterator(again.end()));
  may_begin_ = !waiting_.empty();
  const uint64_t replaced = attempt.replaces();
  Attempts::node_type ended = attempts_.extract(at);
  --context_->transaction_gate.under_way;
  EndHold(step, replaced);
  if (!publishes) return;
  const auto& [id, stored] = *publishing_.insert(std::move(ended)).position;
  context_->audience.deliveries().Await(step, NodeList(stored.publishers()),
                                        [this, id](const NodeStep& later) { Publish(later, id); });
}

// The homes answer no later round of these slots until the messages have arrived.
void Transactions::Publish(const NodeStep& step, uint64_t transaction) {
  AnswerStored(step, &publishing_.at(transaction));
  const NodeId self = context_->self();
  context_->audience.deliveries().Await(step, {&self, 1}, [=, this](const NodeStep& later) {
    publishing_.extract(transaction).mapped().SayDelivered(later);
    may_begin_ = !waiting_.empty();
  });
}

void Transactions::AnswerStored(const NodeStep& step, Attempt* attempt) {
  for (AcrossCall& call : attempt->calls()) {
    ProgramAnswer answer{call.split.Join()};
    SendMessages(context_, step, &answer.outcome);
    Answer(step, call, std::move(answer), attempt->after(), attempt->sloppy());
  }
}

bool Transactions::OnAborted(const NodeStep& step, Attempt::Failure* failure, bool was_alone,
                             AcrossCall* call) {
  constexpr int kMostDoublings = 5;
  constexpr int64_t kFirstPauseUs = 500;
  if (failure->status == PrepareStatus::kTaken) {
    CODE_PROBE(context_, "programs/across-meets-another");
    if (contended_.size() >= kMostContendedSlots) contended_.clear();
    contended_[failure->slot] = step.now.mono_us + kContendedUs;
    return true;
  }
  if (failure->status == PrepareStatus::kBusy && failure->reason.empty()) {
    call->final_us =
        std::max(call->final_us, step.now.mono_us + 2 * context_->timeouts.ReplicaUs());
    call->may_merge = false;
    if (was_alone) Pause(step, kLookAtLongProgramUs, call);
    return true;
  }
  if (failure->status == PrepareStatus::kAgain) {
    Pause(step, kFirstPauseUs << std::min<int>(call->refusals, kMostDoublings), call);
    call->refusals = static_cast<uint8_t>(std::min(call->refusals + 1, UINT8_MAX));
    return true;
  }
  // The fault may be another call's.
  call->may_merge = false;
  if (!was_alone) return true;
  if (failure->status == PrepareStatus::kApart && !std::exchange(call->is_apart, true)) return true;
  if (failure->status == PrepareStatus::kFull && !Contains(call->full, failure->home)) {
    call->full.push_back(failure->home);
    return true;
  }
  if (failure->outcome) {
    Answer(step, *call, ProgramAnswer{*std::move(failure->outcome)});
  } else if (failure->status == PrepareStatus::kScattered) {
    Answer(step, *call, Scattered{});
  } else {
    const bool is_busy = failure->status == PrepareStatus::kBusy;
    Answer(step, *call, Status{is_busy ? ErrorCode::kBusy : ErrorCode::kIo, failure->reason});
  }
  return false;
}

void Transactions::Pause(const NodeStep& step, int64_t most_us, AcrossCall* call) {
  const uint64_t pause_us = 1 + context_->random.Below(static_cast<uint64_t>(most_us) + 1);
  call->resume_us = step.now.mono_us + static_cast<int64_t>(pause_us);
  resume_us_ = std::min(resume_us_, call->resume_us);
}

void Transactions::Answer(const NodeStep& step, const AcrossCall& call, AnyResult result,
                          uint64_t after, bool sloppy) {
  if (call.client == kNobody) return;
  context_->load.Note(step.now.mono_us - call.began_us, step.now.mono_us);
  const auto parts = call.split.parts();
  std::visit(
      [&](auto& one) {
        AddAnswer(context_, step,
                  {call.client, parts.empty() ? uint16_t{0} : parts[0].slot, sloppy, call.w}, after,
                  std::move(one));
      },
      result);
}

void Transactions::OnPeerLost(const NodeStep& step, NodeId peer) {
  std::vector<uint64_t> ids;
  for (const auto& [id, attempt] : attempts_) ids.push_back(id);
  for (const uint64_t id : ids)
    With(step, id, [&](Attempt& attempt) { return attempt.OnPeerLost(step, peer); });
}

bool Transactions::HasWorkIn(uint32_t db) const {
  return UsesDatabase(db, waiting_) || std::ranges::any_of(attempts_, [db](const auto& entry) {
           return UsesDatabase(db, entry.second.calls());
         });
}

int64_t Transactions::NextDeadline() const {
  if (attempts_.empty() && waiting_.empty()) return kNoDeadline;
  return std::min(due_us_, resume_us_);
}

void Transactions::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (NextDeadline() > now_us) return;
  resume_us_ = kNoDeadline;
  may_begin_ = !waiting_.empty();
  if (due_us_ > now_us) return;
  const bool may_doubt = now_us - due_us_ <= kLateForDoubtUs;
  due_us_ = now_us + context_->timeouts.HedgeUs() / 2;
  std::vector<uint64_t> ids;
  for (const auto& [id, attempt] : attempts_) ids.push_back(id);
  for (const uint64_t id : ids)
    With(step, id, [&](Attempt& attempt) { return attempt.Tick(step, may_doubt); });
}

void Transactions::Forgive(int64_t us) {
  due_us_ += us;
  for (AcrossCall& call : waiting_) call.final_us += us;
  for (auto& [id, attempt] : attempts_) attempt.Forgive(us);
}

}  // namespace cartwheel
