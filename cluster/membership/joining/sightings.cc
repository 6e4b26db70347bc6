#include "cluster/membership/joining/sightings.h"

#include <fmt/format.h>

#include <set>
#include <string>
#include <utility>

namespace cartwheel {

std::optional<Address> Sightings::StatedAddressOf(NodeId member) const {
  const Member* const known = ring_.state().Find(member);
  if (known == nullptr) return std::nullopt;
  return Address{known->host, known->bus_port};
}

std::optional<Address> Sightings::AddressOf(NodeId member) const {
  std::optional<Address> stated = StatedAddressOf(member);
  const auto moved = moves_.find(member);
  return moved != moves_.end() && stated == moved->second.from ? moved->second.to : stated;
}

bool Sightings::HasMoved() const {
  return StatedAddressOf(ring_.self()) != Address{options_.self.host, options_.self.bus_port};
}

void Sightings::NoteProbe(ControlStep step, NodeId from, const SeedProbe& probe) {
  if (!probe.joining) NoteRing(step, from, probe.ring);
  Address announced{std::string(probe.host), probe.bus_port};
  // Moves may wait for a lost member's address, and its successor for that of a member that has
  // moved. So the lost member moves along, to where its successor is.
  const Member* const holder = ring_.state().FindByBus(announced);
  const bool succeeds = !ring_.HasMember(from) && holder != nullptr &&
                        moves_.contains(holder->id) && ring_.HasMember(probe.replaces) &&
                        ring_.IsDown(probe.replaces);
  const NodeId member = succeeds ? probe.replaces : from;
  const std::optional<Address> stated = StatedAddressOf(member);
  if (!stated || !(succeeds || ring_.IsOurs(probe.ring))) return;
  if (!IsName(announced.host) || announced.port == 0) return;
  if (announced == *stated) {
    moves_.erase(member);
    return;
  }
  Move& move = moves_[member];
  if (move.from != *stated || move.to != announced) {
    move = {*stated, std::move(announced), step.now.mono_us};
  }
  move.last_us = step.now.mono_us;
}

// Only AWAY with FORCE can leave a member in another ring for good.
bool Sightings::IsForeign(NodeId node, uint64_t ring) const {
  return ring != 0 && !ring_.IsOurs(ring) &&
         (!ring_.HasMember(node) || ring_.state().has_several_sites());
}

void Sightings::NoteRing(ControlStep step, NodeId from, uint64_t ring) {
  const int64_t now_us = step.now.mono_us;
  if (!ring_.ready() || !IsForeign(from, ring)) {
    strangers_.erase(from);
  } else if (IsStranger(from) || strangers_.size() < kMostStrangers) {
    Stranger& stranger = strangers_[from];
    if (stranger.ring != ring) stranger = {ring, now_us};
    stranger.last_us = now_us;
    const bool stays =
        now_us > stranger.first_us + kFollowsIntervals * options_.gossip_interval_ms * 1000;
    if (!ring_.HasMember(from)) {
      stranger.counts = true;
    } else if (stays && !std::exchange(stranger.counts, true)) {
      step.Log(LogLevel::kWarning,
               fmt::format("member {} at {} stays in another ring since an AWAY with FORCE. Move "
                           "the clients to the side that you keep. There, remove the other side's "
                           "site with DYN.SITES REMOVE and FORCE, or replace its single node",
                           FormatNodeId(from), ToString(*StatedAddressOf(from))));
    }
  }
  CountRings();
}

void Sightings::CountRings() {
  std::set<uint64_t> rings;
  for (const auto& [node, stranger] : strangers_) {
    if (stranger.counts) rings.insert(stranger.ring);
  }
  foreign_rings_ = rings.size();
}

void Sightings::Tick(ControlStep step) {
  const int64_t interval_us = options_.gossip_interval_ms * 1000;
  const int64_t old_us = step.now.mono_us - kHoldsIntervals * interval_us;
  std::erase_if(strangers_, [&](const auto& entry) {
    const Stranger& stranger = entry.second;
    return stranger.last_us < old_us || !IsForeign(entry.first, stranger.ring);
  });
  CountRings();
  std::erase_if(moves_, [&](const auto& entry) {
    return entry.second.last_us < old_us || StatedAddressOf(entry.first) != entry.second.from;
  });
  // One probe may be stale. And a member that has moved alone needs no help.
  Wish wish{.kind = Wish::Kind::kMove,
            .deadline_us = step.in_ms(2 * options_.replica_timeout_ms),
            .state_hash = ring_.hash()};
  for (const auto& [member, move] : moves_) {
    const bool is_sure = move.last_us - move.first_us >= interval_us / 2 &&
                         step.now.mono_us - move.last_us <= 2 * interval_us;
    if (is_sure && wish.addresses.size() < kMostMoves) wish.addresses[member] = move.to;
  }
  if (wish.addresses.empty() || decider_.Wishes(Wish::Kind::kMove)) return;
  if (HasMoved()) wish.addresses[ring_.self()] = {options_.self.host, options_.self.bus_port};
  decider_.Submit(step, std::move(wish));
}

}  // namespace cartwheel
