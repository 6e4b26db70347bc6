#include "cluster/requests/sync_survey.h"

#include <string>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "cluster/shared/ask_live_peers.h"

namespace cartwheel {

// A client that waits for copies once will do so again.
void SyncSurvey::ExpectWaits(const NodeStep& step) {
  constexpr int64_t kPromptUs = 60'000'000;
  context_->lazy_frames.PauseUntil(step.now.mono_us + kPromptUs);
}

std::optional<SyncReport> SyncSurvey::ReportHere(std::span<const KeyRef> keys,
                                                 std::span<const uint16_t> slots) {
  Replica& replica = context_->replica;
  SyncReport report{.node = context_->self(), .has_disk = !context_->options.programs.in_memory};
  for (const KeyRef& key : keys) {
    const uint16_t slot = key.position.slot;
    StoredVersion version;
    const auto loaded = context_->Holds(slot, report.node)
                            ? replica.Load(key, &version, {.all = true})
                            : replica.LoadKept(key, context_->ring->Replicas(slot), &version);
    if (!loaded) return std::nullopt;
    report.contexts.push_back(std::move(version.object.context));
  }
  for (const uint16_t slot : slots) {
    const uint64_t has_hints = replica.hints().AnyIn(slot) ? 1 : 0;
    report.sums.push_back(context_->Holds(slot, report.node) ? context_->SumOfSlot(slot)
                                                             : has_hints);
  }
  return report;
}

void SyncSurvey::Start(const NodeStep& step, uint64_t client, const SyncOperation& operation) {
  ExpectWaits(step);
  std::vector<KeyRef> keys;
  std::string encoded_keys;
  for (const Key& key : operation.keys) {
    keys.push_back(context_->Locate(key.db, key.bytes));
    PutVarint(&encoded_keys, key.db);
    PutBytes(&encoded_keys, key.bytes);
  }
  std::string encoded_slots;
  for (const uint16_t slot : operation.slots) PutVarint(&encoded_slots, slot);

  const uint64_t request = context_->NewOperation();
  const SyncRequest question{
      request, context_->epoch(), encoded_keys, encoded_slots,
      operation.skips_sync && context_->state->Has(Feature::kUnsyncedReports)};
  Survey survey = AskLivePeers(*context_, step, operation.nodes, question, operation.patience_us);
  Tally tally{client, keys.size(), operation.slots.size()};
  if (auto own = ReportHere(keys, operation.slots)) tally.answer.reports.push_back(*std::move(own));
  if (!operation.skips_sync) {
    tally.answer.own_sequence = context_->replica.disk().sequences().applied;
    context_->replica.disk().SyncSoon(tally.answer.own_sequence);
  }
  if (survey.IsComplete()) return Finish(step, std::move(tally));
  surveys_.Add(request, std::move(survey), std::move(tally));
}

void SyncSurvey::OnRequest(const NodeStep& step, NodeId from, const SyncRequest& request) {
  ExpectWaits(step);
  bool is_sound = true;
  std::vector<KeyRef> keys;
  std::vector<Position> places;
  for (Reader in(request.keys); is_sound && !in.done();) {
    const uint64_t db = in.Varint();
    const std::string_view name = in.Bytes();
    is_sound = in.ok() && MayName(db, name) && keys.size() < kSlotCount;
    keys.push_back(context_->Locate(static_cast<uint32_t>(db), name));
    places.push_back(keys.back().position);
  }
  std::vector<uint16_t> slots;
  for (Reader in(request.slots); is_sound && !in.done();) {
    const uint64_t slot = in.Varint();
    is_sound = in.ok() && slot < kSlotCount && slots.size() < kSlotCount;
    slots.push_back(static_cast<uint16_t>(slot));
  }
  if (!is_sound) {
    ++context_->counters.messages_bad;
    return;
  }
  if (!context_->waits.Ready(step, from, request, {.places = places})) return;
  const std::optional<SyncReport> report = ReportHere(keys, slots);
  if (!report) return;
  std::string contexts;
  for (const CausalContext& context : report->contexts) {
    std::string encoded;
    EncodeContext(context, &encoded);
    PutBytes(&contexts, encoded);
  }
  std::string sums;
  for (const uint64_t sum : report->sums) PutFixed64(&sums, sum);
  const SyncResponse response{request.request, report->has_disk, contexts, sums};
  const uint64_t applied = context_->replica.disk().sequences().applied;
  request.skips_sync ? step.Respond(from, response, applied)
                     : step.RespondSynced(from, response, applied);
}

void SyncSurvey::OnResponse(const NodeStep& step, NodeId from, const SyncResponse& response) {
  Tally* const tally = surveys_.StrikeOff(response.request, from);
  if (tally == nullptr) return;
  SyncReport report{.node = from, .has_disk = response.has_disk};
  Reader contexts(response.contexts);
  while (report.contexts.size() < tally->keys) {
    auto context = DecodeContext(contexts.Bytes());
    if (!context) break;
    report.contexts.push_back(*std::move(context));
  }
  Reader sums(response.sums);
  while (report.sums.size() < tally->slots) report.sums.push_back(sums.Fixed64());
  if (report.contexts.size() == tally->keys && contexts.ok() && sums.ok()) {
    tally->answer.reports.push_back(std::move(report));
  } else {
    ++context_->counters.messages_bad;
  }
  if (auto complete = surveys_.TakeIfComplete(response.request)) Finish(step, *std::move(complete));
}

void SyncSurvey::Finish(const NodeStep& step, Tally tally) {
  step.effects->answers.push_back({tally.client, 0, std::move(tally.answer)});
}

void SyncSurvey::Tick(const NodeStep& step) {
  for (Tally& tally : surveys_.TakeEnded(step.now.mono_us)) Finish(step, std::move(tally));
}

}  // namespace cartwheel
