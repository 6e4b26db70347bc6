// Commands about the process (INFO, TIME, SHUTDOWN) and about whole databases (DBSIZE, FLUSHALL,
// FLUSHDB).
#include <fmt/format.h>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cluster/api/release.h"
#include "commands/redis_version.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/flush_log.h"
#include "server/execution/replies.h"
#include "server/execution/saves.h"
#include "server/sentinel/sentinel_master.h"
#include "server/sentinel/sentinel_port.h"
#include "server/statistics/info.h"
#include "server/statistics/readings.h"
#include "server/table/modules.h"

namespace cartwheel {
namespace {

void ReplyCount(Call& call, Answer& answer) {
  const CountAnswer* count = call.Expect<CountAnswer>(answer);
  if (count != nullptr) call.Reply().Integer(static_cast<int64_t>(count->keys));
}

void ReplyFlushed(Call& call, Answer& answer) {
  ++call.server().save.flushes;
  // A site that is cut off takes all other writes, so the error must say why a flush differs.
  const bool has_sites = call.server().node->cluster().whole_state().has_several_sites();
  has_sites ? ReplyDecided(call, answer) : ReplyDone(call, answer);
}

void ReplyAllFlushed(Call& call) {
  if (call.ExpectAll<CountAnswer>()) call.Reply().Ok();
}

// The home of a strict database answers a call only when it has done the flushes that this node
// knows of.
void AwaitStrictHomes(Call& call, Answer& answer) {
  const StrictTable strict = call.server().node->cluster().state().strict;
  if (strict.empty() || !std::holds_alternative<Done>(answer.result))
    return ReplyFlushed(call, answer);
  ++call.server().save.flushes;
  for (const auto& [db, entry] : strict) call.Join(CountOperation{db, true}, ReplyAllFlushed);
}

// The indexes go even if the client has left during the flush.
struct FlushState : CallState {
  bool OutlivesClient() const override { return true; }
};

void EndFlush(Call& call, Answer& answer) {
  if (call.is_abandoned()) return;
  call.command().name == "flushall" ? AwaitStrictHomes(call, answer) : ReplyFlushed(call, answer);
}

bool KnowsFlushedIndex(const Call& call) {
  return std::ranges::any_of(call.server().node->status().Indexes(),
                             [&](const LocalIndexStatus& index) {
                               return call.command().name == "flushall" || index.db == call.db();
                             });
}

void EndFlushOfIndexes(Call& call, Answer& answer) {
  const auto* const search = std::get_if<SearchAnswer>(&answer.result);
  if ((search == nullptr || !search->findings->error.empty()) && KnowsFlushedIndex(call)) {
    ++call.server().save.flushes;
    return call.Error(
        "NOQUORUM the keys are flushed, but their search indexes may remain: try again");
  }
  answer.result = Done{};
  EndFlush(call, answer);
}

// As in Redis, a flush also drops search indexes. This node may not have heard of one yet.
void DropFlushedIndexes(Call& call, Answer& answer) {
  call.state.reset();
  if (!std::holds_alternative<Done>(answer.result)) return EndFlush(call, answer);
  const uint32_t db = call.command().name == "flushall" ? kAllDbs : call.db();
  call.Start(SearchOperation{.verb = SearchOperation::Verb::kDropAll, .db = db}, EndFlushOfIndexes);
}

void Flush(Call& call, std::optional<uint32_t> db) {
  const bool known = call.arg_count() == 2 && (EqualsIgnoreCase(call.arg(1), "ASYNC") ||
                                               EqualsIgnoreCase(call.arg(1), "SYNC"));
  if (call.arg_count() > 1 && !known) return call.Error("ERR syntax error");
  db ? LogFlushOfDatabase(call.session()) : LogFlush(call.session(), "FLUSHALL");
  call.state = std::make_unique<FlushState>();
  call.Start(FlushOperation{db}, DropFlushedIndexes);
}

// The databases that INFO is counting, in the order of its answers.
struct InfoState : CallState {
  std::vector<uint32_t> databases;
};

void ReplyInfo(Call& call) { call.Reply().Verbatim("txt", call.scratch); }

RecentKeyspace& RecentKeyspaceOf(Call& call) {
  return call.server().recent_keyspaces[call.session().lists_ring ? 1 : 0];
}

void ReplyInfoWithCounts(Call& call) {
  const std::vector<uint32_t>& databases = call.StateAs<InfoState>().databases;
  const size_t begin = call.scratch.size();
  for (size_t i = 0; i < databases.size(); ++i) {
    const auto* count = std::get_if<CountAnswer>(&call.answers()[i].result);
    if (count != nullptr)
      AppendKeyspace(databases[i], {count->keys, count->expiring}, &call.scratch);
  }
  RecentKeyspaceOf(call).Keep(std::string_view(call.scratch).substr(begin),
                              call.server().now.mono_us);
  ReplyInfo(call);
}

// A count of a spread database is costly, and most databases are empty.
void CountDatabasesInUse(Call& call, Answer& answer) {
  auto state = std::make_unique<InfoState>();
  const auto* const listed = std::get_if<CountAnswer>(&answer.result);
  for (uint32_t db = 0; listed != nullptr && db < listed->in_use.size(); ++db) {
    if (!listed->in_use[db]) continue;
    state->databases.push_back(db);
    call.Join(CountOperation{.db = db, .whole = call.session().lists_ring, .for_info = true},
              ReplyInfoWithCounts);
  }
  if (state->databases.empty()) return ReplyInfo(call);
  call.state = std::move(state);
}

void InfoCommand(Call& call) {
  const Server& server = call.server();
  const auto sections = call.args().subspan(1);
  if (call.session().sentinel) {
    return call.Reply().Verbatim("txt", SentinelInfo(server, call.session(), sections));
  }
  if (!server.node->cluster().serves())
    return call.Reply().Verbatim("txt", InfoText(server, sections));
  if (!BeginInfoText(server, sections, &call.scratch)) return ReplyInfo(call);
  const bool may_repeat = !call.session().written.TakeHasWritten() && sections.empty() &&
                          server.node->cluster().state().members.size() > 1;
  if (const std::string* const lines =
          may_repeat ? RecentKeyspaceOf(call).TryRepeat(server.now.mono_us) : nullptr) {
    call.scratch += *lines;
    return ReplyInfo(call);
  }
  call.Start(
      CountOperation{.whole = call.session().lists_ring, .for_info = true, .lists_databases = true},
      CountDatabasesInUse);
}

void TimeCommand(Call& call) {
  const int64_t us = ShownTimeUs(call.server());
  ReplyWriter reply = call.Reply();
  reply.Array(2);
  reply.Bulk(std::to_string(us / 1'000'000));
  reply.Bulk(std::to_string(us % 1'000'000));
}

struct ShutdownWords {
  bool aborts = false;
  bool saves = false;
  bool saves_nothing = false;
  bool forces = false;
};

std::optional<ShutdownWords> ParseShutdown(std::span<const std::string_view> words) {
  ShutdownWords given;
  for (const std::string_view word : words) {
    if (EqualsIgnoreCase(word, "ABORT")) {
      given.aborts = true;
    } else if (EqualsIgnoreCase(word, "SAVE")) {
      given.saves = true;
    } else if (EqualsIgnoreCase(word, "NOSAVE")) {
      given.saves_nothing = true;
    } else if (EqualsIgnoreCase(word, "FORCE")) {
      given.forces = true;
    } else if (!EqualsIgnoreCase(word, "NOW")) {
      return std::nullopt;
    }
  }
  if ((given.saves && given.saves_nothing) || (given.aborts && words.size() > 1)) {
    return std::nullopt;
  }
  return given;
}

void ReplyUnlessStopping(Call& call, Answer&) {
  if (!call.server().stops) call.Error("ERR Errors trying to SHUTDOWN. Check logs.");
}

// SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]. As in Redis, the connection closes without a
// reply.
void ShutdownCommand(Call& call) {
  const auto given = ParseShutdown(call.args().subspan(1));
  if (!given) return call.Error("ERR syntax error");
  Server& server = call.server();
  if (given->aborts) {
    if (!server.save.stop || server.stops) return call.Error("ERR No shutdown in progress.");
    AbortStop(&server, "a client has sent SHUTDOWN ABORT");
    return call.Reply().Ok();
  }
  call.session().close_after_reply = true;
  const bool saves = given->saves ? IsAloneInMemory(server) : KeepsSnapshot(server);
  if (!saves || given->saves_nothing) return server.shut_down();
  server.save.waiting_for_stop.push_back(call.Await(ReplyUnlessStopping));
  SaveAndStop(&server, given->forces, server.shut_down);
}

// All nodes are equal. So each one tells tools that it is a master.
void RoleCommand(Call& call) {
  ReplyWriter reply = call.Reply();
  if (call.session().sentinel) return WriteSentinelRole(call.server().options, &reply);
  WriteDataRole(call.server(), call.session(), &reply);
}

// LOLWUT [VERSION n] [...]
void LolwutCommand(Call& call) {
  constexpr std::string_view kWheel =
      "        .-\"\"\"\"-.\n"
      "      .'\\  |  /'.\n"
      "     /   \\ | /   \\\n"
      "    |-----(o)-----|\n"
      "     \\   / | \\   /\n"
      "      './  |  \\.'\n"
      "        '-....-'\n";
  if (call.arg_count() > 2 && EqualsIgnoreCase(call.arg(1), "VERSION") &&
      !ParseInteger(call.arg(2))) {
    return call.Error("ERR value is not an integer or out of range");
  }
  call.Reply().Verbatim("txt", fmt::format("{}Redis ver. {}, Cartwheel ver. {}\n", kWheel,
                                           kRedisVersion, VersionText(kThisRelease)));
}

void ModuleList(Call& call) {
  ReplyWriter reply = call.Reply();
  reply.Array(kBuiltInModules.size());
  for (const BuiltInModule& one : kBuiltInModules) {
    reply.Map(4);
    reply.Bulk("name");
    reply.Bulk(one.name);
    reply.Bulk("ver");
    reply.Integer(kModuleVersion);
    reply.Bulk("path");
    reply.Bulk("");
    reply.Bulk("args");
    reply.Array(0);
  }
}

constexpr CommandRow kModuleTable[] = {
    {"module|list", 2, kAdmin | kNoScript, kNoKeys, ModuleList, "4.0.0",
     "Lists the modules whose commands are built in.", "", "names the built-in modules"},
};

void DbSizeCommand(Call& call) {
  call.Start(CountOperation{call.db(), call.session().lists_ring}, ReplyCount);
}

void FlushAllCommand(Call& call) { Flush(call, std::nullopt); }
void FlushDbCommand(Call& call) { Flush(call, call.db()); }

// Shows this connection every command of this node's clients, until RESET or a disconnect.
void MonitorCommand(Call& call) {
  call.session().monitor = true;
  call.server().monitors.insert(&call.owner());
  call.Reply().Ok();
}

constexpr CommandRow kServerCommands[] = {
    {"dbsize", 1, kFastRead | kAllKeys, kNoKeys, DbSizeCommand, "1.0.0",
     "Counts the keys of the whole ring.", "",
     "covers the whole ring, from any node; an expired key counts for a second or two, until the "
     "sweep reaches it"},
    {"flushall", -1, kWrite | kAllKeys | kDangerous, kNoKeys, FlushAllCommand, "1.0.0",
     "Empties all databases, also on nodes that are away.", "flush-type:[ASYNC | SYNC]", kMajority},
    {"flushdb", -1, kWrite | kAllKeys | kDangerous, kNoKeys, FlushDbCommand, "1.0.0",
     "Empties one database, also on nodes that are away.", "flush-type:[ASYNC | SYNC]", kMajority},
    {"info", -1, kAnytime | kAllKeys | kDangerous, kNoKeys, InfoCommand, "1.0.0",
     "Facts and counters of this node.", "[section ...]",
     "describes only this node, but `keyspace` counts as DBSIZE does; fields of features that "
     "Cartwheel lacks have neutral values"},
    {"lolwut", -1, kReadonly | kFast, kNoKeys, LolwutCommand, "5.0.0", "Draws something.",
     "[VERSION version]", "draws a wheel"},
    {"module", -2, 0, kNoKeys, nullptr, "4.0.0", "Lists the built-in modules.", "",
     "loads no modules: LOAD, LOADEX and UNLOAD are unknown subcommands", kModuleTable},
    {"monitor", 1, kAdmin | kNoScript | kAnytime | kBarrier, kNoKeys, MonitorCommand, "1.0.0",
     "Shows the commands of all clients of this node.", "",
     "shows the commands of this node's clients, but not the work of other nodes"},
    {"role", 1, kFast | kNoScript | kAnytime | kDangerous, kNoKeys, RoleCommand, "2.8.12",
     "This node's role, as the Sentinel commands show it.", "",
     "a node that says `slave` takes writes, too"},
    {"shutdown", -1, kAdmin | kNoScript | kAnytime | kNoMulti | kAllowBusy, kNoKeys,
     ShutdownCommand, "1.0.0", "Ends this node cleanly.",
     "save-selector:[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]",
     "only a ring of one with the memory engine saves; the connection closes even if that fails"},
    {"time", 1, kFast | kAnytime, kNoKeys, TimeCommand, "2.6.0", "This node's clock."},
};

}  // namespace

CommandFamily ServerCommands() { return {"server", kServerCommands}; }

}  // namespace cartwheel
