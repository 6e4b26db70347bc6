#include "cluster/programs/rounds/votes.h"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

#include "cluster/leases/held_leases.h"
#include "cluster/links/offers.h"
#include "cluster/messages/written.h"
#include "cluster/programs/in_place/script_output.h"
#include "cluster/programs/shared/electorate.h"
#include "cluster/programs/votes/renewed_writes.h"
#include "cluster/quorum/operations/candidates.h"
#include "cluster/quorum/operations/partners.h"
#include "cluster/quorum/ranges/script_keys.h"
#include "cluster/quorum/writes/holder_waits.h"
#include "commands/sliced_call.h"

namespace cartwheel {
namespace {

// The vote then checks all on which the run rests. It would not check a listing of keys.
bool HasWrittenInSlices(const Round& round) {
  const Round::Sliced& sliced = round.sliced;
  return sliced.call && sliced.call->done() && sliced.call->outcome()->changed &&
         !sliced.keys->has_asked() && round.transaction() == 0;
}

}  // namespace

bool Votes::IsOpen(const Operation& op, NodeId peer) {
  const RoundBallot& ballot = RoundOf(op).ballot;
  return !Contains(ballot.refusers, peer) &&
         std::ranges::count(ballot.yeses, peer, &RoundBallot::Yes::from) == 0;
}

bool Votes::Apply(const Operation& op) const {
  return op.hint_for == 0 && context_->HasVoters(op.slot(), op.w) &&
         context_->Replicates(op.slot(), context_->self()) &&
         (op.r > 1 || !RoundOf(op).OnlyReads());
}

// A node that has restarted or given up has forgotten its holds. One peer may have its last round,
// and the other must not outvote that.
bool Votes::NeedConfirmation(const Operation& op, const Now& now) const {
  const Round& round = RoundOf(op);
  const uint16_t slot = op.slot();
  if (round.ballot.losses != 0 || op.r > context_->MajorityOf(slot)) return true;
  if (round.IsLong() && !HasWrittenInSlices(round)) return true;
  if (!context_->MintsPlain(slot) || context_->IsBehind(slot)) return true;
  if (!round.OnlyReads() && Electorate(*context_, slot).IsWide()) return false;  // claims reach all
  if (context_->homes.MayOverlap(now.mono_us)) return true;
  const NodeId first = context_->ring->Replicas(slot).front();
  return first != context_->self() && context_->liveness.IsPrompt(first);
}

// A peer that stalls is not asked: its silence would leave the round in doubt.
Tally Votes::Begin(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  operations_->AllowTransfer(op, round.writes.size());
  operations_->EnterStage(step, op, Stage::kVoting);
  context_->holds.Hold(round.slots, &round.ballot.unstored.places());
  round.ballot.epoch = context_->epoch();
  const bool is_part = round.transaction() != 0;
  if (!round.is_voted) return CountPromises(step, op);
  const auto is_promised = [this](const Position& at) { return context_->holds.IsPromised(at); };
  if (context_->holds.has_promises() &&
      std::ranges::any_of(round.ballot.unstored.places(), is_promised)) {
    CODE_PROBE(context_, "programs/across-round-meets-own-promise");
    round.ballot.met_hold = true;
    return Lose(step, op);
  }
  const Electorate voters(*context_, op->slot());
  round.ballot.is_wide = voters.IsWide();
  round.ballot.claims = round.ballot.is_wide && !round.writes.empty() && !is_part;
  const Liveness& liveness = context_->liveness;
  NodeList peers = voters.Peers([&](NodeId node) { return liveness.IsPrompt(node); });
  if (round.ballot.is_wide ? !voters.AreEnough(peers) : peers.empty())
    peers = voters.Peers([&](NodeId node) { return liveness.IsAlive(node); });
  // A round that may bring a peer its bases, or that has lost before, waits for nobody's timer.
  if (!is_part && !round.ballot.is_wide && !round.ballot.is_confirmed && peers.size() == 2)
    round.ballot.lazy = LazyReplica(*context_, op->slot(), op->w);
  Ask(step, op, peers);
  return Tally::kOpen;
}

// A peer refuses a renewal if it lacks the parent. A second try, a wide vote and a transaction must
// not fail for that.
Rope Votes::Shortened(const Round& round, const Now& now) const {
  Rope shortened;
  if (!round.ballot.is_confirmed && !round.ballot.is_wide && round.transaction() == 0 &&
      round.writes.is_flat() && now.mono_us >= whole_until_us_)
    ShortenWrites(context_, now, round.writes.tail_view(), shortened.tail());
  return shortened;
}

// A refuser gets the round only after the next ones have left. With renewals of a hot key it would
// refuse those too, and never catch up.
void Votes::NoteVote(Vote vote, const Now& now) {
  constexpr int64_t kWholeForUs = 50'000;
  if (vote == Vote::kUnable) whole_until_us_ = now.mono_us + kWholeForUs;
}

void Votes::Ask(const NodeStep& step, Operation* op, const NodeList& peers) {
  const Round& round = RoundOf(*op);
  // A round without writes may run again, so it needs no witness.
  const std::string names = round.writes.empty() ? std::string() : round.Names();
  const bool claims = round.ballot.claims;
  const Rope shortened = Shortened(round, step.now);
  auto& sends = step.effects->outbox.sends;
  for (const NodeId peer : peers) {
    op->asked.push_back({.node = peer});
    if (peer != peers.front() && round.ballot.lazy == 0) {  // all get the same frame
      sends.push_back(sends.back());
      sends.back().to = peer;
      continue;
    }
    step.RequestWith(
        peer,
        VoteRequest{
            .request = op->id,
            .epoch = context_->epoch(),
            .placement = context_->placement(),
            .stamp = context_->StampOf(step.now),
            .slot = op->slot(),
            .is_confirmed = round.ballot.is_confirmed,
            .reserves = round.ballot.losses != 0,
            .only_claims = claims,
            .peeks = round.AnyPeeks(),
            .is_lazy = peer == round.ballot.lazy,
            .names_age_us =
                names.empty() ? 0 : std::max<int64_t>(step.now.mono_us - round.OldestNameUs(), 0),
            .names = names,
            .bases = round.ballot.unstored.bases(),
            .receipts = claims ? std::string_view() : round.receipts,
            .pops = claims ? std::string_view() : round.pops,
            .transaction =
                round.entries.empty() ? TransactionHead() : round.entries[0].transaction},
        claims || !shortened.empty() ? shortened : round.writes);
    step.SetLazy(peer == round.ballot.lazy);
  }
  op->hedge_us = step.now.mono_us + context_->timeouts.HedgeUs() + op->transfer_us;
  operations_->Schedule(*op);
}

Tally Votes::OnResponse(const NodeStep& step, Operation* op, NodeId from,
                        const VoteResponse& response) {
  RoundBallot& ballot = RoundOf(*op).ballot;
  op->placement = std::max(op->placement, response.placement);
  NoteVote(response.vote, step.now);
  if (ballot.is_prepared) return Tally::kOpen;
  if (ballot.voiding) return Follow(step, op, voids_.OnVote(step, op, from, response));
  if (op->FindAsked(from) == nullptr || !IsOpen(*op, from)) return Tally::kOpen;
  if (response.vote == Vote::kYes) return AddYes(step, op, from, response);
  if (response.vote == Vote::kBroken) return OnPeerLost(step, op, from);
  ballot.refusers.push_back(from);
  ballot.met_hold = ballot.met_hold || response.vote != Vote::kUnseen;
  ballot.met_news = ballot.met_news || response.vote != Vote::kUnable;
  ballot.denied += response.denied;
  return Count(step, op);
}

Tally Votes::OnResponse(const NodeStep& step, Operation* op, NodeId from,
                        const ConfirmResponse& response) {
  if (!RoundOf(*op).ballot.voiding) return Tally::kOpen;
  return Follow(step, op, voids_.OnCopies(step, op, from, response));
}

Tally Votes::OnPeerLost(const NodeStep& step, Operation* op, NodeId peer) {
  if (RoundOf(*op).ballot.voiding) return Tally::kOpen;
  op->MarkFailed(peer);
  return Count(step, op);
}

void Votes::DoubtSilent(const NodeStep& step, const Operation& op) {
  for (const Asked& asked : op.asked) {
    if (IsOpen(op, asked.node) && !op.HasFailed(asked.node)) Doubt(context_, step, asked.node);
  }
}

Tally Votes::OnHedge(const NodeStep& step, Operation* op) {
  op->hedge_us = step.now.mono_us + context_->timeouts.HedgeUs();
  operations_->Schedule(*op);
  if (RoundOf(*op).ballot.voiding) return Follow(step, op, voids_.AskAgain(step, op));
  return Count(step, op);
}

Tally Votes::OnTimeout(const NodeStep& step, Operation* op) {
  for (const Asked& asked : op->asked) {
    if (!IsOpen(*op, asked.node) || op->HasFailed(asked.node)) continue;
    context_->liveness.Suspect(asked.node);
    op->MarkFailed(asked.node);
  }
  return RoundOf(*op).ballot.voiding ? Tally::kOpen : Count(step, op);
}

bool Votes::AskOthers(const NodeStep& step, Operation* op) {
  const NodeList others = Electorate(*context_, op->slot()).Peers([&](NodeId node) {
    return op->FindAsked(node) == nullptr && context_->liveness.IsAlive(node);
  });
  if (!others.empty()) Ask(step, op, others);
  return !others.empty();
}

Tally Votes::AddYes(const NodeStep& step, Operation* op, NodeId from, const VoteResponse& yes) {
  RoundBallot& ballot = RoundOf(*op).ballot;
  // That peer would refuse a patch. After a confirmation, the round sends it whole values.
  if (ballot.claims && !yes.lacked.empty() && !ballot.is_confirmed) {
    ballot.refusers.push_back(from);
  } else {
    ballot.yeses.push_back({from, std::string(yes.lacked), std::string(yes.holders)});
  }
  if (RoundOf(*op).transaction() != 0) return CountPromises(step, op);
  if (!yes.lacked.empty()) Hurry(step, op);
  if (!ballot.is_wide) return Win(step, op);
  const bool has_won =
      !ballot.claims && Electorate(*context_, op->slot()).AreEnough(ballot.Agreeing());
  return has_won ? Win(step, op) : Count(step, op);
}

// A ping takes the lazy request along, and its pong the answer.
void Votes::Hurry(const NodeStep& step, Operation* op) {
  const NodeId lazy = std::exchange(RoundOf(*op).ballot.lazy, 0);
  if (lazy == 0 || !IsOpen(*op, lazy)) return;
  CODE_PROBE(context_, "programs/vote-lazy-peer-hurried");
  step.Request(lazy, context_->MakePing(step.now));
}

// The round has not won so far.
Tally Votes::Count(const NodeStep& step, Operation* op) {
  const Round& round = RoundOf(*op);
  Hurry(step, op);
  if (round.transaction() != 0) return CountPromises(step, op);
  if (round.ballot.is_wide) return CountWide(step, op);
  const Liveness& liveness = context_->liveness;
  size_t open = 0;
  size_t lost = 0;
  for (const Asked& asked : op->asked) {
    if (!IsOpen(*op, asked.node)) continue;
    if (!op->HasFailed(asked.node) && liveness.IsPrompt(asked.node)) return Tally::kOpen;
    ++open;
    lost += op->HasFailed(asked.node) ? 1 : 0;
  }
  if (open == 0) return Lose(step, op);
  if (round.ballot.refusers.empty() && (AskOthers(step, op) || lost < open)) return Tally::kOpen;
  if (round.writes.empty()) return Lose(step, op);
  if (lost < open && !voids_.IsPossible(round, step.now)) return Tally::kOpen;
  return Follow(step, op, voids_.Begin(step, op));
}

Tally Votes::Follow(const NodeStep& step, Operation* op, Voids::Next next) {
  switch (next) {
    case Voids::Next::kWait: return Tally::kOpen;
    case Voids::Next::kGiveUp: return GiveUp(step, op);
    case Voids::Next::kRoundHasWon: op->asked.clear(); return Win(step, op);
    case Voids::Next::kVoided: break;
  }
  if (!voids_.Store(step, op)) Abandon(step);
  keeper_->NoteAnswered(&RoundOf(*op), op->asked, 0, step.now);
  Release(RoundOf(*op), false);
  return Tally::kUndone;
}

Tally Votes::GiveUp(const NodeStep& step, Operation* op) {
  const Round& round = RoundOf(*op);
  Release(round, false);
  if (round.writes.empty() || round.ballot.claims || round.transaction() != 0)
    return Tally::kUndone;
  CODE_PROBE(context_, "programs/vote-round-abandoned");
  Abandon(step);
  return Tally::kUnknown;
}

// It behaves as after a start.
void Votes::Abandon(const NodeStep& step) {
  context_->replica.births()->Renew();
  context_->leases.Forget(step.now);
  context_->holds.NoteAbandoned();
}

// If a program has made its client wait, an earlier one may have taken that client's element.
void Votes::Release(const Round& round, bool is_stored) {
  context_->holds.Release(round.slots);
  if (!is_stored && round.ballot.has_offer) context_->replica.births()->Renew();
  if (is_stored || !round.HasTickets()) return;
  round.ballot.unstored.ForEachUsed([this](const KeyName& key, const Position&) {
    context_->local_writes.AddChanged(key.Copy());
  });
}

Tally Votes::Win(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  RoundBallot& ballot = round.ballot;
  const Result<uint64_t> stored = ballot.unstored.Store(context_, step.now);
  if (!stored) {
    ++context_->transaction_gate.failed_stores;
    Abandon(step);
  }
  op->after = std::max(op->after, stored.value_or(0));
  Release(round, true);
  if (!ballot.said.logged.empty()) LogScripts(step, &ballot.said);
  // Such as a repeated DEL: a lease's holder must not show what the answer denies.
  const bool awaits_holders =
      context_->state->ReadLeaseUs() != 0 && round.is_voted && !round.OnlyReads();
  const auto has_bases = [](const RoundBallot::Yes& yes) { return yes.lacked.empty(); };
  if (round.writes.empty() && std::ranges::all_of(ballot.yeses, has_bases) && !awaits_holders) {
    operations_->EnterStage(step, op, Stage::kAnswering);
    return Tally::kWon;
  }
  auto voters = op->asked;
  const auto has_ended = [&](const Asked& asked) {
    return Contains(ballot.refusers, asked.node) ||
           (IsOpen(*op, asked.node) && op->HasFailed(asked.node));
  };
  voters.erase(std::remove_if(voters.begin(), voters.end(), has_ended), voters.end());
  writer_->Spread(step, op, voters, stored.has_value());
  for (const RoundBallot::Yes& yes : ballot.yeses) TakeYes(step, op, yes);
  return Tally::kWon;
}

// A peer that lacks a base counts once it has that. Nobody waits for a large one.
void Votes::TakeYes(const NodeStep& step, Operation* op, const RoundBallot::Yes& yes) {
  if (yes.lacked.empty())
    return AddCopy(*context_, step.now, {yes.from, 0, yes.holders}, op->transfer_us, &op->write);
  SendBases(step, op, yes, op->id);
}

void Votes::SendBases(const NodeStep& step, Operation* op, const RoundBallot::Yes& yes,
                      uint64_t request) {
  const NodeId from = yes.from;
  CODE_PROBE(context_, "programs/vote-base-sent");
  Rope bases;
  uint64_t after = 0;
  for (Reader in(yes.lacked); !in.done() && bases.size() < kSlowBytes;) {
    const uint64_t db = in.Varint();
    const std::string_view bytes = in.Bytes();
    if (!in.ok() || !MayName(db, bytes)) break;
    const KeyRef key = context_->Locate(static_cast<uint32_t>(db), bytes);
    if (context_->offers.RepairIfLarge(step, key, from)) continue;
    Result<VersionHead> head = context_->replica.Head(key);
    if (!head || head->hash == 0 || head->record_bytes > Replica::kSmallBytes) continue;
    std::string_view object;
    head = context_->offers.Encoded(key, step.now, &object);
    if (head) AppendWritten({key.db, key.bytes}, object, bases.tail());
    after = std::max(after, head.value_or(VersionHead{}).sequence);
  }
  step.RequestWith(from,
                   WritesRequest{.request = request,
                                 .epoch = context_->epoch(),
                                 .stamp = context_->StampOf(step.now),
                                 .receipts = RoundOf(*op).receipts,
                                 .slot = op->slot()},
                   bases, after);
}

void Votes::OnLateResponse(const NodeStep& step, Operation* op, NodeId from,
                           const VoteResponse& response) {
  const Asked* const asked = op->FindAsked(from);
  // A promise is no copy.
  if (asked == nullptr || op->write.HasStored(from) || RoundOf(*op).transaction() != 0) return;
  op->placement = std::max(op->placement, response.placement);
  NoteVote(response.vote, step.now);
  if (response.vote == Vote::kYes)
    return TakeYes(step, op, {from, std::string(response.lacked), std::string(response.holders)});
  CODE_PROBE(context_, "programs/vote-refuser-gets-won-round");
  RoundOf(*op).writes.empty() ? op->MarkFailed(from) : storing_->RequestMerge(step, *op, *asked);
}

// Two homes that meet pause for different times.
Tally Votes::Lose(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  RoundBallot& ballot = round.ballot;
  ++context_->counters.rounds_refused;
  Release(round, false);
  if (std::ranges::all_of(round.entries, &Round::Entry::answered) && !round.is_batched())
    return Tally::kUndone;
  const bool pauses = ballot.met_hold || ballot.losses > 1;
  ballot.losses = static_cast<uint8_t>(std::min(ballot.losses + 1, UINT8_MAX));
  round.ForgetRun();
  for (Round::Entry& entry : std::exchange(round.entries, {})) {
    entry.answered ? answers_->Dismiss(entry) : void(round.Add(std::move(entry)));
  }
  const auto most_us = static_cast<uint64_t>(context_->timeouts.HedgeUs() / 4);
  operations_->Pause(step, op,
                     pauses ? static_cast<int64_t>(context_->random.Below(most_us + 1)) : 0);
  return Tally::kLost;
}

}  // namespace cartwheel
