// Coordinator, reading: R replicas, hedges, the merge, and read repair after the answer.
#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "cluster/requests/coordinator.h"
#include "storage/collection/merge.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

// Of this many quorum reads that find nothing, one compares with the unasked replicas.
constexpr uint64_t kAbsentCompares = 8;

}  // namespace

void Coordinator::Start(const Turn& turn, uint64_t client, ReadOperation&& operation) {
  ++context_->counters.reads;
  if (TryReadAlone(turn, client, operation)) return;
  Operation* op = Allocate(turn, What::kRead, std::move(operation.key));
  op->client = client;
  op->r = context_->ROf(operation.r);
  op->explain = operation.explain;
  if (operation.peeks) op->read.use = {.idle_s = UINT32_MAX};
  BeginReading(turn, op);
}

// With R = 1, a replica answers at once and needs no Operation.
bool Coordinator::TryReadAlone(const Turn& turn, uint64_t client, const ReadOperation& operation) {
  const uint8_t r = operation.r != 0 ? operation.r : context_->ring->r();
  if (r != 1 || operation.explain) return false;
  const KeyRef key = context_->Locate(operation.key.db, operation.key.bytes);
  const uint16_t slot = key.position.slot;
  if (!context_->Replicates(slot, context_->self()) || context_->IsBehind(slot)) return false;
  StoredVersion version;
  const size_t most = context_->options.large_value_bytes;
  if (!context_->replica.Load(key, &version, {}, most) || version.record_bytes > most) return false;
  // In a cache another replica may have what this one has evicted.
  const bool is_only_miss = version.hash == 0 && context_->ring->n() == 1;
  if (!is_only_miss && context_->FloorOf(key.position, version.hash, turn.now) != 0) return false;
  const KeyUse use = context_->replica.Use(key, operation.peeks);
  UniteCounters(&version.object, context_->ViewOf(key.db, turn.now));
  const size_t siblings = version.object.siblings.size();
  if (siblings > 0) ++context_->counters.reads_by_siblings[std::min<size_t>(siblings, 4) - 1];
  turn.effects->answers.push_back(
      {client, version.sequence, ReadAnswer{std::move(version.object), {}, use}});
  if (context_->ring->n() == 1 || (operation.peeks && context_->replica.is_cache())) return true;
  CompareUnasked(turn, key, version.hash, context_->self(), nullptr);
  return true;
}

void Coordinator::BeginReading(const Turn& turn, Operation* op) {
  EnterStep(turn, op, Stage::kReading);
  if (op->what == What::kRound) {
    NoteKeys(turn, op);
    if (IsUneven(*op->round)) {
      const auto slots = op->round->slots;
      Split(turn, op);
      for (const uint16_t slot : slots) AskNext(turn, slot);
      return;
    }
  }
  // After members were removed, fewer than R replicas may serve a key until the target serves. The
  // read then also asks the target's replicas, as fallbacks. They may lack the earlier writes, but
  // they have all writes since the removal.
  const auto replicas = context_->ring->Replicas(op->position.slot);
  size_t readers = replicas.size();
  for (const NodeId node : context_->ring->OtherReplicas(op->position.slot)) {
    readers += Contains(replicas, node) ? 0 : 1;
  }
  const auto of_these = [op](size_t nodes) {
    return static_cast<uint8_t>(std::min<size_t>(op->r, nodes));
  };
  const bool is_cached =
      op->cache && (op->what == What::kRound || context_->replica.Caches(op->key.db));
  op->read.Begin(op->position, of_these(readers), of_these(replicas.size()),
                 is_cached ? context_->replica.evicts() : Evicts::kNothing);
  if (op->cache) {
    const size_t keys = op->what == What::kRound ? op->round->places.size() : 1;
    op->cache->BeginReading(keys, std::max<size_t>(1, of_these(replicas.size())), turn.now);
  }
  op->hedge_us = turn.now.mono_us + context_->options.hedge_delay_ms * 1000;
  Schedule(*op);
  const size_t want =
      op->explain ? context_->ring->PreferenceList(op->position.slot).size() : op->read.needed();
  while (op->asked.size() - op->failed.size() < want && AskNextReplica(turn, op)) {
    if (op->stage == Stage::kWarming) return;  // the read starts again later
  }
  CheckRead(turn, op);
}

// If fewer than R replicas serve the key, the other placement's replicas are the first fallbacks.
// Otherwise the first fallbacks are the nodes that may have hints.
NodeId Coordinator::NextReader(const Operation& op) const {
  const NodeId next = NextCandidate(op, true);
  if (context_->ring->Replicas(op.position.slot).size() >= op.r) return next;
  if (Replicates(op, next) && context_->liveness.IsAlive(next)) return next;
  for (const NodeId node : context_->ring->OtherReplicas(op.position.slot)) {
    if (!WasAsked(op, node) && context_->liveness.IsAlive(node)) return node;
  }
  return next;
}

// Asks another replica early. It asks no fallback: those seldom hold anything.
void Coordinator::HedgeRead(const Turn& turn, Operation* op) {
  const NodeId next = NextCandidate(*op, true);
  if (next != 0 && Replicates(*op, next) && AskNextReplica(turn, op)) {
    ++context_->counters.hedges;
    op->hedge_us = turn.now.mono_us + context_->options.hedge_delay_ms * 1000;
  }
  Schedule(*op);
  CheckRead(turn, op);
}

// Returns false if no node is left to ask.
bool Coordinator::AskNextReplica(const Turn& turn, Operation* op) {
  const NodeId node = NextReader(*op);
  if (node == 0) return false;
  const uint64_t have = op->explain ? 0 : op->read.merged_hash();
  op->asked.push_back({.node = node, .have = have});
  const bool fallback = !Replicates(*op, node);
  if (node == context_->self()) {
    fallback ? ReadKept(turn, op) : ReadLocally(turn, op);
    return true;
  }
  SendRead(turn, *op, op->asked.back());
  return true;
}

void Coordinator::SendRead(const Turn& turn, const Operation& op, const Asked& asked) const {
  if (op.what == What::kRound) return SendQuestion(turn, op, asked.node);
  turn.Request(asked.node, ReadRequest{.request = op.id,
                                       .epoch = context_->epoch(),
                                       .have = asked.have,
                                       .fallback = !Replicates(op, asked.node),
                                       .db = op.key.db,
                                       .key = op.key.bytes,
                                       .peeks = op.read.use.has_value()});
}

void Coordinator::SendQuestion(const Turn& turn, const Operation& op, NodeId node) const {
  std::string keys;
  Writer out(&keys);
  for (const Workspace::Entry& entry : op.round->workspace.entries()) {
    out.Varint(entry.key.db);
    out.Bytes(entry.key.bytes);
    out.Fixed64(op.round->have[entry.number]);
  }
  out.Flush();
  turn.Request(node, ConfirmRequest{.request = op.id,
                                    .epoch = context_->epoch(),
                                    .fallback = !Replicates(op, node),
                                    .keys = keys,
                                    .names = op.round->Names(),
                                    .slot = op.round->slots[0]});
}

// If no node is left to ask, asks the silent nodes once more after replica-timeout. A lost link may
// be back by then. Returns true while that second try is pending, or if it begins now.
bool Coordinator::ReadsAgain(const Turn& turn, Operation* op) {
  const bool lost = std::any_of(op->asked.begin(), op->asked.end(),
                                [](const Asked& asked) { return asked.lost; });
  if (!lost || op->again_us == kNever) return false;
  if (turn.now.mono_us < op->again_us) return true;
  op->again_us = kNever;
  ++context_->counters.asked_again;
  for (Asked& asked : op->asked) {
    if (!std::exchange(asked.lost, false)) continue;
    op->failed.erase(std::remove(op->failed.begin(), op->failed.end(), asked.node),
                     op->failed.end());
    SendRead(turn, *op, asked);
  }
  return true;
}

void Coordinator::ReadLocally(const Turn& turn, Operation* op) {
  const bool behind = context_->IsBehind(op->position.slot);
  if (op->what == What::kRound) {
    // The round's programs run on this node's copies. If a copy is lost and no other replica
    // exists, the round still runs. It refuses the programs that name that key.
    const bool is_alone = context_->ring->Replicas(op->position.slot).size() == 1;
    if (!op->round->has_copies && !is_alone) return MarkFailed(op, context_->self());
    for (size_t key = 0; op->cache && key < op->round->have.size(); ++key) {
      op->cache->AddFloor(
          key, context_->FloorOf(op->round->places[key], op->round->have[key], turn.now));
    }
    return AddReply(turn, op, context_->self(), behind, 1, Object());
  }
  StoredVersion version;
  // A DEL needs no bytes.
  const Replacing by{.all = op->what == What::kDelete};
  // If this node is asked first, no other node has sent the value yet.
  const size_t most =
      op->warm || op->asked.size() > 1 ? kAnySize : context_->options.large_value_bytes;
  if (!context_->replica.Load(Ref(*op), &version, by, most)) {
    return MarkFailed(op, context_->self());
  }
  if (version.record_bytes > most && version.object.context.empty()) {
    AllowTransfer(op, version.record_bytes);
    const KeyRef key = Ref(*op);
    return WarmUp(turn, op, by.all ? 0 : version.record_bytes, {&key, 1});
  }
  op->after = std::max(op->after, version.sequence);
  AllowTransfer(op, version.record_bytes);
  if (op->cache) op->cache->AddFloor(0, context_->FloorOf(op->position, version.hash, turn.now));
  if (version.hash != 0) op->read.AddUse(context_->replica.Use(Ref(*op), op->read.use.has_value()));
  AddReply(turn, op, context_->self(), behind, version.hash, std::move(version.object));
}

// Answers as a fallback, from the copies that this node keeps for others.
void Coordinator::ReadKept(const Turn& turn, Operation* op) {
  if (op->what == What::kRound) {
    if (!op->round->has_copies) return MarkFailed(op, context_->self());
    return AddReply(turn, op, context_->self(), false, op->round->knows_all ? 1 : 0, Object());
  }
  StoredVersion kept;
  const auto replicas = context_->ring->Replicas(op->position.slot);
  if (!context_->replica.LoadKept(Ref(*op), replicas, &kept)) {
    MarkFailed(op, context_->self());
    return;
  }
  op->after = std::max(op->after, kept.sequence);
  AddReply(turn, op, context_->self(), false, kept.hash, std::move(kept.object));
}

void Coordinator::AddReply(const Turn& turn, Operation* op, NodeId node, bool behind, uint64_t hash,
                           Object&& object) {
  // The other replicas' copies, and any repair, are just as large.
  if (!object.siblings.empty()) AllowTransfer(op, object.siblings.front().bytes.size());
  if (object.elements) AllowTransfer(op, object.elements->ByteSize());
  const bool fallback = !Replicates(*op, node);
  if (op->explain && (hash != 0 || !fallback)) {
    op->replicas.push_back({.node = node,
                            .primary = !fallback,
                            .answered_in_us = turn.now.mono_us - op->started_us,
                            .object = WithoutBytes(object),
                            .different_elements = 0,
                            .same = false});
    op->replicas.back().object.elements = object.elements;
  }
  op->read.Add({node, hash, fallback, behind}, std::move(object));
}

void Coordinator::OnReadResponse(const Turn& turn, NodeId from, const ReadResponse& response) {
  Operation* op = Find(response.request);
  if (op == nullptr || op->stage != Stage::kReading || op->read.HasReplied(from)) return;
  const auto asked = std::find_if(op->asked.begin(), op->asked.end(),
                                  [&](const Asked& a) { return a.node == from; });
  if (asked == op->asked.end()) return;
  op->placement = std::max(op->placement, response.placement);
  switch (response.status) {
    case ReadStatus::kSame:
      op->read.AddSame({from, asked->have, !Replicates(*op, from), response.behind});
      break;
    case ReadStatus::kNothing: AddReply(turn, op, from, response.behind, 0, Object()); break;
    case ReadStatus::kFailed: MarkFailed(op, from); break;
    case ReadStatus::kObject: {
      Object object;
      if (!DecodeObject(response.object, &object, turn.source)) {
        ++context_->counters.messages_bad;
        MarkFailed(op, from);
        break;
      }
      const uint64_t hash = VersionHash(op->position, object);
      AddReply(turn, op, from, response.behind, hash, std::move(object));
      break;
    }
  }
  if (op->what != What::kRound && op->read.HasReplied(from)) {
    if (op->cache && Replicates(*op, from)) op->cache->AddFloor(0, response.floor);
    if (response.status != ReadStatus::kNothing) op->read.AddUse(response.use);
  }
  CheckRead(turn, op);
}

// Before a cache answers with a miss, it hears all prompt replicas. Returns true while it waits.
bool Coordinator::SeeksVouchers(const Turn& turn, Operation* op) {
  if (op->cache->IsDecided() || op->timeout_us == kNever) return false;
  if (op->what != What::kRound && op->read.merged_hash() != 0 &&
      op->cache->HasVouchers(0, op->read.merged().LatestTime())) {
    return false;
  }
  bool waits = false;
  for (const NodeId node : context_->ring->Replicas(op->position.slot)) {
    if (node == context_->self() || !context_->liveness.IsPrompt(node)) continue;
    if (op->read.HasReplied(node) || HasFailed(*op, node)) continue;
    waits = true;
    if (WasAsked(*op, node)) continue;
    op->asked.push_back({.node = node, .have = op->read.merged_hash()});
    SendRead(turn, *op, op->asked.back());
  }
  if (waits && op->hedge_us == kNever) {
    // A replica that stalls is noticed when this time comes.
    op->hedge_us = turn.now.mono_us + (context_->options.hedge_delay_ms + 1) * 1000;
    Schedule(*op);
  }
  return waits;
}

void Coordinator::CheckRead(const Turn& turn, Operation* op) {
  if (IsHeld(*op)) return;
  const auto settled = [&] {
    size_t count = op->read.replied().size();
    for (const NodeId node : op->failed) count += op->read.HasReplied(node) ? 0 : 1;
    return count;
  };
  // Ask another node at once for each node that failed.
  while (!op->explain && !op->read.Enough() &&
         op->asked.size() - settled() + op->read.answered() < op->read.needed() &&
         AskNextReplica(turn, op)) {
  }
  if (op->cache && op->read.Enough() && SeeksVouchers(turn, op)) return;
  const bool all_settled = settled() >= op->asked.size();
  if (op->read.Enough() && (all_settled || !op->explain)) return FinishRead(turn, op);
  if (!all_settled) return;
  if (!op->explain && (NextReader(*op) != 0 || ReadsAgain(turn, op))) return;
  CountBehind(op);
  if (op->read.Enough()) {
    FinishRead(turn, op);
  } else {
    FinishNoQuorum(turn, op, 'R');
  }
}

// Answers from replicas that are behind are better than no answers.
void Coordinator::CountBehind(Operation* op) {
  if (op->read.CountBehind()) ++context_->counters.reads_behind;
}

void Coordinator::FinishRead(const Turn& turn, Operation* op) {
  context_->counters.sloppy_reads += op->read.AllReplicas() ? 0 : 1;
  if (op->cache && op->what != What::kRound &&
      !op->cache->Counts(0, op->key.db, op->read.merged())) {
    op->read.ClearMerged();
  }
  switch (op->what) {
    case What::kDelete: DeleteAfterRead(turn, op); break;
    case What::kRound:
      if (op->cache) ShareUses(turn, *op);
      RunRound(turn, op);
      break;
    case What::kRead:
      RepairReplied(turn, op);
      AnswerRead(turn, op);
      break;
    case What::kProgram:
    case What::kPut: CHECK(false);
  }
}

// The unasked replicas of a cache must learn that programs read these keys, or they evict them.
void Coordinator::ShareUses(const Turn& turn, const Operation& op) {
  Round& round = *op.round;
  if (op.hint_for != 0 || !round.AllHave(kReadonly) || round.AllHave(kPeeks)) return;
  for (const Workspace::Entry& entry : round.workspace.entries()) {
    const uint64_t hash = round.have[entry.number];
    if (hash == 0 || HasFailed(op, context_->self())) continue;
    const KeyRef key{round.places[entry.number], entry.key.db, entry.key.bytes};
    CompareUnasked(turn, key, hash, context_->self(), &op);
  }
}

void Coordinator::AnswerRead(const Turn& turn, Operation* op) {
  const size_t siblings = op->read.merged().siblings.size();
  for (ReplicaAnswer& replica : op->replicas) {
    replica.different_elements =
        DifferentElements(op->read.merged().elements, replica.object.elements);
    replica.same = replica.object.context == op->read.merged().context &&
                   replica.object.siblings.size() == siblings && replica.different_elements == 0;
  }
  op->sloppy = !op->read.AllReplicas();
  ReadAnswer answer{op->read.TakeMerged(), std::move(op->replicas),
                    op->read.use.value_or(KeyUse())};
  UniteTwins(&answer.object);
  UniteCounters(&answer.object, ViewOf(turn, *op));
  const size_t shown = answer.object.siblings.size();
  if (shown > 0) ++context_->counters.reads_by_siblings[std::min<size_t>(shown, 4) - 1];
  Reply(turn, op, op->after, std::move(answer));
  Free(op);
}

// Read repair (Dynamo, section 5). Replicas that answered with a stale version get the merge.
// Unasked replicas get its hash, unless they got it recently. They exchange copies if they differ.
void Coordinator::RepairReplied(const Turn& turn, Operation* op) {
  const uint64_t hash = op->read.merged_hash();
  if (op->cache && (hash == 0 || op->read.use)) return;
  const bool evictable = op->cache && context_->replica.MayEvict(op->key.db, op->read.merged());
  Rope object;
  NodeId holder = 0;
  for (const ReadOp::Replied& replied : op->read.replied()) {
    if (replied.fallback) continue;
    if (holder == 0 || replied.node == context_->self()) holder = replied.node;
    if (replied.hash == hash) continue;
    if (evictable && replied.hash == 0) {
      if (replied.node == context_->self())
        op->cache->BringBack(Ref(*op), op->read.merged(), turn.now);
      continue;
    }
    ++context_->counters.read_repairs;
    if (replied.node == context_->self()) {
      // The answer rests on the other replicas' copies, so it does not wait for this write.
      (void)context_->local_writes.Merge(Ref(*op), Object(op->read.merged()), turn.now);
      continue;
    }
    if (object.empty()) EncodeObject(op->read.merged(), &object);
    turn.RequestWith(replied.node,
                     MergeRequest{.request = 0,
                                  .epoch = context_->epoch(),
                                  .stamp = context_->StampOf(turn.now),
                                  .db = op->key.db,
                                  .key = op->key.bytes},
                     object);
  }
  if (holder != 0) CompareUnasked(turn, Ref(*op), hash, holder, op);
}

void Coordinator::CompareUnasked(const Turn& turn, const KeyRef& key, uint64_t hash, NodeId holder,
                                 const Operation* op) {
  if (hash == 0) {
    // A read quorum that overlaps every write quorum misses no acknowledged write.
    const bool saw_all = op != nullptr && op->r + context_->ring->w() > context_->ring->n();
    if (saw_all && !context_->random.Chance(1, kAbsentCompares)) return;
  } else if (compared_.Noted(hash, turn.now.mono_us)) {
    return;
  }
  const auto failed = [&](NodeId node) {
    return op != nullptr &&
           std::find(op->failed.begin(), op->failed.end(), node) != op->failed.end();
  };
  for (const NodeId node : context_->ring->Replicas(key.position.slot)) {
    if (node == context_->self() && failed(node) && hash != 0) {
      // This node's copy was damaged. If the write fails too, a later read or repair tries again.
      (void)context_->local_writes.Merge(key, Object(op->read.merged()), turn.now);
    }
    if (node == holder || node == context_->self() || !context_->liveness.IsAlive(node)) continue;
    const bool was_asked = op != nullptr && !failed(node) &&
                           std::any_of(op->asked.begin(), op->asked.end(),
                                       [&](const Asked& asked) { return asked.node == node; });
    if (was_asked) continue;
    turn.Request(node, CompareRequest{.epoch = context_->epoch(),
                                      .have = hash,
                                      .holder = holder,
                                      .db = key.db,
                                      .key = key.bytes});
  }
}

}  // namespace cartwheel
