#include "cluster/requests/replica_service.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "cluster/requests/programs/inquiry.h"
#include "storage/bucket.h"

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

// If the asker waits for an answer, tells it to wait longer.
void SayLarge(const NodeStep& step, NodeId asker, uint64_t request, uint16_t slot, size_t bytes) {
  if (request == 0 || bytes == 0) return;
  const auto most = static_cast<uint32_t>(std::min<size_t>(bytes, UINT32_MAX));
  step.Respond(asker, LargeAnswer{request, most, slot});
}

}  // namespace

template <typename Request>
bool ReplicaService::HasValues(const NodeStep& step, NodeId from, const Request& request,
                               std::span<const Position> places, size_t bytes) {
  if (!context_->waits.IsLarge(bytes)) return true;
  if (context_->waits.Ready(step, from, request, {.places = places, .value_bytes = bytes})) {
    return true;
  }
  if constexpr (requires { request.request; }) {
    SayLarge(step, from, request.request, request.slot, bytes);
  }
  return false;
}

template <typename Request>
bool ReplicaService::HasPulled(const NodeStep& step, NodeId from, const Request& request,
                               const KeyRef& key, std::string_view object) {
  if (context_->pulls.Ready(step, from, key, object, Pulls::Purpose::kMerge)) return true;
  SayLarge(step, from, request.request, request.slot, Pulls::SizeOf(object));
  return false;
}

void ReplicaService::OnRead(const NodeStep& step, NodeId from, const ReadRequest& request) {
  const KeyRef key = context_->Locate(request.db, request.key);
  const std::span<const Position> place(&key.position, 1);
  // If the asker has a version, it is usually the same.
  const Reach reach = request.have == 0 ? Reach::kAll : Reach::kOutline;
  if (!context_->waits.Ready(step, from, request, {.places = place, .reach = reach})) return;
  if (request.fallback) return OnReadKept(step, from, request);
  auto head = context_->replica.Head(key);
  std::string_view object;
  if (head && head->hash != 0 && head->hash != request.have) {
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

// Read repair. In an exchange, a node without a copy sends an empty object.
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
  if (step.waited == Waited::kForValue || (late && step.waited == Waited::kForDisk)) {
    // The coordinator may have given up on this node meanwhile, so it must ask again.
    response.status = MintStatus::kPrepared;
    return step.Respond(from, response);
  }
  if (late) ++context_->counters.mints_too_late;
  std::vector<Replaced> replaces;
  const bool understood = given && request.operation != 0 &&
                          (request.replaces.empty() || DecodeReplaces(request.replaces, &replaces));
  if (!understood) ++context_->counters.messages_bad;
  if (late || !understood) {
    step.Respond(from, response);
    return;
  }
  if (const auto hold = context_->HoldOf(key.position.slot, request.attempt, step.now);
      hold.waits) {
    response.status = hold.busy == ScriptKind::kNone ? MintStatus::kHeld : MintStatus::kBusy;
    if (hold.busy != ScriptKind::kNone) response.error = BusyText(hold.busy);
    return step.Respond(from, response);
  }
  if (request.plain && request.may_pass && !context_->MintsPlain(key.position.slot)) {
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
                     .bytes = step.source.Keep(request.bytes)};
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
  const std::string object = WithoutValueOf(std::move(minted->delta), request.operation);
  response.object = object;
  step.Respond(from, response, minted->sequence);
}

bool ReplicaService::OnMerge(const NodeStep& step, NodeId from, const MergeRequest& request) {
  const KeyRef own = context_->Locate(request.db, request.key);
  const KeyRef key{own.position, own.db, own.bytes, request.hint_for};
  const Position place = key.place();
  if (!context_->waits.Ready(step, from, request, {.places = {&place, 1}})) return false;
  if (!HasPulled(step, from, request, key, request.object)) return false;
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
  const bool late = waited_us > context_->timeouts.OldestDataUs();
  if (late) ++context_->counters.merges_too_late;
  const bool compares = request.exchange && !object.context.empty();
  const uint64_t incoming_hash = compares ? Pulls::HashOf(key.position, request.object, object) : 0;
  const Result<VersionHead> merged =
      late ? Error(ErrorCode::kInvalid, "the message is too old")
           : context_->local_writes.Merge(key, std::move(object), step.now, request.object);
  if (request.request != 0) {
    const MergeResponse response{.request = request.request,
                                 .stored = merged.has_value(),
                                 .placement = context_->placement(),
                                 .slot = request.slot};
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

void ReplicaService::OnConfirm(const NodeStep& step, NodeId from, const ConfirmRequest& request) {
  ConfirmResponse response{.request = request.request, .objects = {}, .slot = request.slot};
  response.placement = context_->placement();
  response.knows_all = true;
  response.slot_sum = context_->SumOfSlot(request.slot);
  response.behind = !request.fallback && context_->IsBehind(request.slot);
  std::vector<KeyRef> keys;
  std::vector<Position> places;
  std::vector<uint64_t> haves;
  constexpr size_t kUsualKeyBytes = 24;
  const size_t expected = std::min<size_t>(request.keys.size() / kUsualKeyBytes + 1, 128);
  keys.reserve(expected);
  places.reserve(expected);
  haves.reserve(expected);
  Reader in(request.keys);
  while (in.ok() && !in.done()) {
    const uint64_t db = in.Varint();
    const std::string_view name = in.Bytes();
    haves.push_back(in.Fixed64());
    response.failed = response.failed || !MayName(db, name);
    keys.push_back(context_->Locate(static_cast<uint32_t>(db), name));
    places.push_back(keys.back().position);
  }
  if (!in.ok()) {
    ++context_->counters.messages_bad;
    response.failed = true;
  }
  if (!response.failed &&
      !context_->waits.Ready(step, from, request, {.places = places, .in_slot_lines = true})) {
    return;
  }
  context_->replica.LookAhead(places);
  uint64_t after = 0;
  std::string floors;
  Rope objects;
  std::vector<Position> large;
  size_t large_bytes = 0;
  for (size_t index = 0; index < keys.size() && !response.failed; ++index) {
    const KeyRef& key = keys[index];
    const uint64_t have = haves[index];
    const uint16_t slot = key.position.slot;
    std::string encoded;
    std::string_view object;
    Result<VersionHead> head = VersionHead{};
    if (request.fallback) {
      StoredVersion kept;
      const auto loaded = context_->replica.LoadKept(key, context_->ring->Replicas(slot), &kept);
      response.failed = !loaded;
      head = kept;
      if (kept.hash != 0 && kept.hash != have && context_->offers.Takes(kept.object)) {
        encoded = context_->offers.Add(key, kept.object, step.now);
      } else if (kept.hash != 0 && kept.hash != have) {
        EncodeObject(kept.object, &encoded);
      }
      object = encoded;
    } else {
      head = context_->replica.Head(key);
      const bool differs = head && head->hash != 0 && head->hash != have;
      if (differs && step.waited != Waited::kForValue &&
          context_->waits.IsLarge(head->record_bytes)) {
        large.push_back(key.position);
        large_bytes += head->record_bytes;
        continue;
      }
      if (differs) head = context_->offers.Encoded(key, step.now, &object);
      response.failed = !head;
      response.behind = response.behind || context_->IsBehind(slot);
    }
    if (response.failed) break;
    if (context_->replica.is_cache())
      PutVarint(&floors, context_->FloorOf(key.position, head->hash, step.now));
    if (!request.peeks) context_->replica.Touch(key);
    response.knows_all = response.knows_all && head->hash != 0;
    if (head->hash == 0 || head->hash == have) continue;
    after = std::max(after, head->sequence);
    PutVarint(objects.tail(), index);
    PutVarint(objects.tail(), object.size());
    context_->replica.AppendStored(key, object, &objects);
  }
  if (!HasValues(step, from, request, large, large_bytes)) return;
  response.floors = floors;
  const std::string denied = context_->witness.Note(request.names, step.now.mono_us);
  response.denied = denied;
  response.denied_for_us = context_->witness.DeniedForUs(step.now.mono_us);
  step.RespondWith(from, response, objects, after);
}

bool ReplicaService::OnWrites(const NodeStep& step, NodeId from, const WritesRequest& request) {
  const int64_t waited_us = context_->transit.Waited(from, request.stamp, step.now.mono_us);
  const bool late = waited_us > context_->timeouts.OldestDataUs();
  // Store all writes or none, so that programs see another program's writes as a whole.
  bool stored = !late && context_->local_writes.HasRoomFor(request.hint_for);
  bool has_value = false;
  bool has_patches = false;
  struct Write {
    KeyRef key;
    std::string_view encoded;
    Object object;
  };
  std::vector<Write> writes;
  std::vector<Position> places;
  std::vector<Stretch> cold_pages;
  constexpr size_t kUsualWriteBytes = 64;
  const size_t expected = std::min<size_t>(request.writes.size() / kUsualWriteBytes + 1, 128);
  writes.reserve(expected);
  places.reserve(expected);
  Reader in(request.writes);
  while (stored && in.ok() && !in.done()) {
    const uint64_t db = in.Varint();
    const std::string_view name = in.Bytes();
    auto& [key, encoded, object] = writes.emplace_back();
    key = context_->Locate(static_cast<uint32_t>(db), name);
    key.hint_for = request.hint_for;
    encoded = in.Raw(in.Fixed32());
    stored = MayName(db, name) && in.ok();
    if (stored && IsPatch(encoded)) {
      const std::optional<Patch> patch = Patch::Decode(encoded);
      stored = patch.has_value();
      if (patch && context_->replica.MayBeCold()) object = patch->Changed();
      has_value = has_patches = true;
    } else {
      if (stored && !HasPulled(step, from, request, key, encoded)) return false;
      stored = stored && context_->pulls.Decode(step, encoded, &object);
    }
    if (!stored) ++context_->counters.messages_bad;
    has_value = has_value || HoldsValue(object);
    places.push_back(key.place());
    if (stored && object.elements) context_->replica.AddColdPages(key, object, &cold_pages);
  }
  if (late) ++context_->counters.merges_too_late;
  // PopsSettled stands in the sender's line, too. It must not overtake the pops that it names.
  const Needs needs{.places = places,
                    .stretches = cold_pages,
                    .in_slot_lines = true,
                    .in_sender_line = !request.pops.empty()};
  context_->replica.LookAhead(places);
  if (stored && !context_->waits.Ready(step, from, request, needs)) return false;
  stored = stored && !context_->replica.Refuses(has_value);
  // The parent of a patch may have waited in the same line.
  for (auto& [key, encoded, object] : writes) {
    if (!stored || !has_patches) break;
    if (!IsPatch(encoded)) continue;
    if (!context_->pulls.ReadyPatch(step, from, key, encoded, request.pops.empty())) {
      SayLarge(step, from, request.request, request.slot, Pulls::SizeOf(encoded));
      return false;
    }
    stored = context_->pulls.Decode(step, std::exchange(encoded, {}), &object);
  }
  uint64_t after = 0;
  for (auto& [key, encoded, object] : writes) {
    if (!stored) break;
    const auto merged = context_->local_writes.Merge(key, std::move(object), step.now, encoded);
    stored = merged.has_value();
    if (stored) after = std::max(after, merged->sequence);
  }
  if (stored) context_->witness.Keep(request.receipts, step.now.mono_us);
  const MergeResponse response{.request = request.request,
                               .stored = stored,
                               .placement = context_->placement(),
                               .slot = request.slot};
  step.Respond(from, response, after);
  return stored;
}

void ReplicaService::OnInquiry(const NodeStep& step, NodeId from, const InquiryRequest& request) {
  Testify(context_, request.names, step.now, [&](const InquiryResponse& response) {
    step.Respond(from, response, context_->replica.disk().sequences().applied);
  });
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
