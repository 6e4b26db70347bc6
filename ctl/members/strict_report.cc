#include "ctl/members/strict_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "ctl/frame/stop.h"
#include "ctl/members/outage_report.h"

namespace cartwheel::ctl {
namespace {

struct StrictRow {
  int64_t db = 0;
  std::string state;
  std::string home;  // its address, or empty
  int64_t replicas = 0;
  std::vector<std::string> behind;
};

std::vector<StrictRow> StrictRowsOf(const RingReport& ring) {
  std::vector<StrictRow> rows;
  for (const Reply& map : ValueOf(ring.health, "strict").elements) {
    StrictRow& row = rows.emplace_back();
    row.db = ValueOf(map, "db").integer;
    row.state = ValueOf(map, "state").text;
    row.home = ring.WithAddresses(ValueOf(map, "home").text);
    row.replicas = ValueOf(map, "replicas").integer;
    for (const Reply& id : ValueOf(map, "behind").elements) {
      row.behind.push_back(ring.WithAddresses(id.text));
    }
  }
  return rows;
}

// The databases by what is said of them.
using StrictFacts = std::map<std::string, std::vector<int64_t>>;

std::vector<std::string> SentencesOf(const StrictFacts& facts) {
  std::vector<std::string> sentences;
  for (const auto& [fact, databases] : facts) {
    sentences.push_back(fmt::format("Strict database{} {}: {}.", databases.size() > 1 ? "s" : "",
                                    fmt::join(databases, ", "), fact));
  }
  return sentences;
}

}  // namespace

Result<AskedNode> OutwaitElections(AskedNode node) {
  constexpr int kMostLooks = 10;
  constexpr int64_t kBetweenLooksMs = 100;
  for (int looks = 0; looks < kMostLooks && !StrictProblemsOf(node.ring).empty(); ++looks) {
    SleepMs(kBetweenLooksMs);
    Result<RingReport> ring = RingReport::Ask(node.connection.get());
    if (!ring) return std::unexpected(ring.error());
    node.ring = *std::move(ring);
  }
  return node;
}

TextTable StrictTableOf(const RingReport& ring) {
  TextTable table({"DB", "STATE", "HOME", "REPLICAS", "BEHIND"});
  for (const StrictRow& row : StrictRowsOf(ring)) {
    table.Add({std::to_string(row.db), row.state, row.home.empty() ? "-" : row.home,
               std::to_string(row.replicas),
               row.behind.empty() ? "-" : fmt::format("{}", fmt::join(row.behind, ", "))});
  }
  return table;
}

std::vector<JsonObject> StrictJsonOf(const RingReport& ring) {
  std::vector<JsonObject> objects;
  for (const StrictRow& row : StrictRowsOf(ring)) {
    JsonObject& object = objects.emplace_back();
    object.Add("db", row.db).Add("state", row.state).Add("home", row.home);
    object.Add("replicas", row.replicas).AddList("behind", row.behind);
  }
  return objects;
}

std::vector<std::string> StrictHomesOf(const RingReport& ring) {
  StrictFacts facts;
  for (const StrictRow& row : StrictRowsOf(ring)) {
    if (row.state == "switching") {
      facts["a switch is under way"].push_back(row.db);
    } else if (!row.home.empty()) {
      facts["the home is " + row.home].push_back(row.db);
    }
  }
  return SentencesOf(facts);
}

std::vector<std::string> StrictProblemsOf(const RingReport& ring) {
  constexpr const char* kWaysOut =
      "no majority. Start the replicas that are down, and check their links. With several sites, "
      "first try `cartwheelctl sites home DB SITE --force`: it keeps a better copy, or ends a "
      "move. If replicas are gone for good, run `cartwheelctl remove --force`. If all run "
      "but most have lost their data, run `cartwheelctl strict DB on --force`. Both may lose the "
      "last "
      "writes";
  StrictFacts facts;
  const Outages outages = OutagesOf(ring);
  for (const StrictRow& row : StrictRowsOf(ring)) {
    if (outages.contains(row.db)) continue;
    // The node names the exact cause only when it has lasted.
    if (row.state == "no-majority") facts[kWaysOut].push_back(row.db);
    if (row.state != "on") continue;
    for (const std::string& replica : row.behind) {
      facts[replica + " is behind. Stop no other node until it has caught up"].push_back(row.db);
    }
  }
  std::vector<std::string> problems = OutageProblemsOf(outages);
  std::ranges::move(SentencesOf(facts), std::back_inserter(problems));
  return problems;
}

}  // namespace cartwheel::ctl
