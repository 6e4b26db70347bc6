#include "cluster/programs/votes/voids.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"
#include "cluster/messages/asked_key.h"
#include "cluster/programs/votes/element_voids.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

// For each program of the round, one without an outcome.
std::string VoidReceipts(const Round& round) {
  std::string receipts;
  ForEachName(round.Names(), [&](uint64_t name) {
    PutFixed64(&receipts, name);
    PutFixed32(&receipts, 0);
  });
  return receipts;
}

// Whether a fallback or another site may have a write of the slot that no replica here has seen.
bool MayMergeUnvoted(const NodeContext& context, uint16_t slot) {
  return context.other_sites != nullptr || context.ring->in_motion() ||
         context.ring->PreferenceList(slot).size() > context.ring->Replicas(slot).size();
}

// If no void is possible, its copies still tell whether the round has won.
bool MaySilentPeerAnswer(const NodeContext& context, const Operation& op, NodeId answered) {
  return std::ranges::any_of(op.asked, [&](const Asked& asked) {
    return asked.node != answered && !Contains(RoundOf(op).ballot.refusers, asked.node) &&
           !op.HasFailed(asked.node) && context.liveness.IsAlive(asked.node);
  });
}

// A void gives each version a new dot. A context that a client holds would then not replace it.
bool HasPutWithContext(const Object& object) {
  return std::ranges::any_of(object.siblings, [](const Sibling& sibling) {
    return sibling.stands_apart && sibling.kind == Kind::kValue;
  });
}

// COPY knows every type. Returns false if it would stop the node for long.
bool CopyOver(const NodeContext& context, const Now& now, const Workspace::Entry& from,
              Workspace* workspace, Workspace::Entry* to) {
  constexpr uint64_t kMostShortPrograms = 20;
  workspace->Write(to, {});
  to->had_value = true;
  ProgramCall call;
  call.imports = true;
  call.commands.push_back(
      {to->key.db, FindProgram("copy"), {"copy", from.key.bytes, to->key.bytes}});
  ProgramOutcome outcome;
  const ProgramSettings& settings = context.options.programs;
  *workspace->meter() = WorkMeter(kMostShortPrograms * settings.inline_work);
  return RunCall(call, settings, now.wall_ms, workspace, &outcome) &&
         !outcome.reply.starts_with('-');
}

}  // namespace

class Voids::Host final : public WriteHost {
 public:
  Host(NodeContext* context, const Now& now, RoundBallot::Void* voiding)
      : context_(context), now_(now), voiding_(voiding) {}

 private:
  Rope* writes() override { return &voiding_->writes; }
  Unstored* unstored() override { return &voiding_->unstored; }
  void OnWrite(const KeyRef&, uint64_t) override {}
  // The whole object has the doubtful dots, too.
  std::string StandIn(const KeyRef& key, Events* events, const Object& object) override {
    if (context_->offers.Takes(object)) {
      // A peer may keep an offer under its version's hash, so a second try needs other dots.
      context_->replica.births()->Renew();
      return std::string(context_->offers.Add(key, object, now_));
    }
    Object whole = object;
    if (!whole.elements || RunInterruptible([&whole] { whole.elements->Unpage(); }))
      events->delta = std::move(whole);
    return {};
  }

  NodeContext* context_;
  const Now now_;
  RoundBallot::Void* voiding_;
};

bool Voids::IsPossible(const Round& round, const Now& now) const {
  const Unstored& doubtful = round.ballot.unstored;
  for (size_t i = 0; i < doubtful.CountWrites(); ++i) {
    const KeyRef key = doubtful.KeyOf(i);
    StoredVersion own;
    if (!context_->replica.Load(key, &own, {.all = true})) continue;
    if (HasPutWithContext(own.object)) return false;
    if (MayMergeUnvoted(*context_, key.position.slot) &&
        HasLinkedElements(TypeOf(own.object, context_->ViewOf(key.db, now))))
      return false;
  }
  return true;
}

Voids::Next Voids::Begin(const NodeStep& step, Operation* op) {
  RoundOf(*op).ballot.voiding = std::make_unique<RoundBallot::Void>();
  operations_->Renumber(op);
  return AskAgain(step, op);
}

Voids::Next Voids::AskAgain(const NodeStep& step, Operation* op) {
  const RoundBallot& ballot = RoundOf(*op).ballot;
  if (ballot.voiding->voter != 0) return Next::kWait;
  std::string keys;
  Writer out(&keys);
  for (size_t i = 0; i < ballot.unstored.CountWrites(); ++i) {
    const KeyRef key = ballot.unstored.KeyOf(i);
    const uint64_t have = context_->replica.Head(key).value_or(VersionHead{}).hash;
    AskedKey{key.db, key.bytes, have}.Write(false, &out);
  }
  out.Flush();
  for (const NodeId peer : context_->ring->Replicas(op->slot())) {
    if (peer == context_->self()) continue;
    step.Request(peer, ConfirmRequest{.request = op->id,
                                      .epoch = context_->epoch(),
                                      .keys = keys,
                                      .slot = op->slot(),
                                      .peeks = true});
  }
  op->hedge_us = step.now.mono_us + context_->timeouts.ReplicaUs() / 4;
  operations_->Schedule(*op);
  return Next::kWait;
}

Voids::Next Voids::OnCopies(const NodeStep& step, Operation* op, NodeId from,
                            const ConfirmResponse& response) {
  Round& round = RoundOf(*op);
  const Unstored& doubtful = round.ballot.unstored;
  RoundBallot::Void& voiding = *round.ballot.voiding;
  if (voiding.voter != 0 || response.failed || response.placement > context_->placement())
    return Next::kWait;
  for (Reader in(response.objects); !in.done();) {
    const uint64_t index = in.Varint();
    const std::string_view bytes = in.Bytes();
    if (!in.ok() || index >= doubtful.CountWrites()) return Next::kWait;
    const KeyRef key = doubtful.KeyOf(index);
    Object object;
    if (!context_->pulls.Ready(step, from, key, bytes, Pulls::Purpose::kMerge) ||
        !context_->pulls.Decode(step, bytes, &object))
      return Next::kWait;
    voiding.unstored.NoteSeen(key.position, object.context);
    const uint64_t amnesia = context_->counters.clock_amnesia;
    if (!context_->local_writes.Merge(key, std::move(object), step.now)) return Next::kGiveUp;
    context_->counters.clock_amnesia = amnesia;
  }
  CODE_PROBE_IF(context_, "programs/vote-doubted-round-has-won", HasDotsOf(doubtful));
  if (HasDotsOf(doubtful)) return Next::kRoundHasWon;
  for (size_t i = 0; i < doubtful.CountWrites(); ++i) {
    StoredVersion present;
    if (context_->replica.Load(doubtful.KeyOf(i), &present) &&
        operations_->AwaitsSecondVersion(op, present.object, step.now)) {
      op->hedge_us = step.now.mono_us + context_->timeouts.HedgeUs() / 4;
      operations_->Schedule(*op);
      return Next::kWait;
    }
  }
  voiding.unstored.Discard();
  voiding.writes.Clear();
  for (size_t i = 0; i < doubtful.CountWrites(); ++i) {
    if (Write(step, op, i)) continue;
    return MaySilentPeerAnswer(*context_, *op, from) ? Next::kWait : Next::kGiveUp;
  }
  voiding.voter = from;
  operations_->Renumber(op);
  step.RequestWith(from,
                   VoteRequest{.request = op->id,
                               .epoch = context_->epoch(),
                               .placement = context_->placement(),
                               .stamp = context_->StampOf(step.now),
                               .slot = op->slot(),
                               .is_confirmed = true,
                               .reserves = true,
                               .is_void = true,
                               .bases = voiding.unstored.bases(),
                               .receipts = VoidReceipts(round)},
                   voiding.writes);
  return Next::kWait;
}

// Only a peer that has stored the round can have spread them.
bool Voids::HasDotsOf(const Unstored& doubtful) {
  for (size_t i = 0; i < doubtful.CountWrites(); ++i) {
    const Actor actor{context_->self(), doubtful.MarkOf(i)};
    const Dot last{actor, doubtful.DeltaOf(i).context.HighestCounter(actor)};
    StoredVersion own;
    if (context_->replica.Load(doubtful.KeyOf(i), &own, {.all = true}) &&
        own.object.context.Contains(last))
      return true;
  }
  return false;
}

// The workspace has the present value under a name that exists only here. The key itself has the
// doubtful write, too. Returns false if no void is safe and quick.
bool Voids::Write(const NodeStep& step, Operation* op, size_t index) {
  RoundBallot& ballot = RoundOf(*op).ballot;
  const KeyRef key = ballot.unstored.KeyOf(index);
  StoredVersion present;
  if (!context_->replica.Load(key, &present) || HasPutWithContext(present.object)) return false;
  ballot.voiding->unstored.NoteBase(key, present.hash, present.object.context);
  // They may still lack their root.
  const bool has_elements = present.object.elements && !present.object.elements->empty();
  StoredVersion doubted = present;
  doubted.mark = ballot.unstored.MarkOf(index);
  if (!TryMergeInto(&doubted.object, ballot.unstored.DeltaOf(index))) return false;
  const uint64_t time = context_->replica.TimeAbove(doubted.object.LatestTime(), step.now.wall_ms);
  const auto copies = std::make_shared<Copies>(
      Copies{[time](const Workspace::Entry&) { return time; }, step.now.wall_ms});
  const View view = context_->ViewOf(key.db, step.now);
  const std::string_view source = key.bytes.empty() ? "present" : "";
  Workspace workspace;
  Workspace::Entry* const written = &workspace.Add({key.db, key.bytes}, view);
  copies->Fill(key.position, std::move(doubted), written);
  Workspace::Entry* const old = &workspace.Add({key.db, source}, view);
  copies->Fill({}, std::move(present), old);
  Runner::Equip(context_, copies, nullptr, &workspace);
  workspace.Begin();
  const bool is_collection = has_elements && old->type() != KeyType::kString;
  if (is_collection && RestoreElements(&workspace, old, written)) {
    CODE_PROBE(context_, "programs/vote-elements-restored");
  } else if ((is_collection && MayMergeUnvoted(*context_, key.position.slot)) ||
             !CopyOver(*context_, step.now, *old, &workspace, written)) {
    return false;
  }
  Host host(context_, step.now, ballot.voiding.get());
  runner_.StoreCopies(step, *copies, &workspace, &host);
  return true;
}

Voids::Next Voids::OnVote(const NodeStep& step, Operation* op, NodeId from,
                          const VoteResponse& response) {
  RoundBallot::Void& voiding = *RoundOf(*op).ballot.voiding;
  if (from != voiding.voter) return Next::kWait;
  if (response.vote == Vote::kYes) return Next::kVoided;
  if (response.vote == Vote::kBroken) return Next::kGiveUp;
  CODE_PROBE(context_, "programs/vote-void-refused");
  voiding.voter = 0;
  operations_->Renumber(op);
  if (response.vote == Vote::kUnseen) return AskAgain(step, op);
  op->hedge_us = step.now.mono_us + context_->timeouts.HedgeUs() / 2;
  operations_->Schedule(*op);
  return Next::kWait;
}

bool Voids::Store(const NodeStep& step, Operation* op) {
  CODE_PROBE(context_, "programs/vote-round-voided");
  ++context_->counters.rounds_voided;
  const Round& round = RoundOf(*op);
  RoundBallot::Void& voiding = *round.ballot.voiding;
  const std::string receipts = VoidReceipts(round);
  context_->witness.Keep(receipts, step.now.mono_us);
  context_->holds.NoteVoided(voiding.unstored.places(), step.now.mono_us);
  if (context_->other_sites != nullptr)
    context_->other_sites->Send(step.now.mono_us, voiding.writes, op->slot());
  for (const NodeId node : context_->HoldersOf(op->slot())) {
    if (node == context_->self() || node == voiding.voter) continue;
    step.RequestWith(node,
                     WritesRequest{.epoch = context_->epoch(),
                                   .stamp = context_->StampOf(step.now),
                                   .receipts = receipts,
                                   .slot = op->slot()},
                     voiding.writes);
  }
  return voiding.unstored.Store(context_, step.now).has_value();
}

}  // namespace cartwheel
