#include "cluster/sites/reports.h"

#include <algorithm>
#include <string>

#include "cluster/ring/sites.h"

namespace cartwheel::sites {
namespace {

SiteReport::State StateOf(SiteStatus status, bool is_silent, bool has_lost) {
  if (has_lost && !is_silent && status != SiteStatus::kLeaving) return SiteReport::State::kEmptied;
  switch (status) {
    case SiteStatus::kJoining: return SiteReport::State::kJoining;
    case SiteStatus::kAway: return SiteReport::State::kAway;
    case SiteStatus::kLeaving: return SiteReport::State::kLeaving;
    case SiteStatus::kNormal: break;
  }
  return is_silent ? SiteReport::State::kSilent : SiteReport::State::kNormal;
}

int64_t RoundTripUs(const NodeContext& context, const FarSite& site) {
  int64_t least_us = 0;
  for (const NodeId member : site.members()) {
    const int64_t usual_us =
        context.liveness.IsAlive(member) ? context.liveness.UsualUs(member) : 0;
    if (usual_us != 0 && (least_us == 0 || usual_us < least_us)) least_us = usual_us;
  }
  return least_us;
}

}  // namespace

std::vector<SiteReport> ReportSites(const NodeContext& context, const Links& links,
                                    const Losses& losses, const ProgressExchange& progress,
                                    const Now& now) {
  const ClusterState& whole = context.whole();
  if (whole.sites.empty()) {
    return {{.name = std::string(kDefaultSite),
             .is_own = true,
             .nodes = static_cast<uint32_t>(whole.members.size())}};
  }
  std::vector<SiteReport> reports;
  for (const Site& site : whole.sites) {
    const auto link = links.find(site.number);
    SiteReport& report = reports.emplace_back();
    report.name = site.name;
    report.is_own = site.number == context.site;
    report.state = link == links.end() ? StateOf(site.status, false, !losses.lost().empty())
                                       : StateOf(site.status, link->second.site.IsSilent(),
                                                 !link->second.lost.empty());
    report.nodes = static_cast<uint32_t>(MembersOfSite(whole, site.number).size());
    for (const auto& [db, home] : whole.home_sites) {
      if (home.site == site.number) report.databases.push_back(db);
    }
    if (link == links.end()) continue;
    report.round_trip_us = RoundTripUs(context, link->second.site);
    report.waiting_bytes = link->second.queue.bytes();
    report.lag_ms = progress.LagMs(link->second, now);
    report.behind_ms = progress.BehindMs(link->second, now);
  }
  return reports;
}

}  // namespace cartwheel::sites
