// cartwheelctl status: shows the ring as one node sees it, and says what needs doing.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "ctl/frame/level.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"
#include "ctl/members/option_report.h"
#include "ctl/members/outage_report.h"
#include "ctl/members/ring_report.h"
#include "ctl/members/site_report.h"
#include "ctl/members/strict_report.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kWrongClockMs = 1000;
// console/advice.js and the alert CartwheelResolverFails have the same limit.
constexpr int64_t kRecentResolverFailureMs = 600'000;

std::string StateOf(const MemberReport& member) {
  if (!member.is_alive()) return "down";
  if (member.status() != "normal") return member.status();
  if (member.Vital("full") != 0) return "full";
  if (member.Vital("disk-stalls") != 0) return "disk stalls";
  return member.Vital("catches-up") != 0 ? "catching up" : "up";
}

int64_t SkewOf(const MemberReport& member) { return ValueOf(member.facts, "clock-skew").integer; }

bool TellsVitals(const MemberReport& member) {
  return member.is_alive() && !member.vitals.elements.empty();
}

// The share of the keys of which the member has a copy. Partitions are a poor measure: a database
// that stays together lies in one of them. console/ring_page.js has the same rule.
std::string ShareOfKeys(const RingReport& ring, const MemberReport& member) {
  const auto site = ring.MembersOf(member.site());
  const uint64_t copies = ring.CopiesIn(member.site());
  if (copies == 0 || !TellsVitals(member)) return "-";
  if (site.size() > copies && !std::ranges::all_of(site, TellsVitals)) return "-";
  uint64_t sum = 0;
  uint64_t most = 0;
  for (const MemberReport& each : site) {
    const uint64_t held = TellsVitals(each) ? each.Vital("keys") : 0;
    sum += held;
    most = std::max(most, held);
  }
  const uint64_t keys = std::max(most, sum / copies);
  return keys == 0 ? "-" : fmt::format("{} %", (100 * member.Vital("keys") + keys / 2) / keys);
}

std::vector<std::string> RowOf(const RingReport& ring, const MemberReport& member) {
  const bool tells = TellsVitals(member);
  const auto count = [&](std::string_view name) {
    return tells ? std::to_string(member.Vital(name)) : "-";
  };
  const auto bytes = [&](std::string_view name) {
    return tells ? FormatBytes(member.Vital(name)) : "-";
  };
  return {member.Name(),
          StateOf(member),
          member.id.substr(0, 6),
          bytes("disk-bytes"),
          bytes("disk-free-bytes"),
          count("hints"),
          member.is_alive() ? fmt::format("{:+} ms", SkewOf(member)) : "-",
          ValueOf(member.facts, "version").text,
          count("keys"),
          count("commands-per-second"),
          bytes("memory-bytes"),
          ShareOfKeys(ring, member),
          ValueOf(member.facts, "zone").text};
}

TextTable NodeTableOf(const RingReport& ring) {
  const auto with_site = [&ring](std::vector<std::string> cells, std::string_view site) {
    if (ring.has_several_sites()) cells.emplace(cells.begin() + 2, site);
    return cells;
  };
  TextTable table(with_site({"NODE", "STATE", "ID", "DISK", "FREE", "HINTS", "CLOCK", "VERSION",
                             "KEYS", "REQ/S", "MEMORY", "HOLDS", "ZONE"},
                            "SITE"));
  for (const MemberReport& member : ring.members) {
    table.Add(with_site(RowOf(ring, member), member.site()));
  }
  return table;
}

JsonObject JsonOf(const MemberReport& member) {
  JsonObject object;
  object.Add("address", member.Name()).Add("id", member.id).Add("state", StateOf(member));
  object.Add("alive", member.is_alive()).Add("clock_skew_ms", SkewOf(member));
  for (const char* const name : {"status", "zone", "version"}) {
    object.Add(name, ValueOf(member.facts, name).text);
  }
  object.Add("site", member.site());
  const std::vector<Reply>& vitals = member.vitals.elements;
  for (size_t index = 0; index + 1 < vitals.size(); index += 2) {
    std::string name = vitals[index].text;
    std::ranges::replace(name, '-', '_');
    object.Add(name, vitals[index + 1].integer);
  }
  return object;
}

// Whether the member takes a node of its site for down that the asked one reaches.
bool HasCutLink(const RingReport& ring, const MemberReport& member) {
  const auto site = ring.MembersOf(member.site());
  const auto down = std::ssize(site) - std::ranges::count_if(site, &MemberReport::is_alive);
  return member.is_alive() && std::cmp_greater(member.Vital("misses"), down);
}

// Whether a database fails the member's clients, although all serve at the asked node.
bool HasOwnOutage(const RingReport& ring, const MemberReport& member) {
  return member.is_alive() && member.Vital("has-outage") != 0 && OutagesOf(ring).empty();
}

// A member's report may be from before another's return, and a new option may be under way. So
// such trouble must outlast a few pings.
Result<AskedNode> LookTwiceIfUnsure(AskedNode node) {
  constexpr int64_t kFewPingsMs = 2000;
  const auto is_cut = [&node](const MemberReport& member) {
    return HasCutLink(node.ring, member) || HasOwnOutage(node.ring, member);
  };
  if (std::ranges::none_of(node.ring.members, is_cut) && !HasDifferingOptions(node.ring))
    return node;
  SleepMs(kFewPingsMs);
  return RingReport::Ask(node.connection.get()).transform([&node](RingReport ring) {
    return AskedNode{std::move(node.connection), std::move(ring)};
  });
}

// console/advice.js has the same words.
void WarnOfCrowding(const RingReport& ring, Console* console) {
  std::map<int64_t, std::vector<std::string>> names;
  for (const MemberReport& member : ring.members) {
    const Reply* const db = FieldOf(member.vitals, "crowding-db");
    if (!member.is_alive() || db == nullptr || db->integer < 0) continue;
    names[db->integer].push_back(member.Name());
  }
  for (const auto& [db, nodes] : names) {
    console->Warn(fmt::format(
        "Database {0} is unsharded and fills {1}, while other nodes have room. A cache then evicts "
        "keys, and a store refuses writes; more nodes do not help. Give its replicas more room, or "
        "shard it if its clients allow that: `cartwheelctl layout {0} sharded` needs it empty (see "
        "docs/layout.md).",
        db, fmt::join(nodes, ", ")));
  }
}

std::vector<std::string> ProblemsOf(const RingReport& ring, const std::string& asked) {
  std::vector<std::string> problems;
  for (const MemberReport& member : ring.members) {
    if (ring.IsSilent(member.site())) continue;  // one problem covers the whole site
    if (!member.is_alive()) {
      problems.push_back(fmt::format(
          "{0} is down: start it. If its disk is lost, start an empty node, and run `cartwheelctl "
          "replace {0} NEW`; NEW may be the same address. If it is gone for good, run "
          "`cartwheelctl remove {0}`.",
          member.Name()));
      continue;
    }
    if (member.Vital("full") != 0) {
      problems.push_back(member.Name() + " is full: free its disk, or raise its maxmemory.");
    }
    if (member.is_alive() && member.Vital("disk-stalls") != 0) {
      problems.push_back(fmt::format(
          "The disk of {} stores no writes: repair it, or replace the node.", member.Name()));
    }
    if (member.Vital("indexes-past-memory") != 0) {
      problems.push_back(member.Name() +
                         " lacks the memory for a search index: raise its maxmemory, or drop one.");
    }
    if (member.Vital("certificate-expired") != 0) {
      problems.push_back(
          fmt::format("A certificate of {} has expired: renew its file. That node's log names it.",
                      member.Name()));
    }
    if (HasOwnOutage(ring, member)) {
      problems.push_back(fmt::format(
          "A database does not serve the clients of {}: run `status` there.", member.Name()));
    }
    if (HasCutLink(ring, member)) {
      problems.push_back(
          member.Name() +
          " does not reach all live nodes: run `status` there, and check the firewall.");
    }
    if (std::abs(SkewOf(member)) > kWrongClockMs) {
      problems.push_back(fmt::format("The clock of {} is {} off: mend its time service.",
                                     member.Name(), FormatDuration(std::abs(SkewOf(member)))));
    }
  }
  const int64_t partitions = ValueOf(ring.health, "partitions").integer;
  if (const int64_t few = ValueOf(ring.health, "partitions-short").integer; few > 0) {
    problems.push_back(fmt::format(
        "{} of {} partitions have too few live replicas, and {} lack a quorum: stop no other node.",
        few, partitions, ValueOf(ring.health, "partitions-below-quorum").integer));
  }
  if (const std::string& why = ValueOf(ring.health, "not-ready").text; !why.empty()) {
    problems.push_back(fmt::format("{} is not ready: {}.", asked, why));
  }
  for (const Reply& source : ValueOf(ring.health, "silent-imports").elements) {
    problems.push_back(
        fmt::format("The import from {} is silent, and its databases keep their expired keys: run "
                    "that `cartwheelctl import` again with --follow, or end it with --detach.",
                    Quoted(source.text)));
  }
  if (ValueOf(ring.status, "foreign-rings").integer > 0 && !ring.has_several_sites()) {
    problems.push_back(fmt::format(
        "{} has met another ring of this name: its log has the address. Correct the seeds.",
        asked));
  }
  std::ranges::move(StrictProblemsOf(ring), std::back_inserter(problems));
  std::ranges::move(OptionProblemsOf(ring), std::back_inserter(problems));
  return problems;
}

void SayMotion(const RingReport& ring, Console* console) {
  uint64_t transfers = 0;
  for (const MemberReport& member : ring.MembersOf(ring.own_site())) {
    transfers += member.Vital("to-fetch");
  }
  const std::string awaited = ring.WithAddresses(ValueOf(ring.status, "waiting-for").text);
  console->result().Add("in_motion", ring.is_in_motion()).Add("to_fetch", transfers);
  if (!ring.is_in_motion()) return;
  console->Say(fmt::format("The ring moves data: {} left to fetch.{}",
                           Counted(transfers, "partition"),
                           awaited.empty() ? "" : " It waits for " + awaited + "."));
}

// One mistyped command is no fault of the ring, so this does not count as a problem.
void SayCrossSlots(const RingReport& ring, Console* console) {
  std::set<int64_t> databases;
  for (const MemberReport& member : ring.members) {
    const Reply* const db = FieldOf(member.vitals, "cross-slot-db");
    if (db == nullptr || db->integer < 0 || !databases.insert(db->integer).second) continue;
    console->Say(
        fmt::format("A client of {0} got -CROSSSLOT in database {1}, which is spread: if its "
                    "program expects a single Redis, run `cartwheelctl layout {1} together`.",
                    member.Name(), db->integer));
  }
}

void SayIndexes(const RingReport& ring, Console* console) {
  uint64_t most_bytes = 0;
  for (const MemberReport& member : ring.members) {
    if (!member.is_alive()) continue;
    most_bytes = std::max(most_bytes, member.Vital("index-bytes"));
    if (const uint64_t building = member.Vital("indexes-building"); building > 0) {
      console->Say(fmt::format("{} is building {}: wait for that before you stop another node.",
                               member.Name(), Counted(building, "search index", "search indexes")));
    }
  }
  if (most_bytes == 0) return;
  console->Say(fmt::format("Search indexes take up to {} on a node.", FormatBytes(most_bytes)));
}

// The asked node's own figure is newer than its vitals.
int64_t NewestFigureOf(const RingReport& ring, const MemberReport& member, std::string_view name) {
  if (!member.is_alive()) return 0;
  return ValueOf(member.id == ring.own_id() ? ring.status : member.vitals, name).integer;
}

// Concurrent writes are no fault of the ring, so conflicts do not count as a problem.
void SayConflicts(const RingReport& ring, Console* console) {
  uint64_t copies = 0;
  for (const MemberReport& member : ring.members) {
    copies += static_cast<uint64_t>(NewestFigureOf(ring, member, "keys-in-conflict"));
  }
  console->result().Add("copies_in_conflict", copies);
  if (copies == 0) return;
  console->Say(Counted(copies, "copy of a key is", "copies of keys are") +
               " in conflict: `cartwheelctl conflicts` lists the keys.");
}

// The function may have been corrected since, so its failure does not count as a problem.
void SayResolverFailures(const RingReport& ring, Console* console) {
  std::vector<std::string> names;
  for (const MemberReport& member : ring.members) {
    const int64_t failed_ms = NewestFigureOf(ring, member, "resolver-last-failure");
    if (failed_ms <= 0 || WallMs() - failed_ms > kRecentResolverFailureMs) continue;
    names.push_back(member.Name());
  }
  console->result().AddList("resolver_failed_on", names);
  if (names.empty()) return;
  console->Say(
      fmt::format("A resolver failed on {} in the last {} minutes. The error of the read names its "
                  "function: correct that, and send DYN.RESOLVER SET again.",
                  fmt::join(names, ", "), kRecentResolverFailureMs / 60'000));
}

// The ring cannot know whether a follower was ended on purpose, so a late one is no problem.
void SayFollowers(const RingReport& ring, Console* console) {
  const std::vector<Reply>& lags = ValueOf(ring.health, "followers").elements;
  std::vector<JsonObject> followers;
  for (size_t index = 0; index + 1 < lags.size(); index += 2) {
    const std::string& name = lags[index].text;
    const int64_t lag_ms = lags[index + 1].integer;
    followers.emplace_back().Add("name", name).Add("lag_ms", lag_ms);
    console->Say(fmt::format("The follower {} lags by {}.", Quoted(name), FormatDuration(lag_ms)));
  }
  console->result().AddList("followers", followers);
}

Result<void> ShowStatus(const Invocation& invocation, Console* console) {
  // An old ring gets its table too, whose versions help with the upgrade.
  Endpoint asked = invocation.ring;
  asked.checks_level = false;
  const auto node =
      AskedNode::OpenMember(asked).and_then(OutwaitElections).and_then(LookTwiceIfUnsure);
  if (!node) return std::unexpected(node.error());
  const RingReport& ring = node->ring;
  std::vector<JsonObject> members;
  std::ranges::transform(ring.members, std::back_inserter(members), JsonOf);
  const std::vector<JsonObject> sites = SiteJsonOf(ring);
  console->Say(NodeTableOf(ring));
  console->Say("");
  if (ring.has_several_sites()) {
    console->Say(SiteTableOf(ring));
    console->Say("");
  }
  for (const std::string& line : SiteChangesOf(ring)) console->Say(line);
  SayMotion(ring, console);
  SayCrossSlots(ring, console);
  SayIndexes(ring, console);
  SayConflicts(ring, console);
  SayResolverFailures(ring, console);
  SayFollowers(ring, console);
  WarnOfCrowding(ring, console);
  for (const std::string& line : StrictHomesOf(ring)) console->Say(line);
  std::vector<std::string> problems = ProblemsOf(ring, invocation.ring.Name());
  std::ranges::move(SiteProblemsOf(ring), std::back_inserter(problems));
  console->result()
      .AddList("nodes", members)
      .AddList("sites", sites)
      .AddList("strict", StrictJsonOf(ring))
      .AddList("options_differ", OptionJsonOf(ring))
      .Add("level", ValueOf(ring.status, "level").integer)
      .Add("partitions_short", ValueOf(ring.health, "partitions-short").integer)
      .Add("partitions_below_quorum", ValueOf(ring.health, "partitions-below-quorum").integer)
      .AddList("problems", problems);
  for (const std::string& problem : problems) console->Say(problem);
  if (auto known = CheckRingLevel(node->connection.get()); !known) return known;
  if (!problems.empty()) {
    return Error(ErrorCode::kInvalid, "the ring has " + Counted(problems.size(), "problem"));
  }
  console->Say(fmt::format("All is well: {}{}, at feature level {}.",
                           Counted(members.size(), "node"),
                           sites.size() > 1 ? " in " + Counted(sites.size(), "site") : "",
                           ValueOf(ring.status, "level").integer));
  return {};
}

}  // namespace

const Subcommand kStatus = {"status", "Show the nodes, and what needs doing", {}, ShowStatus};

}  // namespace cartwheel::ctl
