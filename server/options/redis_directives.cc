#include "server/options/redis_directives.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

#include "base/text.h"
#include "server/options/option_values.h"

namespace cartwheel {
namespace {

std::string ReadClusterEnabled(Options* options, option::Words words) {
  bool enabled = false;
  std::string obstacle = option::ReadSwitch(words, &enabled);
  if (obstacle.empty()) options->mode = enabled ? RedisMode::kCluster : RedisMode::kStandalone;
  return obstacle;
}

constexpr OptionRow kClusterEnabled{"redis-mode",          "", "", false, ReadClusterEnabled,
                                    option::PrintRedisMode};

// Redis's name, and ours.
constexpr std::pair<std::string_view, std::string_view> kAliases[] = {
    {"appendfsync", "fsync"},
    {"cluster-announce-bus-port", "announce-bus-port"},
    {"cluster-announce-ip", "announce-host"},
    {"cluster-announce-port", "announce-port"},
    {"cluster-announce-tls-port", "announce-tls-port"},
    {"cluster-port", "bus-port"},
};

struct ForeignDirective {
  std::string_view names;  // separated by blanks
  Treatment::Kind kind;
  std::string_view why;
  // With this value it asks for nothing, and counts as tuning.
  std::optional<std::string_view> off = std::nullopt;
};

constexpr auto kIgnore = Treatment::Kind::kIgnored;
constexpr auto kRefuse = Treatment::Kind::kRefused;

constexpr ForeignDirective kForeignDirectives[] = {
    {"loadmodule", kRefuse,
     "Cartwheel has no modules but JSON, Bloom filters and search, which are built in: remove the "
     "line, and keep other modules' data in Redis"},
    {"replicaof slaveof", kRefuse,
     "a node follows no primary: remove the line, and copy that server with `cartwheelctl import "
     "redis://HOST:PORT --follow`; nodes of one ring find each other by `seeds`",
     "no one"},
    {"sentinel", kRefuse,
     "this is a file for Sentinel, which a ring does not need: give the nodes `seeds`"},
    {"min-replicas-to-write min-slaves-to-write", kRefuse,
     "`w` says how many nodes must store a write: set it to this number plus one, and remove the "
     "line",
     "0"},
    {"socket-mark-id", kRefuse,
     "Cartwheel marks no sockets: filter by port or by user, and remove the line", "0"},
    {"rdma-port", kRefuse, "Cartwheel has no RDMA: use `port`, and remove the line", "0"},

    {"masterauth masteruser primaryauth primaryuser", kIgnore,
     "a node follows no primary; `cluster-secret` protects the links between nodes"},
    {"locale-collate", kIgnore, "SORT and scripts compare strings byte by byte"},
    {"syslog-enabled", kIgnore, "the log goes to `logfile`, or to standard output", "no"},
    {"tls-replication", kIgnore,
     "the links between nodes use TLS with `cluster-secret` or `tls-cluster`, and stay on loopback "
     "without them",
     "no"},
    {"tls-auto-reload-interval", kIgnore, "the node always reads changed certificates again", "0"},
    {"bind-source-addr", kIgnore, "the machine's routes choose the address of a connection", ""},
    {"cluster-announce-hostname", kIgnore, "`announce-host` takes a name", ""},
    {"cluster-node-timeout", kIgnore,
     "there is no failover to wait for; `node-timeout` says when a peer counts as down"},
};

// The tuning of Redis's insides, in today's releases and in earlier ones.
constexpr std::string_view kTuningPrefixes =
    "active-defrag- aof- array- auto-aof- cluster-announce-client- cluster-replica- cluster-slave- "
    "cluster-slot- commandlog- hash-rdb-load- lazyfree- list- oom-score-adj rdb rdma- repl- "
    "replica- search- shutdown- slave- slot-migration- slowlog-entry- stream-idmp- syslog- "
    "tls-session- vm- vset-";
constexpr std::string_view kTuningNames =
    "active-expire-effort activedefrag activerehashing always-show-logo aof_rewrite_cpulist "
    "bgsave-cpulist bgsave_cpulist bio-cpulist bio_cpulist cluster-allow-pubsubshard-when-down "
    "cluster-allow-reads-when-down cluster-allow-replica-migration cluster-announce-human-nodename "
    "cluster-blacklist-ttl cluster-compatibility-sample-ratio cluster-config-file "
    "cluster-config-save-behavior cluster-databases cluster-link-sendbuf-limit "
    "cluster-manual-failover-timeout cluster-migration-barrier cluster-preferred-endpoint-type "
    "cluster-require-full-coverage crash-log-enabled crash-memcheck-enabled disable-thp "
    "dual-channel-replication-enabled dynamic-hz enable-module-command enable-protected-configs "
    "events-per-io-thread extended-redis-compatibility gopher-enabled hash-max-zipmap-entries "
    "hash-max-template-entries hash-max-zipmap-value hash-min-template-entries hash-seed hz "
    "ignore-warnings import-mode io-threads-do-reads jemalloc-bg-thread key-memory-histograms "
    "lazyexpire-nested-arbitrary-keys log-format log-timestamp-format lookahead "
    "lua-replicate-commands max-new-connections-per-cycle max-new-tls-connections-per-cycle "
    "maxmemory-eviction-tenacity min-replicas-max-lag min-slaves-max-lag mptcp "
    "no-appendfsync-on-rewrite prefetch-batch-max-size proc-title-template "
    "propagation-error-behavior sanitize-dump-payload server-cpulist server_cpulist set-proc-title "
    "stop-writes-on-bgsave-error stream-node-max-bytes";

// The reader treats these itself.
constexpr std::string_view kOtherNames = "appendonly cluster-enabled include rename-command";

bool IsAmong(std::string_view names, std::string_view name) {
  return std::ranges::count(SplitAt(names, " "), name) > 0;
}

// All names but those of tuning.
std::vector<std::string_view> NamesThatMatter() {
  std::vector<std::string_view> names = SplitAt(kOtherNames, " ");
  for (const OptionRow& row : OptionTable()) names.push_back(row.name);
  for (const auto& [alias, name] : kAliases) names.push_back(alias);
  for (const ForeignDirective& directive : kForeignDirectives) {
    for (const std::string_view name : SplitAt(directive.names, " ")) names.push_back(name);
  }
  return names;
}

// Counts the characters to insert, delete or change, and the neighbours to swap.
size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  std::vector<size_t> last = row;
  std::vector<size_t> before_last = row;
  for (size_t i = 1; i <= a.size(); ++i) {
    before_last.swap(last);
    last.swap(row);
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({last[j] + 1, row[j - 1] + 1, last[j - 1] + (a[i - 1] != b[j - 1])});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        row[j] = std::min(row[j], before_last[j - 2] + 1);
      }
    }
  }
  return row.back();
}

std::string_view NearestAmong(std::span<const std::string_view> names, std::string name,
                              size_t most_edits) {
  std::ranges::replace(name, '_', '-');
  std::string_view nearest;
  for (const std::string_view known : names) {
    if (name.size() > known.size() + most_edits) continue;
    const size_t edits = EditDistance(name, known);
    if (edits > most_edits || edits >= known.size()) continue;
    nearest = known;
    if (edits == 0) break;
    most_edits = edits - 1;
  }
  return nearest;
}

bool IsTuning(std::string_view name) {
  if (IsAmong(kTuningNames, name)) return true;
  const auto begins = [name](std::string_view prefix) { return name.starts_with(prefix); };
  // A prefix must not swallow a slip such as `replica-of`.
  return std::ranges::any_of(SplitAt(kTuningPrefixes, " "), begins) &&
         NearestAmong(NamesThatMatter(), std::string(name), 2).empty();
}

}  // namespace

const OptionRow* FindOptionOrAlias(std::string_view name) {
  if (name == "cluster-enabled") return &kClusterEnabled;
  for (const auto& [alias, ours] : kAliases) {
    if (alias == name) return FindOption(ours);
  }
  return FindOption(name);
}

std::optional<Treatment> TreatmentOf(std::string_view name, std::span<const std::string> words) {
  const std::string value = LowerCase(fmt::format("{}", fmt::join(words, " ")));
  // Redis writes "not set" so.
  const bool is_unset = name.starts_with("cluster-") && !words.empty() &&
                        value == (name.ends_with("-port") ? "0" : "");
  for (const auto& [alias, ours] : kAliases) {
    if (alias == name && is_unset) return Treatment{};
  }
  if (FindOptionOrAlias(name) != nullptr) return std::nullopt;
  for (const ForeignDirective& directive : kForeignDirectives) {
    if (!IsAmong(directive.names, name)) continue;
    return value == directive.off ? Treatment{} : Treatment{directive.kind, directive.why};
  }
  return IsTuning(name) ? std::optional(Treatment{}) : std::nullopt;
}

std::string_view NearestName(std::string_view name) {
  std::vector<std::string_view> names = NamesThatMatter();
  for (const std::string_view tuning : SplitAt(kTuningNames, " ")) names.push_back(tuning);
  return NearestAmong(names, std::string(name), std::clamp<size_t>(name.size() / 4, 1, 3));
}

}  // namespace cartwheel
