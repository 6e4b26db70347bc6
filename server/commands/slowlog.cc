// SLOWLOG and COMMANDLOG: the last commands that took long, or had a large request or reply.
#include "server/commands/slowlog.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "base/text.h"
#include "server/commands/families.h"
#include "server/counters/shown_words.h"
#include "server/execution/command.h"
#include "server/options/secrets.h"
#include "server/table/command_keys.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

constexpr size_t kShownByDefault = 10;

// After an error reply, returns nothing.
std::optional<size_t> ReadLogCount(Call& call) {
  const auto count = ParseInteger(call.arg(2));
  if (count && *count >= -1) return *count < 0 ? SIZE_MAX : static_cast<size_t>(*count);
  call.Error("ERR count should be greater than or equal to -1");
  return std::nullopt;
}

void SlowlogGet(Call& call) {
  if (call.arg_count() > 3) {
    return call.Error(
        "ERR unknown subcommand or wrong number of arguments for 'get'. Try SLOWLOG HELP.");
  }
  const auto most = call.arg_count() == 3 ? ReadLogCount(call) : kShownByDefault;
  if (most) WriteSlowLog(call.server().stats.slow_log, *most, call.session(), call.Reply());
}

void SlowlogLen(Call& call) {
  call.Reply().Integer(static_cast<int64_t>(call.server().stats.slow_log.commands().size()));
}

void SlowlogReset(Call& call) {
  call.server().stats.slow_log.Clear();
  call.Reply().Ok();
}

// The log that the last argument names. After an error reply, returns nullptr.
SlowLog* ReadLogType(Call& call) {
  const std::string_view type = call.args().back();
  CommandStats& stats = call.server().stats;
  if (EqualsIgnoreCase(type, "slow")) return &stats.slow_log;
  if (EqualsIgnoreCase(type, "large-request")) return &stats.large_requests;
  if (EqualsIgnoreCase(type, "large-reply")) return &stats.large_replies;
  call.Error("ERR type should be one of the following: slow, large-request, large-reply");
  return nullptr;
}

void CommandlogGet(Call& call) {
  const auto most = ReadLogCount(call);
  if (!most) return;
  if (const SlowLog* const log = ReadLogType(call))
    WriteSlowLog(*log, *most, call.session(), call.Reply());
}

void CommandlogLen(Call& call) {
  if (const SlowLog* const log = ReadLogType(call))
    call.Reply().Integer(std::ssize(log->commands()));
}

void CommandlogReset(Call& call) {
  SlowLog* const log = ReadLogType(call);
  if (log == nullptr) return;
  log->Clear();
  call.Reply().Ok();
}

constexpr uint32_t kSlowlogFlags = kAdmin | kAnytime;
constexpr std::string_view kSlowlogDifference =
    "lists only this node's commands; a time runs from the command's start to its reply, and "
    "includes the wait for replicas";

constexpr CommandRow kSlowlogTable[] = {
    {"slowlog|get", -2, kSlowlogFlags, kNoKeys, SlowlogGet, "2.2.12",
     "The newest slow commands: id, time, microseconds, words, client, client's name.", "[count]",
     kSlowlogDifference},
    {"slowlog|len", 2, kSlowlogFlags, kNoKeys, SlowlogLen, "2.2.12",
     "How many commands the slow log holds."},
    {"slowlog|reset", 2, kSlowlogFlags, kNoKeys, SlowlogReset, "2.2.12", "Empties the slow log."},
};

constexpr CommandRow kCommandlogTable[] = {
    {"commandlog|get", 4, kSlowlogFlags, kNoKeys, CommandlogGet, "8.1.0",
     "The newest entries of a log: id, time, microseconds or bytes, words, client, client's name.",
     "count type:(SLOW | LARGE-REQUEST | LARGE-REPLY)", kSlowlogDifference},
    {"commandlog|len", 3, kSlowlogFlags, kNoKeys, CommandlogLen, "8.1.0",
     "How many commands a log holds.", "type:(SLOW | LARGE-REQUEST | LARGE-REPLY)"},
    {"commandlog|reset", 3, kSlowlogFlags, kNoKeys, CommandlogReset, "8.1.0", "Empties a log.",
     "type:(SLOW | LARGE-REQUEST | LARGE-REPLY)"},
};

constexpr CommandRow kSlowlogCommands[] = {
    {"commandlog", -2, 0, kNoKeys, nullptr, "8.1.0",
     "Shows slow commands, large requests and large replies.", "", "", kCommandlogTable},
    {"slowlog", -2, 0, kNoKeys, nullptr, "2.2.12", "Shows slow commands.", "", "", kSlowlogTable},
};

// A command without keys may name any, as a pattern or in a script. The log does not know a
// command's database, but a selector that allows SLOWLOG GET has all.
bool MayReadArguments(const User& user, const std::vector<std::string>& words) {
  static constexpr std::array<std::string_view, 2> kWords = {"slowlog", "get"};
  const Command& reading = *FindCommand(kWords);
  const std::vector<std::string_view> views(words.begin(), words.end());
  const Command* const command = FindCommand(views);
  const bool has_known_keys = command != nullptr && !HasUnknownKeys(*command);
  const UsedKeys keys = has_known_keys ? KeysUsedBy(*command, views) : UsedKeys();
  return std::ranges::any_of(user.selectors(), [&](const Selector& selector) {
    std::vector<std::string> patterns;
    selector.AddReadPatterns(reading, kWords, 0, &patterns);
    const auto is_readable = [&](const UsedKey& key) {
      return selector.AllowsRead(reading, 0, key.name);
    };
    return std::ranges::find(patterns, "*") != patterns.end() ||
           (!keys.empty() && std::ranges::all_of(keys, is_readable));
  });
}

}  // namespace

void WriteSlowLog(const SlowLog& log, size_t most, const Session& reader, ReplyWriter reply) {
  const auto& commands = log.commands();
  const size_t shown = std::min(commands.size(), most);
  reply.Array(shown);
  for (size_t i = 0; i < shown; ++i) {
    const SlowCommand& command = commands[i];
    reply.Array(6);
    reply.Integer(command.id);
    reply.Integer(command.wall_s);
    reply.Integer(command.amount);
    std::vector<std::string> words = UnpackWords(command.words);
    HideSecrets(*command.row, words);
    const size_t name_words = command.row->name.find('|') != std::string_view::npos ? 2 : 1;
    if (reader.is_console && words.size() > name_words && !MayReadArguments(*reader.user, words)) {
      words.resize(name_words);
      words.emplace_back("(hidden from this user)");
    }
    reply.Array(words.size());
    for (const std::string& word : words) reply.Bulk(word);
    reply.Bulk(command.address);
    reply.Bulk(command.name);
  }
}

CommandFamily SlowlogCommands() { return {"server", kSlowlogCommands}; }

}  // namespace cartwheel
