#include "server/options/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/check.h"
#include "base/text.h"
#include "protocol/inline_command.h"
#include "server/network/hosts.h"
#include "server/options/config_file.h"
#include "server/options/option_values.h"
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

std::string ReadClusterEnabled(Options* options, option::Words words) {
  bool enabled = false;
  std::string obstacle = option::ReadSwitch(words, &enabled);
  if (obstacle.empty()) options->mode = enabled ? RedisMode::kCluster : RedisMode::kStandalone;
  return obstacle;
}

// Redis's `cluster-enabled` is another way to write `redis-mode`.
constexpr OptionRow kClusterEnabled{"redis-mode", "", "", false, ReadClusterEnabled, nullptr};

Result<void> SetWords(Options* options, std::string_view name, std::span<const std::string> words) {
  const OptionRow* const row =
      EqualsIgnoreCase(name, "cluster-enabled") ? &kClusterEnabled : FindOption(name);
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

bool Options::KeepsBusClosed() const {
  if (ProtectsBus()) return false;
  return !requirepass.empty() ||
         (HasUsers() && seeds.empty() && !std::ranges::all_of(bind, IsLoopback));
}

std::string ResolvePath(const Options& options, const std::string& path) {
  std::error_code error;
  if (path.empty() || std::filesystem::exists(path, error)) return path;
  const std::filesystem::path in_dir = std::filesystem::path(options.dir) / path;
  return std::filesystem::exists(in_dir, error) ? in_dir.string() : path;
}

const OptionRow* FindOption(std::string_view name) {
  for (const OptionRow& row : OptionTable()) {
    if (EqualsIgnoreCase(row.name, name)) return &row;
  }
  return nullptr;
}

Result<void> SetOption(Options* options, std::string_view name, std::string_view value) {
  const std::string word(value);
  return SetWords(options, name, std::span(&word, 1));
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
    const Result<std::string> text = ReadTextFile(arguments[0]);
    if (!text) {
      return Error(ErrorCode::kIo, fmt::format("config file '{}': cannot be read: {}", arguments[0],
                                               text.error().message));
    }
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
  if (options.IsStandalone() && options.Given("together") && !options.together.Contains(0)) {
    return wrong("together", options.together.ToString(),
                 "`redis-mode standalone` needs database 0 among them");
  }
  const bool evicts = options.maxmemory_policy.evicts != Evicts::kNothing;
  if (evicts && options.engine == EngineKind::kLmdb) {
    return wrong("maxmemory-policy", option::PrintMaxMemoryPolicy(options),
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
  if (options.MainPort() == 0) return wrong("port", 0, "without plain text, tls-port is needed");
  if (options.bus_port == 0 && options.MainPort() > 65535 - 10000) {
    return wrong("bus-port", "", "port + 10000 is past 65535, so it must be given");
  }
  const int bus_port = options.bus_port != 0 ? options.bus_port : options.MainPort() + 10000;
  if (bus_port == options.port) return wrong("bus-port", bus_port, "that is port");
  if (bus_port == options.tls_port) return wrong("bus-port", bus_port, "that is tls-port");
  if (options.tls_port == options.port) {
    return wrong("tls-port", options.tls_port, "that is port: `port 0` turns plain text off");
  }
  if (options.announce_tls_port != 0 && options.tls_port == 0) {
    return wrong("announce-tls-port", options.announce_tls_port, "there is no tls-port");
  }
  if (!options.users.empty() && !options.aclfile.empty()) {
    return wrong("aclfile", options.aclfile, "there are `user` lines too: keep users in one place");
  }
  if (options.KeepsBusClosed()) return CheckSeedsAreOwn(options);
  for (const std::string& host : options.bind) {
    if (!IsLoopback(host) && !options.ProtectsBus()) {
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
  if (options->IsStandalone() && !options->Given("together")) {
    options->together = {0, std::clamp<uint32_t>(options->databases, 16, kSelectableDatabases) - 1};
  }
  options->r = std::min(options->r, options->n);
  options->w = std::min(options->w, options->n);
  if (options->bus_port == 0)
    options->bus_port = static_cast<uint16_t>(options->MainPort() + 10000);
  if (options->announce_tls_port == 0) options->announce_tls_port = options->tls_port;
  if (options->announce_port == 0) {
    options->announce_port = options->port != 0 ? options->port : options->announce_tls_port;
  }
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
  for (const OptionRow& row : OptionTable()) {
    text += fmt::format("  --{:<27} {} (default: {})\n", row.name, row.help,
                        row.default_text.empty() ? "none" : row.default_text);
  }
  text +=
      "  --help                        this text\n  --version                     the version\n";
  return text;
}

}  // namespace cartwheel
