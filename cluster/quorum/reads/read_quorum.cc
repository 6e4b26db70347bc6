#include "cluster/quorum/reads/read_quorum.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "cluster/links/pulls.h"
#include "cluster/messages/asked_key.h"
#include "cluster/quorum/operations/candidates.h"
#include "cluster/quorum/operations/partners.h"

namespace cartwheel {
namespace {

// A read merges its replies in one step, but a replica merges an offer in slices.
bool RepairsOwnCopyFirst(const NodeContext& context, const Operation& op) {
  return !op.cache && !op.explain && op.hint_for == 0 && HasCollection(op.read.merged()) &&
         op.read.HasReplied(context.self()) && context.Replicates(op.slot(), context.self());
}

// Merges the reply into this node's copy, and replaces it with the result.
void RepairOwnCopy(NodeContext* context, const NodeStep& step, Operation* op, Object* reply) {
  StoredVersion own;
  if (!context->local_writes.Merge(op->Ref(), Object(*reply), step.now)) return;
  if (!context->replica.Load(op->Ref(), &own) || own.hash == 0) return;
  op->after = std::max(op->after, own.sequence);
  *reply = std::move(own.object);
}

bool ReadsFromAfar(const NodeContext& context, const Operation& op) {
  return !op.is_round() && !op.explain && !context.Replicates(op.slot(), context.self());
}

}  // namespace

NodeId PromptReplicaInZone(const NodeContext& context, uint16_t slot) {
  for (const NodeId node : context.ring->Replicas(slot)) {
    const Member* const member = context.state->Find(node);
    if (member != nullptr && member->zone == context.options.self.zone &&
        context.liveness.IsPrompt(node))
      return node;
  }
  return 0;
}

void ReadQuorum::BeginCounting(const NodeStep& step, Operation* op) {
  // After members were removed, fewer than R replicas may serve a key until the target serves. The
  // read then also asks the target's replicas, as fallbacks. They may lack the earlier writes, but
  // they have all writes since the removal.
  const auto replicas = context_->ring->Replicas(op->slot());
  size_t readers = replicas.size();
  for (const NodeId node : context_->ring->OtherReplicas(op->slot())) {
    readers += Contains(replicas, node) ? 0 : 1;
  }
  const auto of_these = [op](size_t nodes) {
    return static_cast<uint8_t>(std::min<size_t>(op->r, nodes));
  };
  const bool is_cached = op->cache && (op->is_round() || context_->replica.Caches(op->key.db));
  op->read.Begin(op->position, of_these(readers), of_these(replicas.size()),
                 is_cached ? context_->replica.evicts() : Evicts::kNothing);
  if (op->cache) {
    const size_t keys = op->is_round() ? op->round->places.size() : 1;
    op->cache->BeginReading(keys, std::max<size_t>(1, of_these(replicas.size())), step.now);
  }
  op->hedge_us = step.now.mono_us + context_->timeouts.HedgeUs();
  operations_->Schedule(*op);
}

void ReadQuorum::Resume(const NodeStep& step, Operation* op, NodeId peer, uint64_t hash,
                        std::string_view encoded) {
  operations_->EnterStage(step, op, Stage::kReading);
  BeginCounting(step, op);
  op->asked = {{.node = context_->self()}, {.node = peer, .have = hash}};
  if (op->cache) op->cache->AddFloor(0, 0);  // a batch takes only what this node vouches for
  Object object;
  if (hash == 0 || DecodeIntactObject(encoded, &object)) {
    return AddReply(step, op, context_->self(), false, hash, std::move(object));
  }
  // The peer's "same" would name a version that this node cannot show.
  op->MarkFailed(context_->self());
  op->asked.pop_back();
  operations_->Renumber(op);
}

void ReadQuorum::ResumeFar(const NodeStep& step, Operation* op, std::span<const NodeId> peers,
                           std::span<const NodeId> answered, uint64_t hash, Object&& object) {
  operations_->EnterStage(step, op, Stage::kReading);
  BeginCounting(step, op);
  op->asked.push_back({.node = peers[0]});
  for (const NodeId peer : peers.subspan(1)) {
    op->asked.push_back(Contains(answered, peer)
                            ? Asked{.node = peer, .have = hash, .hash = Asked::Hash::kTold}
                            : Asked{.node = peer, .hash = Asked::Hash::kWanted});
  }
  if (!Contains(answered, peers[0])) return;
  if (op->cache) op->cache->AddFloor(0, 0);
  AddReply(step, op, peers[0], false, hash, std::move(object));
}

// Counts each told hash whose version is here. If the version will not come, asks for it.
void ReadQuorum::SettleHashes(const NodeStep& step, Operation* op) {
  for (Asked& asked : op->asked) {
    if (asked.hash != Asked::Hash::kTold) continue;
    CHECK(!op->read.HasReplied(asked.node));
    const auto is_same = [&asked](const ReadOp::Replied& one) { return one.hash == asked.have; };
    if (asked.have == 0 || std::ranges::any_of(op->read.replied(), is_same)) {
      asked.hash = Asked::Hash::kNotWanted;
      op->read.AddSame({asked.node, asked.have, false, asked.behind});
      if (op->cache) op->cache->AddFloor(0, asked.floor);
    } else if (!op->read.replied().empty() || !op->failed.empty()) {
      CODE_PROBE(context_, "quorum/value-asked-after-hash");
      asked.hash = Asked::Hash::kNotWanted;
      asked.have = op->read.merged_hash();
      if (op->transfer_us > 0) operations_->Prolong(step, op);  // a second large value follows
      SendRead(step, *op, asked);
    }
  }
}

ReadProgress ReadQuorum::AskFirst(const NodeStep& step, Operation* op) {
  BeginCounting(step, op);
  const size_t want =
      op->explain ? context_->ring->PreferenceList(op->slot()).size() : op->read.needed();
  const bool wants_hashes = ReadsFromAfar(*context_, *op);
  while (op->asked.size() - op->failed.size() < want &&
         AskNextReplica(step, op, wants_hashes && !op->asked.empty())) {
    if (op->stage == Stage::kWarming) return ReadProgress::kWaits;  // the read starts again later
    if (op->refused_bytes != 0) return ReadProgress::kTooFew;
  }
  // A cache that lacks the key will probably need all replicas, so it asks them side by side.
  if (op->cache && !op->is_round() && op->read.HasReplied(context_->self()) &&
      op->read.merged_hash() == 0 && !op->read.Enough())
    AwaitsPromptReplicas(step, op);
  // So does a voted round.
  if (op->is_round() && op->round->is_voted) AwaitsPromptReplicas(step, op);
  return Check(step, op);
}

// If fewer than R replicas serve the key, the other placement's replicas are the first fallbacks.
// Otherwise the first fallbacks are the nodes that may have hints.
NodeId ReadQuorum::NextReader(const Operation& op) const {
  if (op.asked.empty() && ReadsFromAfar(*context_, op)) {
    if (const NodeId node = PromptReplicaInZone(*context_, op.slot()); node != 0) return node;
  }
  if (!op.is_round() && op.asked.size() == 1 && op.asked[0].node == context_->self()) {
    if (const NodeId node = PartnerOfReads(*context_, op.slot()); node != 0) return node;
  }
  const NodeId next = NextCandidate(*context_, op, true);
  if (context_->ring->Replicas(op.slot()).size() >= op.r) return next;
  if (context_->Replicates(op.slot(), next) && context_->liveness.IsAlive(next)) return next;
  for (const NodeId node : context_->ring->OtherReplicas(op.slot())) {
    if (!op.WasAsked(node) && context_->liveness.IsAlive(node)) return node;
  }
  return next;
}

// A hedge asks no fallback: those seldom hold anything.
ReadProgress ReadQuorum::Hedge(const NodeStep& step, Operation* op) {
  const NodeId next = NextCandidate(*context_, *op, true);
  if (next != 0 && context_->Replicates(op->slot(), next) && AskNextReplica(step, op)) {
    ++context_->counters.hedges;
    op->hedge_us = step.now.mono_us + context_->timeouts.HedgeUs();
  }
  operations_->Schedule(*op);
  return Check(step, op);
}

// Returns false if no node is left to ask.
bool ReadQuorum::AskNextReplica(const NodeStep& step, Operation* op, bool wants_hash) {
  const NodeId node = NextReader(*op);
  if (node == 0) return false;
  const uint64_t have = op->explain ? 0 : op->read.merged_hash();
  op->asked.push_back({.node = node, .have = have});
  const bool fallback = !context_->Replicates(op->slot(), node);
  if (node == context_->self()) {
    fallback ? ReadKept(step, op) : ReadLocally(step, op);
    return true;
  }
  // A fallback seldom has the value, so a hash helps only beside a replica's answer.
  if (wants_hash && !fallback && context_->Replicates(op->slot(), op->asked[0].node))
    op->asked.back().hash = Asked::Hash::kWanted;
  SendRead(step, *op, op->asked.back());
  return true;
}

void ReadQuorum::SendRead(const NodeStep& step, const Operation& op, const Asked& asked) const {
  if (op.is_round()) return SendQuestion(step, op, asked.node);
  step.Request(asked.node, ReadRequest{.request = op.id,
                                       .epoch = context_->epoch(),
                                       .have = asked.have,
                                       .fallback = !context_->Replicates(op.slot(), asked.node),
                                       .db = op.key.db,
                                       .key = op.key.bytes,
                                       .peeks = op.read.use.has_value(),
                                       .slot = op.slot(),
                                       .wants_hash = asked.hash == Asked::Hash::kWanted,
                                       .bound = op.bound});
}

void ReadQuorum::SendQuestion(const NodeStep& step, const Operation& op, NodeId node) const {
  std::string keys;
  Writer out(&keys);
  const RoundKeys& round = *op.round;
  const bool fallback = !context_->Replicates(op.slot(), node);
  const bool has_sums = !round.sums.empty() && !fallback;
  for (size_t i = 0; i < round.places.size(); ++i) {
    const KeyName key = round.KeyAt(i);
    AskedKey{key.db, key.bytes, round.have[i], round.places[i].slot, has_sums ? round.sums[i] : 0}
        .Write(has_sums, &out);
  }
  out.Flush();
  // A script may never end, so it must not begin here if it has gone to another home.
  const bool checks_names = round.is_voted && round.RunsLongScript();
  step.Request(node, ConfirmRequest{.request = op.id,
                                    .epoch = context_->epoch(),
                                    .fallback = fallback,
                                    .keys = keys,
                                    .names = round.is_voted && !checks_names ? "" : round.Names(),
                                    .slot = op.round->slots[0],
                                    .peeks = op.round->AnyPeeks(),
                                    .has_sums = has_sums,
                                    .wants_same_slots = has_sums && round.WantsSameSlots(),
                                    .only_checks_names = checks_names});
}

// If no node is left to ask, asks the silent nodes once more after replica-timeout. A lost link may
// be back by then. Returns true while that second try is pending, or if it begins now.
bool ReadQuorum::ReadsAgain(const NodeStep& step, Operation* op) {
  const bool lost = std::any_of(op->asked.begin(), op->asked.end(),
                                [](const Asked& asked) { return asked.lost; });
  if (!lost || op->again_us == kNoDeadline) return false;
  if (step.now.mono_us < op->again_us) return true;
  op->again_us = kNoDeadline;
  ++context_->counters.asked_again;
  for (Asked& asked : op->asked) {
    if (!std::exchange(asked.lost, false)) continue;
    op->failed.erase(std::remove(op->failed.begin(), op->failed.end(), asked.node),
                     op->failed.end());
    asked.hash = Asked::Hash::kNotWanted;
    SendRead(step, *op, asked);
  }
  return true;
}

void ReadQuorum::ReadLocally(const NodeStep& step, Operation* op) {
  const bool behind = context_->IsBehind(op->slot());
  if (op->is_round()) {
    // The round's programs run on this node's copies. If a copy is lost and no other replica
    // exists, the round still runs. It refuses the programs that name that key.
    const bool is_alone = context_->ring->Replicas(op->slot()).size() == 1;
    if (!op->round->has_copies && !is_alone) return op->MarkFailed(context_->self());
    for (size_t key = 0; op->cache && key < op->round->have.size(); ++key) {
      op->cache->AddFloor(
          key, context_->FloorOf(op->round->places[key], op->round->have[key], step.now));
    }
    return AddReply(step, op, context_->self(), behind, 1, Object());
  }
  StoredVersion version;
  // A DEL needs no bytes.
  const Replacing by{.all = op->type == OperationType::kDelete};
  const auto head = context_->replica.Head(op->Ref());
  if (!head) return op->MarkFailed(context_->self());
  if (head->record_bytes > op->bound.bytes()) {
    op->refused_bytes = static_cast<uint32_t>(head->record_bytes);
    return;
  }
  // If this node is asked first, no other node has sent the value yet.
  if (op->asked.size() == 1 && context_->waits.IsLarge(head->record_bytes) &&
      (!by.all || context_->replica.NeedsAllBytes(op->Ref()))) {
    operations_->AllowTransfer(op, head->record_bytes);
    const Needs needs{
        .places = {&op->position, 1}, .value_bytes = head->record_bytes, .copies = !by.all};
    if (!operations_->Ready(step, op, needs)) return;
  }
  if (!context_->replica.Load(op->Ref(), &version, by)) return op->MarkFailed(context_->self());
  op->after = std::max(op->after, version.sequence);
  operations_->AllowTransfer(op, version.record_bytes);
  if (op->cache) op->cache->AddFloor(0, context_->FloorOf(op->position, version.hash, step.now));
  if (version.hash != 0)
    op->read.AddUse(context_->replica.Use(op->Ref(), op->read.use.has_value()));
  AddReply(step, op, context_->self(), behind, version.hash, std::move(version.object));
}

// Answers as a fallback, from the copies that this node keeps for others.
void ReadQuorum::ReadKept(const NodeStep& step, Operation* op) {
  if (op->is_round()) {
    if (!op->round->has_copies) return op->MarkFailed(context_->self());
    return AddReply(step, op, context_->self(), false, op->round->knows_all ? 1 : 0, Object());
  }
  StoredVersion kept;
  const auto replicas = context_->ring->Replicas(op->slot());
  if (!context_->replica.LoadKept(op->Ref(), replicas, &kept)) {
    op->MarkFailed(context_->self());
    return;
  }
  op->after = std::max(op->after, kept.sequence);
  AddReply(step, op, context_->self(), false, kept.hash, std::move(kept.object));
}

void ReadQuorum::AddReply(const NodeStep& step, Operation* op, NodeId node, bool behind,
                          uint64_t hash, Object&& object) {
  // The other replicas' copies, and any repair, are just as large.
  if (!object.siblings.empty())
    operations_->AllowTransfer(op, object.siblings.front().bytes.size());
  if (object.elements) operations_->AllowTransfer(op, object.elements->ByteSize());
  const bool fallback = !context_->Replicates(op->slot(), node);
  if (op->explain && (hash != 0 || !fallback)) {
    op->replicas.push_back({.node = node,
                            .primary = !fallback,
                            .answered_in_us = step.now.mono_us - op->started_us,
                            .object = WithoutBytes(object),
                            .different_elements = 0,
                            .same = false});
    if (HasCollection(object)) op->replicas.back().object.elements = object.elements;
    for (const Sibling& sibling : object.siblings) {
      if (!sibling.LiveAt(context_->ViewOf(op->key.db, step.now))) continue;
      const auto beginning = sibling.bytes.view().substr(0, ReplicaAnswer::Value::kMostBytes);
      op->replicas.back().values.push_back({sibling.size(), std::string(beginning)});
    }
  }
  op->read.Add({node, hash, fallback, behind}, std::move(object));
}

ReadProgress ReadQuorum::OnResponse(const NodeStep& step, Operation* op, NodeId from,
                                    const ReadResponse& response) {
  if (op->stage != Stage::kReading || op->read.HasReplied(from)) return ReadProgress::kWaits;
  Asked* const asked = std::ranges::find(op->asked, from, &Asked::node);
  if (asked == op->asked.end() || asked->hash == Asked::Hash::kTold) return ReadProgress::kWaits;
  op->placement = std::max(op->placement, response.placement);
  if (response.hash != 0) {
    if (asked->hash != Asked::Hash::kWanted) return ReadProgress::kWaits;
    // The node may have timed out. Now the read must wait for it again.
    op->failed.erase(std::remove(op->failed.begin(), op->failed.end(), from), op->failed.end());
    *asked = {.node = from,
              .have = response.hash,
              .hash = Asked::Hash::kTold,
              .behind = response.behind,
              .floor = response.floor};
    op->read.AddUse(response.use);
    return Check(step, op);
  }
  switch (response.status) {
    case ReadStatus::kSame:
      op->read.AddSame(
          {from, asked->have, !context_->Replicates(op->slot(), from), response.behind});
      break;
    case ReadStatus::kNothing: AddReply(step, op, from, response.behind, 0, Object()); break;
    case ReadStatus::kFailed: op->MarkFailed(from); break;
    case ReadStatus::kObject: {
      const bool repairs = IsOffer(response.object) && RepairsOwnCopyFirst(*context_, *op);
      const auto purpose = repairs ? Pulls::Purpose::kMerge : Pulls::Purpose::kRead;
      if (!context_->pulls.Ready(step, from, op->Ref(), response.object, purpose)) {
        operations_->AllowTransfer(op, Pulls::SizeOf(response.object));
        return ReadProgress::kWaits;
      }
      Object object;
      if (!context_->pulls.Decode(step, response.object, &object)) {
        ++context_->counters.messages_bad;
        op->MarkFailed(from);
        break;
      }
      const uint64_t hash = Pulls::HashOf(op->position, response.object, object);
      if (repairs) RepairOwnCopy(context_, step, op, &object);
      AddReply(step, op, from, response.behind, hash, std::move(object));
      break;
    }
  }
  if (!op->is_round() && op->read.HasReplied(from)) {
    if (op->cache && context_->Replicates(op->slot(), from)) op->cache->AddFloor(0, response.floor);
    if (response.status != ReadStatus::kNothing) op->read.AddUse(response.use);
  }
  return Check(step, op);
}

ReadProgress ReadQuorum::OnRefusal(Operation* op, NodeId from, uint32_t bytes) {
  if (op->stage != Stage::kReading || op->FindAsked(from) == nullptr || bytes <= op->bound.bytes())
    return ReadProgress::kWaits;
  op->refused_bytes = bytes;
  return ReadProgress::kTooFew;
}

ReadProgress ReadQuorum::OnPeerLost(const NodeStep& step, Operation* op, NodeId peer) {
  if (op->read.HasReplied(peer)) return ReadProgress::kWaits;
  for (Asked& asked : op->asked) asked.lost = asked.lost || asked.node == peer;
  op->MarkFailed(peer);
  return Check(step, op);
}

ReadProgress ReadQuorum::OnTimeout(const NodeStep& step, Operation* op) {
  for (Asked& asked : op->asked) {
    if (op->read.HasReplied(asked.node) || op->HasFailed(asked.node)) continue;
    if (asked.hash == Asked::Hash::kTold) continue;
    context_->liveness.Suspect(asked.node);
    asked.lost = true;
    op->MarkFailed(asked.node);
  }
  if (!op->read.Enough()) CountBehind(op);
  return Check(step, op);
}

// Whether R answers may be too few. A cache needs vouchers before it answers with a miss. After a
// home's return, its stand-in may have the only copy of a write, and still acknowledge that. A
// voted round asks only if one peer may have such a write.
bool ReadQuorum::WantsAllReplicas(const NodeStep& step, const Operation& op) const {
  if (op.is_round() && (op.round->is_voted || context_->homes.MayOverlap(step.now.mono_us)))
    return true;
  if (!op.cache || op.cache->IsDecided()) return false;
  return op.is_round() || op.read.merged_hash() == 0 ||
         !op.cache->HasVouchers(0, op.read.merged().LatestTime());
}

// Asks all prompt replicas. Returns true while it waits for one.
bool ReadQuorum::AwaitsPromptReplicas(const NodeStep& step, Operation* op) {
  if (op->timeout_us == kNoDeadline) return false;
  bool waits = false;
  for (const NodeId node : context_->ring->Replicas(op->slot())) {
    if (node == context_->self() || !context_->liveness.IsPrompt(node)) continue;
    if (op->read.HasReplied(node) || op->HasFailed(node)) continue;
    waits = true;
    if (op->WasAsked(node)) continue;
    op->asked.push_back({.node = node, .have = op->read.merged_hash()});
    SendRead(step, *op, op->asked.back());
  }
  if (waits && op->hedge_us == kNoDeadline) {
    // At this time the coordinator notices a replica that stalls.
    op->hedge_us = step.now.mono_us + (context_->options.hedge_delay_ms + 1) * 1000;
    operations_->Schedule(*op);
  }
  return waits;
}

bool ReadQuorum::AwaitsDownReplicas(const NodeStep& step, Operation* op) {
  if (std::ranges::none_of(op->read.replied(), &ReadOp::Replied::fallback) ||
      op->read.AllReplicas() || !operations_->AwaitsReplicas(op, step.now))
    return false;
  for (const NodeId node : context_->ring->Replicas(op->slot())) {
    if (node == context_->self() || op->WasAsked(node)) continue;
    op->asked.push_back({.node = node, .have = op->read.merged_hash()});
    SendRead(step, *op, op->asked.back());
  }
  return true;
}

ReadProgress ReadQuorum::Check(const NodeStep& step, Operation* op) {
  if (op->refused_bytes != 0) return ReadProgress::kTooFew;
  if (operations_->IsHeld(*op)) return ReadProgress::kWaits;
  if (!op->is_round()) SettleHashes(step, op);
  // A round loads its keys only when it runs. So a loss since this node's own answer counts.
  if (op->is_round() && (context_->replica.HasSetAside() ||
                         (context_->catch_up.may_have_lost() && context_->IsBehind(op->slot())))) {
    CODE_PROBE_IF(context_, "quorum/own-answer-lost-in-round",
                  op->read.Enough() &&
                      std::ranges::any_of(op->read.replied(), [this](const ReadOp::Replied& one) {
                        return one.node == context_->self() && !one.fallback && !one.behind;
                      }));
    op->read.SetBehind(context_->self());
  }
  const auto settled = [&] {
    size_t count = op->read.replied().size();
    for (const NodeId node : op->failed) count += op->read.HasReplied(node) ? 0 : 1;
    return count;
  };
  // Ask another node at once for each node that failed.
  while (!op->explain && !op->read.Enough() &&
         op->asked.size() - settled() + op->read.answered() < op->read.needed() &&
         AskNextReplica(step, op)) {
    if (op->refused_bytes != 0) return ReadProgress::kTooFew;
  }
  if (WantsAllReplicas(step, *op) && op->read.Enough() && AwaitsPromptReplicas(step, op)) {
    return ReadProgress::kWaits;
  }
  if (op->read.Enough() && AwaitsDownReplicas(step, op)) return ReadProgress::kWaits;
  const bool all_settled = settled() >= op->asked.size();
  if (op->read.Enough() && (all_settled || !op->explain)) return Finish(op);
  if (!all_settled) return ReadProgress::kWaits;
  if (!op->explain && (NextReader(*op) != 0 || ReadsAgain(step, op))) return ReadProgress::kWaits;
  CountBehind(op);
  return op->read.Enough() ? Finish(op) : ReadProgress::kTooFew;
}

// Answers from replicas that are behind are better than no answers.
void ReadQuorum::CountBehind(Operation* op) {
  if (op->read.CountBehind()) ++context_->counters.reads_behind;
}

ReadProgress ReadQuorum::Finish(Operation* op) {
  context_->counters.sloppy_reads += op->read.AllReplicas() ? 0 : 1;
  if (op->cache && !op->is_round() && !op->cache->MayReturn(0, op->key.db, op->read.merged())) {
    op->read.ClearMerged();
  }
  return ReadProgress::kEnough;
}

}  // namespace cartwheel
