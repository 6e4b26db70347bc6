#include "server/options/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/check.h"
#include "base/text.h"
#include "cluster/api/strict.h"
#include "io/network/hosts.h"
#include "protocol/inline_command.h"
#include "server/options/config_reader.h"
#include "server/options/option_values.h"
#include "server/options/save_points.h"
#include "server/options/secrets.h"

namespace cartwheel {
namespace {

// A node whose bus is closed cannot ask a seed who it is. So the address alone decides.
bool IsOwnSeed(const Options& complete, const Address& seed) {
  if (seed == Address{complete.announce_host, complete.announce_bus_port}) return true;
  const auto plain = [](std::string_view host) { return host == "localhost" ? "127.0.0.1" : host; };
  const auto reaches = [&](const std::string& bound) {
    return plain(bound) == plain(seed.host) || (IsWildcard(bound) && IsLoopback(seed.host));
  };
  return seed.port == complete.bus_port && std::ranges::any_of(complete.bind, reaches);
}

// The option that makes the node close a bus without a secret.
std::string_view OptionThatClosesBus(const Options& options) {
  if (!options.requirepass.empty()) return "requirepass";
  if (options.KeepsBusClosed()) return "bind";
  if (options.NeedsCertificates()) return "tls-auth-clients";
  return options.HasUsers() ? options.UsersOption() : "cluster-secret";
}

class Findings {
 public:
  template <typename Value>
  void AddIf(bool is_wrong, std::string_view name, const Value& value, std::string_view why) {
    if (is_wrong) lines.push_back(fmt::format("option '{}': bad value '{}': {}", name, value, why));
  }

  std::vector<std::string> lines;
};

void CheckRingOptions(const Options& options, Findings* found) {
  // If r or w was not given, CompleteOptions lowers it to n.
  found->AddIf(options.Given("r") && options.r > options.n, "r", options.r, "more than n");
  found->AddIf(options.Given("w") && options.w > options.n, "w", options.w, "more than n");
  found->AddIf(options.replace != 0 && options.seeds.empty(), "replace",
               option::PrintReplace(options), "it needs seeds");
  found->AddIf(options.IsStandalone() && options.Given("together") && !options.together.Contains(0),
               "together", options.together.ToString(),
               "`redis-mode standalone` needs database 0 among them");
}

TogetherSet TogetherOf(const Options& options) {
  if (!options.IsStandalone() || options.Given("together")) return options.together;
  return {0, std::clamp<uint32_t>(options.databases, 16, kSelectableDatabases) - 1};
}

std::string WhyNotStrict(const Options& options) {
  const std::vector<uint32_t> databases = options.StrictDatabases();
  if (databases.empty()) return {};
  if (databases.size() > kMostStrictDatabases) {
    return fmt::format("a ring has at most {} strict databases: name fewer, or see `databases`",
                       kMostStrictDatabases);
  }
  if (databases.back() >= std::min<uint32_t>(options.databases, kSelectableDatabases)) {
    return fmt::format("there is no database {}: leave it out, or see `databases`",
                       databases.back());
  }
  const TogetherSet together = TogetherOf(options);
  for (const uint32_t db : databases) {
    if (together.Contains(db)) continue;
    return fmt::format(
        "database {} is spread over the ring: leave it out, or add it to `together`{}", db,
        options.Given("together") ? "" : ", or use `redis-mode standalone`");
  }
  if (options.maxmemory_policy.evicts == Evicts::kNothing) return {};
  return "a cache that evicts has no strict databases: use `maxmemory-policy noeviction`, or start "
         "without `strict`";
}

void CheckEngineOptions(const Options& options, Findings* found) {
  const bool evicts = options.maxmemory_policy.evicts != Evicts::kNothing;
  const bool is_durable = options.engine == EngineKind::kLmdb;
  found->AddIf(evicts && is_durable, "maxmemory-policy", option::PrintMaxMemoryPolicy(options),
               "only the memory engine evicts, and this node's is lmdb: use `engine memory` for "
               "a cache, or `noeviction`");
  const uint64_t bytes = options.maxmemory.bytes;
  found->AddIf(evicts && bytes != 0 && bytes < kEmptyNodeBytes, "maxmemory", bytes,
               "an empty node needs 4mb");
  found->AddIf(!options.save_points.empty() && is_durable, "save", option::PrintSavePoints(options),
               "it concerns the memory engine, and lmdb stores every write");
  found->AddIf(options.lazy_free != LazyFree() && is_durable, "lazyfree-lazy-*", "yes",
               "it concerns the memory engine, and this node's is lmdb");
}

int BusPortOf(const Options& options) {
  return options.bus_port != 0 ? options.bus_port : options.MainPort() + 10000;
}

void CheckPortOptions(const Options& options, Findings* found) {
  found->AddIf(options.MainPort() == 0 && options.unixsocket.empty(), "port", 0,
               "without plain text, tls-port is needed, or unixsocket");
  found->AddIf(options.bus_port == 0 && options.MainPort() > 65535 - 10000, "bus-port", "",
               "port + 10000 is past 65535, so it must be given");
  const int bus_port = BusPortOf(options);
  found->AddIf(bus_port == options.port, "bus-port", bus_port, "that is port");
  found->AddIf(bus_port == options.tls_port, "bus-port", bus_port, "that is tls-port");
  found->AddIf(options.port != 0 && options.tls_port == options.port, "tls-port", options.tls_port,
               "that is port: `port 0` turns plain text off");
  const int http_port = options.http_port;
  found->AddIf(http_port != 0 && (http_port == options.port || http_port == options.tls_port ||
                                  http_port == bus_port),
               "http-port", http_port, "that is port, tls-port or bus-port");
  found->AddIf(options.http_tls && http_port == 0, "http-tls", "yes", "there is no http-port");
  found->AddIf(options.announce_tls_port != 0 && options.tls_port == 0, "announce-tls-port",
               options.announce_tls_port, "there is no tls-port");
}

void CheckSentinelPort(const Options& options, Findings* found) {
  const int port = options.sentinel_port;
  found->AddIf(options.announce_sentinel_port != 0 && port == 0, "announce-sentinel-port",
               options.announce_sentinel_port, "there is no sentinel-port");
  if (port == 0) return;
  found->AddIf(options.MainPort() == 0, "sentinel-port", port,
               "a Sentinel names a port to its clients, so it needs port or tls-port");
  found->AddIf(port == options.port || port == options.tls_port || port == options.http_port ||
                   port == BusPortOf(options),
               "sentinel-port", port, "that is port, tls-port, http-port or bus-port");
}

// A word with one dash is more likely a wrong flag, unless such a file exists.
bool NamesFile(std::string_view word) {
  std::error_code error;
  return !word.starts_with("--") &&
         (!word.starts_with('-') || std::filesystem::exists(word, error));
}

}  // namespace

bool Options::Given(std::string_view name) const {
  return std::find(given.begin(), given.end(), name) != given.end();
}

TogetherSet Options::StrictSet() const {
  return strict.value_or(TogetherSet(0, std::min<uint32_t>(databases, kSelectableDatabases) - 1));
}

std::vector<uint32_t> Options::StrictDatabases() const {
  std::vector<uint32_t> numbers;
  const TogetherSet named = StrictSet();
  if (named == TogetherSet()) return numbers;
  for (uint32_t db = 0; db < TogetherSet::kDatabases; ++db) {
    if (named.Contains(db)) numbers.push_back(db);
  }
  return numbers;
}

bool Options::KeepsBusClosed() const {
  if (LacksBusPort()) return true;
  if (ProtectsBus()) return false;
  return !requirepass.empty() || (seeds.empty() && !std::ranges::all_of(bind, IsLoopback));
}

std::string ResolvePath(const Options& options, const std::string& path) {
  std::error_code error;
  if (path.empty() || std::filesystem::exists(path, error)) return path;
  const std::filesystem::path in_dir = std::filesystem::path(options.dir) / path;
  return std::filesystem::exists(in_dir, error) ? in_dir.string() : path;
}

std::string ResolveNewPath(const Options& options, const std::string& path) {
  const std::filesystem::path folder = std::filesystem::path(path).parent_path();
  return ResolvePath(options, folder) == folder ? path : options.dir + "/" + path;
}

const OptionRow* FindOption(std::string_view name) {
  for (const OptionRow& row : OptionTable()) {
    if (EqualsIgnoreCase(row.name, name)) return &row;
  }
  return nullptr;
}

Result<void> SetOption(Options* options, std::string_view name, std::string_view value) {
  const OptionRow* const row = FindOption(name);
  CHECK(row != nullptr);
  const std::string word(value);
  return SetOption(options, *row, name, std::span(&word, 1));
}

Result<void> SetOption(Options* options, const OptionRow& row, std::string_view name,
                       std::span<const std::string> words) {
  const std::string obstacle = row.parse(options, words);
  if (!obstacle.empty() && IsSecretOption(row.name)) {
    return Error(ErrorCode::kInvalid, fmt::format("option '{}': {}", row.name, obstacle));
  }
  if (!obstacle.empty()) {
    return Error(ErrorCode::kInvalid, fmt::format("option '{}': bad value '{}': {}", name,
                                                  ShownValue(name, words), obstacle));
  }
  if (!options->Given(row.name)) options->given.push_back(row.name);
  return {};
}

std::string TakeValue(Options* options, const OptionRow& row, std::string_view value) {
  std::string text(value);
  std::vector<std::string_view> views = {text};
  if (row.has_words && !text.empty()) {
    views.clear();
    if (!SplitInlineCommand(text.data(), text.size(), &views)) return "unbalanced quotes";
  }
  std::string obstacle = row.parse(options, std::vector<std::string>(views.begin(), views.end()));
  if (obstacle.empty() && !options->Given(row.name)) options->given.push_back(row.name);
  return obstacle;
}

Result<void> ParseConfig(std::string_view text, std::string_view path, Options* options) {
  ConfigReader reader(options);
  reader.ReadText(text, path);
  return reader.Verdict();
}

Result<CommandLine> ParseCommandLine(std::span<const char* const> arguments) {
  CommandLine result;
  std::vector<const char*> others;
  for (const char* const argument : arguments) {
    const std::string_view word = argument;
    if (word == "--help" || word == "-h") result.help = true;
    if (word == "--version" || word == "-v") result.version = true;
    if (word != "--check-config") others.push_back(argument);
  }
  result.check_config = others.size() < arguments.size();
  arguments = others;
  if (result.help || result.version) return result;
  ConfigReader reader(&result.options);
  bool is_whole = true;
  if (!arguments.empty() && NamesFile(arguments[0])) {
    is_whole = reader.ReadFile(arguments[0]);
    std::error_code error;
    result.config_file = std::filesystem::absolute(arguments[0], error).string();
    if (error) result.config_file = arguments[0];
    arguments = arguments.subspan(1);
  }
  reader.ReadFlags(arguments);
  if (is_whole) reader.Finish();
  if (const Result<void> verdict = reader.Verdict(); !verdict) {
    return std::unexpected(verdict.error());
  }
  result.notes = reader.notes();
  result.warnings = reader.warnings();
  CompleteOptions(&result.options);
  return result;
}

std::vector<std::string> Contradictions(const Options& options) {
  Findings found;
  CheckRingOptions(options, &found);
  const std::string why_not_strict = WhyNotStrict(options);
  found.AddIf(!why_not_strict.empty(), "strict", option::PrintStrict(options), why_not_strict);
  CheckEngineOptions(options, &found);
  CheckPortOptions(options, &found);
  CheckSentinelPort(options, &found);
  found.AddIf(!options.users.empty() && !options.aclfile.empty(), "aclfile", options.aclfile,
              "there are `user` lines too: keep users in one place");
  found.AddIf(options.reset_users && !options.HasUsers() && options.requirepass.empty(),
              "reset-users", "yes",
              "it needs the new users: give `user` lines, an `aclfile` or `requirepass`");
  if (options.KeepsBusClosed()) {
    const Result<void> alone = CheckSeedsAreOwn(options);
    if (!alone) found.lines.push_back(alone.error().message);
  } else if (const auto open = std::ranges::find_if_not(options.bind, IsLoopback);
             open != options.bind.end()) {
    found.AddIf(!options.ProtectsBus(), "bind", *open,
                "beyond loopback the bus needs a cluster-secret");
  }
  return std::move(found.lines);
}

Result<void> CheckOptions(const Options& options) {
  const std::vector<std::string> contradictions = Contradictions(options);
  if (contradictions.empty()) return {};
  return Error(ErrorCode::kInvalid, contradictions.front());
}

Result<void> CheckSeedsAreOwn(Options options) {
  CompleteOptions(&options);
  for (const Address& seed : options.seeds) {
    if (IsOwnSeed(options, seed)) continue;
    return std::unexpected(
        RingNeedsBus(options, fmt::format("the seed {} is another node", ToString(seed))));
  }
  return {};
}

Status RingNeedsBus(const Options& options, std::string_view cause) {
  if (options.LacksBusPort()) {
    return {ErrorCode::kInvalid,
            fmt::format("option 'bus-port': {}, and with `port 0` the bus has no port: give it one",
                        cause)};
  }
  return {ErrorCode::kInvalid, fmt::format("option '{}': {}, {}", OptionThatClosesBus(options),
                                           cause, kRingNeedsSecret)};
}

Status RingNeedsBus(const Options& options, size_t members) {
  return RingNeedsBus(options, fmt::format("this node belongs to a ring of {}", members));
}

void CompleteOptions(Options* options) {
  options->together = TogetherOf(*options);
  for (std::string* const path : {&options->logfile, &options->pidfile, &options->unixsocket}) {
    *path = ResolveNewPath(*options, *path);
  }
  options->r = std::min(options->r, options->n);
  options->w = std::min(options->w, options->n);
  if (options->bus_port == 0 && !options->LacksBusPort()) {
    options->bus_port = static_cast<uint16_t>(options->MainPort() + 10000);
  }
  if (options->announce_tls_port == 0) options->announce_tls_port = options->tls_port;
  if (options->announce_sentinel_port == 0)
    options->announce_sentinel_port = options->sentinel_port;
  if (options->announce_port == 0) {
    options->announce_port = options->port != 0 ? options->port : options->announce_tls_port;
  }
  if (options->announce_bus_port == 0) options->announce_bus_port = options->bus_port;
  // The start chooses in all other cases (server/process/own_host.h).
  const auto& bind = options->bind;
  const bool has_no_choice = !IsLoopback(bind[0]) || std::ranges::all_of(bind, IsLoopback);
  if (options->announce_host.empty() && !IsWildcard(bind[0]) && has_no_choice) {
    options->announce_host = bind[0];
  }
}

std::string HelpText() {
  std::string text =
      "Usage: cartwheel [CONFIG_FILE] [--OPTION VALUE]...\n\n"
      "CONFIG_FILE holds lines `option value`; flags override it. A redis.conf works, also with\n"
      "`include FILE` and `rename-command NAME NEW`. The log names the directives without "
      "effect.\n\n";
  for (const OptionRow& row : OptionTable()) {
    text += fmt::format("  --{:<27} {} (default: {})\n", row.name, row.help,
                        row.default_text.empty() ? "none" : row.default_text);
  }
  text +=
      "  --check-config                report on the options as a start would, and exit with 0 or "
      "1\n"
      "  --help                        this text\n  --version                     the version\n";
  return text;
}

}  // namespace cartwheel
