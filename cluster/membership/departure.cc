#include "cluster/membership/departure.h"

#include <fmt/format.h>

namespace cartwheel {

// The remaining members need a live majority without this node. Otherwise the dead ones must be
// removed first, which may need this node's vote.
std::vector<NodeId> Departure::Missed() const {
  std::vector<NodeId> missed = VotersOf(ring_.state());
  std::erase(missed, ring_.self());
  const size_t rest = missed.size();
  std::erase_if(missed, [this](NodeId member) { return !ring_.IsDown(member); });
  if (rest - missed.size() > rest / 2) missed.clear();
  return missed;
}

bool Departure::MayBegin(ControlStep step) {
  const std::vector<NodeId> missed = Missed();
  if (missed.empty()) return true;
  missed_warning_.Log(step,
                      fmt::format("all is handed over; this node goes once a majority of the rest "
                                  "lives: node {} is down, DYN.REMOVE may take it out",
                                  FormatNodeId(missed.front())));
  return false;
}

void Departure::Begin(ControlStep step) {
  unaware_ = VotersOf(ring_.state());
  next_us_ = step.now.mono_us;
  Tick(step);
}

void Departure::Tick(ControlStep step) {
  if (step.now.mono_us < NextDeadline()) return;
  next_us_ = step.in_ms(options_.gossip_interval_ms);
  // Tell all members: the informed ones may have moved to another ring meanwhile.
  for (const NodeId member : ring_.state().MemberIds())
    gossip_.PushState(step, member, false, true);
}

void Departure::Receive(ControlStep step, NodeId from, const ControlMessage& message) {
  if (const auto* digest = std::get_if<Digest>(&message)) {
    Count(step, from, *digest);
  } else if (const auto* ask = std::get_if<StateAsk>(&message)) {
    gossip_.PushState(step, from, true, true, ask->nonce);
  } else if (std::holds_alternative<SeedProbe>(message)) {
    // The member may have moved. Its own connection is then the only way to it.
    gossip_.PushState(step, from, true, true);
  }
}

// The digest may show that its sender knows of the departure.
void Departure::Count(ControlStep step, NodeId from, const Digest& digest) {
  const ClusterState& state = ring_.state();
  const bool went_on = digest.epoch > state.epoch;  // by a majority, or by force
  if (digest.ring != state.ring_id && !(digest.parent == state.ring_id && went_on)) return;
  if (digest.epoch < state.epoch) return;
  std::erase(unaware_, from);
  if (went_on) unaware_.clear();
  const size_t voters = VotersOf(state).size();
  if (!unaware_.empty() && voters - unaware_.size() <= voters / 2) return;
  unaware_.clear();
  dirty_ = true;
  step.effects->departed = true;
}

}  // namespace cartwheel
