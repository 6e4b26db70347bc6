#include "cluster/quorum/writes/minting.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "cluster/leases/grants.h"
#include "cluster/pubsub/expired_events.h"
#include "cluster/quorum/operations/candidates.h"
#include "cluster/quorum/operations/client_answers.h"
#include "cluster/quorum/writes/holder_waits.h"
#include "cluster/quorum/writes/put_checks.h"
#include "storage/given_context.h"
#include "storage/late_sets.h"

namespace cartwheel {
namespace {

Status NoRoomForKey() { return {ErrorCode::kFull, "no room on the nodes that store this key"}; }

// A minter that has the operation already returns its copy as it is, perhaps with older siblings.
bool HasOtherWrite(const Object& delta, uint64_t operation) {
  return delta.siblings.size() > 1 && std::ranges::any_of(delta.siblings, [=](const Sibling& s) {
           return s.operation != operation;
         });
}

// A minter may know that its first attempt was replaced (cluster/replica/merged_sets.h).
bool IsRetriedSet(const Operation& op) {
  return op.version.attempt != 0 && NeedsMajority(op.version.operation);
}

}  // namespace

void Minting::Begin(const NodeStep& step, Operation* op) {
  if (op->version.kind == Kind::kValue && context_->full_disks.LeaveTooFew(op->slot(), op->w)) {
    ++context_->counters.disk_full_refusals;
    return RefuseWrite(step, op, NoRoomForKey());
  }
  op->write.Begin(op->w);
  const bool is_set = op->version.plain && op->version.kind == Kind::kValue;
  op->version.operation =
      is_set ? context_->NewOperationOfSet(op->slot(), op->w) : context_->NewOperation();
  TryFirstMinter(step, op);
}

void Minting::TryFirstMinter(const NodeStep& step, Operation* op) {
  operations_->EnterStage(step, op, Stage::kMinting);
  TryNextMinter(step, op);
}

bool Minting::IsPromptReplica(const Operation& op, NodeId node) const {
  return node != 0 && context_->Replicates(op.slot(), node) && context_->liveness.IsPrompt(node);
}

// The first live replica mints plain writes. So two consecutive writes leave one version, as long
// as the nodes agree on liveness. This node mints other writes itself if it is a replica.
void Minting::TryNextMinter(const NodeStep& step, Operation* op) {
  if (!op->asked.empty()) {
    ++context_->counters.mint_retries;
    if (op->asked.size() > op->asked_before) op->MarkFailed(op->asked.back().node);
    op->timeout_us = step.now.mono_us + operations_->StageUs(*op);
    op->hedge_us = kNoDeadline;
    operations_->Schedule(*op);
  }
  // A SET loses its mark only if another node misses most replicas, too (storage/late_sets.h).
  const bool loses_mark = op->is_second && op->version.plain && HasLostMark(op->version.operation);
  NodeId node =
      NextCandidate(*context_, *op, !op->version.plain, loses_mark ? context_->self() : 0);
  // A replica that has passed the write on is still better than one that stalls.
  const auto passer = std::ranges::find_if(op->asked, [&](const Asked& asked) {
    return asked.passed && IsPromptReplica(*op, asked.node);
  });
  const bool takes_back = passer != op->asked.end() && !IsPromptReplica(*op, node);
  const bool has_passer = passer != op->asked.end() && !takes_back;
  if (takes_back) {
    CODE_PROBE(context_, "quorum/passed-mint-taken-back");
    node = passer->node;
    passer->passed = false;
    op->failed.erase(std::remove(op->failed.begin(), op->failed.end(), node), op->failed.end());
  }
  // If this node is not up to date, it leaves plain writes to another prompt replica, if any.
  const NodeId other = op->version.plain ? NextCandidate(*context_, *op, false, node) : 0;
  const bool has_other = IsPromptReplica(*op, other);
  const bool may_pass = has_other && !op->is_second;  // a second version knows what it replaces
  // But the other replica knows nothing of a script that holds the slot here.
  if (may_pass && node == context_->self() && !context_->MintsPlain(op->slot()) &&
      !context_->HoldOf(op->slot(), op->version.attempt, step.now).waits) {
    ++context_->counters.mints_passed_on;
    node = other;
  }
  // If the first minter's link to this node is cut, only another replica may have seen its version.
  if (may_pass && node == context_->self() && IsRetriedSet(*op)) node = other;
  // A vote without an end must not stop writes.
  if (node == context_->self() && context_->holds.Delays(op->position) &&
      step.now.mono_us - op->started_us > 2 * context_->timeouts.HedgeUs()) {
    if (const NodeId next = NextCandidate(*context_, *op, false, node); next != 0) node = next;
  }
  if (node == 0) {
    const bool all_full = std::all_of(op->asked.begin(), op->asked.end(),
                                      [](const Asked& asked) { return asked.full; });
    if (!all_full) return MintAgain(step, op);
    return RefuseWrite(step, op, NoRoomForKey());
  }
  const bool fallback = !context_->Replicates(op->slot(), node);
  const NodeId hint_for = fallback ? context_->FirstDown(op->slot()) : 0;
  op->asked.push_back({.node = node, .have = 0, .hint_for = hint_for, .may_pass = may_pass});
  if (node != context_->self()) {
    return RequestMint(step, *op, GrantTime(step, op, node, has_other || has_passer));
  }
  const Slicer::Hold hold = context_->HoldOf(op->slot(), op->version.attempt, step.now);
  if (hold.busy != ScriptKind::kNone) {
    return RefuseWrite(step, op, {ErrorCode::kBusy, std::string(BusyText(hold.busy))});
  }
  if (hold.waits) return HoldWrite(step, op);
  KeyRef key = op->Ref();
  key.hint_for = hint_for;
  if (!context_->holds.Delays(key.place())) return MintHere(step, op, key);
  CODE_PROBE(context_, "quorum/vote-own-mint-awaits-vote");
  operations_->Renumber(op);
  operations_->AwaitSlices(step, op, Slicer::kRetryUs);
  context_->holds.AddWaiter(op->id);
}

// Sends the write to the node that was asked last.
void Minting::RequestMint(const NodeStep& step, const Operation& op, int64_t patience_us) const {
  std::string given;
  EncodeContext(op.version.context, &given);
  std::string replaces;
  EncodeReplaces(op.version.replaces, op.version.cuts, &replaces);
  step.RequestWith(op.asked.back().node,
                   MintRequest{.request = op.id,
                               .epoch = context_->epoch(),
                               .operation = op.version.operation,
                               .plain = op.version.plain,
                               .may_pass = op.asked.back().may_pass,
                               .warm = op.warm,
                               .attempt = op.version.attempt,
                               .kind = op.version.kind,
                               .expires_at_ms = op.version.expires_at_ms,
                               .patience_us = patience_us,
                               .hint_for = op.asked.back().hint_for,
                               .db = op.key.db,
                               .stamp = context_->StampOf(step.now),
                               .key = op.key.bytes,
                               .context = given,
                               .replaces = replaces,
                               .slot = op.slot()},
                   op.version.bytes);
}

void Minting::MintHere(const NodeStep& step, Operation* op, const KeyRef& key) {
  const bool plain = op->version.plain;
  CausalContext given;
  if (!plain) {
    given = op->version.context;
    const size_t beside = context_->LargeBytesBeside(key, given);
    operations_->AllowTransfer(op, beside + op->version.bytes.size());
    // If another node may have minted the write, it must not wait (NodeContext::HoldOf).
    if (context_->waits.IsLarge(beside) && !op->warm && op->version.attempt == 0) {
      operations_->Renumber(op);
      const Position place = key.place();
      const Needs needs{.places = {&place, 1}, .value_bytes = beside, .copies = true};
      if (!operations_->Ready(step, op, needs)) return;
    }
  }
  auto minted = context_->local_writes.Mint(key, std::move(op->version), step.now);
  op->version.plain = plain;
  if (minted) op->version.context = std::move(given);
  if (minted) {
    context_->expired_events.OnMet(step, op->key, minted->expired_at_ms, context_->self());
    const bool may_be_stale = plain && (minted->was_damaged || !context_->MintsPlain(op->slot()));
    OnMinted(step, op, *std::move(minted), op->asked.back(), may_be_stale,
             context_->grants.HoldersOf(step.now, op->slot()));
  } else if (minted.error().code == ErrorCode::kFull) {
    op->asked.back().full = true;
    TryNextMinter(step, op);  // op->version is still intact
  } else {
    RefuseWrite(step, op, minted.error());
  }
}

// Returns how long the minter may take before another node is asked. A large value is not hedged.
int64_t Minting::GrantTime(const NodeStep& step, Operation* op, NodeId minter, bool hedged) {
  const int64_t most_us = op->timeout_us - step.now.mono_us;
  const int64_t patience_us = context_->PatienceUs(minter);
  op->refused_us = op->timeout_us;
  if (!hedged || op->transfer_us > 0 || patience_us >= most_us) return most_us;
  op->refused_us = step.now.mono_us + patience_us;
  op->hedge_us = step.now.mono_us + patience_us / 2;
  operations_->Schedule(*op);
  return patience_us;
}

// Replaces a stalled minter, but only once that minter would refuse the write. The earlier attempt
// must be minted before the later one (docs/internals/versions.md).
void Minting::Hedge(const NodeStep& step, Operation* op) {
  const NodeId minter = op->asked.back().node;
  if (step.now.mono_us >= op->refused_us && !context_->liveness.IsPrompt(minter)) {
    CODE_PROBE(context_, "quorum/stalled-minter-replaced");
    ++context_->counters.hedged_writes;
    op->version.NoteUnanswered();
    return TryNextMinter(step, op);
  }
  op->hedge_us = step.now.mono_us + context_->PatienceUs(minter) / 2;
  operations_->Schedule(*op);
}

void Minting::OnPeerLost(const NodeStep& step, Operation* op, NodeId peer) {
  if (op->asked.back().node != peer || op->HasFailed(peer)) return;
  op->version.NoteUnanswered();
  TryNextMinter(step, op);
}

void Minting::OnTimeout(const NodeStep& step, Operation* op) {
  // Do not suspect a minter that refused or lost its link: it may be well by now.
  if (!op->HasFailed(op->asked.back().node)) {
    op->version.NoteUnanswered();
    context_->liveness.Suspect(op->asked.back().node);
  }
  TryNextMinter(step, op);
}

// The minter runs a long program in the write's slot, or awaits a vote on its key. So the write
// tries again later.
void Minting::HoldWrite(const NodeStep& step, Operation* op) {
  operations_->Renumber(op);
  operations_->Prolong(step, op);
  operations_->AwaitSlices(step, op, Slicer::kRetryUs);
}

// If an earlier minter may have stored the write, the answer cannot say that nothing is written.
void Minting::RefuseWrite(const NodeStep& step, Operation* op, const Status& refusal) {
  if (op->version.attempt != 0 || op->is_second) {
    AnswerNoQuorum(context_, step, op, 'W');
  } else {
    AnswerClient(context_, step, op, 0, refusal);
  }
  operations_->Free(op);
}

// All nodes were asked. After replica-timeout, asks them once more under the same operation id:
// lost links may be back. An asked node may still answer until the final deadline.
void Minting::MintAgain(const NodeStep& step, Operation* op) {
  if (op->again_us == kNoDeadline) return;
  if (step.now.mono_us < op->again_us) {
    op->timeout_us = op->again_us;
    operations_->Schedule(*op);
    return;
  }
  op->again_us = kNoDeadline;
  op->asked_before = op->asked.size();
  op->failed.clear();
  CODE_PROBE(context_, "quorum/minters-asked-again");
  ++context_->counters.asked_again;
  TryNextMinter(step, op);
}

void Minting::OnResponse(const NodeStep& step, NodeId from, const MintResponse& response) {
  Operation* op = operations_->Find(response.request);
  if (op != nullptr && op->stage == Stage::kStoring && op->open_minter == from) {
    op->open_minter = 0;
    return CheckWrite(step, op);
  }
  if (op == nullptr || op->stage != Stage::kMinting) return;
  const auto is_open = [from](const Asked& asked) { return asked.node == from && !asked.answered; };
  if (const auto open = std::ranges::find_if(op->asked, is_open); open != op->asked.end())
    open->answered = true;
  op->placement = std::max(op->placement, response.placement);
  switch (response.status) {
    case MintStatus::kMinted: return TakeDelta(step, op, from, response);
    case MintStatus::kTooMany:
      return RefuseWrite(step, op, {ErrorCode::kTooMany, std::string(response.error)});
    case MintStatus::kCollection:
      return RefuseWrite(step, op, {ErrorCode::kCollection, std::string(response.error)});
    case MintStatus::kBusy:
      return RefuseWrite(step, op, {ErrorCode::kBusy, std::string(response.error)});
    case MintStatus::kPrepared:
      // After a timeout the write has gone to another minter.
      if (op->asked.back().node != from || op->version.attempt != 0) return;
      op->warm = true;
      operations_->Renumber(op);
      return TryFirstMinter(step, op);
    case MintStatus::kHeld:
      if (op->asked.back().node == from && op->version.attempt == 0) return HoldWrite(step, op);
      [[fallthrough]];
    case MintStatus::kFull:
    case MintStatus::kFailed:
    case MintStatus::kPassed:
      if (op->asked.back().node != from) return;
      if (response.status == MintStatus::kPassed && !op->asked.back().may_pass) return;
      op->asked.back().passed = response.status == MintStatus::kPassed;
      op->asked.back().full = response.status == MintStatus::kFull;
      return TryNextMinter(step, op);
  }
}

// The minter's delta lacks the value, which this node still has.
void Minting::TakeDelta(const NodeStep& step, Operation* op, NodeId from,
                        const MintResponse& response) {
  const Asked* const minter = op->FindAsked(from);
  Minted minted;
  minted.fresh = response.fresh;
  const uint64_t operation = op->version.operation;
  const bool understood =
      minter != nullptr && DecodeObject(response.object, &minted.delta) &&
      (minted.delta.Find(operation) != nullptr || minted.delta.Replaces(operation) ||
       (IsRetriedSet(*op) && minted.delta.siblings.size() == 1));
  if (!understood) {
    ++context_->counters.messages_bad;
    return;
  }
  CODE_PROBE_IF(context_, "quorum/mint-already-replaced", minted.delta.Find(operation) == nullptr);
  Asked& last = op->asked.back();
  Sibling* put = nullptr;
  for (Sibling& sibling : minted.delta.siblings) {
    if (sibling.operation != operation) continue;
    if (put != nullptr) put->bytes = op->version.bytes;  // twins have the same value
    put = &sibling;
    // An earlier request to the same node may have been lost.
    if (last.node == from && sibling.attempt >= op->version.attempt) last.answered = true;
    // If this answer came late, a later attempt may have minted the write elsewhere, too.
    sibling.attempt = std::max(sibling.attempt, op->version.attempt);
  }
  if (put != nullptr) put->bytes = std::move(op->version.bytes);
  if (!last.answered && last.node != context_->self()) op->open_minter = last.node;
  OnMinted(step, op, std::move(minted), *minter, response.may_be_stale, response.holders);
}

void Minting::OnMinted(const NodeStep& step, Operation* op, Minted&& minted, const Asked& asked,
                       bool may_be_stale, std::string_view holders) {
  const Asked minter = asked;  // a copy: EnterStage clears op->asked
  operations_->EnterStage(step, op, Stage::kStoring);
  op->after = minted.sequence;
  if (!op->is_second) op->fresh = minted.fresh;
  if (WantsReports(*op)) {
    if (may_be_stale) HearAllReplicas(*context_, step.now, op);
    if (op->version.plain && HasOtherWrite(minted.delta, op->version.operation))
      NoteUnreplaced(op, Unreplaced::AllOf(minted.delta, {}));
  }
  AddCopy(*context_, step.now, {minter.node, minter.hint_for, holders}, op->transfer_us,
          &op->write);
  if (!op->version.plain) {
    if (!op->is_second) op->put_context = std::move(op->version.context);
    CODE_PROBE_IF(context_, "quorum/put-spreads-whole-object",
                  HasOtherWrite(minted.delta, op->version.operation));
    AddPutTo(minted.delta, op->version.operation, &op->put_context);
  }
  if (op->cache) op->cache->NoteWritten(op->position, minted.delta.LatestTime());
  op->delta.Clear();
  EncodeObject(minted.delta, &op->delta);
  storing_->Spread(step, op, minter, std::move(minted.delta));
  CheckWrite(step, op);
}

void Minting::CheckWrite(const NodeStep& step, Operation* op) {
  if (operations_->IsHeld(*op)) return;
  // A twin that is minted after the answer could replace the client's next write.
  if (op->open_minter != 0 && step.now.mono_us < op->refused_us) {
    CODE_PROBE_IF(context_, "quorum/write-awaits-later-minter", storing_->HasQuorum(*op));
    op->hedge_us = op->refused_us;
    return operations_->Schedule(*op);
  }
  op->open_minter = 0;
  if (WantsReports(*op) && AwaitsReports(*context_, step.now, *op)) {
    CODE_PROBE_IF(context_, "quorum/put-hears-replica-beyond-w", storing_->HasQuorum(*op));
    op->hedge_us = op->hears_until_us;
    if (op->write.has_debts()) storing_->AwaitHolders(step, op);
    return operations_->Schedule(*op);
  }
  if (storing_->ReachesQuorum(step, op)) {
    if (PrepareSecondVersion(*context_, op)) return BeginSecondVersion(step, op);
    storing_->AnswerWrite(step, op);
  }
  operations_->FreeIfDone(op);
}

// Its delta replaces the first version, so that version's missing copies no longer matter.
void Minting::BeginSecondVersion(const NodeStep& step, Operation* op) {
  CODE_PROBE_IF(context_, "quorum/second-version-replaces-missed-write", op->version.plain);
  CODE_PROBE_IF(context_, "quorum/second-version-names-twin", !op->version.plain);
  operations_->Renumber(op);
  operations_->DropAlias(op);
  op->write.Begin(op->w);
  TryFirstMinter(step, op);
}

}  // namespace cartwheel
