#include "cluster/repair/handoff.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "cluster/api/hybrid_clock.h"
#include "cluster/links/link_gauge.h"
#include "cluster/links/offers.h"
#include "cluster/links/segment_sender.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

Position After(Position position) {
  if (++position.low == 0 && ++position.high == 0) ++position.slot;
  return position;
}

}  // namespace

void Handoff::OnAlive(NodeId node, const Now& now) {
  walks_.try_emplace(node);
  for (auto& [target, walk] : walks_) {
    walk.due_us = now.mono_us;
    walk.pause_us = kMinPauseUs;
  }
  next_us_ = now.mono_us;
}

void Handoff::OnPlacementChanged(const Now& now) {
  CODE_PROBE_IF(context_, "repair/placement-ends-handoff", !copies_.empty());
  // The confirmations so far came from the replicas of another placement.
  copies_.clear();
  bytes_ = 0;
  walks_.clear();
  left_overs_.Restart();
  has_left_overs_ = true;  // until a walk finds none
  next_us_ = now.mono_us;
}

void Handoff::NoteLeftOver(const Now& now) {
  has_left_overs_ = true;
  next_us_ = std::min(next_us_, now.mono_us + kMinPauseUs);
}

bool Handoff::IsIdle() const {
  return copies_.empty() && !has_left_overs_ && context_->replica.hints().records() == 0;
}

int64_t Handoff::NextDeadline() const {
  return IsIdle() ? std::numeric_limits<int64_t>::max() : next_us_;
}

bool Handoff::IsUnderWay(const Copy& copy, int64_t mono_us) const {
  return std::ranges::any_of(context_->HoldersOf(copy.position.slot), [&](NodeId node) {
    return !Contains(copy.confirmed, node) &&
           context_->links.IsUnderWay(node, copy.sent_us, mono_us);
  });
}

void Handoff::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (IsIdle() || now_us < next_us_) return;
  while (!copies_.empty() && copies_.begin()->second.deadline_us <= now_us) {
    if (IsUnderWay(copies_.begin()->second, now_us)) break;
    CODE_PROBE(context_, "repair/handoff-times-out");
    Forget(copies_.begin()->first);
  }
  ConfirmOwn();
  const auto& targets = context_->replica.hints().targets();
  for (const auto& [node, target] : targets) walks_.try_emplace(node);
  if (has_left_overs_) walks_.try_emplace(kLeftOvers);
  next_us_ = now_us + kLongestRestUs;
  for (auto& [target, walk] : walks_) {
    const bool needed = target == kLeftOvers ? has_left_overs_ : targets.contains(target);
    if (needed && walk.due_us <= now_us) Go(step, target, &walk);
    next_us_ = std::min(next_us_, std::max(walk.due_us, now_us + kSliceUs));
  }
}

// Runs one slice of a walk. A finished walk rests. If it has dropped nothing, its pause doubles.
void Handoff::Go(const NodeStep& step, NodeId target, Walk* walk) {
  if (copies_.size() >= kMaxCopies || bytes_ >= kMaxBytes) return;
  if (!limit_.Ready(step.now.mono_us)) return;
  std::vector<Found> found;
  const bool ended =
      target == kLeftOvers ? NextLeftOvers(step, walk, &found) : NextHints(target, walk, &found);
  for (const Found& copy : found) Offer(step, target, copy);
  if (!ended || walk->in_flight > 0) return;
  if (target == kLeftOvers) {
    if (!left_overs_.met_any()) has_left_overs_ = false;
    left_overs_.Restart();
  }
  walk->pause_us = walk->released ? kMinPauseUs : std::min(2 * walk->pause_us, kMaxPauseUs);
  walk->due_us = step.now.mono_us + walk->pause_us;
  walk->released = false;
  walk->from = Position();
}

bool Handoff::NextHints(NodeId target, Walk* walk, std::vector<Found>* found) const {
  const auto& slots = context_->replica.hints().targets().at(target).slots;
  WalkBudget budget{LeftOvers::kSliceBytes, SliceTimer(context_->options.stopwatch)};
  for (auto it = slots.lower_bound(walk->from.slot); it != slots.end(); ++it) {
    const bool within = it->first == walk->from.slot;
    const Position key{it->first, 0, within ? walk->from.low : 0};
    const Position last = HintPosition(target, {it->first, 0, UINT64_MAX});
    const auto stop = LeftOvers::CollectCopies(context_->replica, HintPosition(target, key), last,
                                               kSliceRecords, &budget, found);
    if (!stop) continue;
    walk->from = {it->first, 0, stop->low};
    return false;
  }
  if (found->empty()) return true;
  const Position& seen = found->back().place;
  const auto slot = static_cast<uint16_t>(seen.slot - kSlotCount);
  walk->from = After({slot, UINT64_MAX, seen.low});
  return false;
}

// While the node is busy with clients, a slice is short, so that they do not notice it.
bool Handoff::NextLeftOvers(const NodeStep& step, Walk* walk, std::vector<Found>* found) {
  LoadGauge& load = context_->load;
  const int64_t now_us = step.now.mono_us;
  if (!load.Admits(now_us) || context_->replica.disk().HoldsBulkWork()) return false;
  load.Work(now_us);
  LeftOvers::Slice slice =
      left_overs_.Next(step, load.IsBusy(now_us) ? kSliceRecords / 8 : kSliceRecords);
  limit_.Take(load.CostOf(slice.dropped * kDropBytes, now_us), now_us);
  context_->counters.left_overs_moved += slice.dropped;
  walk->released = walk->released || slice.dropped > 0;
  *found = std::move(slice.differing);
  return slice.ended;
}

// Offers a copy to the live replicas, unless too few are alive to drop the copy afterwards.
void Handoff::Offer(const NodeStep& step, NodeId target, const Found& found) {
  ScannedRecord scanned(found.image, found.open ? &*found.open : nullptr);
  const std::optional<RecordView>& record = scanned.Head();
  Object object = found.open ? found.open->object : Object();
  if (!record || (!found.open && !DecodeObject(record->object, &object))) {
    CODE_PROBE(context_, "repair/damaged-copy-in-handoff");
    context_->replica.SetAside(found.place);
    return;
  }
  Copy copy;
  copy.target = target;
  copy.key = {record->db, std::string(record->key)};
  copy.position = context_->Locate(record->db, record->key).position;
  copy.hash = record->version_hash;
  copy.bytes = scanned.ByteSize();
  copy.sent_us = step.now.mono_us;
  copy.deadline_us =
      step.now.mono_us + 2 * context_->timeouts.ReplicaUs() + kSyncUs + 2 * TransferUs(copy.bytes);
  const NodeList replicas = context_->HoldersOf(copy.position.slot);
  const auto alive = [&](NodeId node) { return context_->liveness.IsAlive(node); };
  copy.needs_target = std::find(replicas.begin(), replicas.end(), target) != replicas.end();
  if (copy.needs_target && IsOverCap(object, step.now)) {
    copy.needs_target = false;
    copy.gives_up = true;
  }
  if (copy.needs_target && !alive(target)) return;
  if (!context_->HasQuorum(copy.position.slot, alive)) return;

  const uint64_t id = ++last_id_;
  uint64_t sent = 0;
  std::string context;
  EncodeContext(object.context, &context);
  for (const NodeId node : replicas) {
    if (node == context_->self()) {
      const auto merged = context_->local_writes.Merge({copy.position, copy.key.db, copy.key.bytes},
                                                       Object(object), step.now);
      if (merged) copy.own_after = std::max<uint64_t>(merged->sequence, 1);
    } else if (node == target) {
      if (alive(node)) sent += SendCopy(step, id, copy, node);
    } else if (alive(node)) {
      step.Request(node, HoldsRequest{.request = id,
                                      .epoch = context_->epoch(),
                                      .db = copy.key.db,
                                      .key = copy.key.bytes,
                                      .context = context,
                                      .slot = context_->SlotOf(copy.key)});
      sent += step.effects->outbox.sends.back().bytes;
    }
  }
  context_->counters.hints_bytes_sent += sent;
  if (target == kLeftOvers) {
    limit_.TakeAs(sent, context_->load.CostOf(sent, step.now.mono_us), step.now.mono_us);
  }
  CODE_PROBE_IF(context_, "repair/hint-merged-into-own-copy", copy.own_after != 0);
  if (copy.own_after != 0) context_->replica.disk().SyncSoon(copy.own_after);
  bytes_ += copy.bytes;
  ++walks_[target].in_flight;
  copies_.emplace(id, std::move(copy));
}

size_t Handoff::SendCopy(const NodeStep& step, uint64_t id, const Copy& copy, NodeId to) {
  const auto charge = [this](uint64_t bytes, int64_t mono_us) {
    context_->counters.hints_bytes_sent += bytes;
    limit_.Take(bytes, mono_us);
  };
  std::string_view object;
  const auto head = context_->offers.Encoded(Ref(copy), step.now, &object, charge);
  if (!head || head->hash != copy.hash) return 0;
  step.Request(to, MergeRequest{.request = id,
                                .epoch = context_->epoch(),
                                .synced = true,
                                .stamp = context_->StampOf(step.now),
                                .db = copy.key.db,
                                .key = copy.key.bytes,
                                .object = object,
                                .slot = context_->SlotOf(copy.key)});
  limit_.Take(object.size(), step.now.mono_us);
  const size_t bytes = step.effects->outbox.sends.back().bytes;
  context_->segments.Carry(step);
  return bytes;
}

bool Handoff::OnMergeResponse(NodeId from, const MergeResponse& response) {
  if (response.request < kFirstId) return false;
  // A node with another placement may be no replica there, or may be about to drop the copy itself.
  const bool counts = response.stored && response.placement == context_->placement();
  CODE_PROBE_IF(context_, "repair/copy-stored-in-other-placement", response.stored && !counts);
  if (counts) Confirm(response.request, from);
  return true;
}

void Handoff::OnHoldsResponse(const NodeStep& step, NodeId from, const HoldsResponse& response) {
  const auto it = copies_.find(response.request);
  if (it == copies_.end() || response.placement != context_->placement()) return;
  if (response.holds) return Confirm(response.request, from);
  it->second.sent_us = step.now.mono_us;
  context_->counters.hints_bytes_sent += SendCopy(step, it->first, it->second, from);
}

// Where this node is itself a replica, it confirms the copy once its own merge is synced.
void Handoff::ConfirmOwn() {
  const uint64_t synced = context_->replica.disk().sequences().synced;
  std::vector<uint64_t> on_disk;
  for (const auto& [id, copy] : copies_) {
    if (copy.own_after != 0 && copy.own_after <= synced) on_disk.push_back(id);
  }
  for (const uint64_t id : on_disk) Confirm(id, context_->self());
}

void Handoff::Confirm(uint64_t id, NodeId node) {
  const auto it = copies_.find(id);
  if (it == copies_.end()) return;
  Copy& copy = it->second;
  auto& confirmed = copy.confirmed;
  const auto has = [&](NodeId who) {
    return std::find(confirmed.begin(), confirmed.end(), who) != confirmed.end();
  };
  if (!has(node)) confirmed.push_back(node);
  if (!context_->HasQuorum(copy.position.slot, has) || (copy.needs_target && !has(copy.target)))
    return;
  if (context_->replica.Drop(Ref(copy), copy.hash)) {
    StatusCounters& counters = context_->counters;
    if (copy.target == kLeftOvers) {
      ++counters.left_overs_moved;
    } else {
      ++(copy.gives_up && !has(copy.target) ? counters.hints_given_up : counters.hints_delivered);
    }
    walks_[copy.target].released = true;
  }
  Forget(id);
}

void Handoff::Forget(uint64_t id) {
  const auto it = copies_.find(id);
  bytes_ -= it->second.bytes;
  --walks_[it->second.target].in_flight;
  copies_.erase(it);
}

bool Handoff::IsOverCap(const Object& object, const Now& now) const {
  if (context_->replica.hints().bytes() >= context_->options.hints_max_bytes) return true;
  if (object.LatestTime() == 0) return true;
  const int64_t newest_ms = HybridClock::ToWall(object.LatestTime());
  return now.wall_ms - newest_ms > context_->options.hints_max_age_ms;
}

}  // namespace cartwheel
