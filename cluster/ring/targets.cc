#include "cluster/ring/targets.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/ring/ring.h"
#include "cluster/ring/sites.h"
#include "cluster/ring/state_changes.h"

namespace cartwheel {
namespace {

const Placement& LastPlacement(const ClusterState& state) {
  return state.in_motion() ? state.target : state.serving;
}

void ReplanOneSite(ClusterState* state) {
  if (state->phase == MotionPhase::kSwitch) return;  // afterwards
  Placement wanted = WantedPlacement(*state);
  if (HaveSameReplicas(*state, state->serving, wanted)) return Settle(state, std::move(wanted));
  state->target = std::move(wanted);
  state->phase = MotionPhase::kFetch;
}

}  // namespace

Placement WantedPlacement(const ClusterState& state) {
  CHECK(state.sites.empty() && state.copies() > 0);
  const ClusterSettings& settings = state.settings;
  const PlacementRule rule{settings.placement, settings.partitions, settings.tokens,
                           state.copies()};
  Placement wanted = Place(rule, SeatsOf(state), LastPlacement(state), state.serving);
  wanted.n = state.copies();
  return wanted;
}

bool IsPlanned(const ClusterState& state) {
  const Placement& last = LastPlacement(state);
  return last.seats == SeatsOf(state) && last.n == state.copies() &&
         last.has_arcs == (state.settings.placement == PlacementStrategy::kArcs);
}

void Settle(ClusterState* state, Placement placement) {
  state->serving = std::move(placement);
  state->target = {};
  state->phase = MotionPhase::kSettled;
  for (Member& member : state->members) {
    if (member.status == MemberStatus::kJoining &&
        std::ranges::binary_search(state->serving.seats, member.id, {}, &Seat::id)) {
      member.status = MemberStatus::kNormal;
    }
  }
}

void Replan(ClusterState* state) {
  state->placement_version += 1;
  if (state->sites.empty()) return ReplanOneSite(state);
  EndEmptySites(state);
  for (size_t i = 0; i < state->sites.size(); ++i) {
    ClusterState view = ViewOfSite(*state, state->sites[i]);
    if (IsPlanned(view)) continue;
    ReplanOneSite(&view);
    *state = WithView(*state, state->sites[i].number, std::move(view));
  }
}

}  // namespace cartwheel
