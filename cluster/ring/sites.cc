#include "cluster/ring/sites.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/sort.h"

namespace cartwheel {

const Site* SiteNumbered(const ClusterState& state, uint8_t number) {
  const auto found = std::ranges::find(state.sites, number, &Site::number);
  return found != state.sites.end() ? &*found : nullptr;
}

const Site* SiteNamed(const ClusterState& state, std::string_view name) {
  const auto found = std::ranges::find(state.sites, name, &Site::name);
  return found != state.sites.end() ? &*found : nullptr;
}

const Site* SiteOfMember(const ClusterState& state, NodeId member) {
  const Member* const found = state.Find(member);
  return found != nullptr ? SiteNumbered(state, found->site) : nullptr;
}

std::string_view SiteNameOf(const ClusterState& state, const Member& member) {
  const Site* const site = SiteNumbered(state, member.site);
  return site != nullptr ? site->name : kDefaultSite;
}

std::vector<NodeId> MembersOfSite(const ClusterState& state, uint8_t number) {
  std::vector<NodeId> members;
  for (const Member& member : state.members) {
    if (member.site == number) members.push_back(member.id);
  }
  return members;
}

std::vector<NodeId> VotersOf(const ClusterState& state) {
  std::vector<NodeId> voters;
  for (const Member& member : state.members) {
    const Site* const site = SiteNumbered(state, member.site);
    if (site == nullptr || site->votes()) voters.push_back(member.id);
  }
  return voters;
}

uint8_t CopiesOf(const ClusterState& state, const Site& site) {
  return std::min(state.settings.n, site.most_copies);
}

bool IsSmallSite(const ClusterState& state, const Site& site) {
  return site.most_copies < state.settings.n;
}

bool TakesWrites(const ClusterState& state, const Site& site) {
  return site.status != SiteStatus::kJoining || site.serving.seats.size() >= CopiesOf(state, site);
}

uint8_t VotingSiteOf(const ClusterState& state, uint32_t db) {
  const auto home = state.home_sites.find(db);
  if (home != state.home_sites.end()) return home->second.voting_site;
  return state.sites.empty() ? 0 : state.sites.front().number;
}

bool IsDraining(const ClusterState& state, uint32_t db) {
  const HomeSite& home = state.home_sites.at(db);
  return home.is_closed &&
         (state.IsStrict(db) || SiteNumbered(state, home.voting_site)->status != SiteStatus::kAway);
}

Result<void> IsNoHomeSite(const ClusterState& state, const Site& site) {
  for (const auto& [db, home] : state.home_sites) {
    if (home.site != site.number && home.voting_site != site.number) continue;
    return Error(
        ErrorCode::kInvalid,
        fmt::format("site {} is the home of database {}: first move that with DYN.SITES HOME",
                    site.name, db));
  }
  return {};
}

void EndEmptySites(ClusterState* state) {
  std::erase_if(state->sites,
                [state](const Site& site) { return MembersOfSite(*state, site.number).empty(); });
  if (std::ranges::count(state->sites, SiteStatus::kNormal, &Site::status) > 0) return;
  for (Site& site : state->sites) {
    if (site.status == SiteStatus::kLeaving) site.status = SiteStatus::kNormal;
  }
}

bool PlaceAlike(const ClusterState& a, const ClusterState& b) {
  const auto are_alike = [](const auto& one, const auto& other) {
    return one.serving == other.serving && one.target == other.target && one.phase == other.phase;
  };
  return are_alike(a, b) && std::ranges::equal(a.sites, b.sites, are_alike);
}

ClusterState ViewOfSite(const ClusterState& state, const Site& site) {
  ClusterState view = state;
  view.sites.clear();
  std::erase_if(view.members, [&site](const Member& member) { return member.site != site.number; });
  view.serving = site.serving;
  view.target = site.target;
  view.phase = site.phase;
  view.most_copies = site.most_copies;
  return view;
}

ClusterState WithView(const ClusterState& state, uint8_t number, ClusterState view) {
  view.sites = state.sites;
  Site& site = *std::ranges::find(view.sites, number, &Site::number);
  site.serving = std::exchange(view.serving, {});
  site.target = std::exchange(view.target, {});
  site.phase = std::exchange(view.phase, MotionPhase::kSettled);
  site.most_copies = std::exchange(view.most_copies, kMaxReplicas);
  for (Member& member : view.members) member.site = number;
  for (const Member& member : state.members) {
    if (member.site != number) view.members.push_back(member);
  }
  Sort(&view.members, {}, &Member::id);
  return view;
}

ClusterState WithNamedSites(ClusterState state) {
  if (!state.sites.empty()) return state;
  state.sites.push_back({.name = std::string(kDefaultSite),
                         .serving = std::exchange(state.serving, {}),
                         .target = std::exchange(state.target, {}),
                         .phase = std::exchange(state.phase, MotionPhase::kSettled)});
  return state;
}

}  // namespace cartwheel
