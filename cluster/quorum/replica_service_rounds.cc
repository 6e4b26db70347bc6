// ReplicaService, at the questions and the writes of a home's rounds.
#include <algorithm>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/leases/grants.h"
#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"
#include "cluster/messages/asked_key.h"
#include "cluster/messages/written.h"
#include "cluster/quorum/replica_service_waits.h"
#include "storage/collection/edit.h"
#include "storage/collection/patch.h"
#include "storage/renewal.h"

namespace cartwheel {
namespace {

// The keys of a ConfirmRequest that this node must look for.
struct Questions {
  struct One {
    KeyRef key;
    uint64_t have;
    size_t index;  // in the request
  };
  std::vector<One> all;
  std::vector<Position> places;
};

// Answers for the other keys.
Questions ReadQuestions(NodeContext* context, const ConfirmRequest& request,
                        ConfirmResponse* response) {
  Questions questions;
  const bool trusts_sums =
      request.has_sums && !request.fallback && !context->options.programs.in_memory;
  if (request.wants_same_slots && request.has_sums) response->same_slots = UINT64_MAX;
  Reader in(request.keys);
  for (size_t index = 0; in.ok() && !in.done(); ++index) {
    const AskedKey key = AskedKey::Read(request.has_sums, &in);
    response->failed = response->failed || !MayName(key.db, key.bytes);
    if (trusts_sums && context->HasSum(key.slot, key.slot_sum)) {
      response->behind = response->behind || context->IsBehind(key.slot);
      response->knows_all = response->knows_all && key.have != 0;
      continue;
    }
    if (response->same_slots != 0 && !context->HasSum(key.slot, key.slot_sum))
      response->same_slots &= ~ConfirmResponse::BitOf(key.slot);
    questions.all.push_back(
        {context->Locate(static_cast<uint32_t>(key.db), key.bytes), key.have, index});
    questions.places.push_back(questions.all.back().key.position);
  }
  if (!in.ok()) {
    ++context->counters.messages_bad;
    response->failed = true;
  }
  return questions;
}

}  // namespace

// One write of a WritesRequest.
struct ReplicaService::Write {
  KeyRef key;
  std::string_view encoded;
  // Nothing for a cell, which stays bytes.
  std::variant<std::monostate, std::unique_ptr<Edit>, Boxed<Object>> decoded;
  bool has_value = true;
};

void ReplicaService::OnConfirm(const NodeStep& step, NodeId from, const ConfirmRequest& request) {
  ConfirmResponse response{.request = request.request, .objects = {}, .slot = request.slot};
  response.placement = context_->placement();
  response.knows_all = true;
  response.slot_sum = context_->SumOfSlot(request.slot);
  response.behind = !request.fallback && context_->IsBehind(request.slot);
  const auto [questions, places] = ReadQuestions(context_, request, &response);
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
  for (const auto& [key, have, index] : questions) {
    if (response.failed) break;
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
  const std::string denied = request.only_checks_names
                                 ? context_->witness.DeniedOf(request.names)
                                 : context_->witness.Note(request.names, step.now.mono_us);
  response.denied = denied;
  response.denied_for_us = context_->witness.DeniedForUs(step.now.mono_us);
  step.RespondWith(from, response, objects, after);
}

// Returns false if the write is malformed. Leaves a patch's object for later.
bool ReplicaService::Decode(const NodeStep& step, Write* write, std::vector<Stretch>* cold_pages) {
  Replica& replica = context_->replica;
  if (IsEdit(write->encoded)) {
    Edit& edit = *write->decoded.emplace<std::unique_ptr<Edit>>(std::make_unique<Edit>());
    if (!edit.Decode(write->encoded)) return false;
    write->has_value = edit.HasValue();
    // Only an open record has pages.
    if (replica.MayBeCold() && replica.OpenBytes(write->key.place()) > 0)
      replica.AddColdPages(write->key, edit.Delta(), cold_pages);
    return true;
  }
  if (cell_.ReadChecked(write->encoded)) {
    write->has_value = cell_.has_value();
    return true;
  }
  Object& object = *write->decoded.emplace<Boxed<Object>>(Object());
  if (IsPatch(write->encoded)) {
    const std::optional<Patch> patch = Patch::Decode(write->encoded);
    if (!patch) return false;
    if (replica.MayBeCold()) object = patch->Changed();
  } else {
    if (!context_->pulls.Decode(step, write->encoded, &object)) return false;
    write->has_value = AddsData(object);
  }
  // A pull has read the pages in which an offer differs.
  if (object.elements && !IsOffer(write->encoded))
    replica.AddColdPages(write->key, object, cold_pages);
  return true;
}

// Returns the sequence that the answer must wait for, or nothing after a failure. Only plain SETs
// have `findings`.
std::optional<uint64_t> ReplicaService::Merge(const NodeStep& step, std::span<Write> writes,
                                              PutFindings* findings) {
  LocalWrites& local = context_->local_writes;
  uint64_t after = 0;
  std::vector<EditOfKey> edits;
  const auto merge_edits = [&] {
    const Result<uint64_t> merged = edits.empty() ? 0 : local.Merge(edits, step.now);
    after = std::max(after, merged.value_or(0));
    edits.clear();
    return merged.has_value();
  };
  for (Write& write : writes) {
    if (const auto* const edit = std::get_if<std::unique_ptr<Edit>>(&write.decoded)) {
      edits.push_back({write.key, edit->get()});
      continue;
    }
    if (!merge_edits()) return std::nullopt;
    auto* const object = std::get_if<Boxed<Object>>(&write.decoded);
    CHECK(object != nullptr || cell_.Skim(write.encoded));
    PutCheck check{.is_plain = true};
    PutCheck* const asked = findings != nullptr ? &check : nullptr;
    const Result<VersionHead> merged =
        object != nullptr
            ? local.Merge(write.key, std::move(**object), step.now, write.encoded, asked)
            : local.Merge(write.key, cell_, step.now, asked);
    if (!merged) return std::nullopt;
    if (findings != nullptr) findings->Add(write.key, check);
    after = std::max(after, merged->sequence);
  }
  return merge_edits() ? std::optional(after) : std::nullopt;
}

bool ReplicaService::OnWrites(const NodeStep& step, NodeId from, const WritesRequest& request) {
  const Stored stored = Store(step, from, request);
  if (stored.waits) return false;
  if (!request.is_plain) context_->holds.EndReservation(from, request.slot);
  if (stored.after) context_->witness.Keep(request.receipts, step.now.mono_us);
  const bool was_promised = request.stamp.run == Stamp::kUntravelled;
  if (was_promised && !stored.after) ++context_->transaction_gate.failed_stores;
  const MergeResponse response{.request = request.request,
                               .stored = stored.after.has_value(),
                               .placement = context_->placement(),
                               .slot = request.slot,
                               .behind = request.is_plain && (stored.findings.met_damage ||
                                                              context_->IsBehind(request.slot)),
                               .report = stored.findings.report,
                               .holders = stored.holders};
  const bool is_for_other = request.answer_to != 0 && request.answer_to != context_->self();
  step.Respond(is_for_other ? request.answer_to : from, response, stored.after.value_or(0));
  return response.stored;
}

ReplicaService::Stored ReplicaService::Store(const NodeStep& step, NodeId from,
                                             const WritesRequest& request, const Judge* judge) {
  const bool late = request.stamp.run != Stamp::kUntravelled &&
                    context_->transit.Waited(from, request.stamp, step.now.mono_us) >
                        context_->timeouts.AcceptedUs(step.now.mono_us, request.writes.size());
  // Store all writes or none, so that programs see another program's writes as a whole.
  bool stored = !late && context_->local_writes.HasRoomFor(request.hint_for);
  std::vector<Write> writes;
  std::vector<Position> places;
  std::vector<Stretch> cold_pages;
  constexpr size_t kUsualWriteBytes = 64;
  const size_t expected = std::min<size_t>(request.writes.size() / kUsualWriteBytes + 1, 256);
  writes.reserve(expected);
  places.reserve(expected);
  bool has_renewals = false;
  Reader in(request.writes);
  while (stored && in.ok() && !in.done()) {
    const uint64_t db = in.Varint();
    Write& write = writes.emplace_back();
    write.key = context_->Locate(static_cast<uint32_t>(db), in.Bytes());
    write.key.hint_for = request.hint_for;
    write.encoded = in.Raw(in.Fixed32());
    stored = MayName(db, write.key.bytes) && in.ok();
    if (stored && IsOffer(write.encoded) &&
        !HasPulled(step, from, request, write.key, write.encoded))
      return {.waits = true};
    const bool is_renewal = judge != nullptr && IsRenewal(write.encoded);
    has_renewals = has_renewals || is_renewal;
    stored = stored && (is_renewal || Decode(step, &write, &cold_pages));
    if (!stored) ++context_->counters.messages_bad;
    places.push_back(write.key.place());
  }
  if (late) ++context_->counters.merges_too_late;
  // PopsSettled stands in the sender's line, too. It must not overtake the pops that it names.
  const Needs needs{.places = judge != nullptr ? judge->places : places,
                    .stretches = cold_pages,
                    .in_slot_lines = !request.is_plain,
                    .in_sender_line = !request.pops.empty()};
  context_->replica.LookAhead(needs.places);
  if (stored && !context_->waits.Ready(step, from, request, needs)) return {.waits = true};
  if (stored && request.is_plain && !context_->waits.MayWrite(step, from, request, places))
    return {.waits = true};
  stored = stored && !context_->replica.RefusesCopy(std::ranges::any_of(writes, &Write::has_value));
  stored = stored && (judge == nullptr || judge->admits(has_renewals));
  if (stored && has_renewals) {
    auto write = writes.begin();
    ForEachWritten(*judge->restored, [&write](const Written& whole) {
      if (IsRenewal(write->encoded)) write->encoded = whole.encoded;
      ++write;
    });
  }
  // The parent of a patch may have waited in the same line.
  for (Write& write : writes) {
    const bool may_end_many =
        !write.has_value || std::holds_alternative<Boxed<Object>>(write.decoded);
    if (may_end_many && stored && request.pops.empty() && !IsEdit(write.encoded) &&
        !MayMergeNow(context_, step, from, request, write.key, write.encoded))
      return {.waits = true};
    if (!stored || !IsPatch(write.encoded)) continue;
    if (!context_->pulls.ReadyPatch(step, from, write.key, write.encoded, request.pops.empty())) {
      SayLarge(step, from, request.request, request.slot, Pulls::SizeOf(write.encoded));
      return {.waits = true};
    }
    stored = context_->pulls.Decode(step, std::exchange(write.encoded, {}),
                                    &*std::get<Boxed<Object>>(write.decoded));
  }
  Stored result;
  if (stored) result.after = Merge(step, writes, request.is_plain ? &result.findings : nullptr);
  result.holders = context_->grants.HoldersOf(
      step.now, writes, [](const Write& write) { return write.key.position.slot; });
  // A round that changes nothing waits for the holders, too.
  if (writes.empty()) result.holders = context_->grants.HoldersOf(step.now, request.slot);
  return result;
}

}  // namespace cartwheel
