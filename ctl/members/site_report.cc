#include "ctl/members/site_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/sort.h"
#include "ctl/frame/console.h"
#include "ctl/frame/progress.h"

namespace cartwheel::ctl {
namespace {

// The console and the alerts CartwheelSiteLags and CartwheelSiteBehind have the same limit.
constexpr int64_t kLargeLagMs = 60'000;
// A node that knows no bound counts from 1970.
constexpr int64_t kUnknownLagMs = 1'000'000'000'000;

struct SiteRow {
  std::string name;
  std::string state;
  bool is_own = false;
  bool is_silent = false;  // in any state
  bool is_far_ahead = false;
  int64_t nodes = 0;
  int64_t copies = 0;
  int64_t round_trip_ms = 0;
  uint64_t waiting_bytes = 0;
  int64_t lag_ms = 0;
  int64_t behind_ms = 0;
  std::vector<int64_t> databases;
  std::vector<std::string> down;  // its members
};

std::vector<SiteRow> SiteRowsOf(const RingReport& ring) {
  std::vector<SiteRow> rows;
  for (const Reply& map : ValueOf(ring.health, "sites").elements) {
    SiteRow& row = rows.emplace_back();
    row.name = ValueOf(map, "name").text;
    row.state = ValueOf(map, "state").text;
    row.is_own = ValueOf(map, "own").integer != 0;
    row.is_silent = ring.IsSilent(row.name);
    row.nodes = ValueOf(map, "nodes").integer;
    row.copies = ValueOf(map, "copies").integer;
    row.round_trip_ms = ValueOf(map, "round-trip-ms").integer;
    row.waiting_bytes = static_cast<uint64_t>(ValueOf(map, "waiting-bytes").integer);
    row.lag_ms = ValueOf(map, "lag-ms").integer;
    row.behind_ms = ValueOf(map, "behind-ms").integer;
    for (const Reply& db : ValueOf(map, "home-of").elements) row.databases.push_back(db.integer);
    for (const MemberReport& member : ring.MembersOf(row.name)) {
      if (!member.is_alive()) row.down.push_back(member.Name());
    }
  }
  // The state of a site without the data says more than how far it is behind.
  const auto loads = [](const SiteRow& row) {
    return row.is_own && (row.state == "joining" || row.state == "emptied");
  };
  const bool has_data = std::ranges::none_of(rows, loads);
  for (SiteRow& row : rows) row.is_far_ahead = has_data && row.behind_ms > kLargeLagMs;
  Sort(&rows, {}, &SiteRow::name);
  return rows;
}

std::string FormatLag(int64_t lag_ms) {
  if (lag_ms >= kUnknownLagMs) return "unknown";
  return lag_ms < 1000 ? fmt::format("{} ms", lag_ms) : FormatDuration(lag_ms);
}

std::string AdviceForSilent(const SiteRow& row) {
  std::string advice = fmt::format(
      "Site {} is silent: start its nodes, or mend the link. It gets its writes when it returns.",
      row.name);
  if (row.state == "silent" || row.state == "leaving") {
    advice += fmt::format(
        " To change the ring without it, run `cartwheelctl sites away {} --force`.", row.name);
  }
  if (!row.databases.empty()) {
    advice += fmt::format(
        " Meanwhile the other sites refuse database{} {}. Once it is away, `cartwheelctl sites "
        "home DB SITE --force` moves a database.",
        row.databases.size() > 1 ? "s" : "", fmt::join(row.databases, ", "));
  }
  return advice +
         fmt::format(" If it is gone for good, run `cartwheelctl sites remove {} --force`.",
                     row.name);
}

bool HasGoneApart(const RingReport& ring) {
  return ring.has_several_sites() && ValueOf(ring.status, "foreign-rings").integer > 0;
}

// Empty if the site has none.
std::string ProblemOfSite(const RingReport& ring, const SiteRow& row) {
  if (row.is_silent) return AdviceForSilent(row);
  const bool lacks_nodes = ring.has_several_sites() && row.nodes < row.copies;
  if (row.state == "emptied") {
    return fmt::format(
        "Site {} has lost data, and loads it from the sites that it hears: use another site "
        "meanwhile. If that does not end, start all nodes, give them room, and check the link.",
        row.name);
  }
  if (row.state == "joining" && lacks_nodes) {
    return fmt::format(
        "Site {0} is new, and has {1} of the {2} nodes that it needs: start more, or run "
        "`cartwheelctl sites copies {0} {1}`. If its name is "
        "misspelt, run `cartwheelctl sites remove {0}`, and start its nodes with the right `site` "
        "and empty directories.",
        row.name, row.nodes, row.copies);
  }
  if (row.state == "leaving" && !row.down.empty()) {
    return fmt::format(
        "Site {} cannot leave without {}: start each, or take it out with `cartwheelctl remove`.",
        row.name, fmt::join(row.down, ", "));
  }
  if (row.state == "normal" && lacks_nodes) {
    return fmt::format(
        "Site {0} has {1} of the {2} nodes that it needs for all copies: start more, run "
        "`cartwheelctl sites copies {0} {1}`, or remove the site.",
        row.name, row.nodes, row.copies);
  }
  if (row.state == "normal" && row.lag_ms <= kLargeLagMs && row.is_far_ahead) {
    return fmt::format(
        "This site is behind site {} by {}: check the nodes of both, and the link. After an "
        "absence, wait until it has caught up.",
        row.name, FormatLag(row.behind_ms));
  }
  if (row.state != "normal" || row.lag_ms <= kLargeLagMs) return {};
  return fmt::format(
      "Site {} lags by {}: check its nodes, and whether the link carries all writes. After an "
      "absence, wait until it has caught up.",
      row.name, FormatLag(row.lag_ms));
}

}  // namespace

TextTable SiteTableOf(const RingReport& ring) {
  TextTable table(
      {"SITE", "STATE", "NODES", "COPIES", "LAG", "BEHIND", "ROUND TRIP", "WAITING", "HOME OF"});
  for (const SiteRow& row : SiteRowsOf(ring)) {
    table.Add({row.is_own ? row.name + " (here)" : row.name, row.state, std::to_string(row.nodes),
               std::to_string(row.copies), row.is_own ? "-" : FormatLag(row.lag_ms),
               row.is_own ? "-" : FormatLag(row.behind_ms),
               row.is_own || row.is_silent ? "-" : FormatLag(row.round_trip_ms),
               row.is_own ? "-" : FormatBytes(row.waiting_bytes),
               row.databases.empty() ? "-" : fmt::format("{}", fmt::join(row.databases, ", "))});
  }
  return table;
}

std::vector<JsonObject> SiteJsonOf(const RingReport& ring) {
  std::vector<JsonObject> objects;
  for (const SiteRow& row : SiteRowsOf(ring)) {
    JsonObject& object = objects.emplace_back();
    object.Add("name", row.name).Add("state", row.state).Add("own", row.is_own);
    object.Add("nodes", row.nodes).Add("round_trip_ms", row.round_trip_ms);
    object.Add("waiting_bytes", row.waiting_bytes).Add("lag_ms", row.lag_ms);
    object.Add("behind_ms", row.behind_ms);
    object.AddList("home_of", row.databases);
    object.Add("copies", row.copies);
  }
  return objects;
}

std::vector<std::string> SiteChangesOf(const RingReport& ring) {
  std::vector<std::string> changes;
  if (HasGoneApart(ring)) return changes;
  for (const SiteRow& row : SiteRowsOf(ring)) {
    if (row.state == "normal" || !ProblemOfSite(ring, row).empty()) continue;
    const char* const doing = row.state == "joining"   ? "serves once it has the ring's data"
                              : row.state == "leaving" ? "hands its data over, and then exits"
                              : row.state == "away"    ? "votes again once it has caught up"
                                                       : "answers again";
    changes.push_back(fmt::format("Site {} {}.", row.name, doing));
  }
  return changes;
}

std::vector<std::string> SiteProblemsOf(const RingReport& ring) {
  std::vector<std::string> problems;
  for (const SiteRow& row : SiteRowsOf(ring)) {
    std::string problem = ProblemOfSite(ring, row);
    if (!problem.empty()) problems.push_back(std::move(problem));
  }
  if (HasGoneApart(ring)) {
    problems.emplace_back(
        "This node has met another ring of this name: its log has the addresses. If they are a "
        "site's, move its clients away, run `cartwheelctl sites remove SITE --force`, and add it "
        "anew. Replace a single member. Otherwise correct the seeds.");
  }
  return problems;
}

}  // namespace cartwheel::ctl
