// CONFIG: this node's options. For tools, GET also knows some of Redis's option names. Their values
// either follow from our options or are fixed.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/glob.h"
#include "base/text.h"
#include "cluster/pubsub/ring_subscriptions.h"
#include "io/log/log.h"
#include "server/commands/families.h"
#include "server/execution/call_stats.h"
#include "server/execution/command.h"
#include "server/options/config_file.h"
#include "server/options/config_text.h"
#include "server/options/secrets.h"

namespace cartwheel {
namespace {

constexpr std::string_view kEventsOption = "notify-keyspace-events";
constexpr std::string_view kAgeOption = "tombstone-min-age";

using ConfigValues = std::map<std::string, std::string, std::less<>>;

// Redis's options that nobody can change here.
ConfigValues Facts(const Options& options) {
  const bool durable = options.engine == EngineKind::kLmdb;
  std::string_view sync = "everysec";
  if (options.fsync == FsyncPolicy::kAlways) sync = "always";
  if (options.fsync == FsyncPolicy::kNo) sync = "no";
  return {{"appendfsync", std::string(sync)},
          {"appendonly", durable ? "yes" : "no"},
          {"cluster-enabled", options.IsStandalone() ? "no" : "yes"}};
}

// If the client names an option without a pattern, the reply keeps the client's spelling.
std::string_view NameShown(std::span<const std::string_view> patterns, std::string_view name) {
  for (const std::string_view pattern : patterns) {
    if (EqualsIgnoreCase(pattern, name)) return pattern;
  }
  return name;
}

// A hidden option shows only whether it is set.
std::string ValueShown(const OptionRow& row, const Options& options) {
  const std::string value = row.print(options);
  return IsHiddenOption(row.name) && !value.empty() ? std::string(kRedacted) : value;
}

// The ring decides what `auto` is.
std::string AgeShown(Call& call) {
  return std::to_string(call.server().node->cluster().TombstoneAgeMs() / 1000);
}

void ConfigGet(Call& call) {
  const Options& options = call.server().options;
  const auto patterns = call.args().subspan(2);
  GlobBudget budget;
  const auto wanted = [&](std::string_view name) {
    return std::any_of(patterns.begin(), patterns.end(), [&](std::string_view pattern) {
      return budget.spent() || budget.Matches(pattern, name, true);
    });
  };
  ConfigValues found;
  for (const OptionRow& row : OptionTable()) {
    if (wanted(row.name)) found.emplace(row.name, ValueShown(row, options));
  }
  // As in Redis, tools expect bytes. REWRITE keeps a percentage.
  if (found.contains("maxmemory")) found["maxmemory"] = std::to_string(options.maxmemory.bytes);
  if (const auto age = found.find(kAgeOption); age != found.end()) age->second = AgeShown(call);
  for (const auto& [name, value] : Facts(options)) {
    if (wanted(name)) found.emplace(name, value);
  }
  if (budget.spent()) return call.Error(GlobBudget::kSpentError);
  ReplyWriter reply = call.Reply();
  reply.Map(found.size());
  for (const auto& [name, value] : found) {
    reply.Bulk(NameShown(patterns, name));
    reply.Bulk(value);
  }
}

std::string SetFailure(std::string_view name, std::string_view why) {
  return fmt::format("ERR CONFIG SET failed (possibly related to argument '{}') - {}", name, why);
}

// A fixed option may be set to its current value, so that a tool can write back all it read. A
// hidden option takes only what GET shows, so that a client cannot guess its value.
bool Changes(const Options& options, std::string_view name, std::string_view value) {
  if (const OptionRow* row = FindOption(name)) {
    if (IsHiddenOption(name)) return value != ValueShown(*row, options);
    Options trial = options;
    return !TakeValue(&trial, *row, value).empty() || row->print(trial) != row->print(options);
  }
  return Facts(options).find(name)->second != value;
}

// The word may be a password that was meant for the option before it, or may have one attached.
std::string_view UnknownName(Call& call, size_t index) {
  if (index > 2 && IsSecretOption(call.arg(index - 2))) return "(redacted)";
  const std::string_view name = call.arg(index);
  return IsSecretOption(name) ? name.substr(0, name.find_first_of("=: ")) : name;
}

// Returns the error for the first name that cannot be set, or an empty string.
std::string FirstBadName(Call& call) {
  const Options& options = call.server().options;
  const ConfigValues facts = Facts(options);
  std::vector<std::string> seen;
  for (size_t index = 2; index < call.arg_count(); index += 2) {
    const std::string_view name = call.arg(index);
    const OptionRow* const row = FindOption(name);
    const auto fact = facts.find(LowerCase(name));
    if (row == nullptr && fact == facts.end()) {
      return fmt::format("ERR Unknown option or number of arguments for CONFIG SET - '{}'",
                         Shown(UnknownName(call, index)));
    }
    const std::string known = row != nullptr ? std::string(row->name) : fact->first;
    const bool is_as_shown = known == kAgeOption && call.arg(index + 1) == AgeShown(call);
    if ((row == nullptr || !row->changeable) && !is_as_shown &&
        Changes(options, known, call.arg(index + 1))) {
      return SetFailure(known, "can't set immutable config");
    }
    if (std::find(seen.begin(), seen.end(), known) != seen.end()) {
      return SetFailure(known, "duplicate parameter");
    }
    seen.push_back(known);
  }
  return {};
}

std::string_view CutComment(const OptionRow& row, std::string_view value) {
  const std::string_view cut = ValueWithoutComment(row.name, value);
  if (cut.size() < value.size()) LogText(LogLevel::kWarning, WarningOfComment(row.name));
  return cut;
}

// Sets all of the pairs or none.
void ConfigSet(Call& call) {
  if (call.arg_count() % 2 != 0) {
    return call.Error("ERR syntax error");
  }
  const std::string bad_name = FirstBadName(call);
  if (!bad_name.empty()) return call.Error(bad_name);
  Options changed = call.server().options;
  std::string_view last;
  bool shares_events = false;
  for (size_t index = 2; index < call.arg_count(); index += 2) {
    const OptionRow* const row = FindOption(call.arg(index));
    if (row == nullptr || !row->changeable) continue;  // it has this value already
    if (IsHiddenOption(row->name) && !Changes(changed, row->name, call.arg(index + 1))) continue;
    if (row->name.starts_with("tls-")) ++changed.tls_changes;
    const std::string obstacle = TakeValue(&changed, *row, CutComment(*row, call.arg(index + 1)));
    if (!obstacle.empty()) return call.Error(SetFailure(row->name, obstacle));
    last = row->name;
    shares_events = shares_events || (changed.ActsAsOneRedis() && last == kEventsOption);
  }
  if (changed.requirepass != call.server().options.requirepass &&
      call.server().users.HaveDefault()) {
    return call.Error(
        SetFailure("requirepass", "the ring has its own user 'default': use ACL SETUSER"));
  }
  Node& node = *call.server().node;
  if (!node.cluster().state().strict.empty() &&
      changed.maxmemory_policy.evicts != Evicts::kNothing) {
    return call.Error(SetFailure("maxmemory-policy", kStrictForbidsEviction));
  }
  if (node.cluster().whole_state().has_several_sites() &&
      changed.maxmemory_policy.evicts != Evicts::kNothing) {
    return call.Error(SetFailure("maxmemory-policy", kSitesForbidEviction));
  }
  const auto fits = CheckOptions(changed);
  if (!fits) return call.Error(SetFailure(last, fits.error().message));
  const auto set = call.server().change_options(std::move(changed), &last);
  if (!set) return call.Error(SetFailure(last, set.error().message));
  if (!shares_events) return call.Reply().Ok();
  node.services().audience->ShareEventFlags(call.now().wall_ms);
  call.owner().HoldUpBehind(&call);
  call.Start(AudienceOperation{}, [](Call& known, Answer&) { known.Reply().Ok(); });
}

void ConfigResetStat(Call& call) {
  ResetStats(&call.server());
  call.Reply().Ok();
}

void ConfigRewrite(Call& call) {
  const Server& server = call.server();
  if (server.config_file.empty()) {
    return call.Error("ERR The server is running without a config file");
  }
  const auto rewritten = RewriteConfigFile(server.config_file, server.options);
  if (!rewritten) return call.Error("ERR Rewriting CONFIG file: " + rewritten.error().message);
  call.Reply().Ok();
}

constexpr uint32_t kConfigFlags = kAdmin | kNoScript | kAnytime;

constexpr CommandRow kConfigTable[] = {
    {"config|get", -3, kConfigFlags, kNoKeys, ConfigGet, "2.0.0", "Options that match a pattern.",
     "parameter ...", "knows Cartwheel's options, and Redis's names for a few of them"},
    {"config|resetstat", 2, kConfigFlags, kNoKeys, ConfigResetStat, "2.0.0",
     "Resets the counters of INFO.", "", "does not reset the counters of DYN.STATUS"},
    {"config|rewrite", 2, kConfigFlags, kNoKeys, ConfigRewrite, "2.8.0",
     "Writes the options in force into the configuration file."},
    {"config|set", -4, kConfigFlags, kNoKeys, ConfigSet, "2.0.0", "Changes options of this node.",
     "data:(parameter value) ...", "accepts a fixed option if the value does not change"},
};

constexpr CommandRow kConfigCommands[] = {
    {"config", -2, 0, kNoKeys, nullptr, "2.0.0", "Reads and changes options.", "", "",
     kConfigTable},
};

}  // namespace

CommandFamily ConfigCommands() { return {"server", kConfigCommands}; }

}  // namespace cartwheel
