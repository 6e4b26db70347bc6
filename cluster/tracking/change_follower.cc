#include "cluster/tracking/change_follower.h"

#include <algorithm>
#include <utility>

namespace cartwheel {
namespace {

constexpr int64_t kAskForReportsUs = 500'000;
constexpr size_t kMostGatheredBytes = 8 << 20;

}  // namespace

void ChangeFollower::SetActive(bool active) {
  if (std::exchange(active_, active) == active) return;
  ask_us_ = 0;
  reporters_.clear();
  ForgetVersions();
}

bool ChangeFollower::FollowsAll() const {
  return std::ranges::all_of(context_->state->members, [this](const Member& member) {
    if (member.id == context_->self() || !context_->liveness.IsAlive(member.id)) return true;
    const auto found = reporters_.find(member.id);
    return found != reporters_.end() && found->second.epoch >= context_->epoch();
  });
}

void ChangeFollower::OnReport(const NodeStep& step, NodeId from, const ChangeReport& report) {
  if (!active_) return;
  auto changes = DecodeKeyChanges(report.changes);
  if (!changes) {
    ++context_->counters.messages_bad;
    return;
  }
  const auto [place, is_new] = reporters_.try_emplace(from);
  if (is_new || place->second.number + 1 != report.number) AnnounceAll(step);
  place->second = {report.number, report.known_epoch, step.now.mono_us};
  for (KeyChange& change : *changes) Note(step, from, std::move(change));
}

void ChangeFollower::Note(const NodeStep& step, NodeId from, KeyChange change) {
  if (!active_) return;
  const uint16_t slot = context_->SlotOf(change.key);
  const auto replicas = context_->ring->Replicas(slot);
  if (!Contains(replicas, from)) return;
  while (gathered_bytes_ > kMostGatheredBytes) ForgetOldest(step);
  const auto [place, is_new] = gathered_.try_emplace(change.version);
  Version& version = place->second;
  if (is_new) {
    version.key = std::move(change.key);
    gathered_bytes_ += sizeof(Version) + version.key.bytes.size();
    due_.push_back({step.now.mono_us + kGatherUs, change.version});
  }
  const auto all_reads_find_it = [&] {
    // The home of a strict database answers all its reads, and has each version first.
    if (context_->state->IsStrict(version.key.db)) return true;
    // Under a lease, this node's clients read only its own copy.
    if (context_->state->ReadLeaseUs() != 0 && Contains(replicas, context_->self()) &&
        !Contains(version.replicas, context_->self()))
      return false;
    return version.replicas.size() + context_->ring->r() > replicas.size();
  };
  if (version.announced && all_reads_find_it()) return;
  if (!Contains(version.replicas, from)) version.replicas.push_back(from);
  const auto is_awaited = [&](NodeId node) {
    return context_->liveness.IsAlive(node) && !Contains(version.replicas, node);
  };
  version.announced = all_reads_find_it() || std::ranges::none_of(replicas, is_awaited);
  if (version.announced) step.effects->changed.keys.push_back(version.key);
}

void ChangeFollower::AnnounceAll(const NodeStep& step) {
  if (!active_) return;
  step.effects->changed.all = true;
  complete_us_ = step.now.mono_us;
  // The counted replicas may have lost their copies, or their slots.
  ForgetVersions();
}

void ChangeFollower::Tick(const NodeStep& step) {
  if (!active_) return;
  const int64_t now_us = step.now.mono_us;
  while (!due_.empty() && due_.front().at_us <= now_us) ForgetOldest(step);
  if (now_us < ask_us_) return;
  if (ask_us_ == 0 || FollowsAll()) complete_us_ = now_us;
  ask_us_ = now_us + kAskForReportsUs;
  const auto is_silent = [&](const auto& entry) {
    return now_us - entry.second.heard_us >= kSilenceUs;
  };
  if (std::erase_if(reporters_, is_silent) > 0) AnnounceAll(step);
  // A peer may serve reads and never report, as an older version does.
  if (now_us - complete_us_ >= kSilenceUs) AnnounceAll(step);
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self()) step.Request(member.id, FollowRequest{context_->epoch()});
  }
}

int64_t ChangeFollower::NextDeadline() const {
  if (!active_) return INT64_MAX;
  return due_.empty() ? ask_us_ : std::min(ask_us_, due_.front().at_us);
}

void ChangeFollower::ForgetOldest(const NodeStep& step) {
  Version oldest = std::move(gathered_.extract(due_.front().version).mapped());
  due_.pop_front();
  gathered_bytes_ -= sizeof(Version) + oldest.key.bytes.size();
  if (!oldest.announced) step.effects->changed.keys.push_back(std::move(oldest.key));
}

void ChangeFollower::ForgetVersions() {
  gathered_.clear();
  due_.clear();
  gathered_bytes_ = 0;
}

}  // namespace cartwheel
