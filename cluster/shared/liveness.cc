#include "cluster/shared/liveness.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

void Liveness::SetMembers(const std::vector<Member>& members, int64_t mono_us, uint8_t site) {
  std::vector<Peer> peers;
  for (const Member& member : members) {
    if (member.id == self_) continue;
    const Peer* known = Find(member.id);
    peers.push_back(
        known != nullptr ? *known : Peer{.id = member.id, .heard_us = mono_us, .link_us = mono_us});
    peers.back().is_far = member.site != site;
  }
  peers_ = std::move(peers);
  has_near_peers_ = !std::ranges::all_of(peers_, &Peer::is_far);
  changed_ = true;
}

void Liveness::Heard(NodeId peer, int64_t mono_us) {
  Peer* known = Find(peer);
  if (known == nullptr) return;
  constexpr int64_t kGeneralSilenceUs = 250'000;
  if (std::exchange(gave_up_unheard_, false) && mono_us - heard_any_us_ >= kGeneralSilenceUs)
    back_us_ = mono_us;
  known->heard_us = heard_any_us_ = mono_us;
  changed_ |= std::exchange(known->silent, false);
}

void Liveness::Answered(NodeId peer, int64_t mono_us) {
  Peer* known = Find(peer);
  if (known == nullptr) return;
  known->heard_us = known->link_us = mono_us;
  changed_ |= std::exchange(known->silent, false);
  changed_ |= std::exchange(known->suspect, false);
  known->stalls = false;
  known->doubted_us = 0;
}

void Liveness::Suspect(NodeId peer) {
  Peer* known = Find(peer);
  if (known != nullptr && !std::exchange(known->suspect, true)) changed_ = gave_up_unheard_ = true;
}

void Liveness::NoteLink(NodeId peer, int64_t mono_us) {
  if (Peer* known = Find(peer)) known->link_us = mono_us;
}

std::vector<NodeId> Liveness::TakeSilentLinks(int64_t mono_us) {
  std::vector<NodeId> silent;
  for (Peer& peer : peers_) {
    if (mono_us - peer.link_us <= node_timeout_us_) continue;
    peer.link_us = mono_us;
    silent.push_back(peer.id);
  }
  return silent;
}

// Two nodes that take each other for down must not ping without a pause.
bool Liveness::WantsPingBack(NodeId peer, int64_t mono_us) {
  Peer* known = Find(peer);
  if (known == nullptr || !known->suspect || mono_us - known->pinged_back_us < kPingBackUs)
    return false;
  known->pinged_back_us = mono_us;
  return true;
}

Liveness::Doubted Liveness::Doubt(NodeId peer, int64_t patience_us, int64_t mono_us) {
  Peer* known = Find(peer);
  if (known == nullptr || known->stalls) return Doubted::kWait;
  if (known->doubted_us == 0) {
    known->doubted_us = mono_us;
    return Doubted::kPing;
  }
  known->stalls = mono_us - known->doubted_us >= patience_us / 2;
  return known->stalls ? Doubted::kStalls : Doubted::kWait;
}

// One late answer raises usual_us by at most half of the current patience. So a stall changes
// little, but the node soon adapts to a slower link.
void Liveness::Measure(NodeId peer, int64_t took_us, int64_t mono_us) {
  Peer* known = Find(peer);
  if (known == nullptr || mono_us - known->measured_us < kMeasureUs) return;
  const int64_t sample_us = std::clamp<int64_t>(took_us, 1, PatienceUs(peer));
  known->measured_us = mono_us;
  if (known->usual_us == 0) {
    known->usual_us = sample_us;
  } else if (sample_us > known->usual_us) {
    known->usual_us += (sample_us - known->usual_us) / 2;
  } else {
    known->usual_us -= (known->usual_us - sample_us) / 8;
  }
}

int64_t Liveness::PatienceUs(NodeId peer) const {
  const Peer* known = Find(peer);
  if (known == nullptr || known->usual_us == 0) return kFirstPatienceUs;
  return std::max(kLeastPatienceUs, 4 * known->usual_us);
}

int64_t Liveness::UsualUs(NodeId peer) const {
  const Peer* known = Find(peer);
  return known == nullptr ? 0 : known->usual_us;
}

bool Liveness::IsPrompt(NodeId peer) const {
  if (peer == self_) return true;
  const Peer* known = Find(peer);
  return known != nullptr && !known->suspect && !known->silent && !known->stalls;
}

bool Liveness::IsAlive(NodeId peer) const {
  if (peer == self_) return true;
  const Peer* known = Find(peer);
  return known != nullptr && !known->suspect && !known->silent;
}

int64_t Liveness::HeardUs(NodeId peer) const {
  const Peer* known = Find(peer);
  return known == nullptr ? 0 : known->heard_us;
}

void Liveness::Expire(int64_t mono_us) {
  for (Peer& peer : peers_) {
    if (mono_us - peer.heard_us > node_timeout_us_ && !std::exchange(peer.silent, true))
      changed_ = gave_up_unheard_ = true;
  }
}

std::vector<Liveness::Transition> Liveness::TakeTransitions() {
  std::vector<Transition> transitions;
  for (Peer& peer : peers_) {
    const bool alive = !peer.suspect && !peer.silent;
    if (alive == peer.reported_alive) continue;
    peer.reported_alive = alive;
    transitions.push_back({peer.id, alive});
  }
  return transitions;
}

void Liveness::Forgive(int64_t us) {
  for (Peer& peer : peers_) {
    peer.heard_us += us;
    peer.link_us += us;
    if (peer.doubted_us != 0) peer.doubted_us += us;
  }
}

std::vector<NodeId> Liveness::ToProbe(int64_t mono_us) {
  std::vector<NodeId> due;
  for (Peer& peer : peers_) {
    if (mono_us - peer.probed_us < node_timeout_us_ / 6) continue;
    peer.probed_us = mono_us;
    due.push_back(peer.id);
  }
  return due;
}

const Liveness::Peer* Liveness::Find(NodeId id) const {
  const auto it = std::lower_bound(peers_.begin(), peers_.end(), id,
                                   [](const Peer& peer, NodeId key) { return peer.id < key; });
  return it != peers_.end() && it->id == id ? &*it : nullptr;
}

Liveness::Peer* Liveness::Find(NodeId id) {
  return const_cast<Peer*>(std::as_const(*this).Find(id));
}

}  // namespace cartwheel
