#include "cluster/leases/key_uses.h"

#include <absl/container/inlined_vector.h>

#include <utility>

namespace cartwheel {

void KeyUses::Add(const NodeStep& step, const Position& position) {
  char bytes[kPositionBytes];
  EncodePosition(position, bytes);
  for (const NodeId node : context_->ring->Replicas(position.slot)) {
    if (node == context_->self() || !context_->liveness.IsAlive(node)) continue;
    std::string& positions = unsent_[node].append(bytes, sizeof(bytes));
    if (positions.size() < kMostKeys * kPositionBytes) continue;
    step.Request(node, UsesNotice{context_->epoch(), positions});
    positions.clear();
  }
}

void KeyUses::Tick(const NodeStep& step) {
  for (const auto& [node, positions] : std::exchange(unsent_, {})) {
    if (!positions.empty()) step.Request(node, UsesNotice{context_->epoch(), positions});
  }
}

void KeyUses::OnNotice(const UsesNotice& notice) {
  absl::InlinedVector<Position, kMostKeys> places;
  for (size_t at = 0; at < notice.positions.size(); at += kPositionBytes) {
    places.push_back(DecodePosition(&notice.positions[at]));
    if (places.back().slot >= kSlotCount || places.size() > kMostKeys) {
      ++context_->counters.messages_bad;
      return;
    }
  }
  context_->replica.LookAhead(places);
  for (const Position& place : places) context_->replica.Touch({.position = place, .bytes = {}});
}

}  // namespace cartwheel
