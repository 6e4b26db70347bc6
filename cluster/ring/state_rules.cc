#include "cluster/ring/state_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/sort.h"
#include "cluster/api/hybrid_clock.h"
#include "cluster/ring/placement_rules.h"
#include "cluster/ring/sites.h"
#include "cluster/ring/state_changes.h"
#include "cluster/ring/targets.h"

namespace cartwheel {
namespace {

constexpr uint64_t kLastEpoch = uint64_t{1} << 62;
constexpr uint64_t kLastHybridTime = uint64_t{1} << 62;
constexpr size_t kMostChangeBytes = 64 << 10;  // a removal of all members fits
// More than a ring can decide in years.
constexpr uint64_t kMostChangesMissed = uint64_t{1} << 32;

std::unexpected<Status> Wrong(std::string what) {
  return Error(ErrorCode::kInvalid, std::move(what));
}

// Sorts the nodes for Has.
std::vector<NodeId> Sorted(std::vector<NodeId> nodes) {
  Sort(&nodes);
  return nodes;
}

bool Has(const std::vector<NodeId>& sorted, NodeId node) {
  return std::binary_search(sorted.begin(), sorted.end(), node);
}

Result<void> CheckMembers(const ClusterState& state) {
  if (state.members.size() > state.settings.partitions) {
    return Wrong("it has more members than partitions");
  }
  std::vector<Address> addresses;
  for (const Member& member : state.members) {
    addresses.push_back({member.host, member.bus_port});
  }
  Sort(&addresses);
  if (std::adjacent_find(addresses.begin(), addresses.end()) != addresses.end()) {
    return Wrong("two members have one address");
  }
  if (SeatsOf(state).empty()) return Wrong("all members leave");
  return {};
}

Result<void> CheckRemoved(const ClusterState& state, const std::vector<NodeId>& removed) {
  if (std::adjacent_find(removed.begin(), removed.end()) != removed.end()) {
    return Wrong("a node was removed twice");
  }
  for (const Member& member : state.members) {
    if (Has(removed, member.id)) return Wrong("a member was removed");
  }
  return {};
}

// The final placement must seat exactly the members that stay. Other placements may still name
// removed nodes.
Result<void> CheckPlacements(const ClusterState& state, const std::vector<NodeId>& removed) {
  const bool forgets = removed.size() == kMaxRemoved;
  for (const Placement* placement : {&state.serving, &state.target}) {
    if (placement->has_arcs && !HasOneArcEach(*placement)) return Wrong("its arcs are broken");
    for (const Seat& seat : placement->seats) {
      if (!IsName(seat.zone)) return Wrong("the zone of a seat is not a valid name");
      if (!forgets && state.Find(seat.id) == nullptr && !Has(removed, seat.id)) {
        return Wrong("a stranger has a seat");
      }
    }
  }
  // A change that comes while reads switch is planned afterwards.
  if (state.phase != MotionPhase::kSwitch) {
    const Placement& last = state.in_motion() ? state.target : state.serving;
    if (last.seats != SeatsOf(state)) return Wrong("its seats are not those of the members");
    if (last.n != state.copies()) return Wrong("its placement is of another N");
    if (!IsPlanned(state)) return Wrong("its placement is of another strategy");
  }
  if (state.placement_version == 0 || state.placement_version > 2 * state.epoch) {
    return Wrong("more placements than changes");
  }
  return {};
}

Result<void> CheckSites(const ClusterState& state, const std::vector<NodeId>& removed) {
  for (const Member& member : state.members) {
    if (SiteNumbered(state, member.site) == nullptr) return Wrong("a member has no site");
  }
  for (const auto& [db, home] : state.home_sites) {
    if (SiteNumbered(state, home.site) == nullptr) return Wrong("a home site does not exist");
    if (!state.settings.keys.together.Contains(db)) return Wrong("a spread database has a home");
    const bool switches = state.strict.contains(db) && state.StrictModeOf(db) != StrictMode::kOn;
    const bool may_move =
        home.is_closed && !switches && SiteNumbered(state, home.voting_site) != nullptr;
    if (home.voting_site != home.site && !may_move) return Wrong("the wrong site votes");
  }
  if (VotersOf(state).empty()) return Wrong("no member has a vote");
  for (const auto& [db, entry] : state.strict) {
    if (state.has_several_sites() && !state.home_sites.contains(db)) {
      return Wrong("a strict database has no home site");
    }
  }
  for (const Site& site : state.sites) {
    if (SiteNamed(state, site.name) != &site) return Wrong("two sites have one name");
    const ClusterState view = ViewOfSite(state, site);
    if (SeatsOf(view).empty()) return Wrong("all members of a site leave");
    if (Result<void> sound = CheckPlacements(view, removed); !sound) return sound;
  }
  return {};
}

Result<void> CheckHistory(const ClusterState& state) {
  if (state.history.size() != std::min<uint64_t>(state.epoch, kHistoryLength)) {
    return Wrong("changes are missing in its history");
  }
  for (size_t i = 0; i < state.history.size(); ++i) {
    const Change& change = state.history[i];
    if (change.epoch != state.epoch - i) return Wrong("its history has other epochs");
    if (change.what.size() > kMostChangeBytes || !IsPrintable(change.what)) {
      return Wrong("a change in its history is not printable");
    }
  }
  return {};
}

// --- whether a state follows from the known one ---

bool AreRelated(const ClusterState& known, const ClusterState& next) {
  return next.ring_id == known.ring_id || next.parent_ring_id == known.ring_id ||
         (next.parent_ring_id != 0 && next.parent_ring_id == known.parent_ring_id) ||
         DescendsFrom(known, next);
}

// Checks only new flushes. An accepted flush stays valid, whatever the clock shows now.
Result<void> CheckFlushTimes(const ClusterState& known, const ClusterState& next,
                             int64_t latest_ms) {
  for (const auto& [db, time] : next.flushed_before) {
    const auto before = known.flushed_before.find(db);
    if (before != known.flushed_before.end() && time <= before->second) continue;
    if (HybridClock::ToWall(time) > latest_ms) {
      return Wrong(fmt::format("its flush lies {} s beyond this node's limit",
                               (HybridClock::ToWall(time) - latest_ms) / 1000));
    }
  }
  return {};
}

Result<void> CheckFixed(const ClusterState& known, const ClusterState& next) {
  ClusterSettings was = known.settings;
  const ClusterSettings& is = next.settings;
  if (next.layouts.changed != known.layouts.changed) was.keys.together = is.keys.together;
  if (is.partitions != was.partitions || !MayAlternate(was.placement, is.placement) ||
      is.keys != was.keys || is.tokens != was.tokens) {
    return Wrong("it changes a fixed setting of the ring");
  }
  const bool key_is_fixed = !known.key_is_provisional && !next.key_is_provisional;
  if (key_is_fixed && next.context_key != known.context_key) {
    return Wrong("it does not have the ring's key");
  }
  return {};
}

// These hold in a forced ring, too.
Result<void> CheckLevel(const ClusterState& known, const ClusterState& next) {
  if (next.level < known.level) return Wrong("its level has gone back");
  if (known.HasHadReadLeases() && !next.HasHadReadLeases() && next.ring_id == known.ring_id)
    return Wrong("it has forgotten the ring's read leases");
  if (next.key_is_provisional && !known.key_is_provisional) return Wrong("its key is provisional");
  return {};
}

Result<void> CheckPeople(const ClusterState& known, const ClusterState& next, uint64_t changes) {
  const std::vector<NodeId> removed = Sorted(next.removed);
  const bool forgets = removed.size() == kMaxRemoved;
  for (const NodeId gone : known.removed) {
    if (!forgets && !Has(removed, gone)) return Wrong("it forgets a removed node");
  }
  for (const Member& was : known.members) {
    const Member* is = next.Find(was.id);
    if (is == nullptr && !forgets && !Has(removed, was.id)) return Wrong("a member has vanished");
    if (is != nullptr && is->site != was.site) return Wrong("a member has changed its site");
    if (is != nullptr && is->status < was.status) return Wrong("a member's status has gone back");
  }
  const auto joined = static_cast<uint64_t>(
      std::count_if(next.members.begin(), next.members.end(),
                    [&known](const Member& member) { return known.Find(member.id) == nullptr; }));
  if (joined > changes) return Wrong("more members have come than there were changes");
  return {};
}

Result<void> CheckNumbers(const ClusterState& known, const ClusterState& next, uint64_t changes) {
  if (next.layouts.epoch < known.layouts.epoch) return Wrong("a change of layout is undone");
  if (next.lowest_w > known.lowest_w) return Wrong("the lowest W has gone up");
  for (const auto& [db, time] : known.flushed_before) {
    const auto at = next.flushed_before.find(db);
    if (at == next.flushed_before.end() || at->second < time) return Wrong("a flush is undone");
  }
  if (next.placement_version < known.placement_version ||
      next.placement_version - known.placement_version > 2 * changes) {
    return Wrong("its placement's number does not follow");
  }
  if (!PlaceAlike(known, next) && next.placement_version == known.placement_version) {
    return Wrong("another placement has the same number");
  }
  return {};
}

// The two histories must agree on every epoch that both contain.
Result<void> CheckCommonHistory(const ClusterState& known, const ClusterState& next) {
  for (const Change& change : next.history) {
    if (change.epoch > known.epoch) continue;
    const uint64_t age = known.epoch - change.epoch;
    if (age >= known.history.size()) break;
    if (known.history[age] != change) {
      return Wrong(fmt::format("it has a different change for epoch {}", change.epoch));
    }
  }
  return {};
}

bool ShareAChange(const ClusterState& known, const ClusterState& other) {
  return std::any_of(known.history.begin(), known.history.end(), [&other](const Change& change) {
    return std::find(other.history.begin(), other.history.end(), change) != other.history.end();
  });
}

}  // namespace

Result<void> CheckSound(const ClusterState& state) {
  if (state.epoch > kLastEpoch) return Wrong("its epoch is too large");
  if (state.lowest_w > state.settings.w) return Wrong("its lowest W is not the lowest");
  if (state.parent_ring_id == state.ring_id) return Wrong("it names itself as its parent");
  for (const auto& [db, time] : state.flushed_before) {
    if (time > kLastHybridTime) return Wrong("the time of its flush is too large");
  }
  for (const auto& [db, entry] : state.strict) {
    if (!state.settings.keys.together.Contains(db)) return Wrong("a strict database is spread");
  }
  const std::vector<NodeId> removed = Sorted(state.removed);
  Result<void> sound = CheckMembers(state);
  if (sound) sound = CheckRemoved(state, removed);
  if (sound) {
    sound = state.sites.empty() ? CheckPlacements(state, removed) : CheckSites(state, removed);
  }
  if (sound) sound = CheckHistory(state);
  return sound;
}

bool DescendsFrom(const ClusterState& known, const ClusterState& next) {
  return known.has_several_sites() && next.epoch > known.epoch && !known.history.empty() &&
         std::ranges::count(next.history, known.history.front()) > 0;
}

bool RemovesFromSites(const ClusterState& known, const ClusterState& other, NodeId node) {
  return known.has_several_sites() && other.context_key == known.context_key &&
         other.WasRemoved(node);
}

Result<void> CheckFollows(const ClusterState& known, const ClusterState& next, int64_t latest_ms) {
  const bool knows = known.ring_id != 0 && AreRelated(known, next);
  Result<void> follows = CheckFlushTimes(knows ? known : ClusterState{}, next, latest_ms);
  if (!knows || !follows) return follows;
  const uint64_t changes = next.epoch - std::min(next.epoch, known.epoch);
  if (changes > kMostChangesMissed) return Wrong("its epoch leaps");
  follows = CheckFixed(known, next);
  if (follows) follows = CheckLevel(known, next);
  // A forced ring has its own history, so the other checks do not apply.
  if (!follows || next.ring_id != known.ring_id) return follows;
  if (changes == 0) return Wrong("it is not newer");
  if (next.parent_ring_id != known.parent_ring_id) return Wrong("it has another parent");
  follows = CheckNumbers(known, next, changes);
  if (follows) follows = CheckPeople(known, next, changes);
  if (follows) follows = CheckCommonHistory(known, next);
  return follows;
}

Result<void> CheckBranches(const ClusterState& known, const ClusterState& other,
                           int64_t latest_ms) {
  if (other.ring_id != known.ring_id || other.parent_ring_id != known.parent_ring_id) {
    return Wrong("it is of another ring");
  }
  if (!ShareAChange(known, other)) return Wrong("it has none of this ring's changes");
  Result<void> branches = CheckFixed(known, other);
  if (branches) branches = CheckFlushTimes(known, other, latest_ms);
  return branches;
}

}  // namespace cartwheel
