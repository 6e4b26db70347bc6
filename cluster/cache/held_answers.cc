#include "cluster/cache/held_answers.h"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>

#include "base/coding.h"

namespace cartwheel {
namespace {

bool Acknowledges(const Answer& answer) {
  return std::holds_alternative<PutAnswer>(answer.result) ||
         std::holds_alternative<DeleteAnswer>(answer.result) ||
         std::holds_alternative<ProgramAnswer>(answer.result);
}

}  // namespace

// A new peer counts as having a lease: this node may have given it one just before a restart.
void HeldAnswers::OnAsked(NodeId peer, int64_t now_us) {
  ++peers_.try_emplace(peer, Peer{.granted_us = now_us}).first->second.unanswered;
}

void HeldAnswers::OnGranted(NodeId peer, int64_t now_us) {
  if (const auto found = peers_.find(peer); found != peers_.end())
    found->second.granted_us = now_us;
}

bool HeldAnswers::OnReturned(NodeId peer, int64_t now_us) {
  const auto found = peers_.find(peer);
  const int64_t ended_us = now_us - context_->timeouts.LeaseUs();
  if (found == peers_.end() || found->second.granted_us <= ended_us) return false;
  found->second.granted_us = ended_us;
  return true;
}

std::string HeldAnswers::Lapses(int64_t now_us) const {
  std::string lapses;
  for (const auto& [node, peer] : peers_) {
    const int64_t ago_us = now_us - peer.granted_us - context_->timeouts.LeaseUs();
    if (ago_us < 0) continue;
    PutFixed64(&lapses, node);
    PutVarint(&lapses, static_cast<uint64_t>(ago_us));
  }
  return lapses;
}

void HeldAnswers::OnResponse(const NodeStep& step, NodeId from, const MissesResponse& response) {
  const auto found = peers_.find(from);
  if (found == peers_.end() || response.asked.sent_us < found->second.asked_us) return;
  Peer& peer = found->second;
  const int64_t now_us = step.now.mono_us;
  peer.unanswered = 0;
  peer.asked_us = response.asked.sent_us;
  peer.informed_us = peer.asked_us - response.informed_ago_us;
  peer.lapsed_us.clear();
  for (Reader in(response.lapses); in.ok() && !in.done();) {
    const NodeId node = in.Fixed64();
    const auto ago_us = static_cast<int64_t>(std::min<uint64_t>(in.Varint(), INT32_MAX));
    if (in.ok() && peers_.contains(node)) peer.lapsed_us[node] = now_us - ago_us;
  }
  Release(step);
}

// Whether the node had no lease at all a short while ago. Before it vouches again, it must hear
// from this node, or ask the others for the length of a lease. By then the others have copied this
// node's miss notes.
bool HeldAnswers::HasLostLeases(NodeId node, int64_t now_us) const {
  const auto own = peers_.find(node);
  // A node that answers may have leases from peers that this node does not hear.
  if (own == peers_.end() || context_->liveness.IsAlive(node)) return false;
  int64_t lapsed_us = own->second.granted_us + context_->timeouts.LeaseUs();
  int64_t seen_us = now_us;
  for (const auto& [id, peer] : peers_) {
    // Writes go on without a peer that is down.
    const bool is_down = peer.unanswered > kQuestionsPerLease && !context_->liveness.IsAlive(id);
    if (id == node || is_down) continue;
    const auto lapse = peer.lapsed_us.find(node);
    if (lapse == peer.lapsed_us.end()) return false;
    lapsed_us = std::max(lapsed_us, lapse->second);
    seen_us = std::min(seen_us, peer.asked_us);
  }
  return lapsed_us <= seen_us && now_us - seen_us <= context_->timeouts.LeaseUs() / 2;
}

bool HeldAnswers::IsInformed(NodeId node, int64_t since_us) const {
  if (relayed_->InformedUs(node) > since_us) return true;
  if (node == context_->self()) return informed_us_ > since_us;
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.informed_us > since_us;
}

// An answer does not say which replicas lack the write. If fewer than `held.w` replicas have leases
// and these are all alive, this node assumes that they have the write. Otherwise each replica with
// a lease must have received its miss notes.
bool HeldAnswers::MayLeave(const SloppyAnswer& held, int64_t now_us) const {
  const auto are_safe = [&](std::span<const NodeId> replicas) {
    size_t leased = 0;
    bool informed = true;
    bool alive = true;  // the write may have skipped a replica that seemed down
    for (const NodeId node : replicas) {
      if (HasLostLeases(node, now_us)) continue;
      ++leased;
      alive = alive && context_->liveness.IsAlive(node);
      informed = informed && IsInformed(node, held.since_us);
    }
    CODE_PROBE_IF(context_, "cache/write-passed-over-leased-replica",
                  !informed && !alive && leased < std::min<size_t>(held.w, replicas.size()));
    return informed || (alive && leased < std::min<size_t>(held.w, replicas.size()));
  };
  return are_safe(context_->ring->Replicas(held.slot)) &&
         are_safe(context_->ring->OtherReplicas(held.slot));
}

void HeldAnswers::Finish(const NodeStep& step) {
  for (SloppyAnswer& sloppy : context_->sloppy_answers.Take()) {
    if (!Acknowledges(sloppy.answer) || MayLeave(sloppy, step.now.mono_us)) {
      step.effects->answers.push_back(std::move(sloppy.answer));
    } else {
      held_.push_back(std::move(sloppy));
    }
  }
  for (; NextDeadline() <= step.now.mono_us; held_.pop_front()) {
    step.effects->answers.push_back(std::move(held_.front().answer));
  }
}

void HeldAnswers::Release(const NodeStep& step) {
  if (held_.empty()) return;
  for (SloppyAnswer& held : std::exchange(held_, {})) {
    if (MayLeave(held, step.now.mono_us)) {
      step.effects->answers.push_back(std::move(held.answer));
    } else {
      held_.push_back(std::move(held));
    }
  }
}

// Each peer copies a miss note with its next MissesRequest. The leases that it gave before that end
// by this deadline.
int64_t HeldAnswers::NextDeadline() const {
  return held_.empty() ? INT64_MAX : held_.front().since_us + context_->timeouts.LeaseUs() * 3 / 2;
}

}  // namespace cartwheel
