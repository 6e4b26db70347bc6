#include "cluster/programs/rounds/confirmation.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"
#include "cluster/programs/shared/round.h"

namespace cartwheel {

void Confirmation::NoteKeys(const NodeStep& step, Operation* op) {
  operations_->EnterStage(step, op, Stage::kReading);
  Round& round = RoundOf(*op);
  round.workspace.Clear();
  round.places.clear();
  round.have.clear();
  round.sums.clear();
  round.stored_bytes = 0;
  round.has_copies = round.knows_all = true;
  round.slot_sum.reset();
  round.ballot.has_versions = false;
  // In a cache equal sums do not show what a replica has evicted.
  const bool sums_confirm = round.ballot.is_confirmed && !op->cache && op->hint_for == 0 &&
                            context_->Replicates(op->slot(), context_->self());
  if (sums_confirm && round.slots.size() == 1) round.slot_sum = context_->SumOfSlot(round.slots[0]);
  round.batched.same_slots = sums_confirm && round.batched.has_scripts ? UINT64_MAX : 0;
  round.NoteBatchedKeys(*context_);
  const auto note = [&](const KeyName& key) {
    if (round.workspace.Find(key) != nullptr) return;
    round.workspace.Add(key, context_->ViewOf(key.db, step.now));
    round.places.push_back(context_->Locate(key.db, key.bytes).position);
  };
  for (const Round::Entry& entry : round.entries) entry.call.ForEachKey(note);
  for (const Key& key : round.late) note(key);
}

void Confirmation::NoteVersions(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  round.ballot.has_versions = true;
  context_->replica.LookAhead(round.places);
  const bool has_sums =
      round.batched.same_slots != 0 || (round.ballot.is_confirmed && context_->AsksBySums() &&
                                        !op->cache && op->hint_for == 0 && op->r > 1);
  for (size_t index = 0; index < round.places.size(); ++index) {
    const KeyName key = round.KeyAt(index);
    const auto head = HeadHere({round.places[index], key.db, key.bytes}, *op);
    if (has_sums) round.sums.push_back(context_->SumOfSlot(round.places[index].slot));
    round.has_copies = round.has_copies && head.has_value();
    round.have.push_back(head ? head->hash : 0);
    round.knows_all = round.knows_all && round.have.back() != 0;
    if (!head) continue;
    round.stored_bytes += head->record_bytes;
    round.largest = std::max<size_t>(round.largest, head->record_bytes);
    operations_->AllowTransfer(op, head->record_bytes);
  }
  if (!round.has_copies) round.sums.clear();
  round.lacked.assign(round.places.size(), false);
  if (op->transfer_us > 0 || (round.is_voted && round.RunsLongScript()))
    answers_->SayUnderWay(step, round, round.largest);
}

// Returns this node's own copy. A fallback returns the merge of all hints that it keeps of the key.
Result<VersionHead> Confirmation::HeadHere(const KeyRef& key, const Operation& op) {
  if (op.hint_for == 0) return context_->replica.Head(key);
  StoredVersion kept;
  auto loaded = context_->replica.LoadKept(key, context_->ring->Replicas(key.position.slot), &kept);
  if (!loaded) return std::unexpected(std::move(loaded.error()));
  return kept;
}

ReadProgress Confirmation::OnResponse(const NodeStep& step, Operation* op, NodeId from,
                                      const ConfirmResponse& response) {
  if (op->stage != Stage::kReading || !op->is_round()) return ReadProgress::kWaits;
  if (op->read.HasReplied(from) || op->FindAsked(from) == nullptr) return ReadProgress::kWaits;
  if (!HasPulled(step, op, from, response.objects)) return ReadProgress::kWaits;
  Round& round = RoundOf(*op);
  const bool is_replica = context_->Replicates(op->slot(), from);
  op->placement = std::max(op->placement, response.placement);
  if (round.slot_sum != response.slot_sum || !is_replica) round.slot_sum.reset();
  round.batched.same_slots &= is_replica ? response.same_slots : 0;
  round.Deny(response.denied);
  const bool may_have_denied =
      !round.is_voted && round.HasNamesBefore(step.now.mono_us - response.denied_for_us);
  if (response.failed || may_have_denied || !MergeObjects(step, op, from, response.objects)) {
    op->MarkFailed(from);
    return Check(step, op);
  }
  if (round.knows_all && !response.knows_all) round.lacked.assign(round.places.size(), true);
  if (op->cache && is_replica) op->cache->AddFloors(response.floors);
  quorum_->AddReply(step, op, from, response.behind, response.knows_all ? 1 : 0, Object());
  return Check(step, op);
}

bool Confirmation::HasPulled(const NodeStep& step, Operation* op, NodeId from,
                             std::string_view objects) {
  Round& round = RoundOf(*op);
  for (Reader in(objects); in.ok() && !in.done();) {
    const uint64_t index = in.Varint();
    const std::string_view bytes = in.Bytes();
    if (index >= round.places.size()) break;
    const KeyName name = round.KeyAt(index);
    const KeyRef key{round.places[index], name.db, name.bytes, op->hint_for};
    if (context_->pulls.Ready(step, from, key, bytes, Pulls::Purpose::kMerge)) continue;
    operations_->AllowTransfer(op, Pulls::SizeOf(bytes));
    if (op->transfer_us > 0) answers_->SayUnderWay(step, round, Pulls::SizeOf(bytes));
    return false;
  }
  return true;
}

// Merges the newer versions of another replica into this node's copy. The programs run on the
// result. Returns false if one of them is malformed, or cannot be stored.
bool Confirmation::MergeObjects(const NodeStep& step, Operation* op, NodeId from,
                                std::string_view objects) {
  Reader in(objects);
  while (in.ok() && !in.done()) {
    const uint64_t index = in.Varint();
    const std::string_view bytes = in.Bytes();
    Object object;
    if (!in.ok() || index >= RoundOf(*op).places.size() ||
        !context_->pulls.Decode(step, bytes, &object)) {
      ++context_->counters.messages_bad;
      return false;
    }
    const KeyName name = RoundOf(*op).KeyAt(index);
    const KeyRef key{RoundOf(*op).places[index], name.db, name.bytes, op->hint_for};
    RoundOf(*op).largest = std::max(RoundOf(*op).largest, bytes.size());
    operations_->AllowTransfer(op, bytes.size());
    if (op->cache && RoundOf(*op).have[index] == 0 && context_->replica.MayEvict(key.db, object)) {
      op->cache->Offer(index, std::move(object));
      continue;
    }
    const CausalContext seen = RoundOf(*op).is_voted ? object.context : CausalContext();
    const uint64_t theirs = Pulls::HashOf(key.position, bytes, object);
    const uint64_t applied = context_->replica.disk().sequences().applied;
    const auto mine = context_->local_writes.Merge(key, std::move(object), step.now);
    if (!mine) return false;
    if (!seen.empty()) RoundOf(*op).ballot.unstored.NoteSeen(key.position, seen);
    const auto is_late_news = [&] {
      return mine->sequence > applied && op->read.Enough() && !op->cache &&
             context_->homes.MayOverlap(step.now.mono_us);
    };
    CODE_PROBE_IF(context_, "programs/returned-home-finds-write-with-r1",
                  op->r == 1 && op->w > 1 && is_late_news());
    CODE_PROBE_IF(context_, "programs/returned-home-finds-write-beyond-r",
                  op->r > 1 && is_late_news());
    if (mine->hash == theirs) continue;
    RoundOf(*op).lacked[index] = true;
    // A small collection goes whole with the round's next write instead (Round::SendsAll).
    context_->offers.RepairIfLarge(step, key, from);
  }
  return true;
}

}  // namespace cartwheel
