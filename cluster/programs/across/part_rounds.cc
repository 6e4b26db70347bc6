#include "cluster/programs/across/part_rounds.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/programs/across/post.h"
#include "cluster/pubsub/ring_subscriptions.h"

namespace cartwheel {
namespace {

PrepareStatus StatusOfRefusal(ProgramStatus status) {
  switch (status) {
    case ProgramStatus::kApart: return PrepareStatus::kApart;
    case ProgramStatus::kFull: return PrepareStatus::kFull;
    case ProgramStatus::kScattered: return PrepareStatus::kScattered;
    case ProgramStatus::kBusy: return PrepareStatus::kBusy;
    case ProgramStatus::kFailed:
    case ProgramStatus::kTooMany: return PrepareStatus::kFailed;
    default: return PrepareStatus::kAgain;
  }
}

}  // namespace

bool PartRounds::Begin(const NodeStep& step, const PrepareRequest& request) {
  const TransactionHead& head = request.transaction;
  if (parts_.contains(head.id)) return false;  // the link has delivered it twice
  std::vector<Round::Entry> entries;
  if (const auto refusal = ReadCalls(step, request, &entries)) {
    Reply(context_, step, head.coordinator, *refusal);
    return false;
  }
  Part& part = parts_[head.id] = {.coordinator = head.coordinator, .unanswered = entries.size()};
  if (request.publishes) part.lingers_us = context_->timeouts.ReplicaUs() / 2 + head.allowance_us;
  AddRounds(step, request, std::move(entries), &part);
  // No plain write may come between the two.
  const std::vector<uint16_t> slots = part.slots;
  if (request.replaces != head.id) Finish(step, request.replaces, End::kReplaced);
  for (const uint16_t slot : slots) uses_.driver->AskNext(step, slot);
  return true;
}

// Returns the refusal, if there is one.
std::optional<PrepareResponse> PartRounds::ReadCalls(const NodeStep& step,
                                                     const PrepareRequest& request,
                                                     std::vector<Round::Entry>* entries) const {
  PrepareResponse refusal{.transaction = request.transaction.id};
  if (request.epoch != context_->epoch() || uses_.hand_over->holds()) return refusal;
  ProgramHead head{.from = context_->self(),
                   .request = request.transaction.id,
                   .r = std::clamp<uint8_t>(request.r, 1, context_->ring->n()),
                   .w = std::clamp<uint8_t>(request.w, 1, kMaxReplicas),
                   .when_full = request.when_full,
                   .sent_us = step.now.mono_us};
  for (Reader in(request.calls); !in.done() || entries->empty();) {
    const auto index = static_cast<uint32_t>(in.Varint());
    head.slot = refusal.slot = static_cast<uint16_t>(in.Varint() % kSlotCount);
    Round::Entry& entry = entries->emplace_back(Round::Entry{head, step.source.Keep(in.Bytes())});
    entry.transaction = request.transaction;
    entry.index = index;
    entry.joined_us = step.now.mono_us;
    const bool is_sound = in.ok() && entry.Decode() && entry.call.transaction;
    std::optional<PrepareStatus> status = is_sound ? RefusalOf(entry) : PrepareStatus::kFailed;
    if (!status && !request.may_wait && uses_.lines->HasOpenTransaction(head.slot) &&
        uses_.lines->RoundOfTransaction(head.slot, request.replaces) == nullptr)
      status = PrepareStatus::kTaken;
    if (!status) continue;
    refusal.status = *status;
    if (*status == PrepareStatus::kFailed) refusal.outcomes = "malformed program";
    return refusal;
  }
  return std::nullopt;
}

std::optional<PrepareStatus> PartRounds::RefusalOf(const Round::Entry& entry) const {
  std::optional<PrepareStatus> status;
  if (!context_->Replicates(entry.slot, context_->self())) status = PrepareStatus::kAgain;
  // An old home that is no replica any more runs its last rounds without votes.
  const NodeId old_home = context_->homes.OldHomeOf(entry.slot);
  if (old_home != 0 && old_home != context_->self()) status = PrepareStatus::kAgain;
  if (context_->replica.disk().Full() && !entry.when_full) status = PrepareStatus::kFull;
  entry.call.ForEachKey([&](const KeyName& key) {
    if (!MayName(key.db, key.bytes) || context_->SlotOf(key) != entry.slot) {
      status = PrepareStatus::kFailed;
    } else if (!status && !context_->IsInRoundsOf(entry.slot, key)) {
      status = context_->IsSealed(key.db) ? PrepareStatus::kAgain : PrepareStatus::kScattered;
    }
  });
  return status;
}

// All rounds enter their lines in one step, so two transactions have one order in all of them.
void PartRounds::AddRounds(const NodeStep& step, const PrepareRequest& request,
                           std::vector<Round::Entry> entries, Part* part) {
  const Ring& ring = *context_->ring;
  std::vector<Operation*> gathering;
  const auto charges = std::make_shared<size_t>();
  for (Round::Entry& entry : entries) {
    const uint16_t slot = entry.slot;
    entry.charges = charges;
    const auto takes = [&](const Operation* op) {
      return RoundOf(*op).entries.size() < Round::kMostPrograms &&
             std::ranges::equal(ring.PreferenceList(slot), ring.PreferenceList(op->slot()));
    };
    const bool may_share = !request.is_apart && !ring.Moves(slot);
    Operation* op = uses_.lines->RoundOfTransaction(slot, request.transaction.id);
    if (op == nullptr) {
      const auto found = may_share ? std::ranges::find_if(gathering, takes) : gathering.end();
      op = found != gathering.end() ? *found : uses_.lines->AddRound(step, slot, entry.r, entry.w);
      if (found == gathering.end() && may_share) gathering.push_back(op);
      uses_.lines->AppendOrFollow(slot, request.replaces, op);
      part->slots.push_back(slot);
      for (const NodeId node : context_->HoldersOf(slot)) {
        if (node != context_->self() && !Contains(part->peers, node)) part->peers.push_back(node);
      }
    }
    Round& round = RoundOf(*op);
    Round::Entry& added = round.entries.emplace_back(std::move(entry));
    CHECK(added.Decode());
    round.ballot.losses = request.is_retry ? 1 : 0;
    round.largest =
        std::max<size_t>({round.largest, added.bytes.size(), context_->MadeBytes(added.call)});
    // TransferUs gives a microsecond for 16 bytes.
    const auto of_all = 16 * static_cast<size_t>(request.transaction.allowance_us);
    uses_.operations->AllowTransfer(op, std::max(round.largest, of_all));
  }
}

bool PartRounds::Finish(const NodeStep& step, uint64_t transaction, End end) {
  const auto found = parts_.find(transaction);
  if (found == parts_.end() || found->second.is_committed) return false;
  found->second.is_committed = end == End::kCommit;
  Part part = found->second;
  if (!part.is_committed) parts_.erase(found);
  // A motion may have begun since the request.
  for (const uint16_t slot : part.slots) {
    const Operation* const op = uses_.lines->RoundOfTransaction(slot, transaction);
    for (size_t i = 0; op != nullptr && i < op->asked.size(); ++i) {
      const NodeId node = op->asked[i].node;
      if (node != context_->self() && !Contains(part.peers, node)) part.peers.push_back(node);
    }
  }
  // The peers must hear this before the next vote on these keys.
  Say(context_, step, part.peers,
      {.transaction = transaction,
       .word = part.is_committed ? Saying::kCommitted : Saying::kReleased,
       .allowance_us = end == End::kReplaced ? 2 * context_->timeouts.HedgeUs() : 0});
  if (end == End::kUnknown) uses_.votes->Abandon(step);
  const bool lingers = part.is_committed && part.lingers_us != 0;
  if (lingers) {
    lingering_[transaction] = {part.slots, step.now.mono_us + part.lingers_us};
    due_us_ = std::min(due_us_, step.now.mono_us + part.lingers_us);
  }
  for (const uint16_t slot : part.slots) {
    Operation* const op = uses_.lines->RoundOfTransaction(slot, transaction);
    if (op == nullptr || RoundOf(*op).ran) continue;
    if (op->stage != Stage::kVoting) {
      uses_.driver->Refuse(step, op, {.status = ProgramStatus::kLate, .outcome = {}});
    } else if (part.is_committed && RoundOf(*op).ballot.is_prepared) {
      RoundOf(*op).lingers = lingers;
      uses_.driver->AfterVote(step, op, uses_.votes->Commit(step, op));
    } else {
      uses_.driver->AfterVote(step, op, uses_.votes->GiveUp(step, op));
    }
  }
  return true;
}

void PartRounds::EndLingering(const NodeStep& step, uint64_t transaction) {
  const auto ended = lingering_.extract(transaction);
  if (ended.empty()) return;
  for (const uint16_t slot : ended.mapped().slots) {
    if (Operation* const op = uses_.lines->RoundOfTransaction(slot, transaction))
      uses_.answers->LetGo(step, op);
  }
}

void PartRounds::Tick(const NodeStep& step) {
  if (NextDeadline() > step.now.mono_us) return;
  due_us_ = kNoDeadline;
  std::vector<uint64_t> lapsed;
  for (const auto& [transaction, one] : lingering_) {
    if (one.until_us <= step.now.mono_us) {
      lapsed.push_back(transaction);
    } else {
      due_us_ = std::min(due_us_, one.until_us);
    }
  }
  for (const uint64_t transaction : lapsed) EndLingering(step, transaction);
}

void PartRounds::ProlongLines(const NodeStep& step, uint64_t transaction, int64_t allowance_us) {
  const auto found = parts_.find(transaction);
  if (found == parts_.end()) return;
  for (const uint16_t slot : found->second.slots) {
    if (!uses_.lines->Has(slot)) continue;
    for (Operation* const op : uses_.lines->RoundsOf(slot)) {
      if (op->stage != Stage::kCollecting || RoundOf(*op).transaction() == transaction) continue;
      op->started_us = step.now.mono_us;
      uses_.operations->Prolong(step, op);
      uses_.answers->SayUnderWay(step, RoundOf(*op), 16 * static_cast<size_t>(allowance_us));
    }
  }
}

void PartRounds::TakeNews(const NodeStep& step) {
  for (const PartNews& news : uses_.answers->TakeNews()) {
    const auto found = parts_.find(news.transaction);
    if (found == parts_.end()) continue;
    if (news.prepared == 0) {
      OnAnswer(step, news, &found->second);
    } else if (Operation* const op = uses_.operations->Find(news.prepared)) {
      SayPrepared(step, found->second, op);
    }
  }
}

void PartRounds::SayPrepared(const NodeStep& step, const Part& part, Operation* op) {
  Round& round = RoundOf(*op);
  std::string promisers;
  for (const NodeId peer : round.ballot.Agreeing()) PutFixed64(&promisers, peer);
  std::string outcomes;
  std::string one;
  for (Round::Entry& entry : round.entries) {
    PutVarint(&outcomes, entry.index);
    PutVarint(&outcomes, entry.outcome.hits);
    PutVarint(&outcomes, entry.outcome.misses);
    one.clear();
    EncodeOutcome(entry.outcome, &one);
    if (!entry.outcome.changed) std::string().swap(entry.outcome.reply);
    PutBytes(&outcomes, one);
  }
  std::string().swap(one);
  PrepareResponse response{.transaction = round.transaction(),
                           .status = PrepareStatus::kPrepared,
                           .ran_in = round.ballot.epoch,
                           .promisers = promisers};
  if (outcomes.size() >= Bytes::kLarge && part.coordinator != context_->self())
    return step.RespondWith(part.coordinator, response, Bytes(std::move(outcomes)), op->after);
  response.outcomes = outcomes;
  Reply(context_, step, part.coordinator, response, op->after);
}

// It may erase the part.
void PartRounds::OnAnswer(const NodeStep& step, const PartNews& news, Part* part) {
  const ProgramResponse& answer = news.response;
  PrepareResponse response{.transaction = news.transaction};
  const NodeId coordinator = part->coordinator;
  if (answer.status == ProgramStatus::kUnderWay) {
    if (std::exchange(part->prolonged_us, step.now.mono_us) == step.now.mono_us) return;
    response.status = PrepareStatus::kUnderWay;
    response.allowance_us = std::min(TransferUs(answer.bytes), kLongestTransactionUs);
    return Reply(context_, step, coordinator, response);
  }
  if (!part->is_committed) {
    response.status = StatusOfRefusal(answer.status);
    response.outcomes = answer.outcome.reply;
    Reply(context_, step, coordinator, response);
    Finish(step, news.transaction, End::kAbort);
    return;
  }
  part->sloppy = part->sloppy || answer.sloppy;
  part->after = std::max(part->after, news.after);
  const bool is_stored = answer.status == ProgramStatus::kDone;
  if (is_stored && --part->unanswered > 0) return;
  response.status = is_stored ? PrepareStatus::kStored : PrepareStatus::kUnstored;
  response.sloppy = part->sloppy;
  response.has_published = context_->audience.deliveries().HasUnconfirmed();
  Reply(context_, step, coordinator, response, part->after);
  parts_.erase(news.transaction);
}

}  // namespace cartwheel
