#include "cluster/ring/strict_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cluster/api/strict.h"
#include "cluster/ring/ring.h"
#include "cluster/ring/sites.h"

namespace cartwheel {
namespace {

StrictEntry NewStrictEntry(const ClusterState& state, uint32_t db) {
  return {.life = state.ring_id + state.epoch, .flushed = state.FlushedBefore(db)};
}

}  // namespace

void AddStrictDatabases(const TogetherSet& databases, ClusterState* state) {
  if (databases == TogetherSet()) return;
  for (uint32_t db = 0; db < kSelectableDatabases; ++db) {
    if (databases.Contains(db) && MaySwitchStrict(*state, db)) {
      state->strict[db] = NewStrictEntry(*state, db);
    }
  }
}

Result<void> MaySwitchStrict(const ClusterState& state, uint32_t db) {
  const auto refuse = [](std::string why) { return Error(ErrorCode::kInvalid, std::move(why)); };
  const TogetherSet& together = state.settings.keys.together;
  if (db >= kSelectableDatabases || !together.Contains(db)) {
    return refuse(
        fmt::format("database {} is spread over the ring: only one that stays together "
                    "can be strict (here: {}). DYN.LAYOUT changes that",
                    db, together.ToString()));
  }
  const auto home = state.home_sites.find(db);
  if (home == state.home_sites.end() && state.has_several_sites()) {
    return refuse(fmt::format(
        "in a ring of several sites, a strict database needs a home site: see DYN.SITES HOME {}",
        db));
  }
  const auto away = std::ranges::find(state.sites, SiteStatus::kAway, &Site::status);
  if (away != state.sites.end()) {
    return refuse(fmt::format(
        "site {} is away, and may have other writes: wait for it, or remove it", away->name));
  }
  const auto moves = [](const Site& site) { return site.phase != MotionPhase::kSettled; };
  if (state.in_motion() || std::ranges::any_of(state.sites, moves) ||
      (home != state.home_sites.end() && home->second.is_closed)) {
    return refuse("the ring is in motion: try again when it has settled");
  }
  if (state.strict.size() >= kMostStrictDatabases && !state.strict.contains(db)) {
    return refuse(fmt::format("a ring has at most {} strict databases", kMostStrictDatabases));
  }
  return {};
}

Result<void> HasCopiesForStrict(const ClusterState& state, uint8_t site_number) {
  const Site* const site = SiteNumbered(state, site_number);
  if (site == nullptr || !IsSmallSite(state, *site)) return {};
  return Error(
      ErrorCode::kInvalid,
      fmt::format(
          "site {} keeps {} of N={} copies, so a strict database would survive fewer faults there: "
          "raise them with DYN.SITES COPIES, choose another home site, or use FORCE",
          site->name, CopiesOf(state, *site), state.settings.n));
}

ClusterState WithStrictMode(const ClusterState& state, uint32_t db, StrictMode mode,
                            const Author& author) {
  constexpr std::array kNames{"off", "commands wait", "on", "commands end"};
  const bool forces = mode == StrictMode::kOn && state.StrictModeOf(db) == mode;
  ClusterState next = NextState(
      state, author,
      fmt::format("STRICT {}: {}", db, forces ? "forced" : kNames[static_cast<size_t>(mode)]));
  StrictEntry& entry = next.strict[db];
  if (!state.IsStrict(db)) entry = NewStrictEntry(next, db);
  entry.mode = mode;
  if (forces) entry.forced_ms = std::max<int64_t>(author.wall_ms, 0);
  if (mode == StrictMode::kOff) next.strict.erase(db);
  return next;
}

Result<void> SparesStrictMajorities(const ClusterState& state, std::span<const NodeId> gone) {
  for (const auto& [db, entry] : state.strict) {
    const Site* const site = SiteNumbered(state, VotingSiteOf(state, db));
    const Ring ring(site != nullptr ? ViewOfSite(state, *site) : state);
    const Ring::Seats seats = ring.ServingSeats(state.settings.keys.SlotOf(db, {}));
    const auto left = static_cast<size_t>(
        std::ranges::count_if(seats.nodes, [gone](NodeId node) { return !Contains(gone, node); }));
    if (left == seats.nodes.size() || 2 * left >= seats.count) continue;
    return Error(ErrorCode::kInvalid,
                 fmt::format("strict database {} would lose most of its replicas, and perhaps "
                             "acknowledged writes: start one of them, or use DYN.REMOVE with FORCE",
                             db));
  }
  return {};
}

}  // namespace cartwheel
