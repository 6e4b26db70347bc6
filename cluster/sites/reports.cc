#include "cluster/sites/reports.h"

#include <algorithm>
#include <string>

#include "cluster/ring/sites.h"

namespace cartwheel::sites {
namespace {

SiteReport::State StateOf(SiteStatus status, bool is_silent) {
  switch (status) {
    case SiteStatus::kJoining: return SiteReport::State::kJoining;
    case SiteStatus::kAway: return SiteReport::State::kAway;
    case SiteStatus::kLeaving: return SiteReport::State::kLeaving;
    case SiteStatus::kNormal: break;
  }
  return is_silent ? SiteReport::State::kSilent : SiteReport::State::kNormal;
}

// The age of the oldest write that the site may lack. After a drop, only the marks tell that.
int64_t LagMs(const Link& link, const Now& now) {
  const int64_t waiting_ms = (now.mono_us - link.queue.OldestUs().value_or(now.mono_us)) / 1000;
  const int64_t dropped_ms = now.wall_ms - (now.mono_us - link.queue.dropped_us()) / 1000;
  const int64_t mark_ms = link.comparer.marks().OldestMs();
  if (mark_ms >= dropped_ms) return waiting_ms;
  return std::max(waiting_ms, now.wall_ms - (mark_ms != 0 ? mark_ms : link.began_ms));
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
                                    const Now& now) {
  const ClusterState& whole = context.whole();
  if (whole.sites.empty()) {
    return {{.name = std::string(kDefaultSite),
             .is_own = true,
             .nodes = static_cast<uint32_t>(whole.members.size())}};
  }
  const Site* const own = SiteNumbered(whole, context.site);
  const bool has_written = own != nullptr && own->status != SiteStatus::kJoining;
  std::vector<SiteReport> reports;
  for (const Site& site : whole.sites) {
    const auto link = links.find(site.number);
    SiteReport& report = reports.emplace_back();
    report.name = site.name;
    report.is_own = site.number == context.site;
    report.state = StateOf(site.status, link != links.end() && link->second.site.IsSilent());
    report.nodes = static_cast<uint32_t>(MembersOfSite(whole, site.number).size());
    for (const auto& [db, home] : whole.home_sites) {
      if (home.site == site.number) report.databases.push_back(db);
    }
    if (link == links.end()) continue;
    report.round_trip_us = RoundTripUs(context, link->second.site);
    report.waiting_bytes = link->second.queue.bytes();
    report.lag_ms = has_written ? LagMs(link->second, now) : 0;
  }
  return reports;
}

}  // namespace cartwheel::sites
