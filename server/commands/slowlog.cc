// SLOWLOG: the last commands that took long.
#include "server/commands/slowlog.h"

#include <algorithm>
#include <string>

#include "base/text.h"
#include "server/commands/families.h"
#include "server/counters/shown_words.h"
#include "server/execution/command.h"
#include "server/options/secrets.h"

namespace cartwheel {
namespace {

constexpr int64_t kShownByDefault = 10;

void SlowlogGet(Call& call) {
  int64_t count = kShownByDefault;
  if (call.arg_count() > 3) {
    return call.Error(
        "ERR unknown subcommand or wrong number of arguments for 'get'. Try SLOWLOG HELP.");
  }
  if (call.arg_count() == 3) {
    const auto number = ParseInteger(call.arg(2));
    if (!number || *number < -1) {
      return call.Error("ERR count should be greater than or equal to -1");
    }
    count = *number;
  }
  const size_t most = count < 0 ? SIZE_MAX : static_cast<size_t>(count);
  WriteSlowLog(call.server().stats.slow_log, most, call.Reply());
}

void SlowlogLen(Call& call) {
  call.Reply().Integer(static_cast<int64_t>(call.server().stats.slow_log.commands().size()));
}

void SlowlogReset(Call& call) {
  call.server().stats.slow_log.Clear();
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

constexpr CommandRow kSlowlogCommands[] = {
    {"slowlog", -2, 0, kNoKeys, nullptr, "2.2.12", "Shows slow commands.", "", "", kSlowlogTable},
};

}  // namespace

void WriteSlowLog(const SlowLog& log, size_t most, ReplyWriter reply) {
  const auto& commands = log.commands();
  const size_t shown = std::min(commands.size(), most);
  reply.Array(shown);
  for (size_t i = 0; i < shown; ++i) {
    const SlowCommand& command = commands[i];
    reply.Array(6);
    reply.Integer(command.id);
    reply.Integer(command.wall_s);
    reply.Integer(command.duration_us);
    std::vector<std::string> words = UnpackWords(command.words);
    HideSecrets(*command.row, words);
    reply.Array(words.size());
    for (const std::string& word : words) reply.Bulk(word);
    reply.Bulk(command.address);
    reply.Bulk(command.name);
  }
}

CommandFamily SlowlogCommands() { return {"server", kSlowlogCommands}; }

}  // namespace cartwheel
