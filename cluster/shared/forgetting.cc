#include "cluster/shared/forgetting.h"

#include <fmt/format.h>

#include <utility>

namespace cartwheel {

void Forgetting::Restore(int64_t voted_ms, int64_t forgotten_ms, bool has_records) {
  voted_ms_ = voted_ms;
  stored_forgotten_ms_ = forgotten_ms_ = forgotten_ms;
  is_trusted_ = !has_records || options_.recovers;
}

bool Forgetting::TakeDirty(const Now& now) {
  const bool is_due = forgotten_ms_ != stored_forgotten_ms_ && now.mono_us >= next_store_us_;
  if (!has_voted_ && !is_due) return false;
  has_voted_ = false;
  stored_forgotten_ms_ = forgotten_ms_;
  if (is_due) next_store_us_ = now.mono_us + PauseMs() * 1000;
  // The state that brings a peer is stored with these times.
  return known_.whole().members.size() > 1;
}

void Forgetting::OnState(const Now& now, bool has_joined, Effects* effects) {
  if (has_joined) {
    voted_ms_ = known_.state->Has(Feature::kToldForgetting) ? now.wall_ms : 0;
    forgotten_ms_ = 0;
    is_trusted_ = true;
  }
  Judge(now, std::exchange(early_, {}), effects);
}

void Forgetting::OnPoll(const Now& now, int64_t latest_ms) {
  if (latest_ms == 0 || voted_ms_ >= std::max(latest_ms, now.wall_ms - PauseMs())) return;
  voted_ms_ = std::max(latest_ms, now.wall_ms);
  has_voted_ = true;
}

void Forgetting::AddTo(Ping* ping) const {
  if (known_.state == nullptr || voted_ms_ == 0) return;
  ping->ring = known_.state->ring_id;
  ping->forgotten_ms = static_cast<uint64_t>(forgotten_ms_);
  ping->voted_ms = static_cast<uint64_t>(voted_ms_);
}

uint64_t Forgetting::ToTell(NodeId asker) const {
  return IsMember(asker) ? static_cast<uint64_t>(forgotten_ms_) : 0;
}

void Forgetting::OnPing(const Now& now, NodeId from, const Ping& ping, Effects* effects) {
  Judge(now, {from, ping.ring, static_cast<int64_t>(ping.forgotten_ms)}, effects);
  std::erase_if(old_copies_, [&](NodeId node) { return node == from || !IsMember(node); });
  if (static_cast<int64_t>(ping.voted_ms) < forgotten_ms_ && IsMember(from))
    old_copies_.push_back(from);
}

void Forgetting::OnPong(const Now& now, NodeId from, const Pong& pong, Effects* effects) {
  Judge(now, {from, 0, static_cast<int64_t>(pong.forgotten_ms)}, effects);
}

void Forgetting::Judge(const Now& now, const Claim& claim, Effects* effects) {
  if (claim.forgotten_ms <= forgotten_ms_) return;
  if (!IsMember(claim.from) || (claim.ring != 0 && claim.ring != known_.state->ring_id)) {
    if (claim.forgotten_ms > early_.forgotten_ms) early_ = claim;
    return;
  }
  if (claim.forgotten_ms > voted_ms_ && !is_trusted_) {
    effects->stop = fmt::format(
        "this directory is an old copy: its peers have forgotten deletions since, and it would "
        "bring those keys back. Empty it, and start the node with `replace {}`. If it has the only "
        "copy of data that you need, start it once with `recover yes`",
        FormatNodeId(options_.id));
    effects->stops_at_once = true;
    return;
  }
  if (claim.forgotten_ms > voted_ms_) OnPoll(now, claim.forgotten_ms);
  forgotten_ms_ = claim.forgotten_ms;
}

}  // namespace cartwheel
