#include "server/options/option_values.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <bit>
#include <cmath>
#include <cstdlib>

#include "base/text.h"
#include "commands/notification.h"
#include "io/process/machine_memory.h"
#include "server/options/config_file.h"
#include "server/options/config_text.h"
#include "server/options/secrets.h"
#include "storage/position.h"
#include "values/bloom.h"
#include "values/float_text.h"

namespace cartwheel {

namespace option {
namespace {

// An enumeration's values by name.
template <typename T, size_t kCount>
using Names = std::array<std::pair<std::string_view, T>, kCount>;

constexpr Names<EngineKind, 2> kEngines = {
    {{"lmdb", EngineKind::kLmdb}, {"memory", EngineKind::kMemory}}};
constexpr Names<FsyncPolicy, 3> kPolicies = {{{"always", FsyncPolicy::kAlways},
                                              {"everysec", FsyncPolicy::kEverySecond},
                                              {"no", FsyncPolicy::kNo}}};
constexpr Names<PlacementStrategy, 3> kPlacements = {{{"equal", PlacementStrategy::kEqual},
                                                      {"tokens", PlacementStrategy::kTokens},
                                                      {"arcs", PlacementStrategy::kArcs}}};
constexpr Names<Partitioner, 2> kPartitioners = {
    {{"slot", Partitioner::kSlot}, {"md5", Partitioner::kMd5}}};
constexpr Names<RedisMode, 3> kRedisModes = {{{"both", RedisMode::kBoth},
                                              {"standalone", RedisMode::kStandalone},
                                              {"cluster", RedisMode::kCluster}}};
constexpr Names<std::optional<LogLevel>, 5> kLevels = {{{"debug", LogLevel::kDebug},
                                                        {"verbose", LogLevel::kVerbose},
                                                        {"notice", LogLevel::kNotice},
                                                        {"warning", LogLevel::kWarning},
                                                        {"nothing", std::nullopt}}};
constexpr Names<Supervised, 4> kSupervisors = {{{"upstart", Supervised::kUpstart},
                                                {"systemd", Supervised::kSystemd},
                                                {"auto", Supervised::kAuto},
                                                {"no", Supervised::kNo}}};

constexpr Names<EvictionPolicy, 8> kEvictionPolicies = {
    {{"volatile-lru", {Evicts::kExpiring, EvictionOrder::kLeastRecent}},
     {"volatile-lfu", {Evicts::kExpiring, EvictionOrder::kLeastFrequent}},
     {"volatile-random", {Evicts::kExpiring, EvictionOrder::kRandom}},
     {"volatile-ttl", {Evicts::kExpiring, EvictionOrder::kSoonestExpiry}},
     {"allkeys-lru", {Evicts::kAll, EvictionOrder::kLeastRecent}},
     {"allkeys-lfu", {Evicts::kAll, EvictionOrder::kLeastFrequent}},
     {"allkeys-random", {Evicts::kAll, EvictionOrder::kRandom}},
     {"noeviction", {}}}};

constexpr Names<ClientCertificates, 3> kClientCertificates = {
    {{"no", ClientCertificates::kNo},
     {"yes", ClientCertificates::kYes},
     {"optional", ClientCertificates::kOptional}}};
constexpr Names<NameField, 3> kNameFields = {
    {{"CN", NameField::kCommonName}, {"URI", NameField::kUri}, {"off", NameField::kNone}}};
constexpr Names<bool, 2> kDefaultChannels = {{{"allchannels", true}, {"resetchannels", false}}};

constexpr Names<DebugCommand, 3> kDebugCommandNames = {
    {{"no", DebugCommand::kNo}, {"yes", DebugCommand::kYes}, {"local", DebugCommand::kLocal}}};

template <typename T, size_t kCount>
std::string ReadName(const Names<T, kCount>& names, Words words, T* value) {
  if (words.size() != 1) return std::string(kWrongCount);
  std::string known;
  for (const auto& [name, meaning] : names) {
    known += fmt::format("{}{}", known.empty() ? "" : ", ", name);
    if (!EqualsIgnoreCase(name, words[0])) continue;
    *value = meaning;
    return {};
  }
  return "argument(s) must be one of the following: " + known;
}

template <typename T, size_t kCount>
std::string PrintName(const Names<T, kCount>& names, T value) {
  for (const auto& [name, meaning] : names) {
    if (meaning == value) return std::string(name);
  }
  return {};
}

std::string ReadShare(Words words, std::string_view malformed, MemoryShare* share) {
  if (words.size() != 1) return std::string(kWrongCount);
  const std::string_view text = words[0];
  const bool in_percent = text.ends_with('%');
  const auto number =
      in_percent ? ParseUnsigned(text.substr(0, text.size() - 1)) : ParseBytes(text);
  if (!number) return std::string(malformed);
  if (in_percent && *number > 100) return "percentage argument must be less or equal to 100";
  *share = in_percent ? MemoryShare{.percent = *number} : MemoryShare{.bytes = *number};
  return {};
}

}  // namespace

std::string OutOfRange(int64_t least, int64_t most) {
  return fmt::format("argument must be between {} and {} inclusive", least, most);
}

std::string ReadBind(Options* options, Words words) {
  std::vector<std::string> addresses;
  std::vector<std::string> as_written;
  for (const std::string& word : words) {
    if (word.find(kNoBreakSpace) != std::string::npos || word.starts_with('#')) {
      return "argument must be addresses";
    }
    for (std::string_view address : SplitAt(word, " \t")) {
      const bool is_optional = address.size() > 1 && address.starts_with('-');
      if (is_optional) address.remove_prefix(1);
      if (address == "*") address = "0.0.0.0";
      if (address == "::*") address = "::";
      addresses.emplace_back(address);
      as_written.push_back((is_optional ? "-" : "") + addresses.back());
    }
  }
  if (addresses.empty()) return "argument must not be empty";
  if (addresses.size() > 16) return "Too many bind addresses specified.";
  options->bind = std::move(addresses);
  options->bind_as_written = std::move(as_written);
  return {};
}

std::string PrintBind(const Options& options) {
  return fmt::format("{}", fmt::join(options.bind_as_written, " "));
}

std::string ReadHttpHosts(Options* options, Words words) {
  std::vector<std::string> hosts;
  for (const std::string& word : words) {
    for (const std::string_view host : SplitAt(word, " \t,")) {
      hosts.push_back(LowerCase(host));
      const bool has_port = std::ranges::count(host, ':') == 1;
      if (has_port || hosts.back().find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_:") !=
                          std::string::npos) {
        return "argument must be names or addresses, without scheme, port, brackets or wildcard";
      }
    }
  }
  options->http_hosts = std::move(hosts);
  return {};
}

std::string PrintHttpHosts(const Options& options) {
  return fmt::format("{}", fmt::join(options.http_hosts, " "));
}

std::string ReadSocketMode(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  uint32_t mode = 0;
  const char* const end = words[0].data() + words[0].size();
  const auto [rest, error] = std::from_chars(words[0].data(), end, mode, 8);
  if (error != std::errc{} || rest != end || mode > 0777) {
    return "argument must be an octal number between 0 and 777";
  }
  options->unixsocket_mode = mode;
  return {};
}
std::string PrintSocketMode(const Options& options) {
  return fmt::format("{:o}", options.unixsocket_mode);
}

std::string ReadSupervised(Options* options, Words words) {
  return ReadName(kSupervisors, words, &options->supervised);
}
std::string PrintSupervised(const Options& options) {
  return PrintName(kSupervisors, options.supervised);
}

std::string ReadClusterSecret(Options* options, Words words) {
  constexpr size_t kLeastBytes = 16;
  constexpr size_t kMostBytes = 4096;
  if (words.empty()) return std::string(kWrongCount);
  if (words.size() > 2) return "it takes one secret or two: put a secret with blanks in quotes";
  if (words.size() == 1 && words[0].empty()) words = {};
  for (const std::string& secret : words) {
    if (secret.size() > kMostBytes) return "argument is too long";
    if (secret == "32-random-characters-for-all-nodes") return std::string(kPublishedSecret);
    if (secret.size() >= kLeastBytes) continue;
    return fmt::format(
        "it has {} bytes, and must have {} or more: give all nodes the same longer one, such as "
        "the output of `head -c 32 /dev/urandom | base64`",
        secret.size(), kLeastBytes);
  }
  options->cluster_secrets.assign(words.begin(), words.end());
  return {};
}
std::string PrintClusterSecret(const Options& options) {
  std::string text;
  for (const std::string& secret : options.cluster_secrets) {
    text.append(text.empty() ? "" : " ").append(AsConfigWord(secret));
  }
  return text;
}

std::string ReadAuthClients(Options* options, Words words) {
  return ReadName(kClientCertificates, words, &options->tls.auth_clients);
}
std::string PrintAuthClients(const Options& options) {
  return PrintName(kClientCertificates, options.tls.auth_clients);
}
std::string ReadAuthClientsUser(Options* options, Words words) {
  return ReadName(kNameFields, words, &options->tls.auth_clients_user);
}
std::string PrintAuthClientsUser(const Options& options) {
  return PrintName(kNameFields, options.tls.auth_clients_user);
}

std::string ReadServerCiphers(Options* options, Words words) {
  return ReadSwitch(words, &options->tls.prefer_server_ciphers);
}
std::string PrintServerCiphers(const Options& options) {
  return options.tls.prefer_server_ciphers ? "yes" : "no";
}

// Each line adds a user. The start checks the rules. One word may hold the whole line.
std::string ReadUser(Options* options, Words words) {
  std::vector<std::string> line(words.begin(), words.end());
  if (words.size() == 1) {
    const std::vector<std::string_view> parts = SplitAt(words[0], " \t");
    line.assign(parts.begin(), parts.end());
  }
  if (words.empty()) return std::string(kWrongCount);
  if (!line.empty()) options->users.push_back(std::move(line));
  return {};
}
// ACL LIST shows the users. CONFIG REWRITE leaves their lines alone.
std::string PrintUser(const Options& /*options*/) { return {}; }

std::string ReadDefaultChannels(Options* options, Words words) {
  return ReadName(kDefaultChannels, words, &options->all_channels_by_default);
}
std::string PrintDefaultChannels(const Options& options) {
  return PrintName(kDefaultChannels, options.all_channels_by_default);
}

std::string ReadSeeds(Options* options, Words words) {
  std::vector<Address> seeds;
  for (const std::string& word : words) {
    for (const std::string_view text : SplitAt(word, ", \t")) {
      std::optional<Address> seed = ParseAddress(text);
      if (!seed) return "argument must be host:busport[,host:busport ...]";
      seeds.push_back(std::move(*seed));
    }
  }
  if (seeds.size() > kMostSeeds) return "argument is too long";
  options->seeds = std::move(seeds);
  return {};
}

std::string PrintSeeds(const Options& options) {
  std::string text;
  for (const Address& seed : options.seeds) {
    const bool bracketed = seed.host.find(':') != std::string::npos;
    const std::string host = bracketed ? "[" + seed.host + "]" : seed.host;
    text += fmt::format("{}{}:{}", text.empty() ? "" : ",", host, seed.port);
  }
  return text;
}

// An empty value replaces no node.
std::string ReadReplace(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  const NodeId replace = ParseNodeId(words[0]);
  if (replace == 0 && !words[0].empty()) return "argument must be a node id";
  options->replace = replace;
  return {};
}
std::string PrintReplace(const Options& options) {
  return options.replace == 0 ? "" : FormatNodeId(options.replace);
}

// A save replaces the file, so it must be none of the node's own.
std::string WhyNoFileName(std::string_view name) {
  constexpr std::string_view kOwn[] = {"loading", "lock", "node.0", "node.1", "store"};
  if (name.find('/') != std::string_view::npos || name == "." || name == "..") {
    return "it can't be a path, just a filename";
  }
  return std::ranges::count(kOwn, name) > 0 ? "the node needs that name for its own files" : "";
}

std::string ReadEngine(Options* options, Words words) {
  return ReadName(kEngines, words, &options->engine);
}
std::string PrintEngine(const Options& options) { return PrintName(kEngines, options.engine); }

std::string ReadFsync(Options* options, Words words) {
  return ReadName(kPolicies, words, &options->fsync);
}
std::string PrintFsync(const Options& options) { return PrintName(kPolicies, options.fsync); }

std::string ReadPlacement(Options* options, Words words) {
  return ReadName(kPlacements, words, &options->placement);
}
std::string PrintPlacement(const Options& options) {
  return PrintName(kPlacements, options.placement);
}

std::string ReadReadLease(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  options->read_lease_ms = ParseReadLease(words[0]);
  return options->read_lease_ms ? "" : fmt::format("argument {}", kReadLeaseRule);
}
std::string PrintReadLease(const Options& options) {
  return options.ReadLeaseMs() == 0 ? "off" : std::to_string(options.ReadLeaseMs());
}

std::string ReadPartitions(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  const std::optional<int64_t> value = ParseInteger(words[0]);
  if (!value) return std::string(kNoInteger);
  if (*value < 1 || *value > int64_t{kSlotCount}) return OutOfRange(1, kSlotCount);
  const uint32_t partitions = static_cast<uint32_t>(*value);
  if (!std::has_single_bit(partitions)) return "argument must be a power of two";
  options->partitions = partitions;
  return {};
}

std::string ReadPartitioner(Options* options, Words words) {
  return ReadName(kPartitioners, words, &options->partitioner);
}
std::string PrintPartitioner(const Options& options) {
  return PrintName(kPartitioners, options.partitioner);
}

std::string ReadDatabaseSet(Words words, TogetherSet* set) {
  if (words.size() != 1) return std::string(kWrongCount);
  auto parsed = TogetherSet::Parse(words[0]);
  if (!parsed) return "argument must be none, or databases such as 0-15 or 1-3,7";
  *set = *std::move(parsed);
  return {};
}

std::string ReadSite(Options* options, Words words) {
  if (words.size() == 1 && !IsSiteName(words[0]))
    return "a site's name is one printable word, and not `any`";
  return ReadName<&Options::site, 255>(options, words);
}

std::string ReadBloomError(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  const double error = ParseDouble(words[0]).value_or(0);
  if (error <= 0 || error >= 1) return "argument must be a number above 0 and below 1";
  options->values.bf_error_rate = std::min(error, kMostBloomError);
  return {};
}
std::string PrintBloomError(const Options& options) {
  return fmt::format("{}", options.values.bf_error_rate);
}

std::string ReadWeight(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  double weight = 0;
  const char* const end = words[0].data() + words[0].size();
  const auto [rest, error] = std::from_chars(words[0].data(), end, weight);
  if (error != std::errc{} || rest != end || !(weight >= 0.001 && weight <= 1000)) {
    return "argument must be a number between 0.001 and 1000";
  }
  options->weight_thousandths = static_cast<uint32_t>(std::lround(weight * 1000));
  return {};
}
std::string PrintWeight(const Options& options) {
  return fmt::format("{}", static_cast<double>(options.weight_thousandths) / 1000);
}

std::string ReadLogLevel(Options* options, Words words) {
  return ReadName(kLevels, words, &options->loglevel);
}
std::string PrintLogLevel(const Options& options) { return PrintName(kLevels, options.loglevel); }

// "CLASS HARD SOFT SECONDS", repeated for each class. Classes that are not named keep their limits.
std::string ReadOutputLimits(Options* options, Words words) {
  std::vector<std::string_view> parts;
  for (const std::string& word : words) {
    for (const std::string_view part : SplitAt(word, " \t")) parts.push_back(part);
  }
  if (parts.empty() || parts.size() % 4 != 0) {
    return "Wrong number of arguments in buffer limit configuration.";
  }
  OutputLimits limits = options->output_limits;
  for (auto part = parts.begin(); part != parts.end(); part += 4) {
    OutputLimit* limit = nullptr;
    if (EqualsIgnoreCase(part[0], "normal")) limit = &limits.normal;
    if (EqualsIgnoreCase(part[0], "replica")) limit = &limits.replica;
    if (EqualsIgnoreCase(part[0], "slave")) limit = &limits.replica;
    if (EqualsIgnoreCase(part[0], "pubsub")) limit = &limits.pubsub;
    const std::optional<uint64_t> hard = ParseBytes(part[1]);
    const std::optional<uint64_t> soft = ParseBytes(part[2]);
    const std::optional<int64_t> seconds = ParseInteger(part[3]);
    if (limit == nullptr) return "Invalid client class specified in buffer limit configuration.";
    if (!hard || !soft || !seconds || *seconds < 0 || *seconds > INT32_MAX) {
      return "Error in hard, soft or soft_seconds setting in buffer limit configuration.";
    }
    *limit = {*hard, *soft, *seconds};
  }
  options->output_limits = limits;
  return {};
}
std::string PrintOutputLimits(const Options& options) {
  const auto print = [](std::string_view name, const OutputLimit& limit) {
    return fmt::format("{} {} {} {}", name, limit.hard_bytes, limit.soft_bytes, limit.soft_seconds);
  };
  const OutputLimits& limits = options.output_limits;
  return print("normal", limits.normal) + " " + print("slave", limits.replica) + " " +
         print("pubsub", limits.pubsub);
}

std::string ReadMaxMemory(Options* options, Words words) {
  MemoryShare& share = options->maxmemory;
  std::string obstacle = ReadShare(words, kNoMemoryValue, &share);
  if (obstacle.empty() && share.percent != 0)
    share.bytes = UsableMemoryBytes() / 100 * share.percent;
  return obstacle;
}
std::string ReadMaxMemoryClients(Options* options, Words words) {
  return ReadShare(words, "argument must be a memory or percent value",
                   &options->maxmemory_clients);
}

std::string ReadMaxMemoryPolicy(Options* options, Words words) {
  return ReadName(kEvictionPolicies, words, &options->maxmemory_policy);
}
std::string PrintMaxMemoryPolicy(const Options& options) {
  return PrintName(kEvictionPolicies, options.maxmemory_policy);
}

std::string ReadRedisMode(Options* options, Words words) {
  return ReadName(kRedisModes, words, &options->mode);
}
std::string PrintRedisMode(const Options& options) { return PrintName(kRedisModes, options.mode); }

std::string ReadDebugCommand(Options* options, Words words) {
  return ReadName(kDebugCommandNames, words, &options->debug_command);
}
std::string PrintDebugCommand(const Options& options) {
  return PrintName(kDebugCommandNames, options.debug_command);
}

// "50 99 99.9"; empty: none.
std::string ReadPercentiles(Options* options, Words words) {
  std::vector<double> percentiles;
  for (const std::string& word : words) {
    for (const std::string_view part : SplitAt(word, " \t")) {
      double number = 0;
      const char* const end = part.data() + part.size();
      const auto [rest, error] = std::from_chars(part.data(), end, number);
      if (error != std::errc{} || rest != end) {
        return "Invalid latency-tracking-info-percentiles parameters";
      }
      if (!(number >= 0 && number <= 100)) {
        return "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]";
      }
      percentiles.push_back(number);
    }
  }
  options->latency_percentiles = std::move(percentiles);
  return {};
}
std::string PrintPercentiles(const Options& options) {
  std::string text;
  for (const double percentile : options.latency_percentiles) {
    text += fmt::format("{}{}", text.empty() ? "" : " ", percentile);
  }
  return text;
}

std::string ReadNotifications(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  const std::optional<uint32_t> events = ParseNotifications(words[0]);
  if (!events) return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
  options->notifications = *events;
  return {};
}
std::string PrintNotifications(const Options& options) {
  return FormatNotifications(options.notifications);
}

}  // namespace option
}  // namespace cartwheel
