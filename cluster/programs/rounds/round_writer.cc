#include "cluster/programs/rounds/round_writer.h"

#include <utility>
#include <vector>

#include "cluster/leases/grants.h"
#include "cluster/links/offers.h"
#include "cluster/programs/shared/round.h"
#include "cluster/quorum/writes/holder_waits.h"

namespace cartwheel {

void RoundWriter::Prepare(Operation* op) {
  Round& round = RoundOf(*op);
  if (round.writes.empty()) return round.receipts.clear();
  if (!round.is_batched())
    round.WriteReceipts(round.waits > 0 && lines_->FollowsUnstored(*op, &Round::ran));
  keeper_->ListOwnPops(&round);
}

void RoundWriter::Spread(const NodeStep& step, Operation* op, std::span<const Asked> voters,
                         bool is_here) {
  Round& round = RoundOf(*op);
  operations_->EnterStage(step, op, Stage::kStoring);
  operations_->AllowTransfer(op, round.writes.size());
  op->asked.assign(voters.begin(), voters.end());
  context_->witness.Keep(round.receipts, step.now.mono_us);
  keeper_->KeepRound(round, step.now);
  // A round without writes only makes sure that a majority has what it has read.
  op->write.Begin(round.writes.empty() ? context_->MajorityOf(op->slot()) : op->w);
  const auto holders = context_->grants.HoldersOf(step.now, round.slots, std::identity());
  if (is_here) {
    AddCopy(*context_, step.now, {context_->self(), op->hint_for, holders}, op->transfer_us,
            &op->write);
  } else {
    op->MarkFailed(context_->self());
  }
  if (!round.writes.empty()) {
    storing_->Spread(step, op, {.node = context_->self(), .hint_for = op->hint_for}, Object());
  } else if (context_->ring->Moves(op->slot())) {
    storing_->StoreOnOthers(step, op);
  }
}

// Returns an offer of the collection, or makes the collection the delta.
std::string RoundWriter::SendWhole(const NodeStep& step, Operation* op, const KeyRef& key,
                                   const Object& collection, Object* delta) {
  // Later messages overtake an offer, but PopsSettled must not overtake its pops.
  // A promise must hold without this node.
  if (context_->offers.Takes(collection) && !RoundOf(*op).HasTickets() &&
      RoundOf(*op).transaction() == 0) {
    operations_->AllowTransfer(op, ByteSize(collection));
    RoundOf(*op).ballot.has_offer = true;
    return std::string(context_->offers.Add(key, collection, step.now));
  }
  Object whole = collection;
  // If a page is lost, the delta must do.
  if (!whole.elements || RunInterruptible([&whole] { whole.elements->Unpage(); })) {
    *delta = std::move(whole);
  }
  return {};
}

std::string RoundWriter::StandIn(const NodeStep& step, Operation* op, const KeyRef& key,
                                 Events* changes, const Object& object) {
  Events& events = *changes;
  // No replica lacks the keys of a round that runs in place, and a batched one has no entries.
  const Workspace::Entry* const entry = RoundOf(*op).workspace.FindAdded({key.db, key.bytes});
  const std::vector<bool>& lacked = RoundOf(*op).lacked;
  const bool is_lacked = entry != nullptr && entry->number < lacked.size() && lacked[entry->number];
  const bool has_receivers = context_->ring->n() > 1 || context_->ring->in_motion() ||
                             context_->other_sites != nullptr ||
                             !context_->Replicates(op->slot(), context_->self());
  // A cache drops its copy if a collection's delta does not fit that copy.
  const bool must_stay = op->cache && context_->replica.Caches(key.db) && !IsChunked(object) &&
                         !context_->replica.MayEvict(key.db, object);
  // A voter cannot fetch the result of a patch: this node has not stored it yet.
  const bool lacks_parent = is_lacked && RoundOf(*op).is_voted && IsChunked(object);
  // A vote waits while its peers pull an offer, and they would pull the old elements, too.
  const bool spares_pull = RoundOf(*op).is_voted && !is_lacked && context_->offers.Takes(object) &&
                           ByteSize(object) > 2 * ByteSize(events.delta);
  if ((has_receivers && (must_stay || lacks_parent || NeedsWholeString(events))) ||
      (!spares_pull && Round::SendsAll(is_lacked, events.delta, object))) {
    std::string offer = SendWhole(step, op, key, object, &events.delta);
    if (!offer.empty()) return offer;
  }
  if (!IsChunked(events.delta) || events.delta.elements) return {};
  return EncodePatch(VersionHash(key.position, events.delta), events);
}

Burial RoundWriter::Host::burial() const {
  if (!op_->cache || RoundOf(*op_).AllHave(kReadonly)) return Burial::kNone;
  return RoundOf(*op_).RemovesAny() ? Burial::kDead : Burial::kMissing;
}

}  // namespace cartwheel
