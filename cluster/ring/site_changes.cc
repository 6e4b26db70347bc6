#include "cluster/ring/site_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/sort.h"
#include "cluster/ring/placement_rules.h"
#include "cluster/ring/sites.h"
#include "cluster/ring/strict_changes.h"
#include "cluster/ring/targets.h"

namespace cartwheel {
namespace {

std::unexpected<Status> RefuseForSites(std::string_view why) {
  return Error(ErrorCode::kInvalid, std::string(why));
}

Site& SiteIn(ClusterState* state, uint8_t number) {
  return *std::ranges::find(state->sites, number, &Site::number);
}

ClusterState WithStatus(const ClusterState& state, const Site& site, SiteStatus status,
                        std::string_view word, const Author& author) {
  ClusterState next = NextState(state, author, fmt::format("SITE {} {}", site.name, word));
  SiteIn(&next, site.number).status = status;
  SiteIn(&next, site.number).since_epoch = next.epoch;
  return next;
}

// A state that had no entries for its sites has another form of placements afterwards.
ClusterState NumberedAfter(const ClusterState& before, ClusterState next) {
  if (next.placement_version == before.placement_version && !PlaceAlike(before, next)) {
    next.placement_version += 1;
  }
  return next;
}

ClusterState WithNewSite(const ClusterState& state, Member joiner, std::string_view name,
                         const Author& author) {
  uint8_t number = 0;
  while (SiteNumbered(state, number) != nullptr) ++number;
  joiner.site = number;
  joiner.status = MemberStatus::kNormal;
  ClusterState alone = NewRing(state.ring_id, state.settings, joiner, 0);
  const std::string_view founding = alone.history.front().what;
  ClusterState next =
      NextState(state, author,
                fmt::format("JOIN{} begins site {}", founding.substr(founding.find(' ')), name));
  for (const auto& [db, entry] : state.strict) {
    next.home_sites.try_emplace(db, HomeSite{VotingSiteOf(state, db)});
  }
  next.sites.push_back(
      {number, std::string(name), SiteStatus::kJoining, next.epoch, std::move(alone.serving)});
  Sort(&next.sites, {}, &Site::number);
  next.members.push_back(std::move(joiner));
  Sort(&next.members, {}, &Member::id);
  next.placement_version += 1;
  return next;
}

bool IsAnotherNormal(const ClusterState& state, const Site& site) {
  return std::ranges::any_of(state.sites, [&site](const Site& other) {
    return other.number != site.number && other.status == SiteStatus::kNormal;
  });
}

Result<ClusterState> WithName(const ClusterState& state, const Site& site, const std::string& name,
                              const Author& author) {
  if (!IsSiteName(name)) return RefuseForSites("a site's name is one printable word, and not ANY");
  if (SiteNamed(state, name) != nullptr) return RefuseForSites("a site has that name already");
  ClusterState next = NextState(state, author, fmt::format("SITE {} is now {}", site.name, name));
  SiteIn(&next, site.number).name = name;
  return next;
}

// A site that is given N copies also follows a later rise of N.
uint8_t MostCopiesFor(const ClusterState& state, uint8_t copies) {
  return copies == state.settings.n ? kMaxReplicas : copies;
}

Result<void> MayLowerCopies(const ClusterState& state, const Site& site) {
  for (const auto& [db, entry] : state.strict) {
    const Site& voting = *SiteNumbered(state, VotingSiteOf(state, db));
    const auto home = state.home_sites.find(db);
    if (&voting == &site || (home != state.home_sites.end() && home->second.site == site.number)) {
      return RefuseForSites(
          fmt::format("site {0} is the home site of strict database {1}, which needs its copies: "
                      "first move that with DYN.SITES HOME, or send DYN.STRICT {1} OFF",
                      site.name, db));
    }
    if (voting.status == SiteStatus::kAway) {
      return RefuseForSites(
          fmt::format("site {} is away, so a surplus copy of its strict database {} may be the "
                      "latest: wait for that site",
                      voting.name, db));
    }
  }
  return {};
}

Result<void> MaySetCopies(const ClusterState& state, const Site& site, uint8_t copies) {
  if (copies < 1 || copies > state.settings.n) {
    return RefuseForSites(
        fmt::format("copies must be between 1 and N={}: DYN.SETTINGS changes N, and DYN.SITES "
                    "REMOVE takes a site out",
                    state.settings.n));
  }
  if (site.status == SiteStatus::kAway) {
    return RefuseForSites(fmt::format("site {} is away: try again when it is back", site.name));
  }
  if (site.status == SiteStatus::kLeaving) {
    return RefuseForSites(fmt::format("site {} is leaving the ring", site.name));
  }
  if (const size_t nodes = SeatsOf(ViewOfSite(state, site)).size(); nodes < copies) {
    return RefuseForSites(
        fmt::format("{0} copies need {0} nodes, and site {1} has {2}: start more nodes there "
                    "first, or choose fewer copies",
                    copies, site.name, nodes));
  }
  return copies < CopiesOf(state, site) ? MayLowerCopies(state, site) : Result<void>();
}

Result<ClusterState> WithCopies(const ClusterState& state, const Site& site, uint8_t copies,
                                const Author& author) {
  return MaySetCopies(state, site, copies).transform([&] {
    ClusterState next =
        NextState(state, author, fmt::format("COPIES of site {}: {}", site.name, copies));
    SiteIn(&next, site.number).most_copies = MostCopiesFor(state, copies);
    if (copies != CopiesOf(state, site)) Replan(&next);
    // Only the end of a motion may take a copy away.
    CHECK(SiteIn(&next, site.number).serving.n == site.serving.n);
    return next;
  });
}

Result<void> MayMoveHome(const ClusterState& state, const SitesOperation& operation) {
  const TogetherSet& together = state.settings.keys.together;
  if (operation.db >= kSelectableDatabases || !together.Contains(operation.db)) {
    return RefuseForSites(
        fmt::format("database {} is spread over the ring: only one that stays together can have a "
                    "home site (here: {})",
                    operation.db, together.ToString()));
  }
  const auto home = state.home_sites.find(operation.db);
  if (home == state.home_sites.end()) return {};
  if (state.strict.contains(operation.db)) {
    if (operation.site == kAnySite && state.has_several_sites()) {
      return RefuseForSites("a strict database needs its home site: first send DYN.STRICT OFF");
    }
    if (state.StrictModeOf(operation.db) != StrictMode::kOn) {
      return RefuseForSites("the database is switching: try again when that has ended");
    }
  }
  const Site& old = *SiteNumbered(state, home->second.voting_site);
  const bool is_away = old.status == SiteStatus::kAway;
  if (is_away && !operation.force) {
    return RefuseForSites(
        fmt::format("its home site {} is away, and may have granted locks that no other site "
                    "knows of: wait for it, or use FORCE",
                    old.name));
  }
  // For a strict database, the node that takes the command decides (sites/home/best_copy.h).
  if (!is_away && operation.force && old.name != operation.site && !state.IsStrict(operation.db)) {
    return RefuseForSites(fmt::format("FORCE needs DYN.SITES AWAY {} first", old.name));
  }
  return {};
}

// `site` is nullptr for ANY.
Result<ClusterState> WithHome(const ClusterState& state, const Site* site,
                              const SitesOperation& operation, const Author& author) {
  if (Result<void> may = MayMoveHome(state, operation); !may) return std::unexpected(may.error());
  if (site != nullptr && site->status != SiteStatus::kNormal) {
    return RefuseForSites(fmt::format("site {} is joining, leaving or away", site->name));
  }
  if (site != nullptr && std::ranges::count(state.sites, SiteStatus::kLeaving, &Site::status) > 0) {
    return RefuseForSites("a site is leaving: try again when it has gone");
  }
  if (site != nullptr && state.IsStrict(operation.db) && !operation.force &&
      !operation.accepts_small_site && site->number != VotingSiteOf(state, operation.db)) {
    if (auto has = HasCopiesForStrict(state, site->number); !has)
      return std::unexpected(has.error());
  }
  ClusterState next = NextState(
      state, author, fmt::format("HOME of database {}: {}", operation.db, operation.site));
  next.home_sites.erase(operation.db);
  if (site == nullptr) return next;
  const bool has_old = state.IsStrict(operation.db) || state.home_sites.contains(operation.db);
  const uint8_t old =
      has_old && !operation.force ? VotingSiteOf(state, operation.db) : site->number;
  if (state.IsStrict(operation.db)) {
    next.home_sites[operation.db] = {site->number, old != site->number, old};
    next.placement_version += 1;  // so that no ballot outlives its voters
  } else {
    next.home_sites[operation.db] = {site->number, state.has_several_sites(), old};
  }
  return next;
}

Result<ClusterState> WithAway(const ClusterState& state, const Site& site, const Author& author) {
  if (site.status == SiteStatus::kJoining) {
    return RefuseForSites(fmt::format("site {} has no vote yet: see DYN.SITES REMOVE", site.name));
  }
  if (!IsAnotherNormal(state, site)) return RefuseForSites("no other site would have a vote");
  return WithStatus(state, site, SiteStatus::kAway, "is away", author);
}

Result<ClusterState> WithLeavingSite(const ClusterState& state, const Site& site,
                                     const Author& author) {
  if (!IsAnotherNormal(state, site)) return RefuseForSites("no other site could take its data");
  if (Result<void> may = IsNoHomeSite(state, site); !may) return std::unexpected(may.error());
  if (site.status == SiteStatus::kAway) {
    return RefuseForSites(fmt::format(
        "site {} is away: wait for it, or give up its last writes with FORCE", site.name));
  }
  if (std::ranges::any_of(state.home_sites, [](const auto& one) { return one.second.is_closed; })) {
    return RefuseForSites("a home site is moving: try again when it has arrived");
  }
  if (site.votes()) return WithStatus(state, site, SiteStatus::kLeaving, "leaves", author);
  // A joining site has no writes of its own.
  return WithRemoved(state, MembersOfSite(state, site.number), author);
}

Result<ClusterState> WithDrained(const ClusterState& state, const Author& author) {
  std::vector<NodeId> gone;
  std::string what = "DRAINED:";
  for (const Site& site : state.sites) {
    if (site.status != SiteStatus::kLeaving || !IsAnotherNormal(state, site)) continue;
    for (const NodeId member : MembersOfSite(state, site.number)) gone.push_back(member);
    what += fmt::format(" site {} has left;", site.name);
  }
  Result<ClusterState> next = WithRemoved(state, gone, author);
  if (!next) return next;
  if (gone.empty()) next->placement_version = state.placement_version;
  for (auto& [db, home] : next->home_sites) {
    if (!IsDraining(state, db)) continue;
    home.is_closed = false;
    what += fmt::format(" database {} is open;", db);
    if (std::exchange(home.voting_site, home.site) != home.site && state.IsStrict(db)) {
      next->placement_version = state.placement_version + 1;
    }
  }
  if (what.back() != ';') return RefuseForSites("nothing is drained");
  what.pop_back();
  next->history.front().what = std::move(what);
  return next;
}

}  // namespace

ClusterState WithFirstSite(ClusterState state, std::string_view name) {
  if (name == kDefaultSite) return state;
  state = WithNamedSites(std::move(state));
  state.sites.front().name = name;
  return state;
}

bool JoinsSeveralSites(const ClusterState& state, std::string_view site) {
  return state.has_several_sites() || SiteNameOf(state, state.members.front()) != site;
}

Result<void> MayJoinSite(const ClusterState& state, const Member& joiner, std::string_view site,
                         NodeId replaced) {
  if (Result<void> may = MayJoin(state, joiner, replaced); !may) return may;
  const uint32_t required = RequiredWeight(state, site, joiner.id);
  if (Result<void> may = CheckWeight(joiner.weight_thousandths, required); !may) return may;
  if (!JoinsSeveralSites(state, site)) return {};
  if (replaced != 0 && SiteNameOf(state, *state.Find(replaced)) != site) {
    return RefuseForSites(fmt::format("node {} is of site {}: its replacement needs that `site`",
                                      FormatNodeId(replaced),
                                      SiteNameOf(state, *state.Find(replaced))));
  }
  const Site* const known = SiteNamed(state, site);
  if (known == nullptr && state.sites.size() == kMostSites) {
    return RefuseForSites(fmt::format(
        "the ring has no site {}, and no room for more than {}: check the option `site`", site,
        kMostSites));
  }
  if (known != nullptr && known->status == SiteStatus::kLeaving) {
    return RefuseForSites(fmt::format("site {} is leaving the ring", site));
  }
  return {};
}

Result<ClusterState> WithMemberOfSite(const ClusterState& state, const Member& joiner,
                                      std::string_view site, NodeId replaced,
                                      const Author& author) {
  if (Result<void> may = MayJoinSite(state, joiner, site, replaced); !may) {
    return std::unexpected(may.error());
  }
  if (state.sites.empty() && site == kDefaultSite) {
    return WithMember(state, joiner, replaced, author);
  }
  const ClusterState named = WithNamedSites(state);
  const Site* const known = SiteNamed(named, site);
  if (known == nullptr) return WithNewSite(named, joiner, site, author);
  return WithMember(ViewOfSite(named, *known), joiner, replaced, author)
      .transform(
          [&](ClusterState view) { return WithView(named, known->number, std::move(view)); });
}

Result<ClusterState> WithNextPhaseOfSite(const ClusterState& state, uint64_t placement_version,
                                         const Author& author) {
  const Site* const site = SiteOfMember(state, author.proposer);
  if (site == nullptr) return WithNextPhase(state, placement_version, author);
  return WithNextPhase(ViewOfSite(state, *site), placement_version, author)
      .transform([&](ClusterState view) { return WithView(state, site->number, std::move(view)); });
}

Result<ClusterState> WithSiteChange(const ClusterState& state, const SitesOperation& operation,
                                    const Author& author) {
  const ClusterState named = WithNamedSites(state);
  const Site* const site = SiteNamed(named, operation.site);
  const auto change = [&]() -> Result<ClusterState> {
    if (operation.change == SitesOperation::Change::kHome && operation.site == kAnySite) {
      return WithHome(named, nullptr, operation, author);
    }
    if (site == nullptr) return RefuseForSites("no site has that name: see DYN.SITES");
    switch (operation.change) {
      case SitesOperation::Change::kRename:
        return WithName(named, *site, operation.new_name, author);
      case SitesOperation::Change::kHome: return WithHome(named, site, operation, author);
      case SitesOperation::Change::kAway: return WithAway(named, *site, author);
      case SitesOperation::Change::kCopies:
        return WithCopies(named, *site, operation.copies, author);
      case SitesOperation::Change::kRemove: break;
    }
    return WithLeavingSite(named, *site, author);
  };
  return change().transform(
      [&state](ClusterState next) { return NumberedAfter(state, std::move(next)); });
}

bool HasSiteChange(const ClusterState& state, const SitesOperation& operation) {
  const Site* const site = SiteNamed(state, operation.site);
  const auto home = state.home_sites.find(operation.db);
  switch (operation.change) {
    case SitesOperation::Change::kRename:
      return site == nullptr && SiteNamed(state, operation.new_name) != nullptr;
    case SitesOperation::Change::kHome:
      if (home == state.home_sites.end()) return operation.site == kAnySite;
      return site != nullptr && home->second.site == site->number &&
             (!operation.force || home->second.voting_site == site->number);
    case SitesOperation::Change::kAway: return site != nullptr && site->status == SiteStatus::kAway;
    case SitesOperation::Change::kCopies:
      if (state.sites.empty())
        return operation.site == kDefaultSite && operation.copies == state.settings.n;
      return site != nullptr && site->most_copies == MostCopiesFor(state, operation.copies);
    case SitesOperation::Change::kRemove: break;
  }
  return site == nullptr || site->status == SiteStatus::kLeaving;
}

ClusterState WithSitesForcedAway(const ClusterState& state, std::span<const uint8_t> silent,
                                 uint64_t ring_id, const Author& author) {
  ClusterState next = NextState(state, author, "AWAY");
  for (const uint8_t number : silent) {
    Site& site = SiteIn(&next, number);
    site.status = SiteStatus::kAway;
    site.since_epoch = next.epoch;
    next.history.front().what += " " + site.name;
  }
  SiteIn(&next, state.Find(author.proposer)->site).status = SiteStatus::kNormal;
  next = AsForcedRing(std::move(next), ring_id);
  next.away_epoch = next.epoch;
  return next;
}

Result<ClusterState> WithSiteStep(const ClusterState& state, SiteStep step, const Author& author) {
  if (step == SiteStep::kDrained) return WithDrained(state, author);
  const Site* const site = SiteOfMember(state, author.proposer);
  if (site == nullptr || site->votes()) return RefuseForSites("the site has its vote");
  return WithStatus(state, *site, SiteStatus::kNormal, "has compared, and votes", author);
}

}  // namespace cartwheel
