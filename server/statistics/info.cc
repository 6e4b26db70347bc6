#include "server/statistics/info.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <initializer_list>
#include <iterator>

#include "base/text.h"
#include "cluster/api/release.h"
#include "commands/redis_version.h"
#include "io/process/machine_memory.h"
#include "server/memory/process_memory.h"
#include "server/statistics/metric_table.h"
#include "server/statistics/readings.h"
#include "server/table/modules.h"

namespace cartwheel {
namespace {

constexpr int64_t kUsPerSecond = 1'000'000;

// Bytes a second as Redis's "kbps".
std::string KiB(uint64_t bytes) { return fmt::format("{:.2f}", static_cast<double>(bytes) / 1024); }

template <typename Value>
void Field(std::string* out, std::string_view name, const Value& value) {
  *out += fmt::format("{}:{}\r\n", name, value);
}

void TableFields(Readings& readings, MetricTopic topic, std::string* out) {
  for (const Metric& row : MetricTable()) {
    if (row.topic == topic) Field(out, row.field, row.read(readings));
  }
}

// Fields of features that do not exist here. They show 0, as in a Redis that does not use them.
void Resting(std::string* out, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) Field(out, name, 0);
}

std::string Percent(uint64_t part, uint64_t whole) {
  return fmt::format(
      "{:.2f}%", whole == 0 ? 0 : 100.0 * static_cast<double>(part) / static_cast<double>(whole));
}

std::string Ratio(uint64_t part, uint64_t whole) {
  return fmt::format("{:.2f}",
                     whole == 0 ? 1 : static_cast<double>(part) / static_cast<double>(whole));
}

std::string Executable() {
  char path[4096];
  const ssize_t length = readlink("/proc/self/exe", path, sizeof(path));
  return length > 0 ? std::string(path, static_cast<size_t>(length)) : "";
}

void ServerSection(const Server& server, std::string* out) {
  utsname system{};
  uname(&system);
  const int64_t uptime = (server.now.mono_us - server.started.mono_us) / kUsPerSecond;
  Field(out, "redis_version", kRedisVersion);
  Field(out, "cartwheel_version", VersionText(kThisRelease));
  Field(out, "redis_git_sha1", "00000000");
  Field(out, "redis_git_dirty", 0);
  Field(out, "redis_build_id", "0");
  Field(out, "redis_mode", server.options.ShownMode());
  Field(out, "os", fmt::format("{} {} {}", system.sysname, system.release, system.machine));
  Field(out, "arch_bits", 8 * sizeof(void*));
  Field(out, "monotonic_clock", "POSIX clock_gettime");
  Field(out, "multiplexing_api", "libuv");
  Field(out, "process_id", getpid());
  Field(out, "process_supervised", server.supervisor);
  Field(out, "run_id", server.run_id);
  Field(out, "tcp_port", server.options.MainPort());
  Field(out, "server_time_usec", server.now.wall_ms * 1000);
  Field(out, "uptime_in_seconds", uptime);
  Field(out, "uptime_in_days", uptime / 86400);
  Field(out, "hz", 10);
  Field(out, "configured_hz", 10);
  Field(out, "executable", WithoutControls(Executable()));
  Field(out, "config_file", WithoutControls(server.config_file));
  Field(out, "io_threads_active", server.options.io_threads > 1 ? 1 : 0);
  Field(out, "availability_zone", WithoutControls(server.options.ShownZone()));
}

void ClientsSection(const Server& server, std::string* out) {
  Readings readings(server);
  TableFields(readings, MetricTopic::kInfoClients, out);
  Resting(out, {"clients_in_timeout_table"});
}

void MemorySection(const Server& server, std::string* out) {
  Readings readings(server);
  TableFields(readings, MetricTopic::kInfoMemory, out);
  const ProcessMemory& memory = readings.memory();
  Field(out, "used_memory_human", HumanBytes(memory.allocated));
  Field(out, "used_memory_rss_human", HumanBytes(memory.resident));
  Field(out, "used_memory_peak_human", HumanBytes(readings.peak_bytes()));
  Field(out, "used_memory_peak_perc", Percent(memory.allocated, readings.peak_bytes()));
  Field(out, "used_memory_dataset_perc", Percent(readings.engine.memory_bytes, memory.allocated));
  Field(out, "total_system_memory_human", HumanBytes(SystemMemoryBytes()));
  Field(out, "maxmemory_human", HumanBytes(server.options.maxmemory.bytes));
  Field(out, "maxmemory_policy", FindOption("maxmemory-policy")->print(server.options));
  Field(out, "allocator_frag_ratio", Ratio(memory.active, memory.allocated));
  Field(out, "allocator_rss_ratio", Ratio(memory.mapped_resident, memory.active));
  Field(out, "rss_overhead_ratio", Ratio(memory.resident, memory.mapped_resident));
  Field(out, "mem_fragmentation_ratio", Ratio(memory.resident, memory.allocated));
  Field(out, "mem_fragmentation_bytes", static_cast<int64_t>(memory.resident - memory.allocated));
  Resting(out, {"mem_not_counted_for_evict", "mem_replication_backlog",
                "mem_total_replication_buffers", "mem_clients_slaves", "mem_aof_buffer"});
  Field(out, "mem_cluster_links", server.LinkBytes());
  Field(out, "mem_allocator", AllocatorName());
  Field(out, "number_of_functions", server.functions.function_count());
  Field(out, "number_of_libraries", server.functions.library_count());
  Resting(out, {"active_defrag_running"});
  Field(out, "lazyfreed_objects", server.counters.lazyfreed_objects);
}

void PersistenceSection(const Server& server, std::string* out) {
  Readings readings(server);
  TableFields(readings, MetricTopic::kInfoPersistence, out);
  const SaveProgress& save = server.save;
  Field(out, "rdb_last_bgsave_status", save.failure.empty() ? "ok" : "err");
  Field(out, "cartwheel_last_save_partitions_behind", save.partitions_behind);
  Field(out, "rdb_last_bgsave_time_sec", save.took_ms < 0 ? -1 : save.took_ms / 1000);
  Field(out, "rdb_current_bgsave_time_sec",
        save.running ? (server.now.wall_ms - save.began_ms) / 1000 : -1);
  Resting(out, {"async_loading", "aof_rewrite_in_progress", "aof_rewrite_scheduled"});
  Field(out, "aof_last_rewrite_time_sec", -1);
  Field(out, "aof_current_rewrite_time_sec", -1);
  Field(out, "aof_last_bgrewrite_status", "ok");
  Field(out, "aof_last_write_status", server.engine->Full() ? "err" : "ok");
}

void StatsSection(const Server& server, std::string* out) {
  Readings readings(server);
  TableFields(readings, MetricTopic::kInfoStats, out);
  Field(out, "instantaneous_ops_per_sec", server.rates.commands);
  Field(out, "instantaneous_input_kbps", KiB(server.rates.input_bytes));
  Field(out, "instantaneous_output_kbps", KiB(server.rates.output_bytes));
  Resting(out, {"sync_full", "sync_partial_ok", "sync_partial_err", "latest_fork_usec",
                "migrate_cached_sockets"});
  for (const Metric& row : MetricTable()) {
    if (row.is_status()) Field(out, row.InfoName(), row.read(readings));
  }
}

// Some clients send no write to a replica. So each node is a master, and the others its replicas.
void ReplicationSection(const Server& server, std::string* out) {
  Field(out, "role", "master");
  const std::vector<const Member*> replicas = LiveReplicas(server);
  Field(out, "connected_slaves", replicas.size());
  for (size_t i = 0; i < replicas.size(); ++i) {
    Field(out, fmt::format("slave{}", i),
          fmt::format("ip={},port={},state=online,offset=0,lag=0", replicas[i]->host,
                      replicas[i]->port));
  }
  Field(out, "master_failover_state", "no-failover");
  Field(out, "master_replid", server.run_id);
  Field(out, "master_replid2", std::string(40, '0'));
  Field(out, "master_repl_offset", 0);
  Field(out, "second_repl_offset", -1);
  Resting(out, {"repl_backlog_active", "repl_backlog_size", "repl_backlog_first_byte_offset",
                "repl_backlog_histlen"});
}

void CpuSection(const Server&, std::string* out) {
  const auto field = [out](std::string_view name, const timeval& time) {
    Field(out, name, fmt::format("{}.{:06}", time.tv_sec, time.tv_usec));
  };
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  field("used_cpu_sys", usage.ru_stime);
  field("used_cpu_user", usage.ru_utime);
  field("used_cpu_sys_children", {});
  field("used_cpu_user_children", {});
  getrusage(RUSAGE_THREAD, &usage);
  field("used_cpu_sys_main_thread", usage.ru_stime);
  field("used_cpu_user_main_thread", usage.ru_utime);
}

void TitleOnly(const Server&, std::string*) {}

void CommandStatsSection(const Server& server, std::string* out) {
  ForEachCommand([&](const Command& command) {
    const CommandCounters& counters = server.stats.commands[command.id];
    if (counters.calls == 0 && counters.rejected == 0 && counters.failed == 0) return;
    const double mean = counters.calls == 0 ? 0
                                            : static_cast<double>(counters.us) /
                                                  static_cast<double>(counters.calls);
    *out += fmt::format(
        "cmdstat_{}:calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}\r\n",
        command.name, counters.calls, counters.us, mean, counters.rejected, counters.failed);
  });
}

void ModulesSection(const Server&, std::string* out) {
  for (const BuiltInModule& one : kBuiltInModules) {
    *out += fmt::format("module:name={},ver={},api=1,filters=0,usedby=[],using=[],options=[]\r\n",
                        one.name, kModuleVersion);
  }
}

void ErrorStatsSection(const Server& server, std::string* out) {
  for (const auto& [code, count] : server.stats.errors) {
    *out += fmt::format("errorstat_{}:count={}\r\n", code, count);
  }
}

void LatencyStatsSection(const Server& server, std::string* out) {
  ForEachCommand([&](const Command& command) {
    const LatencyHistogram& times = server.stats.commands[command.id].times;
    if (times.total() == 0) return;
    std::string shown;
    for (const double percentile : server.options.latency_percentiles) {
      shown += fmt::format("{}p{}={:.3f}", shown.empty() ? "" : ",", percentile,
                           static_cast<double>(times.AtPercentile(percentile)) / 1000);
    }
    *out += fmt::format("latency_percentiles_usec_{}:{}\r\n", command.name, shown);
  });
}

void ClusterSection(const Server& server, std::string* out) {
  Field(out, "cluster_enabled", server.options.IsStandalone() ? 0 : 1);
  Field(out, "cartwheel_ring_id", fmt::format("{:016x}", server.node->cluster().state().ring_id));
  Field(out, "cartwheel_epoch", server.node->cluster().state().epoch);
  Field(out, "cartwheel_members", server.node->cluster().state().members.size());
  if (!server.node->cluster().serves()) return;
  const ClusterSettings& settings = server.node->cluster().state().settings;
  const Ring& ring = server.node->cluster().ring();
  // N, R and W as set, and as in force. They differ if the ring has fewer than N nodes.
  Field(out, "cartwheel_quorums",
        fmt::format("n={},r={},w={}", settings.n, settings.r, settings.w));
  Field(out, "cartwheel_quorums_in_force",
        fmt::format("n={},r={},w={}", ring.n(), ring.r(), ring.w()));
  Field(out, "cartwheel_together", settings.keys.together.ToString());
}

struct Section {
  std::string_view name;
  std::string_view title;
  void (*write)(const Server&, std::string*);
  bool by_default = true;
};

constexpr Section kSections[] = {
    {"server", "Server", ServerSection},
    {"clients", "Clients", ClientsSection},
    {"memory", "Memory", MemorySection},
    {"persistence", "Persistence", PersistenceSection},
    {"stats", "Stats", StatsSection},
    {"replication", "Replication", ReplicationSection},
    {"cpu", "CPU", CpuSection},
    {"modules", "Modules", ModulesSection},
    {"commandstats", "Commandstats", CommandStatsSection, false},
    {"errorstats", "Errorstats", ErrorStatsSection},
    {"latencystats", "Latencystats", LatencyStatsSection, false},
    {"cluster", "Cluster", ClusterSection},
    {"keyspace", "Keyspace", TitleOnly},
};

bool Wanted(const Section& section, std::span<const std::string_view> names) {
  if (names.empty()) return section.by_default;
  return std::any_of(names.begin(), names.end(), [&section](std::string_view name) {
    return EqualsIgnoreCase(name, section.name) || EqualsIgnoreCase(name, "all") ||
           EqualsIgnoreCase(name, "everything") ||
           (EqualsIgnoreCase(name, "default") && section.by_default);
  });
}

}  // namespace

bool BeginInfoText(const Server& server, std::span<const std::string_view> sections,
                   std::string* text) {
  for (const Section& section : kSections) {
    if (!Wanted(section, sections)) continue;
    if (!text->empty()) *text += "\r\n";
    *text += fmt::format("# {}\r\n", section.title);
    section.write(server, text);
  }
  static_assert(std::rbegin(kSections)->name == "keyspace");
  return Wanted(*std::rbegin(kSections), sections);
}

void AppendKeyspace(uint32_t db, const KeyCount& count, std::string* text) {
  if (count.keys == 0) return;
  *text += fmt::format("db{}:keys={},expires={},avg_ttl=0\r\n", db, count.keys, count.expiring);
}

std::string InfoText(const Server& server, std::span<const std::string_view> sections) {
  std::string text;
  if (!BeginInfoText(server, sections, &text)) return text;
  for (uint32_t db = 0; db < server.options.databases; ++db) {
    AppendKeyspace(db, server.engine->CountKeys(db, 0, kSlotCount - 1), &text);
  }
  return text;
}

}  // namespace cartwheel
