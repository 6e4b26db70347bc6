#include "cluster/membership/state_judge.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "cluster/ring/state_changes.h"
#include "cluster/ring/state_rules.h"

namespace cartwheel {
namespace {

// Clocks may be wrong by hours. A flush may lie this far ahead, plus max-clock-skew.
constexpr int64_t kMostFlushAheadMs = 86'400'000;

}  // namespace

std::optional<ClusterState> StateJudge::Believe(ControlStep step, NodeId from, uint64_t nonce,
                                                std::string_view encoded) {
  const ClusterState& ours = ring_.state();
  Result<ClusterState> state = Read(encoded);
  if (state && !IsForUs(step, *state)) return std::nullopt;
  if (const Result<void> may = MayFollow(step, state); !may) {
    if (!state || !CheckBranches(ours, *state, LatestFlushMs(step))) {
      Refuse(step, from, may.error());
      return std::nullopt;
    }
    other_rings_->Log(
        step,
        fmt::format("node {} knows other changes of the ring, up to epoch {}: a member has lied, "
                    "or was started with an old directory; this node joins both states",
                    FormatNodeId(from), state->epoch));
    state = WithBranch(*state, ours);
  }
  const bool is_member = state->Find(ring_.self()) != nullptr;
  if (!is_member && !IsToldByMember(step, from, nonce)) return std::nullopt;
  if (ring_.IsForcedFromOurs(state->parent_ring_id, state->epoch)) {
    step.Log(LogLevel::kWarning,
             fmt::format("ring {:016x} was made by force of ring {:016x}, and this node is {}",
                         state->ring_id, ours.ring_id, is_member ? "of it" : "given up"));
  }
  return *std::move(state);
}

bool StateJudge::MayDecide(ControlStep step, NodeId from, std::string_view value) {
  const ClusterState& ours = ring_.state();
  const Result<ClusterState> state = Read(value);
  const bool is_next = state && state->ring_id == ours.ring_id && state->epoch == ours.epoch + 1;
  const Result<void> may =
      state && !is_next ? Error(ErrorCode::kInvalid, "not the next") : MayFollow(step, state);
  if (!may) Refuse(step, from, may.error());
  return may.has_value();
}

Result<ClusterState> StateJudge::Read(std::string_view encoded) const {
  const uint32_t level = LevelOfState(encoded);
  if (level <= options_.release.highest_level) return DecodeState(encoded);
  return Error(ErrorCode::kInvalid,
               fmt::format("it is at level {}, and this node supports levels up to {}", level,
                           options_.release.highest_level));
}

// If a member has lied, one epoch may have two states. The higher hash then counts as later, so
// that exactly one of two nodes joins them. Provisional keys may differ without a lie.
bool StateJudge::IsLater(ClusterState state) const {
  const ClusterState& ours = ring_.state();
  if (state.key_is_provisional && ours.key_is_provisional) state.context_key = ours.context_key;
  if (state.epoch != ours.epoch || state == ours) return state.epoch > ours.epoch;
  std::string encoded;
  EncodeState(state, &encoded);
  return Hash64(encoded) > ring_.hash();
}

// A ring that AWAY has forced knows nothing of the changes that this side has made since.
bool StateJudge::StaysApartFrom(ControlStep step, const ClusterState& state) {
  const ClusterState& ours = ring_.state();
  if (state.away_epoch == 0 || !ring_.ready()) return false;
  const bool is_child = state.parent_ring_id == ours.ring_id;
  if (!is_child && state.parent_ring_id != ours.parent_ring_id) return false;
  if (is_child ? ours.epoch < state.away_epoch : ours.epoch == ours.away_epoch) return false;
  other_rings_->Log(
      step, fmt::format("another site has made ring {:016x} by AWAY with FORCE, and this site has "
                        "changed ring {:016x} meanwhile, so they stay two rings. Writes still pass "
                        "between them. Move the clients to the site that you keep. There, remove "
                        "the other with DYN.SITES REMOVE and FORCE, and let it join anew",
                        state.ring_id, ours.ring_id));
  return true;
}

// Whether the state is later than ours, or comes from another ring that this node may follow.
bool StateJudge::IsForUs(ControlStep step, const ClusterState& state) {
  if (ring_.IsOurs(state.ring_id)) return IsLater(state);
  const ClusterState& ours = ring_.state();
  const bool is_member = state.Find(ring_.self()) != nullptr;
  if (!is_member && !state.WasRemoved(ring_.self())) return false;
  if (is_member && StaysApartFrom(step, state)) return false;
  if (is_member && ring_.IsNewerSibling(state.ring_id, state.parent_ring_id, state.epoch)) {
    return true;
  }
  if (ring_.IsForcedFromOurs(state.parent_ring_id, state.epoch) || DescendsFrom(ours, state) ||
      RemovesFromSites(ours, state, ring_.self())) {
    // If our majority has removed one of its members, the two rings must stay apart.
    return std::none_of(state.members.begin(), state.members.end(),
                        [&](const Member& member) { return ours.WasRemoved(member.id); });
  }
  if (!is_member) return false;
  if (!ring_.ready() || ring_.IsEmptyRingOfOne()) return true;
  other_rings_->Log(
      step, fmt::format("ring {:016x} has this node as a member, which is in ring {:016x}: rings "
                        "are never mixed",
                        state.ring_id, ours.ring_id));
  return false;
}

// A node that joins may have a clock that was never set, and does not know the ring's yet.
int64_t StateJudge::LatestFlushMs(ControlStep step) const {
  return ring_.ready() ? step.now.wall_ms + options_.max_clock_skew_ms + kMostFlushAheadMs
                       : INT64_MAX;
}

Result<void> StateJudge::MayFollow(ControlStep step, const Result<ClusterState>& state) const {
  if (!state) return std::unexpected(state.error());
  return CheckFollows(ring_.state(), *state, LatestFlushMs(step));
}

// A state that the rules refuse is not spread further.
void StateJudge::Refuse(ControlStep step, NodeId from, const Status& why) {
  refused_states_ += 1;
  refused_warning_.Log(
      step,
      fmt::format("node {} sent a cluster state that breaks the rules ({}): it is not believed",
                  FormatNodeId(from), why.message),
      from);
}

// A removal ends this node. So it asks a member again, at a known address, and believes only that
// answer.
bool StateJudge::IsToldByMember(ControlStep step, NodeId from, uint64_t nonce) {
  if (removal_nonce_ != 0 && nonce == removal_nonce_) return true;
  while (removal_nonce_ == 0) removal_nonce_ = random_->Next();
  const std::vector<Member>& members = ring_.state().members;
  const bool is_known = from != ring_.self() && ring_.HasMember(from);
  const NodeId whom = is_known ? from : members[random_->Below(members.size())].id;
  if (whom == ring_.self() || !confirmations_.Allow(step, whom)) return false;
  step.Say(whom, false, StateAsk{false, removal_nonce_});
  return false;
}

}  // namespace cartwheel
