// Options: the settings of a user, from the configuration file (redis.conf's syntax) or from
// --flags. Each option has one row in option_table.cc, with its name, default, parser and printer.
// --help, the file, the flags, CONFIG GET and CONFIG SET all read these rows. An option exists only
// when it works. redis_directives.h treats the other names of a redis.conf.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/memory_budgets.h"
#include "base/status.h"
#include "cluster/api/effects.h"
#include "cluster/api/read_lease.h"
#include "cluster/api/types.h"
#include "cluster/ring/node_options.h"
#include "cluster/ring/placement.h"
#include "commands/execution.h"
#include "commands/value_options.h"
#include "io/network/tls_contexts.h"
#include "server/options/command_names.h"
#include "storage/lmdb/log/log_syncer.h"
#include "storage/memory/eviction_policy.h"
#include "storage/position.h"

namespace cartwheel {

enum class EngineKind : uint8_t { kLmdb, kMemory };

// Which clients may use DEBUG.
enum class DebugCommand : uint8_t { kNo, kYes, kLocal };

enum class Supervised : uint8_t { kNo, kAuto, kSystemd, kUpstart };

// A limit of client-output-buffer-limit: 0 is no limit.
struct OutputLimit {
  uint64_t hard_bytes = 0;
  uint64_t soft_bytes = 0;
  int64_t soft_seconds = 0;
};

// By class of client. No client here is a replica: that limit exists only for CONFIG.
struct OutputLimits {
  OutputLimit normal;
  OutputLimit replica = {256 << 20, 64 << 20, 60};
  OutputLimit pubsub = {32 << 20, 8 << 20, 60};
};

// A size that may be given in percent of another.
struct MemoryShare {
  uint64_t bytes = 0;    // 0: no bound
  uint64_t percent = 0;  // 0: it was given in bytes
};

// The option `save`: a snapshot is due when it is this old, and lacks this many changes.
struct SavePoint {
  int64_t seconds = 0;
  uint64_t changes = 0;

  bool operator==(const SavePoint&) const = default;
};

struct Options : PlainOptions {
  uint16_t port = 6379;                             // 0: no plain text
  uint16_t tls_port = 0;                            // 0: no TLS for clients
  std::vector<std::string> bind = {"127.0.0.1"};    // without the optional ones that are absent
  std::vector<std::string> bind_as_written = bind;  // '-' marks an optional address
  int tcp_backlog = 511;
  uint16_t bus_port = 0;      // 0: MainPort() + 10000, or no bus if there is no such port
  std::string announce_host;  // empty: the first of bind
  uint16_t announce_port = 0;
  uint16_t announce_tls_port = 0;
  uint16_t announce_bus_port = 0;
  TlsSettings tls;
  bool tls_cluster = false;
  uint64_t tls_changes = 0;  // each CONFIG SET of a tls- option reads the files again
  uint16_t http_port = 0;    // 0: no HTTP
  std::vector<std::string> http_hosts;
  bool http_tls = false;
  uint16_t sentinel_port = 0;  // 0: none
  uint16_t announce_sentinel_port = 0;
  std::string sentinel_name = "mymaster";
  bool sentinel_auth = true;
  std::string dir = "./data";
  std::string dbfilename = "dump.rdb";  // in `dir`
  std::vector<SavePoint> save_points;   // only with the memory engine
  std::string appenddirname = "appendonlydir";
  std::string appendfilename = "appendonly.aof";
  EngineKind engine = EngineKind::kLmdb;
  std::optional<bool> appendonly;  // nothing if no directive names it
  MemoryShare maxmemory;           // `bytes` is set even for a percentage
  uint64_t container_bytes = 0;    // no directive: the cgroup's memory limit at the start, or 0
  EvictionPolicy maxmemory_policy;
  uint32_t maxmemory_samples = 5;
  uint32_t lfu_log_factor = 10;
  uint32_t lfu_decay_minutes = 1;
  MemoryShare maxmemory_clients;
  LazyFree lazy_free;
  FsyncPolicy fsync = FsyncPolicy::kEverySecond;
  std::vector<Address> seeds;
  bool bootstrap = false;
  NodeId replace = 0;  // 0: nobody
  std::string cluster_name = "cartwheel";
  std::vector<std::string> cluster_secrets;  // the node offers the first, and accepts both
  uint8_t n = 3;
  uint8_t r = 2;
  uint8_t w = 2;
  std::optional<uint8_t> read_lease_ms;  // 0: off; nothing: see ReadLeaseMs
  uint32_t partitions = 256;
  PlacementStrategy placement = PlacementStrategy::kEqual;
  uint32_t tokens = 64;
  Partitioner partitioner = Partitioner::kSlot;
  TogetherSet together = {1, 15};
  std::optional<TogetherSet> strict = TogetherSet();  // nothing: all databases
  RedisMode mode = RedisMode::kBoth;
  uint32_t weight_thousandths = 1000;
  std::string zone = "default";
  std::string availability_zone;
  std::string site = "default";
  int64_t gossip_interval_ms = 1000;
  int64_t node_timeout_ms = 3000;
  std::string requirepass;
  std::vector<std::vector<std::string>> users;  // for each line, the name and its rules
  std::string aclfile;
  bool all_channels_by_default = false;
  uint64_t acllog_max_entries = 128;
  int64_t auth_timeout_s = 60;
  bool protected_mode = true;
  uint32_t maxclients = 10000;
  int64_t io_threads = 1;  // any number, until LowerOptionsToLimits
  int64_t timeout_s = 0;
  int64_t tcp_keepalive_s = 300;
  std::string unixsocket;
  uint32_t unixsocket_mode = 0;  // 0: as the umask says
  std::string unixsocket_group;
  uint64_t query_buffer_bytes = 1ULL << 30;
  CommandNames command_names;
  OutputLimits output_limits;
  bool moved = false;
  int64_t slowlog_slower_than_us = 10'000;  // negative: no slow log
  uint64_t slowlog_max_entries = 128;
  int64_t large_request_bytes = 1 << 20;  // negative: no log of them
  uint64_t large_request_entries = 128;
  int64_t large_reply_bytes = 1 << 20;  // likewise
  uint64_t large_reply_entries = 128;
  uint8_t slot_metrics = 0;          // server/options/slot_metrics.h
  int64_t latency_threshold_ms = 0;  // 0: no latency events
  bool latency_tracking = true;
  std::vector<double> latency_percentiles = {50, 99, 99.9};
  uint64_t tracking_table_max_keys = 1'000'000;  // 0: any number
  DebugCommand debug_command = DebugCommand::kNo;
  uint32_t databases = 16;
  uint32_t siblings_warn = 25;
  uint32_t siblings_max = 100;
  uint64_t object_max_bytes = 1ULL << 30;
  uint64_t hints_max_bytes = 1ULL << 30;
  int64_t hints_max_age_s = 10'800;
  int64_t tombstone_min_age_s = 0;  // 0: auto
  int64_t upgrade_delay_s = 3600;
  int64_t max_clock_skew_s = 60;
  bool compression = true;
  bool recover = false;
  bool convert = false;
  bool reset_users = false;
  uint64_t proto_max_bulk_bytes = 512ULL << 20;
  ValueOptions values;
  uint32_t search_default_dialect = 1;
  int64_t busy_reply_threshold_ms = 5000;
  std::optional<LogLevel> loglevel = LogLevel::kNotice;  // nothing: no log
  std::string logfile;                                   // empty: stdout
  bool daemonize = false;
  Supervised supervised = Supervised::kNo;
  std::string pidfile;

  std::vector<std::string_view> given;  // names of the options that were set explicitly

  bool Given(std::string_view name) const;
  TogetherSet StrictSet() const;
  // Those that `strict` names, in ascending order. The ring may have others.
  std::vector<uint32_t> StrictDatabases() const;
  bool IsStandalone() const { return mode == RedisMode::kStandalone; }
  // Whether each node's lists, counts and events cover the ring.
  bool ActsAsOneRedis() const { return mode != RedisMode::kCluster; }
  // For INFO and HELLO.
  std::string_view ShownMode() const { return IsStandalone() ? "standalone" : "cluster"; }
  std::string_view ShownZone() const {
    return availability_zone.empty() ? zone : availability_zone;
  }
  uint16_t MainPort() const { return port != 0 ? port : tls_port; }
  // Whether every client on the network must show a certificate.
  bool NeedsCertificates() const {
    return port == 0 && tls_port != 0 && tls.auth_clients == ClientCertificates::kYes;
  }
  bool HasUsers() const { return !users.empty() || !aclfile.empty(); }
  std::string_view UsersOption() const { return aclfile.empty() ? "user" : "aclfile"; }
  bool ProtectsBus() const { return !cluster_secrets.empty() || tls_cluster; }
  // The node keeps an unprotected bus closed, because a stranger could bypass the password there.
  // A node with only a Unix socket has no bus either.
  bool KeepsBusClosed() const;
  bool LacksBusPort() const { return bus_port == 0 && MainPort() == 0; }
  ProgramSettings ForPrograms() const {
    return {.max_value_bytes = proto_max_bulk_bytes,
            .max_key_bytes = object_max_bytes,
            .max_write_bytes = BoundsProcess() ? MostWriteBytes() : UINT64_MAX,
            .values = values,
            .siblings_max = siblings_max,
            .databases = databases,
            .busy_reply_threshold_ms = busy_reply_threshold_ms,
            .in_memory = engine == EngineKind::kMemory,
            .counts_uses = maxmemory_policy.order == EvictionOrder::kLeastFrequent};
  }
  MemoryBudgets budgets() const {
    return {engine == EngineKind::kMemory, maxmemory.bytes, container_bytes};
  }
  // Whether `maxmemory` bounds the whole process. With lmdb it bounds only the engine's caches.
  bool BoundsProcess() const { return budgets().FollowsMaxMemory(); }
  // The bound for one command or transaction. With BoundsProcess, it also holds for one key.
  uint64_t MostWriteBytes() const { return budgets().Write(); }
  bool BoundsWrites() const { return BoundsProcess() || container_bytes != 0; }
  // The error for a command past that bound.
  std::string_view TooLargeError() const {
    return BoundsProcess() ? kPastMemoryShare
                           : "OOM the command or transaction is too large for the memory limit of "
                             "this node's container";
  }
  std::string TransactionTooLargeError() const {
    return "OOM a client's queued commands and watched keys may take " +
           std::to_string(budgets().Transaction()) + " bytes of this node";
  }
  uint64_t MostSubscriptionBytes() const { return budgets().Subscriptions(); }
  uint64_t MostSpooledBytes() const { return budgets().Spooled(); }
  uint8_t ReadLeaseMs() const {
    return read_lease_ms.value_or(maxmemory_policy.evicts != Evicts::kNothing ? kCacheReadLeaseMs
                                                                              : 0);
  }
  bool MayBoundClients() const {
    return (maxmemory_clients.bytes | maxmemory.bytes | container_bytes) != 0;
  }
  // The bound for all clients' buffers together, or 0 for none.
  uint64_t MostClientBytes() const {
    const uint64_t chosen =
        maxmemory_clients.bytes + maxmemory.bytes / 100 * maxmemory_clients.percent;
    return chosen != 0 ? chosen : budgets().Clients();
  }
};

struct OptionRow {
  std::string_view name;
  std::string_view default_text;
  std::string_view help;
  bool changeable;  // by CONFIG SET
  // Parses the value's words. If they are invalid, changes nothing and returns the reason.
  std::string (*parse)(Options* options, std::span<const std::string> words);
  std::string (*print)(const Options& options);
  // CONFIG SET splits the value as a line of the file is split, and `print` returns such a text.
  bool has_words = false;
};

std::span<const OptionRow> OptionTable();
const OptionRow* FindOption(std::string_view name);  // case-insensitive; nullptr: unknown

// The parsed command line.
struct CommandLine {
  Options options;
  std::string config_file;         // absolute, empty when there is none
  std::vector<std::string> notes;  // for the log: directives that were ignored, and choices
  std::vector<std::string> warnings;
  bool help = false;
  bool version = false;
  bool check_config = false;
};
// Reads the file and the flags. The error names every wrong option, with its value and line.
Result<CommandLine> ParseCommandLine(std::span<const char* const> arguments);

// The lines of a configuration file, applied to `options`.
Result<void> ParseConfig(std::string_view text, std::string_view path, Options* options);
// One option from one string of blank-separated words.
Result<void> SetOption(Options* options, std::string_view name, std::string_view value);
// The error calls the option by `name`.
Result<void> SetOption(Options* options, const OptionRow& row, std::string_view name,
                       std::span<const std::string> words);
// As SetOption, for a known row. On failure, returns the reason without the option's name.
std::string TakeValue(Options* options, const OptionRow& row, std::string_view value);
// The broken relations between options: r and w at most n, a bus port that exists, ...
std::vector<std::string> Contradictions(const Options& options);
// Fails with the first of them.
Result<void> CheckOptions(const Options& options);
// For a node that keeps its bus closed.
Result<void> CheckSeedsAreOwn(Options options);
inline constexpr std::string_view kRingNeedsSecret =
    "and without a secret the bus of a ring gives everything away: start all nodes with the same "
    "cluster-secret, of 16 bytes or more";
// The refusal of a ring to a node that keeps its bus closed. `cause` says why it is not alone.
Status RingNeedsBus(const Options& options, std::string_view cause);
Status RingNeedsBus(const Options& options, size_t members);
// Fills in the defaults that depend on other options (bus-port, announce-...).
void CompleteOptions(Options* options);

// A relative path counts from the working directory. If no such file is there, it counts from
// `dir`, as in Redis.
std::string ResolvePath(const Options& options, const std::string& path);
// The same for a file that the node makes: it goes where its folder is.
std::string ResolveNewPath(const Options& options, const std::string& path);

std::string HelpText();

// Parses a size as redis.conf writes it: "1gb", "64mb", "100". Returns nothing if it is invalid.
std::optional<uint64_t> ParseBytes(std::string_view text);

}  // namespace cartwheel
