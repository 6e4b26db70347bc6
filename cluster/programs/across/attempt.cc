#include "cluster/programs/across/attempt.h"

#include <algorithm>
#include <utility>

#include "base/memory_budgets.h"
#include "base/sort.h"
#include "cluster/api/read_lease.h"
#include "cluster/links/long_turns.h"
#include "cluster/programs/across/post.h"

namespace cartwheel {

Attempt::Attempt(NodeContext* context, Participant* participant, std::vector<AcrossCall> calls,
                 std::span<const Way> ways, uint64_t replaces)
    : context_(context),
      participant_(participant),
      calls_(std::move(calls)),
      replaces_(replaces),
      head_{context->NewOperation() | kFirstTransaction, context->self()},
      epoch_(context->epoch()) {
  pieces_.reserve(ways.size());
  size_t weight = 0;
  for (AcrossCall& call : calls_) {
    weight += call.weight;
    publishes_ = publishes_ || call.split.publishes();
    for (CallParts::Part& part : call.split.parts()) {
      const Way& way = ways[pieces_.size()];
      pieces_.push_back({&part, way.home});
      Home* home = FindHome(way.home);
      if (home == nullptr) home = &homes_.emplace_back(Home{way.home});
      home->is_contended = home->is_contended || way.is_contended;
      ++home->unprepared;
      for (const NodeId node : context->HoldersOf(part.slot)) {
        if (!Contains(nodes_, node)) nodes_.push_back(node);
      }
    }
  }
  head_.allowance_us = std::min(TransferUs(weight), kLongestTransactionUs);
  Sort(&homes_, std::less<>(), &Home::node);
  ChooseJudges();
  if (!Contains(nodes_, context->self())) nodes_.push_back(context->self());
}

// A judge that is a replica stores its share as it commits.
void Attempt::ChooseJudges() {
  size_t count = 0;
  for (const std::span<const NodeId> nodes :
       {std::span<const NodeId>(nodes_), context_->ring->PreferenceList(pieces_[0].part->slot)}) {
    for (const NodeId node : nodes) {
      if (count < head_.judges.size() && node != context_->self() && node != head_.judges[0] &&
          context_->liveness.IsPrompt(node))
        head_.judges[count++] = node;
    }
  }
  for (const NodeId judge : head_.judges) {
    if (judge != 0 && !Contains(nodes_, judge)) nodes_.push_back(judge);
  }
}

Attempt::Home* Attempt::FindHome(NodeId node) {
  const auto found = std::ranges::find(homes_, node, &Home::node);
  return found == homes_.end() ? nullptr : &*found;
}

Attempt::Progress Attempt::Begin(const NodeStep& step) {
  began_us_ = moved_us_ = told_us_ = step.now.mono_us;
  if (head_.allowance_us < context_->options.node_timeout_ms * 1000) return AskNext(step);
  phase_ = Phase::kWarning;
  warns_ = true;
  Say(context_, step, nodes_, WordOf(Saying::kWarning));
  return Progress::kGoesOn;
}

// Once a node has its share, it may be too busy to announce its long turn.
Attempt::Progress Attempt::AwaitNotices(const NodeStep& step) {
  NodeList awaited;
  for (const NodeId node : nodes_) {
    if (node != context_->self() && context_->liveness.IsAlive(node) &&
        !context_->long_turns.HasAnnounced(node, step.now))
      awaited.push_back(node);
  }
  Say(context_, step, awaited, WordOf(Saying::kWarning));
  if (!awaited.empty() && step.now.mono_us - moved_us_ < context_->options.node_timeout_ms * 1000)
    return Progress::kGoesOn;
  phase_ = Phase::kPreparing;
  return AskNext(step);
}

// It waits only at the contended homes, and visits those in the order of their ids. It asks the
// others last, all at once. So no two transactions wait for each other.
Attempt::Progress Attempt::AskNext(const NodeStep& step) {
  moved_us_ = step.now.mono_us;
  if (std::ranges::any_of(homes_,
                          [](const Home& home) { return home.is_asked && home.unprepared; }))
    return Progress::kGoesOn;
  if (std::ranges::all_of(homes_, &Home::is_asked)) return Decide(step);
  for (Home& home : homes_) {
    if (home.is_asked || (!home.is_contended && homes_.size() > 1) || replaces_ != 0) continue;
    Ask(step, &home, true);
    return Progress::kGoesOn;
  }
  for (Home& home : homes_) {
    if (!home.is_asked) Ask(step, &home, false);
  }
  return Progress::kGoesOn;
}

void Attempt::Ask(const NodeStep& step, Home* home, bool may_wait) {
  home->is_asked = true;
  Rope calls;
  for (size_t index = 0; index < pieces_.size(); ++index) {
    if (pieces_[index].home != home->node) continue;
    const CallParts::Part& part = *pieces_[index].part;
    PutVarint(calls.tail(), index);
    PutVarint(calls.tail(), part.slot);
    PutVarint(calls.tail(), part.call.size());
    calls.Append(part.call);
  }
  const AcrossCall& first = calls_.front();
  PrepareRequest request{.epoch = epoch_,
                         .stamp = context_->StampOf(step.now),
                         .transaction = head_,
                         .replaces = replaces_,
                         .r = first.r,
                         .w = first.w,
                         .may_wait = may_wait,
                         .is_apart = first.is_apart,
                         .is_retry = first.refusals != 0,
                         .when_full = first.when_full,
                         .publishes = publishes_};
  if (home->node != context_->self()) return step.RequestWith(home->node, request, calls);
  const NodeStep own{step.now, step.effects, calls.Flatten()};
  request.calls = own.source;
  participant_->On(own, home->node, request);
}

Attempt::Progress Attempt::On(const NodeStep& step, NodeId from, const PrepareResponse& response) {
  Home* const home = FindHome(from);
  if (home == nullptr || !home->is_asked) return Progress::kGoesOn;
  if (from == context_->self()) after_ = std::max(after_, response.sequence);
  switch (response.status) {
    case PrepareStatus::kPrepared: return TakeOutcomes(step, home, response);
    case PrepareStatus::kUnderWay: Allow(step, response.allowance_us); return Progress::kGoesOn;
    case PrepareStatus::kUnstored:
      return phase_ >= Phase::kJudging ? Progress::kUnknown : Progress::kGoesOn;
    case PrepareStatus::kStored:
      home->stored_us = step.now.mono_us;
      sloppy_ = sloppy_ || response.sloppy;
      if (response.has_published && from != context_->self()) publishers_.push_back(from);
      return phase_ == Phase::kStoring ? CheckStored(step) : OnDecided(step, true);
    default: break;
  }
  if (phase_ >= Phase::kJudging) return Progress::kGoesOn;
  return Abort(step, {response.status, from, response.slot, std::string(response.outcomes)});
}

void Attempt::Allow(const NodeStep& step, int64_t allowance_us) {
  moved_us_ = step.now.mono_us;
  if (allowance_us > head_.allowance_us) told_us_ = 0;
  head_.allowance_us = std::max(head_.allowance_us, allowance_us);
  const int64_t final_us = moved_us_ + 2 * (context_->timeouts.ReplicaUs() + head_.allowance_us);
  for (AcrossCall& call : calls_) call.final_us = std::max(call.final_us, final_us);
}

Attempt::Progress Attempt::TakeOutcomes(const NodeStep& step, Home* home,
                                        const PrepareResponse& response) {
  if (phase_ != Phase::kPreparing) return Progress::kGoesOn;
  if (response.ran_in != epoch_) return Abort(step, {});
  for (Reader in(response.outcomes); !in.done();) {
    const uint64_t index = in.Varint();
    ProgramOutcome outcome;
    outcome.hits = static_cast<uint32_t>(in.Varint());
    outcome.misses = static_cast<uint32_t>(in.Varint());
    const bool is_sound = DecodeOutcome(in.Bytes(), &outcome) && in.ok() &&
                          index < pieces_.size() && pieces_[index].home == home->node;
    if (is_sound && std::exchange(pieces_[index].has_outcome, true)) return Progress::kGoesOn;
    CallParts::Part* const part = is_sound ? pieces_[index].part : nullptr;
    if (is_sound) part->outcome = std::move(outcome);
    if (is_sound && !part->HasRun())
      return Abort(step, {.status = PrepareStatus::kFailed, .outcome = std::move(part->outcome)});
    if (!is_sound || !part->HasAllReplies()) {
      ++context_->counters.messages_bad;
      return Abort(step, {});
    }
    reply_bytes_ += part->outcome.reply.size();
    if (reply_bytes_ > kMostMovedBytes)
      return Abort(step, {.status = PrepareStatus::kFailed, .reason = kTooLargeTogether});
    --home->unprepared;
  }
  NodeList copies{home->node};
  for (Reader in(response.promisers); in.rest().size() >= sizeof(NodeId);)
    copies.push_back(in.Fixed64());
  if (!std::ranges::contains(home->copies, copies)) home->copies.push_back(std::move(copies));
  return AskNext(step);
}

Attempt::Progress Attempt::Decide(const NodeStep& step) {
  if (calls_.front().only_holds) {
    phase_ = Phase::kHolding;
    return Progress::kHolds;
  }
  // The time of a flush could lie between the times of the rounds.
  if (context_->epoch() != epoch_ || step.now.mono_us < context_->undecided_until_us)
    return Abort(step, {});
  phase_ = Phase::kJudging;
  Allow(step, 0);
  if (head_.judges[0] == 0) return Commit(step, 0);
  Propose(step);
  return Progress::kGoesOn;
}

void Attempt::Propose(const NodeStep& step) {
  Say(context_, step, head_.judges,
      {.transaction = id(),
       .word = context_->epoch() == epoch_ ? Saying::kProposeCommit : Saying::kProposeAbort,
       .age_us = step.now.mono_us - began_us_});
}

Attempt::Progress Attempt::On(const NodeStep& step, NodeId from,
                              const TransactionVerdict& verdict) {
  if (phase_ == Phase::kStoring && verdict.has_stored) {
    if (from == context_->self()) after_ = std::max(after_, verdict.sequence);
    if (!Contains(storing_, from)) storing_.push_back(from);
    return CheckStored(step);
  }
  if (phase_ != Phase::kJudging) return Progress::kGoesOn;
  if (verdict.commits) return Commit(step, from);
  if (!Contains(aborting_, from)) aborting_.push_back(from);
  if (!verdict.is_final && !HaveAllAborted(head_, aborting_)) return Progress::kGoesOn;
  CODE_PROBE(context_, "programs/across-judges-refuse-commit");
  return Abort(step, {});
}

Attempt::Progress Attempt::OnDecided(const NodeStep& step, bool commits) {
  if (commits) return phase_ == Phase::kJudging ? Commit(step, 0) : Progress::kGoesOn;
  return phase_ != Phase::kStoring ? Abort(step, {}) : Progress::kGoesOn;
}

Attempt::Progress Attempt::Abort(const NodeStep& step, Failure failure) {
  failure_ = std::move(failure);
  if (failure_.status == PrepareStatus::kAgain) {
    const int64_t whole_us = context_->timeouts.ReplicaUs() + head_.allowance_us;
    const int64_t percent = std::min<int64_t>(100 * (step.now.mono_us - began_us_) / whole_us, 100);
    for (AcrossCall& call : calls_) call.wasted_percent += percent;
  }
  Say(context_, step, nodes_, {.transaction = id(), .word = Saying::kAborted});
  return Progress::kAborted;
}

Attempt::Progress Attempt::Commit(const NodeStep& step, NodeId knower) {
  phase_ = Phase::kStoring;
  Allow(step, 0);
  NodeList others;
  for (const NodeId node : nodes_) {
    if (node != knower && node != context_->self()) others.push_back(node);
  }
  Say(context_, step, others, {.transaction = id(), .word = Saying::kCommitted});
  participant_->End(step, id(), true);
  return std::ranges::all_of(calls_, &AcrossCall::only_reads) ? Progress::kStored
                                                              : CheckStored(step);
}

// A home waits for the holders of read leases. Without the home, this waits until those are over.
Attempt::Progress Attempt::CheckStored(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  const auto has_quorum = [&](const NodeList& copies) {
    const auto has_stored = [&](NodeId node) { return Contains(storing_, node); };
    return std::ranges::count_if(copies, has_stored) >=
               std::min(calls_.front().w, context_->ring->n()) &&
           (!context_->ring->in_motion() ||
            std::all_of(copies.begin() + 1, copies.end(), has_stored));
  };
  for (Home& home : homes_) {
    if (home.stored_us != kNoDeadline || !std::ranges::all_of(home.copies, has_quorum)) continue;
    CODE_PROBE(context_, "programs/across-stored-without-home");
    home.stored_us = now_us + (context_->state->ReadLeaseUs() != 0 ? 2 * kLongestGrantUs : 0);
  }
  return std::ranges::max(homes_, {}, &Home::stored_us).stored_us <= now_us ? Progress::kStored
                                                                            : Progress::kGoesOn;
}

void Attempt::AskForCopies(const NodeStep& step, bool may_doubt) {
  const bool is_late =
      step.now.mono_us - moved_us_ >= context_->timeouts.ReplicaUs() / 4 + head_.allowance_us;
  NodeList asked;
  for (const Home& home : homes_) {
    if (home.stored_us != kNoDeadline) continue;
    if (may_doubt) DoubtFor(context_, step, head_, home.node);
    if (!is_late && !home.has_lost_link && !HasLost(*context_, step.now, head_, home.node))
      continue;
    for (const NodeList& copies : home.copies) {
      for (const NodeId node : copies) {
        if (!Contains(storing_, node) && !Contains(asked, node)) asked.push_back(node);
      }
    }
  }
  Say(context_, step, asked, {.transaction = id(), .word = Saying::kAskStored});
}

Attempt::Progress Attempt::OnPeerLost(const NodeStep& step, NodeId peer) {
  Home* const home = FindHome(peer);
  if (home == nullptr) return Progress::kGoesOn;
  home->has_lost_link = true;
  return phase_ < Phase::kJudging ? Abort(step, {}) : Progress::kGoesOn;
}

Attempt::Progress Attempt::Tick(const NodeStep& step, bool may_doubt) {
  const int64_t now_us = step.now.mono_us;
  const int64_t still_us = now_us - moved_us_;
  const Timeouts& timeouts = context_->timeouts;
  if (std::ranges::any_of(calls_, [=](const AcrossCall& call) { return call.final_us <= now_us; }))
    return phase_ < Phase::kJudging ? Abort(step, {}) : Progress::kUnknown;
  if (phase_ < Phase::kJudging && now_us - told_us_ >= timeouts.ReplicaUs() / 4) {
    told_us_ = now_us;
    Say(context_, step, nodes_, WordOf(Saying::kGoesOn));
    if (warns_) Say(context_, step, nodes_, WordOf(Saying::kWarning));
  }
  if (phase_ == Phase::kWarning) return AwaitNotices(step);
  if (still_us < timeouts.HedgeUs() / 2) return Progress::kGoesOn;
  if (phase_ == Phase::kStoring) {
    AskForCopies(step, may_doubt);
    return CheckStored(step);
  }
  if (phase_ == Phase::kJudging) {
    Propose(step);
    return Progress::kGoesOn;
  }
  for (const Home& home : homes_) {
    if (!home.is_asked || home.unprepared == 0) continue;
    if (may_doubt) DoubtFor(context_, step, head_, home.node);
    // Where no peer votes, no other replica may stand in for a home that only stalls.
    const bool is_voted = context_->WantsMajority(pieces_[0].part->slot, calls_.front().w);
    if (!HasLost(*context_, step.now, head_, home.node) ||
        (!is_voted && context_->liveness.IsAlive(home.node)))
      continue;
    CODE_PROBE(context_, "programs/across-leaves-stalled-home");
    return Abort(step, {});
  }
  return still_us >= timeouts.ReplicaUs() + head_.allowance_us ? Abort(step, {})
                                                               : Progress::kGoesOn;
}

void Attempt::SayDelivered(const NodeStep& step) {
  NodeList homes;
  for (const Home& home : homes_) homes.push_back(home.node);
  Say(context_, step, homes, {.transaction = id(), .word = Saying::kDelivered});
}

void Attempt::Forgive(int64_t us) {
  moved_us_ += us;
  for (AcrossCall& call : calls_) call.final_us += us;
}

}  // namespace cartwheel
