#include "server/options/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/check.h"
#include "base/text.h"
#include "cluster/ring/cluster_state.h"
#include "protocol/inline_command.h"
#include "server/network/hosts.h"
#include "server/options/option_values.h"
#include "server/options/secrets.h"
#include "storage/sibling_copy.h"

namespace cartwheel {
namespace {

using namespace option;  // NOLINT: the rows below are nothing but its names

constexpr int64_t kHourMs = 3'600'000;
constexpr int64_t kYearS = 31'622'400;  // a leap year

// Name, default, help, changed by CONFIG SET, reader, printer.
constexpr OptionRow kTable[] = {
    {"port", "6379", "RESP port for clients", false, ReadInteger<&Options::port, 1, 65535>,
     PrintInteger<&Options::port>},
    {"bind", "127.0.0.1", "addresses to listen on, several separated by blanks", false, ReadBind,
     PrintBind},
    {"bus-port", "port + 10000", "port of the cluster bus", false,
     ReadInteger<&Options::bus_port, 1, 65535>, PrintInteger<&Options::bus_port>},
    {"announce-host", "an address of bind, beyond loopback if it has one",
     "host that this node announces to nodes and clients", false,
     ReadName<&Options::announce_host, 255>, PrintText<&Options::announce_host>},
    {"announce-port", "the value of port", "port that this node announces to clients", false,
     ReadInteger<&Options::announce_port, 1, 65535>, PrintInteger<&Options::announce_port>},
    {"announce-bus-port", "the value of bus-port",
     "bus port that this node announces to other nodes", false,
     ReadInteger<&Options::announce_bus_port, 1, 65535>, PrintInteger<&Options::announce_bus_port>},
    {"dir", "./data", "this node's data; one process per directory", false,
     ReadText<&Options::dir, 4096, false>, PrintText<&Options::dir>},
    {"engine", "lmdb", "lmdb (durable) or memory (a cache)", false, ReadEngine, PrintEngine},
    {"maxmemory", "0",
     "limit on memory (with lmdb: on the caches), such as 1gb or 50% (of the machine); 0: none",
     true, ReadMaxMemory, PrintShare<&Options::maxmemory>},
    {"maxmemory-policy", "noeviction",
     "keys to evict: allkeys- or volatile-lru, -lfu, -random; volatile-ttl; noeviction", true,
     ReadMaxMemoryPolicy, PrintMaxMemoryPolicy},
    {"maxmemory-samples", "5", "keys to sample for each eviction", true,
     ReadInteger<&Options::maxmemory_samples, 1, INT32_MAX>,
     PrintInteger<&Options::maxmemory_samples>},
    {"maxmemory-clients", "0",
     "limit on all clients' buffers, such as 100mb or 5% (of maxmemory); 0: none", true,
     ReadMaxMemoryClients, PrintShare<&Options::maxmemory_clients>},
    {"lazyfree-lazy-eviction", "no",
     "yes: another thread gives back the pages of large evicted values", true,
     ReadLazy<&LazyFree::eviction>, PrintLazy<&LazyFree::eviction>},
    {"lazyfree-lazy-expire", "no",
     "yes: another thread gives back the pages of large expired values", true,
     ReadLazy<&LazyFree::expire>, PrintLazy<&LazyFree::expire>},
    {"lazyfree-lazy-server-del", "no",
     "yes: another thread gives back the pages of large overwritten values", true,
     ReadLazy<&LazyFree::server_del>, PrintLazy<&LazyFree::server_del>},
    {"lazyfree-lazy-user-del", "no",
     "yes: another thread gives back the pages of large deleted values", true,
     ReadLazy<&LazyFree::user_del>, PrintLazy<&LazyFree::user_del>},
    {"lazyfree-lazy-user-flush", "no",
     "yes: another thread gives back the pages of large flushed values", true,
     ReadLazy<&LazyFree::user_flush>, PrintLazy<&LazyFree::user_flush>},
    {"lfu-log-factor", "10", "with a higher factor, a key's frequency rises more slowly", true,
     ReadInteger<&Options::lfu_log_factor, 0, INT32_MAX>, PrintInteger<&Options::lfu_log_factor>},
    {"lfu-decay-time", "1", "minutes in which a key's frequency falls by one; 0: never", true,
     ReadInteger<&Options::lfu_decay_minutes, 0, INT32_MAX>,
     PrintInteger<&Options::lfu_decay_minutes>},
    {"fsync", "everysec", "always, everysec or no: when a write counts as stored", false, ReadFsync,
     PrintFsync},
    {"seeds", "", "host:busport[,...]: nodes of the ring to join", false, ReadSeeds, PrintSeeds},
    {"bootstrap", "no", "yes: make a ring of one, even if seeds are given", false,
     ReadYesNo<&Options::bootstrap>, PrintYesNo<&Options::bootstrap>},
    {"replace", "", "with seeds: id of the member that this new node replaces", false, ReadReplace,
     PrintReplace},
    {"cluster-name", "cartwheel", "name of the ring; nodes with different names never talk", false,
     ReadText<&Options::cluster_name, 255, false>, PrintText<&Options::cluster_name>},
    {"cluster-secret", "",
     "16 bytes or more, the same on all nodes; a ring needs it beyond loopback or with requirepass",
     false, ReadClusterSecret, PrintText<&Options::cluster_secret>},
    {"n", "3", "replicas of each key; applies only to a new ring", false,
     ReadInteger<&Options::n, 1, kMaxReplicas>, PrintInteger<&Options::n>},
    {"r", "2", "replicas that must answer a read; applies only to a new ring", false,
     ReadInteger<&Options::r, 1, kMaxReplicas>, PrintInteger<&Options::r>},
    {"w", "2", "replicas that must answer a write; applies only to a new ring", false,
     ReadInteger<&Options::w, 1, kMaxReplicas>, PrintInteger<&Options::w>},
    {"partitions", "256", "partitions of the ring, a power of two up to 16384", false,
     ReadPartitions, PrintInteger<&Options::partitions>},
    {"placement", "equal",
     "equal: nodes own equal shares of the partitions, by weight; tokens: by random places", false,
     ReadPlacement, PrintPlacement},
    {"tokens", "64", "places of a node on the ring, with placement tokens", false,
     ReadInteger<&Options::tokens, 1, kMaxTokens>, PrintInteger<&Options::tokens>},
    {"partitioner", "slot", "the hash that places a key: slot (Redis's hash slot) or md5", false,
     ReadPartitioner, PrintPartitioner},
    {"together", "1-15",
     "databases whose keys share one slot, so that commands on them are atomic (0-15, 1-3,7, none)",
     false, ReadTogether, PrintTogether},
    {"weight", "1", "this node's capacity: its share of the ring", false, ReadWeight, PrintWeight},
    {"zone", "default", "this node's failure zone; replicas go to different zones first", false,
     ReadName<&Options::zone, 255>, PrintText<&Options::zone>},
    {"replica-timeout", "500", "ms that a request waits for a replica", true,
     ReadInteger<&Options::replica_timeout_ms, 1, kHourMs>,
     PrintInteger<&Options::replica_timeout_ms>},
    {"hedge-delay", "20", "ms until a read asks one more replica", true,
     ReadInteger<&Options::hedge_delay_ms, 0, kHourMs>, PrintInteger<&Options::hedge_delay_ms>},
    {"gossip-interval", "1000", "ms between two exchanges of gossip", false,
     ReadInteger<&Options::gossip_interval_ms, 10, kHourMs>,
     PrintInteger<&Options::gossip_interval_ms>},
    {"node-timeout", "3000", "ms of silence until a peer counts as down", false,
     ReadInteger<&Options::node_timeout_ms, 10, kHourMs>, PrintInteger<&Options::node_timeout_ms>},
    {"requirepass", "", "password for AUTH", true, ReadText<&Options::requirepass, 512, true>,
     PrintText<&Options::requirepass>},
    {"auth-timeout", "60", "seconds until a client that has not given the password is closed", true,
     ReadInteger<&Options::auth_timeout_s, 1, INT32_MAX>, PrintInteger<&Options::auth_timeout_s>},
    {"protected-mode", "yes", "yes: without a password, serve only loopback clients", true,
     ReadYesNo<&Options::protected_mode>, PrintYesNo<&Options::protected_mode>},
    {"maxclients", "10000", "limit on connected clients", true,
     ReadInteger<&Options::maxclients, 1, 10000000>, PrintInteger<&Options::maxclients>},
    {"timeout", "0", "seconds until an idle client is closed; 0: never", true,
     ReadInteger<&Options::timeout_s, 0, INT32_MAX>, PrintInteger<&Options::timeout_s>},
    {"tcp-keepalive", "300", "seconds of silence until the kernel probes a client; 0: never", true,
     ReadInteger<&Options::tcp_keepalive_s, 0, 32767>, PrintInteger<&Options::tcp_keepalive_s>},
    {"unixsocket", "", "path of a Unix socket to listen on as well", false,
     ReadText<&Options::unixsocket, 100, true>, PrintText<&Options::unixsocket>},
    {"client-output-buffer-limit",
     "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60",
     "CLASS HARD SOFT SECONDS, as in Redis", true, ReadOutputLimits, PrintOutputLimits},
    {"slowlog-log-slower-than", "10000",
     "SLOWLOG keeps commands that take more microseconds than this; negative: none, 0: all", true,
     ReadInteger<&Options::slowlog_slower_than_us, -1, INT64_MAX>,
     PrintInteger<&Options::slowlog_slower_than_us>},
    {"slowlog-max-len", "128", "commands that SLOWLOG keeps", true,
     ReadInteger<&Options::slowlog_max_entries, 0, INT64_MAX>,
     PrintInteger<&Options::slowlog_max_entries>},
    {"latency-monitor-threshold", "0",
     "LATENCY records commands that take more ms than this; 0: none", true,
     ReadInteger<&Options::latency_threshold_ms, 0, INT64_MAX>,
     PrintInteger<&Options::latency_threshold_ms>},
    {"latency-tracking", "yes", "yes: count the times of commands, for INFO and LATENCY", true,
     ReadYesNo<&Options::latency_tracking>, PrintYesNo<&Options::latency_tracking>},
    {"latency-tracking-info-percentiles", "50 99 99.9", "percentiles in INFO latencystats", true,
     ReadPercentiles, PrintPercentiles},
    {"tracking-table-max-keys", "1000000", "keys that CLIENT TRACKING remembers; 0: any number",
     true, ReadInteger<&Options::tracking_table_max_keys, 0, INT64_MAX>,
     PrintInteger<&Options::tracking_table_max_keys>},
    {"notify-keyspace-events", "", "classes of keyspace events to publish, as in Redis", true,
     ReadNotifications, PrintNotifications},
    {"enable-debug-command", "no", "yes: allow DEBUG; local: only for loopback clients", false,
     ReadDebugCommand, PrintDebugCommand},
    {"databases", "16", "number of databases; SELECT counts them from 0, up to 65533", false,
     ReadInteger<&Options::databases, 1, kMaxDatabases>, PrintInteger<&Options::databases>},
    {"siblings-warn", "25", "log a write that leaves more siblings than this", false,
     ReadInteger<&Options::siblings_warn, 1, kMostCopies>, PrintInteger<&Options::siblings_warn>},
    {"siblings-max", "100", "refuse a write that would leave more siblings than this", false,
     ReadInteger<&Options::siblings_max, 1, kMostCopies>, PrintInteger<&Options::siblings_max>},
    {"object-max-bytes", "1gb", "limit on the size of all siblings of a key together", false,
     ReadBytes<&Options::object_max_bytes, 1024>, PrintInteger<&Options::object_max_bytes>},
    {"hints-max-bytes", "1gb",
     "limit on hints; above it, the node drops a hint once W replicas have its write", false,
     ReadBytes<&Options::hints_max_bytes, 1>, PrintInteger<&Options::hints_max_bytes>},
    {"hints-max-age", "10800",
     "seconds until the node may drop a hint, if W replicas have its write", false,
     ReadInteger<&Options::hints_max_age_s, 1, kYearS>, PrintInteger<&Options::hints_max_age_s>},
    {"tombstone-min-age", "600",
     "seconds until the replicas may forget a tombstone that they all have", false,
     ReadInteger<&Options::tombstone_min_age_s, 1, kYearS>,
     PrintInteger<&Options::tombstone_min_age_s>},
    {"upgrade-delay", "3600",
     "seconds until the ring rises to a level that all members support; 0: only by DYN.UPGRADE",
     true, ReadInteger<&Options::upgrade_delay_s, 0, kYearS>,
     PrintInteger<&Options::upgrade_delay_s>},
    {"transfer-rate", "64mb",
     "bytes a second that a node fetches, and sends, while partitions move; 0: no limit", true,
     ReadBytes<&Options::transfer_rate_bytes, 0>, PrintInteger<&Options::transfer_rate_bytes>},
    {"repair-rate", "16mb",
     "bytes a second spent on anti-entropy, and as many on handing over hints; 0: no limit", true,
     ReadBytes<&Options::repair_rate_bytes, 0>, PrintInteger<&Options::repair_rate_bytes>},
    {"max-clock-skew", "60", "follow a peer's clock only if it is at most this many seconds ahead",
     false, ReadInteger<&Options::max_clock_skew_s, 0, kYearS>,
     PrintInteger<&Options::max_clock_skew_s>},
    {"recover", "no", "yes: start in spite of a damaged log, and keep its readable records", false,
     ReadYesNo<&Options::recover>, PrintYesNo<&Options::recover>},
    {"moved", "no", "yes: clients that asked for the map of slots get MOVED for other nodes' keys",
     true, ReadYesNo<&Options::moved>, PrintYesNo<&Options::moved>},
    {"proto-max-bulk-len", "512mb", "longest bulk string accepted", true,
     ReadBytes<&Options::proto_max_bulk_bytes, 1 << 20>,
     PrintInteger<&Options::proto_max_bulk_bytes>},
    {"hll-sparse-max-bytes", "3000", "a HyperLogLog becomes dense above this size", true,
     ReadBytes<&Options::hll_sparse_max_bytes, 0>, PrintInteger<&Options::hll_sparse_max_bytes>},
    {"hash-max-listpack-entries", "512",
     "OBJECT ENCODING calls a hash with more fields a hashtable", true,
     ReadInteger<&Options::hash_max_listpack_entries, 0, INT64_MAX>,
     PrintInteger<&Options::hash_max_listpack_entries>},
    {"hash-max-listpack-value", "64", "OBJECT ENCODING calls a hash with longer texts a hashtable",
     true, ReadBytes<&Options::hash_max_listpack_value, 0>,
     PrintInteger<&Options::hash_max_listpack_value>},
    {"set-max-intset-entries", "512", "OBJECT ENCODING calls a set with more members a hashtable",
     true, ReadInteger<&Options::set_max_intset_entries, 0, INT64_MAX>,
     PrintInteger<&Options::set_max_intset_entries>},
    {"zset-max-listpack-entries", "128",
     "OBJECT ENCODING calls a sorted set with more members a skiplist", true,
     ReadInteger<&Options::zset_max_listpack_entries, 0, INT64_MAX>,
     PrintInteger<&Options::zset_max_listpack_entries>},
    {"zset-max-listpack-value", "64",
     "OBJECT ENCODING calls a sorted set with longer members a skiplist", true,
     ReadBytes<&Options::zset_max_listpack_value, 0>,
     PrintInteger<&Options::zset_max_listpack_value>},
    {"stream-node-max-entries", "100", "XADD and XTRIM with ~ remove this many entries at a time",
     true, ReadInteger<&Options::stream_node_max_entries, 0, INT64_MAX>,
     PrintInteger<&Options::stream_node_max_entries>},
    {"busy-reply-threshold", "5000",
     "ms after which a script may be killed, and its slot answers -BUSY; 0: never", true,
     ReadInteger<&Options::busy_reply_threshold_ms, 0, INT64_MAX>,
     PrintInteger<&Options::busy_reply_threshold_ms>},
    {"lua-time-limit", "5000", "the old name of busy-reply-threshold", true,
     ReadInteger<&Options::busy_reply_threshold_ms, 0, INT64_MAX>,
     PrintInteger<&Options::busy_reply_threshold_ms>},
    {"hash-max-ziplist-entries", "512", "the old name of hash-max-listpack-entries", true,
     ReadInteger<&Options::hash_max_listpack_entries, 0, INT64_MAX>,
     PrintInteger<&Options::hash_max_listpack_entries>},
    {"hash-max-ziplist-value", "64", "the old name of hash-max-listpack-value", true,
     ReadBytes<&Options::hash_max_listpack_value, 0>,
     PrintInteger<&Options::hash_max_listpack_value>},
    {"zset-max-ziplist-entries", "128", "the old name of zset-max-listpack-entries", true,
     ReadInteger<&Options::zset_max_listpack_entries, 0, INT64_MAX>,
     PrintInteger<&Options::zset_max_listpack_entries>},
    {"zset-max-ziplist-value", "64", "the old name of zset-max-listpack-value", true,
     ReadBytes<&Options::zset_max_listpack_value, 0>,
     PrintInteger<&Options::zset_max_listpack_value>},
    {"loglevel", "notice", "debug, verbose, notice or warning", true, ReadLogLevel, PrintLogLevel},
    {"logfile", "", "file to log to, reopened at SIGHUP; empty: standard output", false,
     ReadText<&Options::logfile, 4096, true>, PrintText<&Options::logfile>},
};

// A node whose bus is closed cannot ask a seed who it is. So the address alone decides.
bool IsOwnSeed(const Options& complete, const Address& seed) {
  if (seed == Address{complete.announce_host, complete.announce_bus_port}) return true;
  const auto plain = [](std::string_view host) { return host == "localhost" ? "127.0.0.1" : host; };
  const auto reaches = [&](const std::string& bound) {
    return plain(bound) == plain(seed.host) || (IsWildcard(bound) && IsLoopback(seed.host));
  };
  return seed.port == complete.bus_port && std::ranges::any_of(complete.bind, reaches);
}

Result<void> CheckSeedsAreOwn(Options options) {
  CompleteOptions(&options);
  for (const Address& seed : options.seeds) {
    if (IsOwnSeed(options, seed)) continue;
    return tl::unexpected(
        RingNeedsSecret(fmt::format("the seed {} is another node", ToString(seed))));
  }
  return {};
}

// The name at the beginning of `text`, without a value that follows it after '=' or ':'.
std::string_view NameIn(std::string_view text) {
  return text.substr(0, text.find_first_of("=: \t\"'"));
}

Result<void> SetWords(Options* options, std::string_view name, std::span<const std::string> words) {
  const OptionRow* const row = FindOption(name);
  if (row == nullptr && NameIn(name).size() < name.size()) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("option '{}': a blank stands before its value", NameIn(name)));
  }
  if (row == nullptr) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("unknown option '{}' (value '{}')", name, ShownValue(name, words)));
  }
  const std::string obstacle = row->parse(options, words);
  if (!obstacle.empty() && IsSecretOption(row->name)) {
    return Error(ErrorCode::kInvalid, fmt::format("option '{}': {}", row->name, obstacle));
  }
  if (!obstacle.empty()) {
    return Error(ErrorCode::kInvalid, fmt::format("option '{}': bad value '{}': {}", name,
                                                  ShownValue(name, words), obstacle));
  }
  if (!options->Given(row->name)) options->given.push_back(row->name);
  return {};
}

Result<std::string> ReadFile(const std::string& path) {
  const auto failure = [&path](int error) {
    return Error(ErrorCode::kIo,
                 fmt::format("config file '{}': cannot be read: {}", path, std::strerror(error)));
  };
  std::ifstream file(path, std::ios::binary);
  if (!file) return failure(errno);
  if (std::filesystem::is_directory(path)) return failure(EISDIR);
  std::ostringstream text;
  text << file.rdbuf();
  // An empty file sets the fail bit of `text`, so check only `file`.
  if (file.bad()) return failure(errno);
  return text.str();
}

// A word with one dash is more likely a wrong flag, unless such a file exists.
bool NamesFile(std::string_view word) {
  std::error_code error;
  return !word.starts_with("--") &&
         (!word.starts_with('-') || std::filesystem::exists(word, error));
}

Result<void> ParseFlags(std::span<const char* const> arguments, Options* options) {
  for (size_t i = 0; i < arguments.size();) {
    const std::string_view flag = arguments[i++];
    if (flag == "-p") {
      return Error(ErrorCode::kInvalid, "unexpected argument '-p': the option is --port");
    }
    if (!flag.starts_with("--")) {
      return Error(ErrorCode::kInvalid, fmt::format("unexpected argument '{}'", flag));
    }
    std::vector<std::string> words;
    while (i < arguments.size() && !std::string_view(arguments[i]).starts_with("--")) {
      if (!words.empty() && std::string_view(arguments[i]) == "-p") break;
      words.emplace_back(arguments[i++]);
    }
    Result<void> set = SetWords(options, flag.substr(2), words);
    if (!set) return set;
  }
  return {};
}

}  // namespace

bool Options::Given(std::string_view name) const {
  return std::find(given.begin(), given.end(), name) != given.end();
}

std::span<const OptionRow> OptionTable() { return kTable; }

const OptionRow* FindOption(std::string_view name) {
  for (const OptionRow& row : kTable) {
    if (EqualsIgnoreCase(row.name, name)) return &row;
  }
  return nullptr;
}

Result<void> SetOption(Options* options, std::string_view name, std::string_view value) {
  const std::string word(value);
  return SetWords(options, name, std::span(&word, 1));
}

std::string TakeValue(Options* options, const OptionRow& row, std::string_view value) {
  const std::string word(value);
  std::string obstacle = row.parse(options, std::span(&word, 1));
  if (obstacle.empty() && !options->Given(row.name)) options->given.push_back(row.name);
  return obstacle;
}

Result<void> ParseConfig(std::string_view text, std::string_view path, Options* options) {
  for (size_t line_number = 1; !text.empty(); ++line_number) {
    const size_t length = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, length);
    text.remove_prefix(std::min(length + 1, text.size()));
    const size_t begin = line.find_first_not_of(" \t\r");
    if (begin == std::string_view::npos || line[begin] == '#') continue;
    const size_t end = line.find_last_not_of(" \t\r");
    line = line.substr(begin, end - begin + 1);

    std::string unescaped(line);
    std::vector<std::string_view> views;
    if (!SplitInlineCommand(unescaped.data(), unescaped.size(), &views)) {
      return Error(ErrorCode::kInvalid, fmt::format("{}:{}: option '{}': unbalanced quotes", path,
                                                    line_number, NameIn(line)));
    }
    const std::vector<std::string> words(views.begin(), views.end());
    Result<void> set = SetWords(options, words[0], std::span(words).subspan(1));
    if (!set) {
      return Error(set.error().code,
                   fmt::format("{}:{}: {}", path, line_number, set.error().message));
    }
  }
  return {};
}

Result<CommandLine> ParseCommandLine(std::span<const char* const> arguments) {
  CommandLine result;
  for (const char* const argument : arguments) {
    const std::string_view word = argument;
    if (word == "--help" || word == "-h") result.help = true;
    if (word == "--version" || word == "-v") result.version = true;
  }
  if (result.help || result.version) return result;
  if (!arguments.empty() && NamesFile(arguments[0])) {
    const Result<std::string> text = ReadFile(arguments[0]);
    if (!text) return tl::unexpected(text.error());
    std::error_code error;
    result.config_file = std::filesystem::absolute(arguments[0], error).string();
    if (error) result.config_file = arguments[0];
    const Result<void> parsed = ParseConfig(*text, arguments[0], &result.options);
    if (!parsed) return tl::unexpected(parsed.error());
    arguments = arguments.subspan(1);
  }
  const Result<void> parsed = ParseFlags(arguments, &result.options);
  if (!parsed) return tl::unexpected(parsed.error());
  const Result<void> checked = CheckOptions(result.options);
  if (!checked) return tl::unexpected(checked.error());
  CompleteOptions(&result.options);
  return result;
}

Result<void> CheckOptions(const Options& options) {
  const auto wrong = [](std::string_view name, auto value, std::string_view why) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("option '{}': bad value '{}': {}", name, value, why));
  };
  // If r or w was not given, CompleteOptions lowers it to n.
  if (options.Given("r") && options.r > options.n) return wrong("r", options.r, "more than n");
  if (options.Given("w") && options.w > options.n) return wrong("w", options.w, "more than n");
  if (options.replace != 0 && options.seeds.empty()) {
    return wrong("replace", FormatNodeId(options.replace), "it needs seeds");
  }
  const bool evicts = options.maxmemory_policy.evicts != Evicts::kNothing;
  if (evicts && options.engine == EngineKind::kLmdb) {
    return wrong("maxmemory-policy", PrintMaxMemoryPolicy(options),
                 "only the memory engine evicts, and this node's is lmdb: use `engine memory` for "
                 "a cache, or `noeviction`");
  }
  if (evicts && options.maxmemory.bytes != 0 && options.maxmemory.bytes < kEmptyNodeBytes) {
    return wrong("maxmemory", options.maxmemory.bytes, "an empty node needs 4mb");
  }
  if (options.lazy_free != LazyFree() && options.engine == EngineKind::kLmdb) {
    return wrong("lazyfree-lazy-*", "yes",
                 "it concerns the memory engine, and this node's is lmdb");
  }
  if (options.bus_port == 0 && options.port > 65535 - 10000) {
    return wrong("bus-port", "", "port + 10000 is past 65535, so it must be given");
  }
  if (options.bus_port == options.port) return wrong("bus-port", options.bus_port, "that is port");
  if (options.KeepsBusClosed()) return CheckSeedsAreOwn(options);
  for (const std::string& host : options.bind) {
    if (!IsLoopback(host) && options.cluster_secret.empty()) {
      return wrong("bind", host, "beyond loopback the bus needs a cluster-secret");
    }
  }
  return {};
}

Status RingNeedsSecret(std::string_view cause) {
  return {ErrorCode::kInvalid,
          fmt::format("option 'requirepass': {}, and without a secret the bus of a ring gives "
                      "everything away: start all nodes with the same cluster-secret, of 16 bytes "
                      "or more",
                      cause)};
}

Status RingNeedsSecret(size_t members) {
  return RingNeedsSecret(fmt::format("this node belongs to a ring of {}", members));
}

void CompleteOptions(Options* options) {
  options->r = std::min(options->r, options->n);
  options->w = std::min(options->w, options->n);
  if (options->bus_port == 0) options->bus_port = static_cast<uint16_t>(options->port + 10000);
  if (options->announce_port == 0) options->announce_port = options->port;
  if (options->announce_bus_port == 0) options->announce_bus_port = options->bus_port;
  // The start chooses in all other cases (server/network/own_host.h).
  const auto& bind = options->bind;
  const bool has_no_choice = !IsLoopback(bind[0]) || std::ranges::all_of(bind, IsLoopback);
  if (options->announce_host.empty() && !IsWildcard(bind[0]) && has_no_choice) {
    options->announce_host = bind[0];
  }
}

std::string HelpText() {
  std::string text =
      "Usage: cartwheel [CONFIG_FILE] [--OPTION VALUE]...\n\n"
      "CONFIG_FILE holds lines `option value`; flags override it.\n\n";
  for (const OptionRow& row : kTable) {
    text += fmt::format("  --{:<27} {} (default: {})\n", row.name, row.help,
                        row.default_text.empty() ? "none" : row.default_text);
  }
  text +=
      "  --help                        this text\n  --version                     the version\n";
  return text;
}

}  // namespace cartwheel
