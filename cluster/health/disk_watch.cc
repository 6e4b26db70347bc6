#include "cluster/health/disk_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace cartwheel {

// A large value takes many syncs until it is stored, so a sync is progress, too. A full disk has
// rules of its own (cluster/shared/full_disks.h).
void DiskWatch::Sample() {
  const Sequences reached = disk_->sequences();
  const bool waits = reached.stored < reached.applied && !disk_->TakesNothing();
  const EngineStats stats = disk_->stats();
  if (waits && waits_since_us_ != 0 && reached.stored == stored_ && stats.syncs == syncs_) return;
  transfer_us_ = TransferUs(stats.log_bytes_written - std::min(logged_, stats.log_bytes_written));
  logged_ = stats.log_bytes_written;
  waits_since_us_ = waits ? now_us_ : 0;
  stored_ = reached.stored;
  syncs_ = stats.syncs;
  for (auto& [peer, passed] : passed_) passed.first_us = 0;
}

bool DiskWatch::OnRequest(const SyncRequest& request) {
  if (!request.keys.empty() || !request.slots.empty()) return true;
  if (has_stalled_ || disk_->Full()) return false;
  context_->replica.WriteForTest();
  return true;
}

void DiskWatch::OnResponse(NodeId from, const SyncResponse& response) {
  if (response.request != test_) return;
  Passed& passed = passed_[from];
  passed.last_us = now_us_;
  if (passed.first_us == 0 && tested_us_ >= waits_since_us_) passed.first_us = now_us_;
}

void DiskWatch::Test(const NodeStep& step) {
  tested_us_ = now_us_;
  // A node that has given way may get no write that would show how its disk is.
  if (waits_since_us_ == 0) context_->replica.WriteForTest();
  test_ = context_->NewOperation();
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self() && context_->liveness.IsAlive(member.id))
      step.Request(member.id, SyncRequest{test_, context_->epoch(), {}, {}});
  }
}

void DiskWatch::Judge(const NodeStep& step) {
  const int64_t long_ago_us = now_us_ - context_->options.node_timeout_ms * 1000;
  const bool stalls = WaitedUs() >= context_->timeouts.StallUs() + transfer_us_;
  if (stalls && !std::exchange(has_stalled_, true)) {
    step.effects->log.push_back(
        {LogLevel::kWarning, fmt::format("this node's disk has stored nothing for {} ms: check it. "
                                         "The node gives way only if its peers' disks are faster",
                                         WaitedUs() / 1000)});
  } else if (has_stalled_ && slow_us_ < long_ago_us) {
    CODE_PROBE(context_, "health/stalled-disk-recovers");
    has_stalled_ = false;
    passed_.clear();
    step.effects->log.push_back({LogLevel::kNotice, "this node's disk stores in time again"});
  }
  std::vector<NodeId>& faster = context_->fitness.faster_disks;
  std::erase_if(passed_, [=](const auto& one) { return one.second.last_us < long_ago_us; });
  std::erase_if(faster, [this](NodeId peer) { return !passed_.contains(peer); });
  for (const auto& [peer, passed] : passed_) {
    // Nodes that share a disk resume at about the same time, so a peer needs a clear lead.
    const bool leads =
        passed.first_us != 0 && now_us_ >= passed.first_us + context_->timeouts.ReplicaUs() / 2;
    if (stalls && leads && !Contains(faster, peer)) faster.push_back(peer);
  }
  CHECK(has_stalled_ || faster.empty());
  context_->fitness.has_sick_disk =
      context_->ring->n() > 1 && faster.size() >= std::max<size_t>(context_->ring->w(), 1);
}

// The peers replace a silent home after replica-timeout. It must have given way by then, or its
// held clients would run beside the new home when the hold ends.
bool DiskWatch::FollowHold(const Now& now) {
  if (disk_->hold() < WriteHold::kPeers) {
    held_since_us_.reset();
    return std::exchange(context_->fitness.holds_peers, false);
  }
  if (!held_since_us_) held_since_us_ = now.mono_us;
  context_->fitness.holds_peers =
      now.mono_us >= *held_since_us_ + LongHoldUs() && context_->ring->Replicas(0).size() > 1;
  return false;
}

int64_t DiskWatch::NextDeadline() const {
  if (held_since_us_.has_value() != (disk_->hold() >= WriteHold::kPeers)) return 0;
  return held_since_us_ ? std::min(next_us_, last_tick_us_ + LongHoldUs() / 4) : next_us_;
}

void DiskWatch::Tick(const NodeStep& step) {
  const int64_t timeout_us = context_->timeouts.ReplicaUs();
  const int64_t gap_us = step.now.mono_us - last_tick_us_;
  if (gap_us < timeout_us / 10 && step.now.mono_us < next_us_) return;
  last_tick_us_ = step.now.mono_us;
  now_us_ += std::clamp<int64_t>(gap_us, 0, timeout_us / 2);
  Sample();
  const bool is_slow = WaitedUs() >= context_->timeouts.StallUs() / 2;
  if (is_slow) slow_us_ = now_us_;
  Judge(step);
  if ((is_slow || has_stalled_) && now_us_ >= tested_us_ + timeout_us) Test(step);
  next_us_ = WaitedUs() > 0 || has_stalled_ ? step.now.mono_us + timeout_us / 10 : INT64_MAX;
}

}  // namespace cartwheel
