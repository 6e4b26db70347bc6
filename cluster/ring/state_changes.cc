#include "cluster/ring/state_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/sort.h"
#include "cluster/ring/layout_changes.h"
#include "cluster/ring/placement_rules.h"
#include "cluster/ring/sites.h"
#include "cluster/ring/targets.h"

namespace cartwheel {
namespace {

std::unexpected<Status> RefuseChange(std::string why) {
  return Error(ErrorCode::kInvalid, std::move(why));
}

std::string Describe(const Member& member) {
  return fmt::format("{} {}:{} zone {} weight {:.3f}", FormatNodeId(member.id), member.host,
                     member.bus_port, member.zone, member.weight_thousandths / 1000.0);
}

std::string Describe(std::span<const NodeId> nodes) {
  std::string text;
  for (const NodeId node : nodes) text += (text.empty() ? "" : " ") + FormatNodeId(node);
  return text;
}

bool ById(const Member& a, const Member& b) { return a.id < b.id; }

Member* FindIn(ClusterState* state, NodeId id) {
  const Member* found = state->Find(id);
  return found == nullptr ? nullptr
                          : &state->members[static_cast<size_t>(found - state->members.data())];
}

// Gives the seat of `old` to the joiner. Returns false if `old` has no seat.
bool Reseat(Placement* placement, NodeId old, const Member& joiner) {
  const auto at = std::find_if(placement->seats.begin(), placement->seats.end(),
                               [old](const Seat& seat) { return seat.id == old; });
  if (at == placement->seats.end()) return false;
  std::vector<NodeId> owners;
  for (uint32_t p = 0; p < placement->owners.size(); ++p) {
    owners.push_back(placement->OwnerOf(p) == old ? joiner.id : placement->OwnerOf(p));
  }
  *at = {joiner.id, joiner.zone, joiner.weight_thousandths};
  Sort(&placement->seats, [](const Seat& a, const Seat& b) { return a.id < b.id; });
  for (uint32_t p = 0; p < owners.size(); ++p) {
    const auto seat = std::lower_bound(placement->seats.begin(), placement->seats.end(), owners[p],
                                       [](const Seat& s, NodeId wanted) { return s.id < wanted; });
    placement->owners[p] = static_cast<uint32_t>(seat - placement->seats.begin());
  }
  return true;
}

void Erase(ClusterState* state, NodeId id) {
  std::erase_if(state->members, [id](const Member& member) { return member.id == id; });
  std::erase(state->removed, id);
  state->removed.push_back(id);
  if (state->removed.size() > kMaxRemoved) state->removed.erase(state->removed.begin());
}

// Each site must keep a member that stays. With `may_end`, all its members may go instead.
Result<void> LeavesSitesWhole(const ClusterState& state, std::span<const NodeId> gone,
                              bool may_end) {
  const auto goes = [gone](NodeId node) { return Contains(gone, node); };
  for (const Site& site : state.sites) {
    if (AnyStays(ViewOfSite(state, site), gone)) continue;
    if (!may_end || !std::ranges::all_of(MembersOfSite(state, site.number), goes)) {
      return RefuseChange(
          fmt::format("nobody would be left in site {}: use DYN.SITES REMOVE", site.name));
    }
    if (Result<void> may = IsNoHomeSite(state, site); !may) return may;
  }
  if (!std::ranges::all_of(VotersOf(state), goes)) return {};
  return RefuseChange("only sites without a vote would be left");
}

// Checks that these nodes are members, and that at least one other member stays.
Result<void> MayGo(const ClusterState& state, std::span<const NodeId> gone,
                   bool may_end_site = false) {
  for (const NodeId id : gone) {
    if (state.Find(id) == nullptr) {
      return RefuseChange(fmt::format("node {} is not a member", FormatNodeId(id)));
    }
  }
  if (!AnyStays(state, gone)) return RefuseChange("nobody would be left in the ring");
  return LeavesSitesWhole(state, gone, may_end_site);
}

void Insert(ClusterState* state, Member member) {
  member.status = MemberStatus::kJoining;
  state->members.insert(
      std::lower_bound(state->members.begin(), state->members.end(), member, ById), member);
}

// Removes the nodes that `other` has removed. If `removed` is full, non-members are not added: they
// would push other entries out.
void AddRemovals(const ClusterState& other, ClusterState* state) {
  for (const NodeId gone : other.removed) {
    const bool is_member = state->Find(gone) != nullptr;
    const bool may_go = is_member ? MayGo(*state, {&gone, 1}, true).has_value()
                                  : state->removed.size() < kMaxRemoved;
    if (may_go && !state->WasRemoved(gone)) Erase(state, gone);
  }
}

void AddMembers(const ClusterState& other, ClusterState* state) {
  for (const Member& member : other.members) {
    Member* const known = FindIn(state, member.id);
    if (known == nullptr) {
      const bool has_site = SiteNameOf(*state, member) == SiteNameOf(other, member) &&
                            (member.site == 0 && state->sites.empty()) ==
                                (SiteNumbered(*state, member.site) == nullptr);
      if (has_site && MayJoin(*state, member)) Insert(state, member);
    } else if (member.status == MemberStatus::kLeaving && MayGo(*state, {&member.id, 1})) {
      known->status = MemberStatus::kLeaving;
    }
  }
}

// Two placements never have the same number, and a node's number never goes back.
void NumberAbove(const ClusterState& other, ClusterState* state) {
  const bool is_same = PlaceAlike(*state, other);
  state->placement_version =
      std::max(state->placement_version, other.placement_version + (is_same ? 0 : 1));
}

// Members that did not share this state may have taken writes that no import has heard of.
void ForgetWhoWrote(ClusterState* state) {
  for (Import& import : state->imports) {
    for (auto& [db, imported] : import.databases) imported.is_written = true;
  }
}

}  // namespace

ClusterState NextState(const ClusterState& state, const Author& author, std::string what) {
  ClusterState next = state;
  next.epoch = state.epoch + 1;
  next.layouts.closed.reset();
  next.history.insert(next.history.begin(),
                      Change{next.epoch, author.wall_ms, author.proposer, std::move(what)});
  if (next.history.size() > kHistoryLength) next.history.resize(kHistoryLength);
  return next;
}

std::vector<Seat> SeatsOf(const ClusterState& state) {
  std::vector<Seat> seats;
  for (const Member& member : state.members) {
    if (member.status == MemberStatus::kLeaving) continue;
    seats.push_back({member.id, member.zone, member.weight_thousandths});
  }
  return seats;
}

bool AnyStays(const ClusterState& state, std::span<const NodeId> gone) {
  return std::ranges::any_of(state.members, [gone](const Member& member) {
    return member.status != MemberStatus::kLeaving && !Contains(gone, member.id);
  });
}

bool OutlivedForce(const ClusterState& state, NodeId member) {
  const std::string id = FormatNodeId(member);
  for (const Change& change : state.history) {
    const std::string_view what = change.what;
    if (what.starts_with("REMOVE ") && what.ends_with(" FORCE")) return true;
    const bool admits = what.starts_with("JOIN ") || what.starts_with("REPLACE ");
    if (admits && what.find(id) != std::string_view::npos) return false;
  }
  return state.parent_ring_id != 0;
}

ClusterState NewRing(uint64_t ring_id, const ClusterSettings& settings, const Member& founder,
                     int64_t wall_ms) {
  CHECK(ring_id != 0);
  ClusterState state;
  state.ring_id = ring_id;
  state.level = kHighestLevel;
  state.settings = settings;
  state.lowest_w = settings.w;
  state.members = {founder};
  state.serving = WantedPlacement(state);
  state.placement_version = 1;
  return NextState(state, {founder.id, wall_ms}, "NEW " + Describe(founder));
}

Result<void> MayJoin(const ClusterState& state, const Member& joiner, NodeId replaced) {
  if (state.Find(joiner.id) != nullptr) {
    return RefuseChange(fmt::format("node {} is a member already", FormatNodeId(joiner.id)));
  }
  if (state.WasRemoved(joiner.id)) {
    return RefuseChange(
        fmt::format("node {} left the ring or was removed from it: give it an empty "
                    "directory",
                    FormatNodeId(joiner.id)));
  }
  if (replaced != 0 && state.WasRemoved(replaced)) {
    return RefuseChange(
        fmt::format("node {} left the ring or was removed from it: join without taking its place",
                    FormatNodeId(replaced)));
  }
  if (replaced != 0 && state.Find(replaced) == nullptr) {
    return RefuseChange(fmt::format("node {} is not a member", FormatNodeId(replaced)));
  }
  const Member* other = state.FindByBus({joiner.host, joiner.bus_port});
  if (other != nullptr && other->id != replaced) {
    return RefuseChange(
        fmt::format("{}:{} is the address of member {}: to take its place use DYN.REPLACE",
                    joiner.host, joiner.bus_port, FormatNodeId(other->id)));
  }
  const size_t room = std::min<size_t>(kMaxMembers, state.settings.partitions);
  if (replaced == 0 && state.members.size() >= room) {
    return Error(ErrorCode::kFull,
                 fmt::format("the ring of {} partitions holds no more than {} members",
                             state.settings.partitions, room));
  }
  return {};
}

Result<void> MayRun(const ClusterState& state, const Release& release) {
  if (release.highest_level >= state.level) return {};
  return RefuseChange(
      fmt::format("the ring is at level {}, and Cartwheel {} supports levels up to {}: upgrade the "
                  "joining node",
                  state.level, VersionText(release), release.highest_level));
}

Result<ClusterState> WithMember(const ClusterState& state, const Member& joiner, NodeId replaced,
                                const Author& author) {
  if (Result<void> may = MayJoin(state, joiner, replaced); !may) {
    return std::unexpected(may.error());
  }
  ClusterState next = NextState(
      state, author,
      replaced == 0 ? "JOIN " + Describe(joiner)
                    : fmt::format("REPLACE {} by {}", FormatNodeId(replaced), Describe(joiner)));
  bool reseated = false;
  if (replaced != 0) {
    Erase(&next, replaced);
    // The joiner takes the seat in the target. The serving placement still names the old node.
    if (next.phase == MotionPhase::kSettled) next.target = next.serving;
    if (next.phase != MotionPhase::kSwitch) {
      next.phase = MotionPhase::kFetch;
      reseated = Reseat(&next.target, replaced, joiner);
    }
  }
  Insert(&next, joiner);
  // The joiner gets exactly the old partitions. Its weight and tokens count from the next change.
  if (reseated) {
    next.placement_version += 1;
  } else {
    Replan(&next);
  }
  return next;
}

Result<ClusterState> WithUpdatedMember(const ClusterState& state, const Member& member,
                                       const Author& author) {
  const Member* known = state.Find(member.id);
  if (known == nullptr) {
    return RefuseChange(fmt::format("node {} is not a member", FormatNodeId(member.id)));
  }
  const Member* other = state.FindByBus({member.host, member.bus_port});
  if (other != nullptr && other->id != member.id) {
    return RefuseChange(fmt::format("{}:{} is the address of member {}", member.host,
                                    member.bus_port, FormatNodeId(other->id)));
  }
  Member changed = member;
  changed.status = known->status;
  changed.site = known->site;
  changed.weight_thousandths = GrantedWeight(state, member);
  ClusterState next = NextState(state, author, "UPDATE " + Describe(changed));
  *FindIn(&next, member.id) = changed;
  if (changed.zone != known->zone || changed.weight_thousandths != known->weight_thousandths)
    Replan(&next);
  return next;
}

Result<ClusterState> WithAddresses(const ClusterState& state, std::map<NodeId, Address> addresses,
                                   const Author& author) {
  // A member that is left out keeps its old address, which may block the next one.
  for (size_t left_out = 1; left_out > 0;) {
    std::map<Address, int> holders;
    for (const Member& member : state.members) {
      const auto moved = addresses.find(member.id);
      ++holders[moved != addresses.end() ? moved->second : Address{member.host, member.bus_port}];
    }
    left_out = std::erase_if(addresses, [&](const auto& entry) {
      return state.Find(entry.first) == nullptr || holders[entry.second] > 1;
    });
  }
  if (addresses.empty()) return RefuseChange("other members have these addresses");
  std::string what = "ADDRESSES";
  for (const auto& [id, address] : addresses) {
    what += fmt::format(" {} {}", FormatNodeId(id), ToString(address));
  }
  ClusterState next = NextState(state, author, std::move(what));
  for (const auto& [id, address] : addresses) {
    Member* const member = FindIn(&next, id);
    member->host = address.host;
    member->bus_port = address.port;
  }
  return next;
}

Result<ClusterState> WithLeaving(const ClusterState& state, NodeId leaver, const Author& author) {
  const NodeId gone[] = {leaver};
  if (Result<void> may = MayGo(state, gone); !may) return std::unexpected(may.error());
  ClusterState next = NextState(state, author, "LEAVE " + FormatNodeId(leaver));
  FindIn(&next, leaver)->status = MemberStatus::kLeaving;
  Replan(&next);
  return next;
}

Result<ClusterState> WithDeparted(const ClusterState& state, NodeId leaver, const Author& author) {
  const Member* member = state.Find(leaver);
  const Site* const site = SiteOfMember(state, leaver);
  const bool moves = (site != nullptr ? site->phase : state.phase) != MotionPhase::kSettled;
  if (member == nullptr || member->status != MemberStatus::kLeaving || moves) {
    return RefuseChange(fmt::format("node {} is not about to leave", FormatNodeId(leaver)));
  }
  ClusterState next = NextState(state, author, "LEFT " + FormatNodeId(leaver));
  Erase(&next, leaver);
  Replan(&next);
  return next;
}

Result<ClusterState> WithRemoved(const ClusterState& state, std::span<const NodeId> gone,
                                 const Author& author) {
  if (Result<void> may = MayGo(state, gone, true); !may) return std::unexpected(may.error());
  ClusterState next = NextState(state, author, "REMOVE " + Describe(gone));
  for (const NodeId id : gone) Erase(&next, id);
  Replan(&next);
  return next;
}

Result<ClusterState> WithForced(const ClusterState& state, std::span<const NodeId> gone,
                                uint64_t ring_id, const Author& author) {
  ClusterState kept = state;
  if (!AnyStays(state, gone)) {
    for (Member& member : kept.members) member.status = MemberStatus::kNormal;
  }
  if (std::ranges::all_of(VotersOf(state), [gone](NodeId node) { return Contains(gone, node); })) {
    for (Site& site : kept.sites) site.status = SiteStatus::kNormal;
  }
  Result<ClusterState> next = WithRemoved(kept, gone, author);
  if (!next) return next;
  return AsForcedRing(*std::move(next), ring_id);
}

ClusterState AsForcedRing(ClusterState state, uint64_t ring_id) {
  state.history.front().what += " FORCE";
  state.parent_ring_id = std::exchange(state.ring_id, ring_id);
  state.away_epoch = 0;
  ForgetWhoWrote(&state);
  return state;
}

Result<ClusterState> WithSettings(const ClusterState& state, const QuorumSettings& wanted,
                                  const Author& author) {
  ClusterSettings settings = state.settings;
  if (wanted.n != 0) settings.n = wanted.n;
  if (wanted.r != 0) settings.r = wanted.r;
  if (wanted.w != 0) settings.w = wanted.w;
  if (settings.n > kMaxReplicas) return RefuseChange(fmt::format("N is at most {}", kMaxReplicas));
  if (settings.r > settings.n || settings.w > settings.n) {
    return RefuseChange(fmt::format("R {} and W {} must not be more than N {}", settings.r,
                                    settings.w, settings.n));
  }
  std::string what = fmt::format("SETTINGS N {} R {} W {}", settings.n, settings.r, settings.w);
  if (wanted.placement) {
    const Result<void> may = MayTakePlacement(state, *wanted.placement);
    if (!may) return std::unexpected(may.error());
    settings.placement = *wanted.placement;
    what += fmt::format(" PLACEMENT {}", PlacementName(settings.placement));
  }
  const uint8_t lease_ms = wanted.read_lease_ms.value_or(0);
  if (wanted.read_lease_ms)
    what += lease_ms == 0 ? " READ-LEASE OFF" : fmt::format(" READ-LEASE {}", lease_ms);
  ClusterState next = NextState(state, author, std::move(what));
  if (lease_ms != 0 || (wanted.read_lease_ms && state.HasHadReadLeases()))
    next.read_lease_ms = lease_ms;
  const bool moves =
      settings.n != state.settings.n || settings.placement != state.settings.placement;
  next.settings = settings;
  next.lowest_w = std::min(next.lowest_w, settings.w);
  if (moves) Replan(&next);
  return next;
}

ClusterState WithFlush(const ClusterState& state, uint32_t db, uint64_t flushed_before,
                       const Author& author) {
  ClusterState next =
      NextState(state, author, db == kAllDbs ? "FLUSHALL" : fmt::format("FLUSHDB {}", db));
  uint64_t& time = next.flushed_before[db];
  time = std::max(time, flushed_before);
  for (Import& import : next.imports) {
    for (auto& [used, imported] : import.databases) {
      imported.is_flushed = imported.is_flushed || db == kAllDbs || db == used;
    }
  }
  return next;
}

ClusterState WithLevel(const ClusterState& state, uint32_t level, const Author& author) {
  CHECK(level >= state.level);
  ClusterState next = NextState(
      state, author, fmt::format("LEVEL {}{}", level, level == state.level ? " stays" : ""));
  next.level = level;
  return next;
}

Result<ClusterState> WithKey(const ClusterState& state, const ContextKey& key,
                             const Author& author) {
  if (!state.key_is_provisional) return RefuseChange("the ring has its key");
  ClusterState next = NextState(state, author, "KEY for contexts");
  next.context_key = key;
  next.key_is_provisional = false;
  return next;
}

Result<ClusterState> WithNextPhase(const ClusterState& state, uint64_t placement_version,
                                   const Author& author) {
  if (!state.in_motion() || state.placement_version != placement_version) {
    return RefuseChange("the ring has moved on");
  }
  const bool fetched = state.phase == MotionPhase::kFetch;
  ClusterState next = NextState(state, author, fetched ? "MOVE: all is fetched" : "MOVE: done");
  next.placement_version += 1;
  if (fetched) {
    next.phase = MotionPhase::kSwitch;
    return next;
  }
  Settle(&next, std::move(next.target));
  // Plan the changes that came during the switch. Without any, a replacement keeps its partitions.
  if (!IsPlanned(next)) Replan(&next);
  return next;
}

// All nodes that join the same two states must get the same one. So its change has no author.
ClusterState WithBranch(const ClusterState& state, const ClusterState& other) {
  ClusterState joined = state;
  // One change may allow another: it frees an address, or adds a member that stays.
  for (std::optional<ClusterState> before; before != joined;) {
    before = joined;
    AddRemovals(other, &joined);
    AddMembers(other, &joined);
  }
  for (const auto& [db, time] : other.flushed_before) {
    uint64_t& known = joined.flushed_before[db];
    known = std::max(known, time);
  }
  AddLayouts(other, &joined);
  joined.lowest_w = std::min(joined.lowest_w, other.lowest_w);
  joined.backup_ms = std::max(joined.backup_ms, other.backup_ms);
  joined.level = std::max(joined.level, other.level);
  if (joined.key_is_provisional && !other.key_is_provisional) {
    joined.context_key = other.context_key;
    joined.key_is_provisional = false;
  }
  if (SeatsOf(joined) != SeatsOf(state)) Replan(&joined);
  NumberAbove(other, &joined);
  if (joined == state && state.epoch > other.epoch) return joined;
  ForgetWhoWrote(&joined);
  return NextState(joined, {0, state.history.front().wall_ms},
                   fmt::format("JOIN STATES of epochs {} and {}", state.epoch, other.epoch));
}

}  // namespace cartwheel
