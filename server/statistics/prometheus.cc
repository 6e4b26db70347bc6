#include "server/statistics/prometheus.h"

#include <fmt/format.h>

#include <array>
#include <initializer_list>
#include <utility>

#include "cluster/api/release.h"
#include "commands/redis_version.h"
#include "io/time/clocks.h"
#include "server/execution/ring_view.h"
#include "server/statistics/metric_table.h"

namespace cartwheel {
namespace {

// A comment before each topic's rows, by MetricTopic.
constexpr std::array<std::string_view, 11> kTopicTitles = {
    "The ring", "Requests", "Versions",    "Repair",   "Peers and clients", "The disk",
    "Clients",  "Memory",   "Persistence", "Commands", "The node"};

using Label = std::pair<std::string_view, std::string_view>;

// Prometheus refuses a whole page for one byte that is no UTF-8. So only ASCII passes.
std::string LabelsText(std::initializer_list<Label> labels) {
  std::string text;
  for (const auto& [name, value] : labels) {
    text.append(text.empty() ? "{" : ",").append(name).append("=\"");
    for (const char c : value) {
      if (c < ' ' || c > '~') {
        text += fmt::format("\\\\x{:02x}", static_cast<uint8_t>(c));
      } else {
        text.append(c == '"' || c == '\\' ? "\\" : "").push_back(c);
      }
    }
    text += '"';
  }
  return text + '}';
}

class MetricsPage {
 public:
  explicit MetricsPage(size_t bytes) { text_.reserve(bytes); }

  void Topic(std::string_view title) { text_.append("# ").append(title).push_back('\n'); }
  void Family(std::string name, std::string_view type, std::string_view help) {
    name_ = std::move(name);
    text_.append("# HELP ").append(name_).append(" ").append(help);
    text_.append("\n# TYPE ").append(name_).append(" ").append(type).push_back('\n');
  }
  // `tail` follows the family's name: a suffix, labels, or both.
  void Value(std::string_view tail, uint64_t value) {
    const fmt::format_int digits(value);
    Line(tail, {digits.data(), digits.size()});
  }
  void Fraction(std::string_view tail, auto value, uint64_t divisor) {
    Line(tail, fmt::format("{}", static_cast<double>(value) / static_cast<double>(divisor)));
  }
  std::string Take() { return std::move(text_); }

 private:
  void Line(std::string_view tail, std::string_view value) {
    text_.append(name_).append(tail).append(1, ' ').append(value).push_back('\n');
  }

  std::string text_;
  std::string name_;
};

void WriteTable(const Server& server, MetricsPage* page) {
  Readings readings(server);
  for (size_t topic = 0; topic < kTopicTitles.size(); ++topic) {
    page->Topic(kTopicTitles[topic]);
    for (const Metric& row : MetricTable()) {
      if (static_cast<size_t>(row.topic) != topic) continue;
      std::string help(row.help);
      if (!row.field.empty()) {
        help.append(row.is_status() ? " (DYN.STATUS " : " (INFO ").append(row.field).push_back(')');
      }
      page->Family(row.ExportedName(), row.kind == MetricKind::kGauge ? "gauge" : "counter", help);
      const uint64_t value = row.read(readings);
      row.divisor == 1 ? page->Value("", value) : page->Fraction("", value, row.divisor);
    }
  }
}

void WriteIdentity(const Server& server, MetricsPage* page) {
  const Options& options = server.options;
  page->Family("redis_instance_info", "gauge",
               "1, by redis_version, redis_mode, role, run_id, tcp_port and maxmemory_policy");
  page->Value(LabelsText({{"redis_version", kRedisVersion},
                          {"redis_mode", options.ShownMode()},
                          {"role", "master"},
                          {"run_id", server.run_id},
                          {"tcp_port", std::to_string(options.MainPort())},
                          {"maxmemory_policy", FindOption("maxmemory-policy")->print(options)}}),
              1);
  page->Family("cartwheel_node_info", "gauge", "1, by id, version, zone, cluster_name and ring_id");
  page->Value(
      LabelsText({{"id", FormatNodeId(server.node->id())},
                  {"version", VersionText(kThisRelease)},
                  {"zone", options.zone},
                  {"cluster_name", options.cluster_name},
                  {"ring_id", fmt::format("{:016x}", server.node->cluster().state().ring_id)}}),
      1);
}

void WriteMembers(const Node& node, MetricsPage* page) {
  page->Family("cartwheel_clock_skew_seconds", "gauge",
               "how far this node's clock is ahead of the ring's time");
  page->Fraction("", node.cluster().ClockSkewMs(node.id()), 1000);
  page->Family("cartwheel_member_up", "gauge",
               "1 if this node takes the member for alive, by member (its address) and id");
  if (!node.cluster().ready()) return;
  for (const Member& member : node.cluster().state().members) {
    page->Value(LabelsText({{"member", ToString({member.host, member.port})},
                            {"id", FormatNodeId(member.id)}}),
                node.cluster().IsAlive(member.id) ? 1 : 0);
  }
}

// Each key counts at one node, so the sum over the nodes is the ring's count, as in Redis Cluster.
std::vector<std::pair<uint32_t, KeyCount>> CountOwnKeys(const Server& server) {
  const Node& node = *server.node;
  std::vector<std::pair<uint32_t, KeyCount>> counts;
  if (!node.cluster().ready()) return counts;
  const Ring& ring = node.cluster().ring();
  std::vector<SlotRun> runs;
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    const auto replicas = ring.Replicas(ring.FirstSlot(partition));
    const auto first =
        std::ranges::find_if(replicas, [&](NodeId id) { return node.cluster().IsAlive(id); });
    if (first == replicas.end() || *first != node.id()) continue;
    runs.push_back({ring.FirstSlot(partition), ring.LastSlot(partition), {}});
  }
  for (uint32_t db = 0; db < server.options.databases; ++db) {
    if (db > 0 && server.engine->CountKeys(db, 0, kSlotCount - 1).keys == 0) continue;
    const std::optional<uint16_t> only = node.cluster().state().settings.keys.SlotOfAll(db);
    KeyCount sum;
    for (const SlotRun& run : runs) {
      if (only && (*only < run.first || *only > run.last)) continue;
      const KeyCount count =
          server.engine->CountKeys(db, only.value_or(run.first), only.value_or(run.last));
      sum = {sum.keys + count.keys, sum.expiring + count.expiring};
    }
    if (db == 0 || sum.keys > 0) counts.emplace_back(db, sum);
  }
  return counts;
}

void WriteDatabases(const Server& server, MetricsPage* page) {
  const auto counts = CountOwnKeys(server);
  const auto labels = [](uint32_t db) { return fmt::format("{{db=\"db{}\"}}", db); };
  page->Family("redis_db_keys", "gauge",
               "keys whose first live replica this node is, by db; the nodes' sum is the ring's");
  for (const auto& [db, count] : counts) page->Value(labels(db), count.keys);
  page->Family("redis_db_keys_expiring", "gauge", "such keys with an expiry, by db");
  for (const auto& [db, count] : counts) page->Value(labels(db), count.expiring);
}

void WriteSites(const Server& server, MetricsPage* page) {
  const std::vector<SiteReport> rows = server.node->status().SiteReports(server.now);
  page->Family("cartwheel_site_info", "gauge",
               "1 for each site, by site, state, and own: 1 for this node's site");
  for (const SiteReport& row : rows) {
    page->Value(LabelsText({{"site", row.name},
                            {"state", std::string(NameOf(row.state))},
                            {"own", row.is_own ? "1" : "0"}}),
                1);
  }
  const auto for_others = [&rows](const auto& write) {
    for (const SiteReport& row : rows) {
      if (!row.is_own) write(LabelsText({{"site", row.name}}), row);
    }
  };
  page->Family("cartwheel_site_lag_seconds", "gauge",
               "age of this site's oldest write that another site may lack, by site");
  for_others([page](const std::string& labels, const SiteReport& row) {
    page->Fraction(labels, row.lag_ms, 1000);
  });
  page->Family("cartwheel_site_behind_seconds", "gauge",
               "age of another site's oldest write that this site may lack, by site");
  for_others([page](const std::string& labels, const SiteReport& row) {
    page->Fraction(labels, row.behind_ms, 1000);
  });
  page->Family("cartwheel_site_round_trip_seconds", "gauge",
               "usual round trip to another site, by site; 0 while it is silent");
  for_others([page](const std::string& labels, const SiteReport& row) {
    page->Fraction(labels, row.round_trip_us, 1'000'000);
  });
  page->Family("cartwheel_site_waiting_bytes", "gauge",
               "bytes of writes that wait in this node for another site, by site");
  for_others([page](const std::string& labels, const SiteReport& row) {
    page->Value(labels, row.waiting_bytes);
  });
}

void WriteFollowers(const Server& server, MetricsPage* page) {
  page->Family("cartwheel_follower_lag_seconds", "gauge",
               "age of the last step that a continuous backup or an export has, by follower");
  for (const auto& [name, lag_ms] : FollowerLagsMs(server))
    page->Fraction(LabelsText({{"follower", name}}), lag_ms, 1000);
}

void WriteStrictDatabases(const Node& node, MetricsPage* page) {
  const auto rows =
      node.cluster().ready() ? node.status().StrictDatabases() : std::vector<StrictStatus>();
  const auto write_member = [&](uint32_t db, NodeId id, uint64_t value) {
    const Member* const member = node.cluster().state().Find(id);
    if (member == nullptr) return;
    page->Value(LabelsText({{"db", fmt::format("db{}", db)},
                            {"member", ToString({member->host, member->port})}}),
                value);
  };
  page->Family("cartwheel_strict_no_majority", "gauge",
               "1 if this node finds no majority for the strict database, by db");
  for (const StrictStatus& row : rows) {
    page->Value(LabelsText({{"db", fmt::format("db{}", row.db)}}),
                row.state == StrictStatus::State::kNoMajority ? 1 : 0);
  }
  page->Family("cartwheel_strict_home", "gauge",
               "1 for the home of a strict database, by db and member");
  for (const StrictStatus& row : rows) write_member(row.db, row.home, 1);
  page->Family("cartwheel_strict_replica_behind", "gauge",
               "1 if the replica does not count towards the majority, by db and member; absent "
               "without a home");
  for (const StrictStatus& row : rows) {
    if (row.home == 0) continue;
    for (const NodeId replica : row.counting) write_member(row.db, replica, 0);
    for (const NodeId replica : row.behind) write_member(row.db, replica, 1);
  }
}

void WriteOutageSeries(const Health& health, MetricsPage* page) {
  page->Family("cartwheel_database_not_serving", "gauge",
               "1 for a database that does not serve this node's clients, by db; otherwise absent");
  for (const Outage& outage : health.outages) {
    page->Value(LabelsText({{"db", fmt::format("db{}", outage.db)}}), 1);
  }
}

struct UsedCommand {
  std::string labels;
  const CommandCounters* counters;
};

void WriteHistograms(const std::vector<UsedCommand>& used, MetricsPage* page) {
  std::array<std::string, CoarseTimes::kBuckets> bounds;
  for (size_t bucket = 0; bucket < bounds.size(); ++bucket) {
    bounds[bucket] = fmt::format(",le=\"{}\"}}", CoarseTimes::BoundUs(bucket));
  }
  bounds.back() = ",le=\"+Inf\"}";
  page->Family("redis_commands_latencies_usec", "histogram",
               "durations in microseconds, with the wait for replicas, by cmd");
  for (const auto& [labels, counters] : used) {
    const std::vector<uint64_t>& counts = counters->coarse.counts();
    if (counts.empty()) continue;
    std::string tail = "_bucket" + labels;
    const size_t open_bytes = tail.size() - 1;
    uint64_t sum = 0;
    for (size_t bucket = 0; bucket < counts.size(); ++bucket) {
      sum += counts[bucket];
      tail.resize(open_bytes);
      page->Value(tail.append(bounds[bucket]), sum);
    }
    page->Value("_sum" + labels, static_cast<uint64_t>(counters->us));
    page->Value("_count" + labels, sum);
  }
}

std::vector<UsedCommand> UsedCommands(const Server& server) {
  std::vector<UsedCommand> used;
  ForEachCommand([&](const Command& command) {
    const CommandCounters& counters = server.stats.commands[command.id];
    if (counters.calls == 0 && counters.rejected == 0) return;
    used.push_back({LabelsText({{"cmd", command.name}}), &counters});
  });
  return used;
}

void WriteCommandCounts(const std::vector<UsedCommand>& used, MetricsPage* page) {
  const auto family = [&](const char* name, const char* help, uint64_t CommandCounters::*count) {
    page->Family(name, "counter", help);
    for (const auto& [labels, counters] : used) page->Value(labels, counters->*count);
  };
  family("redis_commands_total", "calls, by cmd", &CommandCounters::calls);
  family("redis_commands_rejected_calls_total", "calls refused before they ran, by cmd",
         &CommandCounters::rejected);
  family("redis_commands_failed_calls_total", "calls that ran and got an error, by cmd",
         &CommandCounters::failed);
  page->Family("redis_commands_duration_seconds_total", "counter", "the time of calls, by cmd");
  for (const auto& [labels, counters] : used) page->Fraction(labels, counters->us, 1'000'000);
}

void WriteErrors(const Server& server, MetricsPage* page) {
  page->Family("redis_errors_total", "counter",
               "error replies, by err: their first word, or OTHER unless it is all capitals");
  // A script may begin its error with a key or a value, and this page needs no password.
  uint64_t others = 0;
  for (const auto& [code, count] : server.stats.errors) {
    const auto is_capital = [](char c) { return c >= 'A' && c <= 'Z'; };
    if (code.empty() || code == "OTHER" || !std::ranges::all_of(code, is_capital)) {
      others += count;
    } else {
      page->Value(LabelsText({{"err", code}}), count);
    }
  }
  if (others > 0) page->Value(LabelsText({{"err", "OTHER"}}), others);
}

}  // namespace

std::string PrometheusText(const Server& server) {
  const int64_t began_us = MonotonicUs();
  const std::vector<UsedCommand> used = UsedCommands(server);
  MetricsPage page((size_t{48} << 10) + used.size() * (size_t{2} << 10));
  WriteTable(server, &page);
  WriteIdentity(server, &page);
  WriteMembers(*server.node, &page);
  page.Topic("By database, command and error");
  WriteDatabases(server, &page);
  WriteStrictDatabases(*server.node, &page);
  WriteOutageSeries(HealthOf(server), &page);
  WriteSites(server, &page);
  WriteFollowers(server, &page);
  WriteCommandCounts(used, &page);
  WriteHistograms(used, &page);
  WriteErrors(server, &page);
  page.Family("redis_exporter_last_scrape_duration_seconds", "gauge",
              "how long the node took to make this page");
  page.Fraction("", MonotonicUs() - began_us, 1'000'000);
  return page.Take();
}

}  // namespace cartwheel
