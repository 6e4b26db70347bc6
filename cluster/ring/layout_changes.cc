#include "cluster/ring/layout_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"

namespace cartwheel {
namespace {

// Returns nothing if the set would have too many ranges.
std::optional<TogetherSet> TogetherWith(const TogetherSet& old, uint32_t db, bool together) {
  const auto has = [&](uint32_t one) { return one == db ? together : old.Contains(one); };
  std::string ranges;
  for (uint32_t last = 0; last < TogetherSet::kDatabases; ++last) {
    if (!has(last)) continue;
    const uint32_t first = last;
    while (has(last + 1)) ++last;
    ranges += fmt::format("{}{}-{}", ranges.empty() ? "" : ",", first, last);
  }
  return ranges.empty() ? TogetherSet() : TogetherSet::Parse(ranges);
}

bool SetLayout(uint32_t db, bool together, uint64_t epoch, ClusterState* state) {
  std::optional<TogetherSet> set = TogetherWith(state->settings.keys.together, db, together);
  if (!set) return false;
  state->settings.keys.together = *std::move(set);
  state->layouts.changed[db] = epoch;
  state->layouts.epoch = std::max(state->layouts.epoch, epoch);
  return true;
}

bool IsAtRest(const ClusterState& state) {
  const auto rests = [](const Site& site) {
    return site.phase == MotionPhase::kSettled && site.status == SiteStatus::kNormal;
  };
  const auto stays = [](const Member& member) { return member.status == MemberStatus::kNormal; };
  return !state.in_motion() && std::ranges::all_of(state.sites, rests) &&
         std::ranges::all_of(state.members, stays);
}

}  // namespace

Result<void> MayChangeLayout(const ClusterState& state, uint32_t db, bool together) {
  const auto refuse = [](std::string why) { return Error(ErrorCode::kInvalid, std::move(why)); };
  if (db >= kSelectableDatabases) return refuse("DB index is out of range");
  if (state.strict.contains(db))
    return refuse(fmt::format("database {0} is strict: first send DYN.STRICT {0} OFF", db));
  if (state.home_sites.contains(db)) {
    return refuse(
        fmt::format("database {0} has a home site: first send DYN.SITES HOME {0} ANY", db));
  }
  if (StandingClock(state.imports, db)) {
    return refuse(fmt::format(
        "an import writes to database {}: first end it with `cartwheelctl import --detach`", db));
  }
  const auto away = std::ranges::find(state.sites, SiteStatus::kAway, &Site::status);
  if (away != state.sites.end()) {
    return refuse(
        fmt::format("site {} is away, and may have keys: wait for it, or remove it", away->name));
  }
  const auto joins = std::ranges::find(state.sites, SiteStatus::kJoining, &Site::status);
  if (joins != state.sites.end())
    return refuse(fmt::format("site {} is still joining: see `cartwheelctl sites`", joins->name));
  if (!IsAtRest(state)) return refuse("the ring is in motion: try again when it has settled");
  if (!TogetherWith(state.settings.keys.together, db, together)) {
    return refuse(
        fmt::format("`together` has at most {} ranges: choose a database at the edge of one",
                    TogetherSet::kMostRanges));
  }
  return {};
}

ClusterState WithLayoutChange(const ClusterState& state, const LayoutChange& change,
                              const Author& author) {
  using enum LayoutChange::Kind;
  const auto next_state = [&](std::string_view what) {
    return NextState(state, author, fmt::format("LAYOUT {}: {}", change.db, what));
  };
  if (change.kind == kClose) {
    ClusterState next = next_state("commands wait");
    next.layouts.closed = change.db;
    return next;
  }
  CHECK(state.layouts.closed == change.db);
  if (change.kind == kOpen) return next_state("unchanged");
  ClusterState next = next_state(change.kind == kTogether ? "together" : "spread");
  CHECK(SetLayout(change.db, change.kind == kTogether, next.epoch, &next));
  uint64_t& flushed = next.flushed_before[change.db];
  flushed = std::max(flushed + 1, change.flush_time);
  return next;
}

void AddLayouts(const ClusterState& other, ClusterState* joined) {
  for (const auto& [db, epoch] : other.layouts.changed) {
    const bool must_stay = joined->strict.contains(db) || joined->home_sites.contains(db);
    if (!must_stay && !joined->layouts.HasChangedAfter(db, epoch - 1))
      SetLayout(db, other.settings.keys.together.Contains(db), epoch, joined);
  }
}

}  // namespace cartwheel
