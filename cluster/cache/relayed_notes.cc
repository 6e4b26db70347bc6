#include "cluster/cache/relayed_notes.h"

#include <algorithm>

#include "base/coding.h"

namespace cartwheel {

// An offer stays until it is confirmed, because several requests may be under way.
void RelayedNotes::OnRequest(NodeId from, uint64_t taken, const Offer& offer) {
  Progress& peer = nodes_[from];
  const auto confirms = [&](const Offer& one) {
    if (taken >= one.number) peer.relayed_us = std::max(peer.relayed_us, one.informed_us);
    return taken >= one.number;
  };
  if (peer.unconfirmed && !confirms(*peer.unconfirmed)) return;
  peer.unconfirmed = confirms(offer) ? std::nullopt : std::optional(offer);
}

void RelayedNotes::OnResponse(NodeId from, const MissesResponse& response) {
  const int64_t asked_us = response.asked.sent_us;
  nodes_[from].direct_us = asked_us - response.informed_ago_us;
  if (response.is_relay || from == relay_) relay_ = response.is_relay ? from : 0;
  for (Reader in(response.relayed); in.ok() && !in.done();) {
    const NodeId node = in.Fixed64();
    const uint64_t ago_us = in.Varint();
    if (!in.ok() || ago_us > INT32_MAX || context_->state->Find(node) == nullptr) continue;
    int64_t& told_us = nodes_[node].told_us;
    told_us = std::max(told_us, asked_us - static_cast<int64_t>(ago_us));
  }
}

void RelayedNotes::Forget(NodeId peer) {
  nodes_.erase(peer);
  if (peer == relay_) relay_ = 0;
}

int64_t RelayedNotes::InformedUs(NodeId node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? 0 : std::max(found->second.relayed_us, found->second.told_us);
}

// In a healthy ring, the two times are less than half a lease apart.
bool RelayedNotes::Lags(NodeId peer, int64_t now_us) const {
  const auto found = nodes_.find(peer);
  if (found == nodes_.end()) return false;
  const int64_t lease_us = context_->timeouts.LeaseUs();
  const int64_t relayed_us = found->second.relayed_us;
  return relayed_us > found->second.direct_us + lease_us / 2 && relayed_us > now_us - lease_us;
}

bool RelayedNotes::IsRelay(int64_t now_us) const {
  return std::ranges::any_of(nodes_, [&](const auto& entry) { return Lags(entry.first, now_us); });
}

std::string RelayedNotes::Encode(int64_t now_us) const {
  std::string relayed;
  for (const auto& [node, progress] : nodes_) {
    if (!Lags(node, now_us)) continue;
    PutFixed64(&relayed, node);
    PutVarint(&relayed, static_cast<uint64_t>(now_us - progress.relayed_us));
  }
  return relayed;
}

}  // namespace cartwheel
