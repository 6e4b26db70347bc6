#include "cluster/quorum/replica_service.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "cluster/leases/grants.h"
#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"
#include "cluster/pubsub/expired_events.h"
#include "cluster/quorum/replica_service_waits.h"
#include "storage/bucket.h"
#include "storage/late_sets.h"

namespace cartwheel {
namespace {

// Encodes the delta without its value, because the coordinator already has that.
std::string WithoutValueOf(Object&& delta, uint64_t operation) {
  for (Sibling& sibling : delta.siblings) {
    if (sibling.operation == operation) sibling.bytes.clear();
  }
  std::string encoded;
  EncodeObject(delta, &encoded);
  return encoded;
}

MintStatus MintStatusOf(const Status& status) {
  switch (status.code) {
    case ErrorCode::kTooMany: return MintStatus::kTooMany;
    case ErrorCode::kFull: return MintStatus::kFull;
    case ErrorCode::kCollection: return MintStatus::kCollection;
    default: return MintStatus::kFailed;
  }
}

}  // namespace

void ReplicaService::OnRead(const NodeStep& step, NodeId from, const ReadRequest& request) {
  const KeyRef key = context_->Locate(request.db, request.key);
  const std::span<const Position> place(&key.position, 1);
  // If the asker has a version, it is usually the same.
  const Reach reach = request.have == 0 && !request.wants_hash ? Reach::kAll : Reach::kOutline;
  if (!context_->waits.Ready(step, from, request, {.places = place, .reach = reach})) return;
  if (request.fallback) return OnReadKept(step, from, request);
  auto head = context_->replica.Head(key);
  std::string_view object;
  if (head && head->hash != 0 && head->hash != request.have && !request.wants_hash) {
    if (head->record_bytes > request.bound.bytes()) {
      const auto bytes = static_cast<uint32_t>(head->record_bytes);
      return step.Respond(from, LargeAnswer{request.request, bytes, request.slot, true});
    }
    if (!HasValues(step, from, request, place, head->record_bytes)) return;
    head = context_->offers.Encoded(key, step.now, &object);
  }
  Rope body;
  ReadResponse response{.request = request.request,
                        .status = ReadStatus::kNothing,
                        .behind = context_->IsBehind(key.position.slot),
                        .placement = context_->placement(),
                        .object = {},
                        .slot = request.slot};
  if (!head) {
    response.status = ReadStatus::kFailed;
  } else if (request.wants_hash && head->hash != 0) {
    response.status = ReadStatus::kSame;
    response.hash = head->hash;
  } else if (head->hash == request.have && head->hash != 0) {
    response.status = ReadStatus::kSame;
  } else if (head->hash != 0) {
    response.status = ReadStatus::kObject;
    context_->replica.AppendStored(key, object, &body);
  }
  if (head) response.floor = context_->FloorOf(key.position, head->hash, step.now);
  if (request.peeks) {
    response.use = context_->replica.Use(key, true);
  } else {
    context_->replica.Touch(key);
  }
  step.RespondWith(from, response, body, head ? head->sequence : 0);
}

void ReplicaService::OnReadKept(const NodeStep& step, NodeId from, const ReadRequest& request) {
  const KeyRef key = context_->Locate(request.db, request.key);
  StoredVersion kept;
  const auto loaded =
      context_->replica.LoadKept(key, context_->ring->Replicas(key.position.slot), &kept);
  ReadResponse response{.request = request.request,
                        .status = ReadStatus::kNothing,
                        .behind = false,
                        .placement = context_->placement(),
                        .object = {},
                        .slot = request.slot};
  Rope object;
  if (!loaded) {
    response.status = ReadStatus::kFailed;
  } else if (kept.hash == request.have && kept.hash != 0) {
    response.status = ReadStatus::kSame;
  } else if (kept.hash != 0) {
    response.status = ReadStatus::kObject;
    context_->offers.Encode(key, kept.object, step.now, &object);
  }
  step.RespondWith(from, response, object, kept.sequence);
}

void ReplicaService::OnCompare(const NodeStep& step, NodeId from, const CompareRequest& request) {
  const KeyRef key = context_->Locate(request.db, request.key);
  const std::span<const Position> place(&key.position, 1);
  if (!context_->waits.Ready(step, from, request, {.places = place})) return;
  const auto head = context_->replica.Head(key);
  if (request.holder == context_->self()) return;
  if (context_->state->Find(request.holder) == nullptr) return;  // strangers get no copy
  if (!head && head.error().code != ErrorCode::kDamaged) return;
  // A damaged copy counts as none, so the holder sends its own.
  const VersionHead mine = head.value_or(VersionHead{});
  if (context_->replica.Caches(key.db)) {
    if (mine.hash == 0) return;    // an evicted key is no difference
    context_->replica.Touch(key);  // a hot key stays on the replicas that nobody reads
  }
  if (mine.hash == request.have || !HasValues(step, from, request, place, mine.record_bytes))
    return;
  SendCopy(step, request.holder, key, true);
}

void ReplicaService::SendCopy(const NodeStep& step, NodeId to, const KeyRef& key, bool exchange) {
  std::string_view object;
  const VersionHead head = context_->offers.Encoded(key, step.now, &object).value_or(VersionHead{});
  if (head.hash == 0 && !exchange) return;
  Rope body;
  head.hash == 0 ? EncodeObject(Object(), &body)
                 : context_->replica.AppendStored(key, object, &body);
  ++context_->counters.read_repairs;
  const MergeRequest request{.epoch = context_->epoch(),
                             .exchange = exchange,
                             .stamp = context_->StampOf(step.now),
                             .db = key.db,
                             .key = key.bytes,
                             .slot = key.position.slot};
  step.RequestWith(to, request, body, head.sequence);
}

void ReplicaService::OnMint(const NodeStep& step, NodeId from, const MintRequest& request) {
  KeyRef key = context_->Locate(request.db, request.key);
  key.hint_for = request.hint_for;
  const Position place = key.place();
  // If another node may have minted the write, it must not wait (docs/internals/versions.md).
  const bool may_wait = request.attempt == 0;
  if (may_wait && !context_->waits.Ready(step, from, request, {.places = {&place, 1}})) return;
  if (!context_->waits.MayWrite(step, from, request, {&place, 1})) return;
  MintResponse response{.request = request.request,
                        .status = MintStatus::kFailed,
                        .object = {},
                        .error = {},
                        .slot = request.slot};
  response.placement = context_->placement();
  auto given = DecodeContext(request.context);
  // If the coordinator loses patience, another node mints the write. A pause or a cut link may have
  // delayed this request until then. Minting it now would put an old value over newer, acknowledged
  // ones.
  const int64_t waited_us = context_->transit.Waited(from, request.stamp, step.now.mono_us);
  const int64_t margin_us = std::min(request.patience_us, context_->timeouts.ReplicaUs()) / 2;
  const bool late = waited_us > request.patience_us - margin_us;
  if (step.waited == Waited::kForValue || (late && may_wait && step.waited != Waited::kNot)) {
    // The coordinator may have given up on this node meanwhile, so it must ask again.
    response.status = MintStatus::kPrepared;
    return step.Respond(from, response);
  }
  if (late) ++context_->counters.mints_too_late;
  std::vector<Replaced> replaces;
  Boxed<Counter> cuts;
  const bool understood =
      given && request.operation != 0 && DecodeReplaces(request.replaces, &replaces, &cuts);
  if (!understood) ++context_->counters.messages_bad;
  // The coordinator has only been cut off. A replica can replace what was counted meanwhile.
  const bool is_misled = request.hint_for != 0 && request.plain && HasLostMark(request.operation) &&
                         context_->HasLiveMajority(key.position.slot);
  if (late || !understood || is_misled) {
    step.Respond(from, response);
    return;
  }
  if (const auto hold = context_->HoldOf(key.position.slot, request.attempt, step.now);
      hold.waits) {
    response.status = hold.busy == ScriptKind::kNone ? MintStatus::kHeld : MintStatus::kBusy;
    if (hold.busy != ScriptKind::kNone) response.error = BusyText(hold.busy);
    return step.Respond(from, response);
  }
  const bool is_up_to_date = !request.plain || context_->MintsPlain(key.position.slot);
  if (request.may_pass && !is_up_to_date) {
    ++context_->counters.mints_passed_on;
    response.status = MintStatus::kPassed;
    step.Respond(from, response);
    return;
  }
  const size_t beside = request.plain ? 0 : context_->LargeBytesBeside(key, *given);
  if (may_wait && !request.warm && !HasValues(step, from, request, {&place, 1}, beside)) return;
  SayLarge(step, from, request.request, request.slot, beside);
  NewVersion version{.operation = request.operation,
                     .attempt = request.attempt,
                     .context = *std::move(given),
                     .replaces = std::move(replaces),
                     .plain = request.plain,
                     .kind = request.kind,
                     .expires_at_ms = request.expires_at_ms,
                     .bytes = step.source.Keep(request.bytes),
                     .cuts = std::move(cuts)};
  auto minted = context_->local_writes.Mint(key, std::move(version), step.now);
  if (!minted) {
    response.status = MintStatusOf(minted.error());
    response.error = minted.error().message;
    step.Respond(from, response);
    return;
  }
  context_->expired_events.OnMet(step, {key.db, key.bytes}, minted->expired_at_ms, from);
  response.status = MintStatus::kMinted;
  response.fresh = minted->fresh;
  response.may_be_stale = !is_up_to_date || (request.plain && minted->was_damaged);
  const std::string object = WithoutValueOf(std::move(minted->delta), request.operation);
  response.object = object;
  response.holders = context_->grants.HoldersOf(step.now, key.position.slot);
  step.Respond(from, response, minted->sequence);
}

bool ReplicaService::OnMerge(const NodeStep& step, NodeId from, const MergeRequest& request) {
  const KeyRef own = context_->Locate(request.db, request.key);
  const KeyRef key{own.position, own.db, own.bytes, request.hint_for};
  const Position place = key.place();
  if (!context_->waits.Ready(step, from, request, {.places = {&place, 1}})) return false;
  if (request.wants_report && !context_->waits.MayWrite(step, from, request, {&place, 1}))
    return false;
  if (!HasPulled(step, from, request, key, request.object)) return false;
  if (!MayMergeNow(context_, step, from, request, key, request.object)) return false;
  Object object;
  if (!context_->pulls.Decode(step, request.object, &object)) {
    ++context_->counters.messages_bad;
    return false;
  }
  const size_t beside = context_->LargeBytesBeside(key, object.context);
  const size_t sent_back =
      request.exchange ? context_->replica.Head(key).value_or(VersionHead{}).record_bytes : 0;
  // A comparison gives no extra time for this node's copy.
  if (!request.compared &&
      !HasValues(step, from, request, {&place, 1}, std::max(beside, sent_back))) {
    return false;
  }
  SayLarge(step, from, request.request, request.slot, beside);
  // A very late object may hold versions whose tombstones are already gone.
  const int64_t waited_us =
      context_->transit.Waited(from, step.SentAt(request.stamp), step.now.mono_us);
  const bool late =
      waited_us > context_->timeouts.AcceptedUs(step.now.mono_us, request.object.size());
  if (late) ++context_->counters.merges_too_late;
  const bool compares = request.exchange && !object.context.empty();
  const uint64_t incoming_hash = compares ? Pulls::HashOf(key.position, request.object, object) : 0;
  PutCheck check{.is_plain = request.is_plain};
  const Result<VersionHead> merged =
      late ? Error(ErrorCode::kInvalid, "the message is too old")
           : context_->local_writes.Merge(key, std::move(object), step.now, request.object,
                                          request.wants_report ? &check : nullptr);
  if (request.request != 0) {
    PutFindings findings;
    if (request.wants_report) findings.Add(key, check);
    const MergeResponse response{
        .request = request.request,
        .stored = merged.has_value(),
        .placement = context_->placement(),
        .slot = request.slot,
        .behind = request.is_plain
                      ? findings.met_damage || context_->IsBehind(key.position.slot)
                      : request.wants_report &&
                            context_->holds.WasVoidedSince(
                                place, step.now.mono_us - context_->timeouts.ReplicaUs()),
        .report = findings.report,
        .holders = context_->grants.HoldersOf(step.now, key.position.slot)};
    const uint64_t after = merged ? merged->sequence : 0;
    if (request.synced) {
      step.RespondSynced(from, response, after);
    } else {
      step.Respond(from, response, after);
    }
  }
  if (!merged) return false;
  if (!request.exchange || merged->hash == incoming_hash || merged->hash == 0) return true;
  SendCopy(step, from, own, false);
  return true;
}

void ReplicaService::OnHolds(const NodeStep& step, NodeId from, const HoldsRequest& request) {
  const KeyRef key = context_->Locate(request.db, request.key);
  if (!context_->waits.Ready(step, from, request, {.places = {&key.position, 1}})) return;
  StoredVersion mine;
  const auto context = DecodeContext(request.context);
  if (!context) ++context_->counters.messages_bad;
  const bool loaded = context_->replica.Load(key, &mine, {.all = true}).has_value();
  const bool holds = loaded && context && mine.object.context.Covers(*context);
  const HoldsResponse response{.request = request.request,
                               .holds = holds,
                               .placement = context_->placement(),
                               .slot = request.slot};
  step.RespondSynced(from, response, holds ? mine.sequence : 0);
}

void ReplicaService::OnLeaves(const NodeStep& step, NodeId from, const LeavesRequest& request) {
  std::string same;
  Reader in(request.leaves);
  while (in.ok() && !in.done()) {
    const auto leaf = Bucket::FromNumber(in.Varint());
    const uint64_t sum = in.Fixed64();
    const bool is_same = leaf && SumOf(context_->replica.sums(), *leaf) == sum;
    same.push_back(is_same ? 1 : 0);
  }
  if (!in.ok()) {
    ++context_->counters.messages_bad;
    return;
  }
  step.RespondSynced(
      from,
      LeavesResponse{.request = request.request, .placement = context_->placement(), .same = same},
      context_->replica.disk().sequences().applied);
}

}  // namespace cartwheel
