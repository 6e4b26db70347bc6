#include "cluster/links/link_gauge.h"

#include <algorithm>

#include "cluster/shared/node_context.h"

namespace cartwheel {
namespace {

constexpr int64_t kCongestedUs = 10'000'000;

}  // namespace

const LinkGauge::Peer& LinkGauge::Of(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() ? found->second : unknown_;
}

bool LinkGauge::IsFar(NodeId peer) const {
  if (context_->other_sites == nullptr) return false;
  const Member* const member = context_->whole().Find(peer);
  return member != nullptr && member->site != context_->site;
}

size_t LinkGauge::Window(NodeId peer, Direction direction) const {
  return Of(peer).windows[static_cast<size_t>(direction)];
}

// A window grows only while it holds bytes back, and fastest while they meet no delay.
void LinkGauge::FitWindow(NodeId peer, Direction direction, const Sample& sample) {
  Peer& known = peers_[peer];
  size_t& window = known.windows[static_cast<size_t>(direction)];
  const int64_t delay_us = sample.took_us - known.trip_us;
  if (delay_us > sample.most_delay_us) {
    window -= std::min(sample.bytes, window - kLeastWindowBytes);
  } else if (sample.in_flight >= window) {
    const size_t more = delay_us < sample.most_delay_us / 4 ? 3 * sample.bytes : sample.bytes;
    window = std::min(window + more, kMostWindowBytes);
  }
  CHECK(window >= kLeastWindowBytes && window <= kMostWindowBytes);
}

void LinkGauge::ResetWindow(NodeId peer, Direction direction) {
  peers_[peer].windows[static_cast<size_t>(direction)] = kLeastWindowBytes;
}

bool LinkGauge::IsCongested(NodeId peer, int64_t now_us) const {
  return now_us < Of(peer).congested_until_us;
}

void LinkGauge::NoteProgress(NodeId peer, int64_t began_us, size_t size, int64_t now_us) {
  constexpr int64_t kGrainUs = 100'000;
  if (now_us - began_us < context_->timeouts.ReplicaUs() / 2) return;
  Peer& known = peers_[peer];
  // After its last byte, the receiver needs time to store it.
  int64_t& until_us = known.advancing[began_us / kGrainUs * kGrainUs];
  until_us =
      std::max(until_us, now_us + context_->options.node_timeout_ms * 1000 + 2 * TransferUs(size));
  if (now_us < known.congested_until_us) known.congested_until_us = now_us + kCongestedUs;
}

// The transfer that a request causes begins somewhat later than the request.
bool LinkGauge::Advances(const Peer& peer, int64_t sent_us, int64_t now_us) const {
  const auto end = peer.advancing.upper_bound(sent_us + context_->options.node_timeout_ms * 1000);
  return std::any_of(peer.advancing.begin(), end,
                     [now_us](const auto& entry) { return entry.second > now_us; });
}

bool LinkGauge::IsUnderWay(NodeId peer, int64_t sent_us, int64_t now_us) const {
  const Peer& known = Of(peer);
  const bool is_queued = known.echo_us != 0 && known.echo_us <= sent_us;
  return (is_queued && context_->liveness.IsAlive(peer)) || Advances(known, sent_us, now_us);
}

bool LinkGauge::AnyAdvances(int64_t sent_us, int64_t now_us) const {
  return std::ranges::any_of(
      peers_, [&](const auto& entry) { return Advances(entry.second, sent_us, now_us); });
}

void LinkGauge::OnPong(NodeId peer, int64_t sent_us, int64_t now_us) {
  Peer& known = peers_[peer];
  known.echo_us = std::max(known.echo_us, sent_us);
  const int64_t usual_us = context_->liveness.UsualUs(peer);
  if (known.trip_us == 0 || usual_us < known.trip_us) known.trip_us = usual_us;
  if (now_us - sent_us - known.trip_us <= context_->timeouts.ReplicaUs() / 2) {
    known.burst_bytes /= 2;
  } else if (known.burst_bytes > 2 * kLeastWindowBytes) {
    known.congested_until_us = now_us + kCongestedUs;
  }
}

void LinkGauge::OnPeerLost(NodeId peer, int64_t now_us) {
  Peer& known = peers_[peer];
  known = {
      .trip_us = known.trip_us, .echo_us = now_us, .congested_until_us = known.congested_until_us};
}

void LinkGauge::Expire(int64_t now_us) {
  std::erase_if(
      peers_, [this](const auto& entry) { return context_->whole().Find(entry.first) == nullptr; });
  for (auto& [node, peer] : peers_) {
    std::erase_if(peer.advancing, [now_us](const auto& entry) { return entry.second <= now_us; });
  }
}

}  // namespace cartwheel
