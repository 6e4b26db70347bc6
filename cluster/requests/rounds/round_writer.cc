#include "cluster/requests/rounds/round_writer.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/messages/written.h"

namespace cartwheel {

void RoundWriter::Write(const NodeStep& step, Operation* op, std::vector<StoredVersion>* versions) {
  MintChanged(step, op, versions);
  Spread(step, op);
}

void RoundWriter::Spread(const NodeStep& step, Operation* op) {
  Round& round = *op->round;
  if (round.writes.empty()) return operations_->EnterStage(step, op, Stage::kAnswering);
  operations_->EnterStage(step, op, Stage::kStoring);
  operations_->AllowTransfer(op, round.writes.size());
  if (!round.is_batched())
    round.WriteReceipts(round.waits > 0 && lines_->FollowsUnstored(*op, &Round::ran));
  context_->witness.Keep(round.receipts, step.now.mono_us);
  keeper_->KeepRound(&round, step.now);
  op->write.Begin(op->w);
  op->write.Stored(context_->self(), op->hint_for);
  storing_->Spread(step, op, {.node = context_->self(), .hint_for = op->hint_for}, Object());
}

// Returns an offer of the collection, or makes the collection the delta.
std::string RoundWriter::SendWhole(const NodeStep& step, Operation* op, const KeyRef& key,
                                   const Object& collection, Object* delta) {
  // Later messages overtake an offer, but PopsSettled must not overtake its pops.
  if (context_->offers.Takes(collection) && !op->round->HasTickets()) {
    operations_->AllowTransfer(op, ByteSize(collection));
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
                                 bool is_lacked, Events* changes, const Object& object) {
  Events& events = *changes;
  const bool has_receivers = context_->ring->n() > 1 || context_->ring->in_motion() ||
                             context_->other_sites != nullptr ||
                             !context_->Replicates(op->slot(), context_->self());
  // A cache drops its copy if a collection's delta does not fit that copy.
  const bool must_stay =
      op->cache && !IsChunked(object) && !context_->replica.MayEvict(key.db, object);
  if ((has_receivers && (must_stay || NeedsWholeString(events))) ||
      Round::SendsAll(is_lacked, events.delta, object)) {
    std::string offer = SendWhole(step, op, key, object, &events.delta);
    if (!offer.empty()) return offer;
  }
  if (!IsChunked(events.delta) || events.delta.elements) return {};
  return EncodePatch(VersionHash(key.position, events.delta), events);
}

// Writes this node's copies, and collects the deltas in Round::writes.
void RoundWriter::MintChanged(const NodeStep& step, Operation* op,
                              std::vector<StoredVersion>* versions) {
  Round& round = *op->round;
  CHECK(round.workspace.entries().size() <= versions->size());
  CHECK(round.places.size() == versions->size());
  const uint64_t operation = context_->NewOperation();
  // In a cache a missing key gets a tombstone: another replica may still hold a version of it.
  const bool buries = op->cache && !round.AllHave(kReadonly);
  const bool buries_dead = buries && round.RemovesAny();
  for (Workspace::Entry& entry : round.workspace.entries()) {
    StoredVersion& version = (*versions)[entry.number];
    const bool has_events = entry.events && !entry.events->empty();
    if (entry.events) version.mark = entry.events->next.actor.birth;
    const bool is_missing =
        buries_dead ? entry.type() == KeyType::kNone : entry.object.context.empty();
    if (buries && is_missing && !has_events && context_->replica.Caches(entry.key.db)) {
      entry.changed = true;
    } else if (entry.changed
                   ? entry.versions.empty() && !entry.had_value && entry.object.context.empty()
                   : !has_events) {
      continue;
    }
    version.object = std::move(entry.object);
    const KeyRef key{round.places[entry.number], entry.key.db, entry.key.bytes, op->hint_for};
    const bool is_lacked = entry.number < round.lacked.size() && round.lacked[entry.number];
    const std::string stand_in =
        entry.changed ? "" : StandIn(step, op, key, is_lacked, &*entry.events, version.object);
    Minted minted =
        entry.changed
            ? context_->local_writes.Overwrite(
                  key, std::move(version),
                  {operation, round.Time(&context_->replica, step.now), std::move(entry.versions)},
                  step.now)
            : Minted{.delta = std::move(entry.events->delta),
                     .sequence = context_->local_writes.Rewrite(key, std::move(version), step.now)};
    if (!stand_in.empty()) minted.encoded = stand_in;
    op->after = std::max(op->after, minted.sequence);
    if (op->cache) op->cache->NoteWritten(key.position, round.time);
    AppendWritten(entry.key, minted.delta, minted.encoded, &round.writes);
  }
}

}  // namespace cartwheel
