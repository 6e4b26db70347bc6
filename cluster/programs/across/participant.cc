#include "cluster/programs/across/participant.h"

#include <algorithm>

#include "cluster/links/long_turns.h"
#include "cluster/programs/across/post.h"

namespace cartwheel {

Participant::Open& Participant::Note(const NodeStep& step, const TransactionHead& head) {
  if (NextDeadline() == kNoDeadline) due_us_ = step.now.mono_us + context_->timeouts.HedgeUs() / 2;
  Open& open = opens_.try_emplace(head.id, Open{head, step.now.mono_us}).first->second;
  context_->transaction_gate.undecided = opens_.size();
  open.heard_us = step.now.mono_us;
  return open;
}

void Participant::On(const NodeStep& step, NodeId from, const PrepareRequest& request) {
  const TransactionHead& head = request.transaction;
  // A large request may come after its transaction's end, and any may come after a pause.
  if (head.coordinator != from || rulings_.Find(head.id) != nullptr) return;
  if (from != context_->self() && context_->transit.Waited(from, request.stamp, step.now.mono_us) >
                                      context_->timeouts.ReplicaUs() + head.allowance_us)
    return Reply(context_, step, from, PrepareResponse{.transaction = head.id});
  if (const auto open = opens_.find(head.id); open != opens_.end() && open->second.is_home) return;
  if (rounds_->Begin(step, request)) Note(step, head).is_home = true;
}

void Participant::On(const NodeStep& step, NodeId from, const VoteRequest& request, Voter* voter) {
  if (rulings_.Find(request.transaction.id) != nullptr)
    return step.Respond(from, VoteResponse{.request = request.request, .slot = request.slot});
  const auto places = voter->Promise(step, from, request);
  if (!places) return;
  context_->holds.Promise(*places);
  Note(step, request.transaction)
      .promises.push_back({from,
                           request.request,
                           request.slot,
                           {places->begin(), places->end()},
                           step.source.Keep(request.writes)});
}

void Participant::On(const NodeStep& step, NodeId from, const TransactionWord& word) {
  const uint64_t id = word.transaction;
  switch (word.word) {
    case Saying::kGoesOn:
      if (const auto open = opens_.find(id); open != opens_.end()) {
        open->second.heard_us = step.now.mono_us;
        open->second.head.allowance_us = word.allowance_us;
        if (word.allowance_us > 0) rounds_->ProlongLines(step, id, word.allowance_us);
      }
      return;
    case Saying::kProposeCommit:
    case Saying::kProposeAbort: return Judge(step, from, word);
    case Saying::kCommitted: return End(step, id, true);
    case Saying::kAborted: return End(step, id, false);
    case Saying::kReleased: return Release(step, from, word);
    case Saying::kDelivered: return rounds_->EndLingering(step, id);
    case Saying::kWarning: return Heed(step, from, word);
    case Saying::kAskEnd: return RepeatEnd(step, from, id);
    case Saying::kAskStored: break;
  }
  // The writes of a promise are stored only at the end of this step. The coordinator asks again.
  // Any store that has failed since the commit may have been its share.
  const Rulings::Ruling* const earlier = rulings_.Find(id);
  const bool has_stored = earlier != nullptr && earlier->has_share &&
                          earlier->failed_stores == context_->transaction_gate.failed_stores &&
                          !context_->waits.HasPosted() && !context_->waits.HasParked();
  End(step, id, true);
  if (!has_stored) return;
  Reply(context_, step, from, TransactionVerdict{id, true, true, true},
        context_->replica.disk().sequences().applied);
}

void Participant::Heed(const NodeStep& step, NodeId from, const TransactionWord& word) {
  if (rulings_.Find(word.transaction) != nullptr) return;
  warnings_[word.transaction] = {from, word.allowance_us, step.now.mono_us};
  due_us_ = step.now.mono_us;
}

void Participant::RepeatEnd(const NodeStep& step, NodeId to, uint64_t transaction) {
  const Rulings::Ruling* const ruling = rulings_.Find(transaction);
  if (ruling == nullptr || !ruling->is_final) return;
  Say(context_, step, {&to, 1},
      {.transaction = transaction,
       .word = ruling->commits ? Saying::kCommitted : Saying::kAborted});
}

void Participant::Judge(const NodeStep& step, NodeId from, const TransactionWord& word) {
  const int64_t now_us = step.now.mono_us;
  // This node may have said the other word, and forgotten that.
  const int64_t waited_us =
      from == context_->self() ? 0 : context_->transit.Waited(from, word.stamp, now_us);
  if (rulings_.Find(word.transaction) == nullptr &&
      (waited_us == Transit::kTooOld || !rulings_.RemembersSince(now_us - waited_us - word.age_us)))
    return;
  bool commits = word.word == Saying::kProposeCommit;
  if (commits) {
    // The time of a flush could lie between the times of its rounds.
    const bool meets_change =
        word.epoch != context_->epoch() || now_us < context_->undecided_until_us;
    CODE_PROBE_IF(context_, "programs/across-judge-meets-change", meets_change);
    commits = !meets_change;
  }
  const Rulings::Ruling ruling = rulings_.Keep(word.transaction, {commits}, now_us);
  if (ruling.commits) End(step, word.transaction, true);
  Reply(context_, step, from,
        TransactionVerdict{word.transaction, ruling.commits, ruling.commits || ruling.is_final});
}

void Participant::On(const NodeStep& step, NodeId from, const TransactionVerdict& verdict) {
  const auto found = opens_.find(verdict.transaction);
  if (found == opens_.end() || found->second.settles_since_us == kNoDeadline) return;
  Open& open = found->second;
  if (!Contains(open.aborting, from)) open.aborting.push_back(from);
  if (!verdict.is_final && !HaveAllAborted(open.head, open.aborting)) return;
  CODE_PROBE_IF(context_, "programs/across-settled-as-committed", verdict.commits);
  CODE_PROBE_IF(context_, "programs/across-settled-as-aborted", !verdict.commits);
  // The coordinator may hear only one judge.
  const NodeId told[] = {open.head.coordinator, open.head.judges[0], open.head.judges[1]};
  Say(context_, step, told,
      {.transaction = open.head.id,
       .word = verdict.commits ? Saying::kCommitted : Saying::kAborted});
  End(step, verdict.transaction, verdict.commits);
}

void Participant::End(const NodeStep& step, uint64_t transaction, bool commits) {
  Rulings::Ruling& ruling = rulings_.Keep(transaction, {}, step.now.mono_us);
  if (ruling.is_final) return;
  ruling = {commits, true, commits && opens_.contains(transaction),
            context_->transaction_gate.failed_stores};
  if (TransactionGate& gate = context_->transaction_gate; commits) {
    gate.has_heard_commit = true;
    if (gate.before_commit) gate.before_commit(step.now);
  }
  Close(step, transaction, commits ? PartRounds::End::kCommit : PartRounds::End::kAbort);
}

// This node stores all its shares in one step, so its log has all of them or none.
void Participant::Close(const NodeStep& step, uint64_t transaction, PartRounds::End end) {
  warnings_.erase(transaction);
  const auto open = opens_.extract(transaction);
  if (open.empty()) return;
  context_->transaction_gate.undecided = opens_.size();
  const bool has_leases = context_->state->ReadLeaseUs() != 0;
  for (const Promise& promise : open.mapped().promises) {
    if (end == PartRounds::End::kCommit && (!promise.writes.empty() || has_leases)) {
      context_->waits.Post(promise.home, WritesRequest{.request = promise.request,
                                                       .epoch = context_->epoch(),
                                                       .stamp = {Stamp::kUntravelled},
                                                       .writes = promise.writes,
                                                       .slot = promise.slot});
    }
    context_->holds.EndPromise(promise.places);
  }
  rounds_->Finish(step, transaction, end);
}

void Participant::Release(const NodeStep& step, NodeId home, const TransactionWord& word) {
  const auto open = opens_.find(word.transaction);
  if (open == opens_.end()) return;
  std::erase_if(open->second.promises, [&](const Promise& promise) {
    if (promise.home != home) return false;
    context_->holds.EndPromise(promise.places);
    const int64_t keep_us = std::min(word.allowance_us, context_->timeouts.ReplicaUs());
    if (keep_us > 0)
      context_->holds.Reserve(home, promise.slot, promise.places, step.now.mono_us + keep_us,
                              false);
    return true;
  });
  if (open->second.promises.empty() && !open->second.is_home) opens_.erase(open);
  context_->transaction_gate.undecided = opens_.size();
}

// A peer leaves this to a live home: the fault may be only its own link to the coordinator. Nor
// does it abort for a lost home alone. That may be a judge, and then nobody would know the outcome.
bool Participant::IsDeserted(const NodeStep& step, const Open& open, bool may_doubt) {
  const int64_t silent_us = step.now.mono_us - open.heard_us;
  if (silent_us >= context_->timeouts.ReplicaUs() + open.head.allowance_us) return true;
  const bool is_slow = silent_us >= context_->timeouts.HedgeUs() / 2;
  const auto is_lost = [&](NodeId node) {
    if (is_slow && may_doubt) DoubtFor(context_, step, open.head, node);
    return is_slow && HasLost(*context_, step.now, open.head, node);
  };
  return is_lost(open.head.coordinator) &&
         (open.is_home || std::ranges::any_of(open.promises, is_lost, &Promise::home));
}

// If a link has lost the decision, the keys must not wait for the whole allowance.
void Participant::AskForEnd(const NodeStep& step, uint64_t transaction, NodeId coordinator,
                            int64_t heard_us) {
  if (step.now.mono_us - heard_us >= context_->timeouts.ReplicaUs() / 2 &&
      context_->liveness.IsAlive(coordinator))
    Say(context_, step, {&coordinator, 1}, {.transaction = transaction, .word = Saying::kAskEnd});
}

void Participant::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (NextDeadline() > now_us) return;
  const bool may_doubt = now_us - due_us_ <= kLateForDoubtUs;
  due_us_ = now_us + context_->timeouts.HedgeUs() / 2;
  std::erase_if(warnings_, [&](const auto& one) {
    return now_us - one.second.heard_us > one.second.allowance_us;
  });
  for (const auto& [id, warning] : warnings_) {
    context_->long_turns.Announce(step, warning.allowance_us);
    AskForEnd(step, id, warning.coordinator, warning.heard_us);
  }
  std::vector<uint64_t> hopeless;
  for (auto& [id, open] : opens_) {
    if (open.head.allowance_us > 0 && !warnings_.contains(id))
      AskForEnd(step, id, open.head.coordinator, open.heard_us);
    if (open.settles_since_us == kNoDeadline && !IsDeserted(step, open, may_doubt)) continue;
    open.settles_since_us = std::min(open.settles_since_us, now_us);
    if (now_us - open.settles_since_us < context_->timeouts.ReplicaUs()) {
      Say(context_, step, open.head.judges,
          {.transaction = id, .word = Saying::kProposeAbort, .age_us = now_us - open.began_us});
    } else {
      hopeless.push_back(id);
    }
  }
  // With one fault, this node is the one that is cut off. The others hold the keys without it.
  for (const uint64_t id : hopeless) {
    CODE_PROBE(context_, "programs/across-given-up");
    Close(step, id, PartRounds::End::kUnknown);
  }
}

void Participant::OnPeerLost(const NodeStep& step, NodeId peer) {
  std::erase_if(warnings_, [peer](const auto& one) { return one.second.coordinator == peer; });
  if (!opens_.empty()) due_us_ = step.now.mono_us;
}

void Participant::Forgive(int64_t us) {
  due_us_ += us;
  for (auto& [id, warning] : warnings_) warning.heard_us += us;
  for (auto& [id, open] : opens_) Postpone({&open.heard_us, &open.settles_since_us}, us);
}

}  // namespace cartwheel
