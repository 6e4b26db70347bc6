#include "cluster/changes/step_source.h"

#include <algorithm>
#include <utility>

#include "cluster/backup/catching_up.h"
#include "cluster/backup/forced_plan.h"

namespace cartwheel {
namespace {

constexpr size_t kMostFeeds = 8;
// A feed keeps only the names of keys once its follower is silent for this long.
constexpr int64_t kIdleFeedUs = 30'000'000;

}  // namespace

void StepSource::BeforeWrite(const KeyRef& key) {
  for (auto& [stream, feed] : feeds_) feed.changed.BeforeWrite(key);
}

bool StepSource::HasNoted(const KeyRef& key) const {
  return std::ranges::all_of(feeds_,
                             [&](const auto& each) { return each.second.changed.HasNoted(key); });
}

uint64_t StepSource::SequenceOfAnswer(const StepRequest& request) const {
  const DiskState& disk = context_->replica.disk();
  return request.phase != StepPhase::kRead || disk.Full() ? 0 : disk.sequences().applied;
}

std::optional<StepResponse> StepSource::Answer(const NodeStep& step, const StepRequest& request) {
  if (!Has(context_->state->level, Feature::kChanges)) return std::nullopt;
  if (request.phase == StepPhase::kEnd) {
    End(request.stream);
    context_->followers.End(request.stream, step.now);
    return std::nullopt;
  }
  Feed* const feed = Hear(step.now, request);
  Attempt& attempt = feed->attempt;
  if (request.phase == StepPhase::kStored && attempt.cut == request.after) {
    GiveUp(feed);
    feed->changed.TurnTo(request.after);
  }
  if (request.phase == StepPhase::kGiveUp && attempt.cut == request.cut) GiveUp(feed);
  if (request.phase >= StepPhase::kGiveUp) return std::nullopt;
  if (request.phase == StepPhase::kReady && attempt.cut != request.cut) Begin(request, feed);
  if (attempt.cut == request.cut && request.number <= attempt.number) return std::nullopt;
  StepResponse response{.cut = request.cut, .number = request.number};
  bytes_.clear();
  if (attempt.cut != request.cut || attempt.phase != request.phase) {
    bytes_ = "it has restarted, or another tool reads this stream";
    response.status = StepStatus::kRefused;
  } else if (const Result<bool> is_done = Serve(step, request, feed, &response); !is_done) {
    bytes_ = is_done.error().message;
    response.status = StepStatus::kRefused;
    GiveUp(feed);
  } else {
    attempt.number = request.number;
    response.status = *is_done ? StepStatus::kDone : StepStatus::kGoesOn;
    if (*is_done) attempt.phase = static_cast<StepPhase>(std::to_underlying(request.phase) + 1);
  }
  response.bytes = bytes_;
  return response;
}

StepSource::Feed* StepSource::Hear(const Now& now, const StepRequest& request) {
  Replica& replica = context_->replica;
  const bool erases = replica.erasing()->IsOn(now.mono_us);
  const int64_t dropped_ms = now.wall_ms - (erases ? 0 : context_->timeouts.TombstoneAgeMs());
  const Followers::Place place = request.after != 0
                                     ? Followers::Place{request.after_ms, request.deletions_ms}
                                     : Followers::Place{now.wall_ms, dropped_ms};
  context_->followers.Hear(request.stream, request.name, place, dropped_ms, now);
  if (!replica.is_cache()) replica.erasing()->PauseUntil(now.mono_us + Followers::kKnownUs);
  if (feeds_.size() == kMostFeeds && !feeds_.contains(request.stream)) {
    End(std::ranges::min_element(feeds_, {}, [](const auto& each) {
          return each.second.heard_us;
        })->first);
  }
  Feed& feed = feeds_.try_emplace(request.stream, context_).first->second;
  feed.heard_us = now.mono_us;
  feed.is_idle = false;
  replica.set_write_watcher(this);
  return &feed;
}

void StepSource::Begin(const StepRequest& request, Feed* feed) {
  GiveUp(feed);
  feed->changed.TurnTo(request.after);
  feed->attempt.cut = request.cut;
  for (uint32_t each = 0; each < context_->ring->partition_count(); ++each) {
    feed->attempt.partitions.push_back(
        each / 8 < request.partitions.size() &&
        (static_cast<uint8_t>(request.partitions[each / 8]) >> each % 8 & 1) != 0);
  }
  if (request.is_sure) feed->comparisons.reset();
}

void StepSource::GiveUp(Feed* feed) {
  feed->pause.End(&context_->transaction_gate);
  feed->attempt = {};
}

void StepSource::End(uint64_t stream) {
  const auto at = feeds_.find(stream);
  if (at == feeds_.end()) return;
  GiveUp(&at->second);
  feeds_.erase(at);
  if (feeds_.empty()) context_->replica.set_write_watcher(nullptr);
}

Result<bool> StepSource::Serve(const NodeStep& step, const StepRequest& request, Feed* feed,
                               StepResponse* response) {
  Attempt& attempt = feed->attempt;
  if (request.phase == StepPhase::kRead) return Read(step, &attempt);
  // With one state, all nodes apply the same flushes.
  if (request.epoch != context_->epoch() || context_->sealed)
    return Error(ErrorCode::kBusy, "the ring's state is changing");
  TransactionGate* const gate = &context_->transaction_gate;
  const int64_t now_us = step.now.mono_us;
  if (request.phase == StepPhase::kPause)
    return feed->pause.Pause(gate, now_us, context_->timeouts.ReplicaUs());
  if (request.phase == StepPhase::kResume) return feed->pause.Resume(gate);
  const bool cuts = request.phase == StepPhase::kCut;
  if (cuts && (!feed->comparisons || feed->comparisons->doubts != doubts_))
    return Error(ErrorCode::kBusy, "nodes keep coming and going");
  Result<bool> is_ready = cuts ? feed->pause.MayCut(*gate, now_us) : CatchUp(step, feed);
  if (is_ready.value_or(false)) is_ready = AwaitStrict(step, &attempt);
  if (cuts && is_ready.value_or(false)) Cut(step, request, feed, response);
  return is_ready;
}

// While nothing is in doubt, a replica gets each write as it happens. So one comparison lasts.
Result<bool> StepSource::CatchUp(const NodeStep& step, Feed* feed) {
  Attempt& attempt = feed->attempt;
  std::optional<Comparisons>& comparisons = feed->comparisons;
  if (!comparisons || comparisons->doubts != doubts_ ||
      comparisons->partitions != attempt.partitions) {
    comparisons = {anti_entropy_->StartRepair(step, kNobody), step.now.mono_us, doubts_,
                   attempt.partitions};
  }
  if (!anti_entropy_->HasRepaired(comparisons->repair)) return false;
  for (uint32_t partition = 0; partition < attempt.partitions.size(); ++partition) {
    if (!attempt.partitions[partition]) continue;
    const uint16_t slot = context_->ring->FirstSlot(partition);
    if (!context_->Replicates(slot, context_->self()))
      return Error(ErrorCode::kBusy, "it is no replica of some keys");
    const Result<bool> lacks = MayLackWrites(*context_, *anti_entropy_, slot, comparisons->since_us,
                                             context_->replica.disk().Full());
    if (!lacks) {
      comparisons.reset();
      return lacks;
    }
    attempt.is_behind = attempt.is_behind || *lacks;
  }
  return true;
}

std::vector<uint32_t> StepSource::StrictPartitions() const {
  std::vector<uint32_t> partitions;
  for (const uint32_t db : StrictDatabasesOf(*context_->state)) {
    const uint32_t partition = context_->ring->PartitionOf(context_->SlotOf({db, {}}));
    if (!std::ranges::contains(partitions, partition)) partitions.push_back(partition);
  }
  return partitions;
}

std::string StepSource::WipesIn(const NodeStep& step, const std::vector<bool>& partitions) {
  std::string bytes;
  for (const uint32_t db : StrictDatabasesOf(*context_->state)) {
    if (!partitions[context_->ring->PartitionOf(context_->SlotOf({db, {}}))]) continue;
    strict::Database* const database = strict_->Wake(step, db);
    if (database == nullptr) continue;
    PutVarint(&bytes, db);
    PutVarint(&bytes, database->copy()->ledger().progress.wiped);
  }
  return bytes;
}

Result<bool> StepSource::AwaitStrict(const NodeStep& step, Attempt* attempt) {
  if (!attempt->gates) {
    attempt->gates.emplace();
    for (const uint32_t partition : StrictPartitions()) {
      if (!attempt->partitions[partition]) continue;
      attempt->gates->emplace_back(step, *context_, strict_, partition,
                                   [](uint32_t) { return true; });
    }
  }
  for (strict::SnapshotGate& gate : *attempt->gates) {
    if (Result<bool> may_begin = gate.MayBegin(step); !may_begin.value_or(false)) return may_begin;
    attempt->is_behind = attempt->is_behind || gate.has_holes();
  }
  return true;
}

void StepSource::Cut(const NodeStep& step, const StepRequest& request, Feed* feed,
                     StepResponse* response) {
  Attempt& attempt = feed->attempt;
  UnsentKeys& changed = feed->changed;
  // The follower may have keys that outlive the flush. It drops them with the others.
  if (request.flushed != 0 && request.flushed <= changed.latest_given()) {
    changed.TurnTo(0);
  }
  bytes_ = WipesIn(step, attempt.partitions);
  if (std::exchange(feed->wipes, bytes_) != bytes_) changed.DropVersions();
  std::vector<uint32_t> scanned = changed.Cut(request.cut, attempt.partitions);
  if (request.after == 0) scanned.clear();
  attempt.placement = context_->placement();
  attempt.flushed_before = context_->state->flushed_before;
  attempt.dump = std::make_unique<StepDump>(context_, &changed, scanned, request, step.now);
  response->scans = !scanned.empty();
  response->keeps_deletions = context_->followers.Keeps(request.deletions_ms);
  // A strict database's home drops its tombstones without a poll, and a cache evicts them.
  const auto is_scanned = [&](uint32_t each) { return std::ranges::contains(scanned, each); };
  response->lacks_deletions =
      context_->replica.is_cache()
          ? response->scans
          : !response->keeps_deletions && std::ranges::any_of(StrictPartitions(), is_scanned);
  response->is_behind = attempt.is_behind;
  response->settled_ms = SettledMs(attempt.partitions, step.now);
}

// A version gets its time a little before a node stores it, and by another node's clock.
int64_t StepSource::SettledMs(const std::vector<bool>& partitions, const Now& now) const {
  constexpr int64_t kClocksDifferMs = 1000;
  const Ring& ring = *context_->ring;
  if (ring.in_motion() || context_->replica.hints().records() != 0) return 0;
  int64_t since_us = now.mono_us;
  for (uint32_t partition = 0; partition < partitions.size(); ++partition) {
    if (!partitions[partition]) continue;
    for (const NodeId node : ring.Replicas(ring.FirstSlot(partition))) {
      if (node == context_->self()) continue;
      const std::optional<int64_t> had_us = anti_entropy_->HadAllOf(node);
      if (!had_us) return 0;
      since_us = std::min(since_us, *had_us);
    }
  }
  const int64_t age_us = now.mono_us - since_us + 2 * context_->timeouts.ReplicaUs();
  return std::max<int64_t>(now.wall_ms - age_us / 1000 - kClocksDifferMs, 0);
}

Result<bool> StepSource::Read(const NodeStep& step, Attempt* attempt) {
  // A step must leave faster than clients write, so its slices are longer than a backup's.
  constexpr int kSlices = 6;
  constexpr size_t kEnoughBytes = 256 << 10;
  CHECK(attempt->gates && attempt->dump);
  if (attempt->placement != context_->placement() ||
      attempt->flushed_before != context_->state->flushed_before)
    return Error(ErrorCode::kBusy, "a flush or a change of the ring has come between");
  for (strict::SnapshotGate& gate : *attempt->gates) {
    if (Result<bool> is_chosen = gate.IsChosen(step); !is_chosen.value_or(false)) return is_chosen;
  }
  attempt->gates->clear();
  for (int count = 0; count < kSlices && bytes_.size() < kEnoughBytes; ++count) {
    Result<RecordDump::Slice> slice = attempt->dump->Next();
    if (!slice) return std::unexpected(std::move(slice.error()));
    bytes_ += slice->bytes;
    if (!slice->is_last) continue;
    attempt->dump.reset();
    return true;
  }
  return false;
}

void StepSource::Tick(const Now& now) {
  context_->followers.Tick(now);
  for (auto at = feeds_.begin(); at != feeds_.end();) {
    auto& [stream, feed] = *at++;
    const int64_t silent_us = now.mono_us - feed.heard_us;
    if (silent_us >= Followers::kKnownUs) {
      End(stream);
    } else if (silent_us >= kIdleFeedUs && !std::exchange(feed.is_idle, true)) {
      GiveUp(&feed);
      feed.changed.DropVersions();
    }
  }
}

}  // namespace cartwheel
