#include "commands/scripting/redis_library.h"

#include <absl/container/inlined_vector.h>

#include <array>
#include <charconv>
#include <cmath>
#include <iterator>
#include <string>

#include "base/decimal.h"
#include "base/sha1.h"
#include "base/whole_number.h"
#include "commands/copies_to_sync.h"
#include "commands/key_options.h"
#include "commands/programs.h"
#include "commands/redis_version.h"
#include "commands/scripting/key_listing.h"
#include "commands/scripting/lua_replies.h"
#include "commands/timeout.h"
#include "protocol/double_text.h"

namespace cartwheel {
namespace {

constexpr int kAllReplicas = 3;   // REPL_ALL
constexpr int kMostDenials = 16;  // that one run of a script reports to ACL LOG
constexpr uint64_t kHashedByteWork = 2;
constexpr uint64_t kHostWork = 100'000;  // the server's commands do not count their own
constexpr std::string_view kSpreadDatabase =
    "ERR a script cannot go through all keys of a database that is spread over the ring; use a "
    "database that stays together, such as database 1, or change this one with DYN.LAYOUT";

// The word may be stored, or name a member. So all homes of a ring must make the same one.
std::string WordOfNumber(lua_Number number, const ProgramSettings& settings) {
  if (!Has(settings.level, Feature::kScriptsOfRedis74)) {
    char text[32];
    return {text, std::to_chars(text, std::end(text), number, std::chars_format::general, 17).ptr};
  }
  if (std::isnan(number) && std::signbit(number)) return "-nan";
  return FormatDouble(number + 0.0);  // -0 becomes 0
}

// The arguments on the stack as the words of a command. They last while the arguments stay there.
class CallWords {
 public:
  // Returns false if an argument is neither a string nor a number.
  bool Read(lua_State* lua, const ProgramSettings& settings) {
    for (int i = 1, count = lua_gettop(lua); i <= count; ++i) {
      const int type = lua_type(lua, i);
      if (type != LUA_TSTRING) {
        if (type != LUA_TNUMBER) return false;
        const lua_Number number = lua_tonumber(lua, i);
        if (AddWhole(number)) continue;
        const std::string word = WordOfNumber(number, settings);
        lua_pushlstring(lua, word.data(), word.size());
        lua_replace(lua, i);
      }
      words_.push_back(TextAt(lua, i));
    }
    return true;
  }
  std::span<std::string_view> all() { return {words_.data(), words_.size()}; }

 private:
  // The first whole numbers need no string of Lua. Their words are the same at each level.
  bool AddWhole(lua_Number number) {
    const auto whole = AsWholeNumber(number);
    if (!whole) return false;
    char* const begin = digits_.data() + used_;
    const auto [end, error] = std::to_chars(begin, digits_.data() + digits_.size(), *whole);
    if (error != std::errc()) return false;
    words_.emplace_back(begin, end);
    used_ += words_.back().size();
    return true;
  }

  absl::InlinedVector<std::string_view, 16> words_;
  size_t used_ = 0;
  std::array<char, 128> digits_;
};

// No command has an empty name.
void UseRealName(ScriptEngine* engine, std::string_view* name) {
  if (engine->host() != nullptr) *name = engine->host()->RealName(*name).value_or("");
}

std::optional<ScriptDenial> DenialOf(ScriptEngine* engine,
                                     std::span<const std::string_view> words) {
  const std::string_view rights = engine->running().x->rights();
  if (rights.empty()) return std::nullopt;
  if (engine->host() == nullptr) return ScriptDenial{"ERR this node cannot check a user's rights"};
  return engine->host()->Deny(rights, words, engine->running().db);
}

// As in Redis, a command that may write reads nothing that a client could cache.
[[gnu::noinline]] void ReportReads(Execution& x, const CommandRow& row,
                                   std::span<const std::string_view> words) {
  if ((row.flags & kReadonly) == 0) return;
  ForEachKey(row, words, [&](size_t index) { x.ReportRead(words[index]); });
}

// WAIT numreplicas timeout. The replicas get a script's writes only after its end.
void ReplyNoReplicas(std::span<const std::string_view> words, int64_t now_ms, ReplyWriter reply) {
  if (!ParseInteger(words[1])) return reply.Error(kNotAnInteger);
  const auto timeout_ms = ParseTimeoutMs(words[2], now_ms);
  timeout_ms ? reply.Integer(0) : reply.Error(timeout_ms.error().message);
}

// WAITAOF numlocal numreplicas timeout. No disk has a script's writes before the script ends.
void ReplyNothingSynced(const ProgramSettings& settings, std::span<const std::string_view> words,
                        int64_t now_ms, ReplyWriter reply) {
  const auto wanted = ParseCopiesToSync(words[1], words[2]);
  if (!wanted) return reply.Error(wanted.error().message);
  const auto timeout_ms = ParseTimeoutMs(words[3], now_ms);
  if (!timeout_ms) return reply.Error(timeout_ms.error().message);
  if (wanted->local != 0 && settings.in_memory) return reply.Error(kNoDiskToSync);
  reply.Array(2);
  reply.Integer(0);
  reply.Integer(0);
}

}  // namespace

ScriptEngine* RedisLibrary::EngineOf(lua_State* lua) {
  return static_cast<ScriptEngine*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

bool RedisLibrary::RunWithoutKeys(ScriptEngine* engine, std::string_view name,
                                  std::span<const std::string_view> words) {
  ScriptEngine::Running& running = engine->running();
  Execution& x = *running.x;
  ReplyWriter reply(&running.reply, running.resp);
  ScriptHost* const host = engine->host();
  if (name == "ping" && words.size() == 1) {
    reply.Simple("PONG");
  } else if (name == "ping" && words.size() > 2) {
    reply.Error("ERR wrong number of arguments for 'ping' command");
  } else if (name == "ping" || name == "echo") {
    reply.Bulk(words[1]);
  } else if (name == "time") {
    reply.Array(2);
    reply.Bulk(std::to_string(engine->TimeUs() / 1'000'000));
    reply.Bulk(std::to_string(engine->TimeUs() % 1'000'000));
  } else if (name == "wait") {
    ReplyNoReplicas(words, x.now_ms(), reply);
  } else if (name == "waitaof") {
    ReplyNothingSynced(x.settings(), words, x.now_ms(), reply);
  } else if (name == "select") {
    const auto db = ParseDatabase(words[1], x.settings().databases);
    if (db) running.db = *db;
    db ? reply.Ok() : reply.Error(db.error().message);
  } else if (name == "publish" || name == "spublish") {
    const bool sharded = name == "spublish";
    x.Publish(sharded, words[1], words[2]);
    reply.Integer(host != nullptr ? host->CountReceivers(sharded, words[1], x.meter()) : 0);
  } else {
    if (host == nullptr || !host->Run(words, running.db, reply)) return false;
    engine->Spend(kHostWork);
  }
  return true;
}

void RedisLibrary::RunCommand(ScriptEngine* engine, std::span<const std::string_view> words) {
  ScriptEngine::Running& running = engine->running();
  ReplyWriter reply(&running.reply, running.resp);
  const CommandRow* const row = engine->RowOf(words);
  if (row == nullptr) return reply.Error("ERR Unknown Redis command called from script");
  const bool is_container = row->action.program == nullptr && row->action.handler == nullptr;
  if (is_container || !ArityFits(*row, words.size())) {
    return reply.Error("ERR Wrong number of args calling Redis command from script");
  }
  const bool allowed = (row->flags & (kNoScript | kRunsScript)) == 0;
  if (const auto denial = allowed ? DenialOf(engine, words) : std::nullopt) {
    if (!denial->reason.empty() && ++running.denials <= kMostDenials)
      running.x->NoteDenial(*denial);
    return reply.Error(denial->error);
  }
  if (allowed && running.only_reads && (row->flags & (kWrite | kMayReplicate)) != 0) {
    return reply.Error("ERR Write commands are not allowed from read-only scripts.");
  }
  const auto refuse = [&](std::string_view line) {
    running.was_refused = true;
    reply.Error(line);
  };
  const auto run = [&](const CommandRow& program) {
    if (!running.x->Run(program, words, running.db, running.resp, &running.reply))
      running.was_refused = true;
  };
  const CommandRow* const program =
      row->action.program != nullptr ? row : FindDynProgram(row->name);
  if (allowed && program != nullptr) {
    Execution& x = *running.x;
    if ((row->flags & kDenyOom) != 0 && !running.allows_oom && x.lacks_room()) {
      return refuse(NoRoomError(x.settings().in_memory));
    }
    if (x.reports_reads()) ReportReads(x, *row, words);
    return run(*program);
  }
  if (const Program listing = FindListing(row->name);
      listing != nullptr && engine->host() != nullptr) {
    if (!engine->host()->StaysTogether(running.db)) return refuse(kSpreadDatabase);
    CommandRow as_program = *row;
    as_program.action = listing;
    return run(as_program);
  }
  if (allowed && RunWithoutKeys(engine, row->name, words)) return;
  running.was_refused = running.was_refused || allowed;
  reply.Error("ERR This Redis command is not allowed from script");
}

void RedisLibrary::RunWords(lua_State* lua, ScriptEngine* engine) {
  std::string& reply = engine->running().reply;
  reply.clear();
  ReplyWriter refusal(&reply, Resp::k2);
  if (lua_gettop(lua) == 0) {
    return refusal.Error("ERR Please specify at least one argument for this redis lib call");
  }
  CallWords call;
  if (!call.Read(lua, engine->running().x->settings())) {
    return refusal.Error("ERR Lua redis lib command arguments must be strings or integers");
  }
  const auto words = call.all();
  // A killed script may outlive the server.
  Execution& x = *engine->running().x;
  if (!engine->running().stopped && x.Affords(0)) {
    UseRealName(engine, words.data());
    RunCommand(engine, words);
  }
  if (x.misses_keys()) engine->Stop("ERR the script needs another key");
  engine->Spend(kCommandWork + reply.size());
  if (!engine->running().stopped) return;
  // A command that has given up leaves no reply.
  reply.clear();
  refusal.Error(engine->running().error);
}

int RedisLibrary::CallOrRaise(lua_State* lua) {
  ScriptEngine* const engine = EngineOf(lua);
  RunWords(lua, engine);
  lua_settop(lua, 0);
  const std::string_view reply = engine->running().reply;
  PushReply(lua, reply);
  return reply.starts_with('-') ? lua_error(lua) : 1;
}

int RedisLibrary::CallOrReturn(lua_State* lua) {
  ScriptEngine* const engine = EngineOf(lua);
  RunWords(lua, engine);
  lua_settop(lua, 0);
  PushReply(lua, engine->running().reply);
  return 1;
}

int RedisLibrary::StatusReply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    return PushField(lua, "err", "ERR wrong number or type of arguments");
  }
  return PushField(lua, "ok", TextAt(lua, 1));
}

int RedisLibrary::ErrorReply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    return PushField(lua, "err", "ERR wrong number or type of arguments");
  }
  std::string_view text = TextAt(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  // An error begins with its code.
  if (text.find(' ') != std::string_view::npos) return PushField(lua, "err", text);
  lua_pushliteral(lua, "ERR ");
  lua_pushlstring(lua, text.data(), text.size());
  lua_concat(lua, 2);
  return PushField(lua, "err", TextAt(lua, -1));
}

int RedisLibrary::Sha1(lua_State* lua) {
  if (lua_gettop(lua) != 1) Raise(lua, "ERR wrong number of arguments");
  const std::string_view text = lua_isstring(lua, 1) != 0 ? TextAt(lua, 1) : "";
  ScriptEngine::Charge(lua, text.size() * kHashedByteWork);
  const std::string sha = Sha1Hex(text);
  lua_pushlstring(lua, sha.data(), sha.size());
  return 1;
}

int RedisLibrary::Log(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count < 2) Raise(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) {
    Raise(lua, "ERR First argument must be a number (log level).");
  }
  const lua_Number level = lua_tonumber(lua, 1);
  if (std::isnan(level) || level < 0 || level > 3) Raise(lua, "ERR Invalid log level.");
  for (int i = 2; i <= count; ++i) {
    if (lua_isstring(lua, i) == 0)
      lua_pushliteral(lua, "");
    else
      lua_pushvalue(lua, i);
    lua_pushliteral(lua, " ");
  }
  lua_pop(lua, 1);
  lua_concat(lua, lua_gettop(lua) - count);
  Execution* const x = EngineOf(lua)->running().x;
  // While a library loads, nothing is logged. The client that loads it sees any error.
  if (x != nullptr) x->Log(static_cast<int>(level), TextAt(lua, -1));
  return 0;
}

int RedisLibrary::SetResp(lua_State* lua) {
  if (lua_gettop(lua) != 1) Raise(lua, "ERR redis.setresp() requires one argument.");
  const lua_Number version = lua_tonumber(lua, 1);
  if (version != 2 && version != 3) Raise(lua, "ERR RESP version must be 2 or 3.");
  EngineOf(lua)->running().resp = version == 3 ? Resp::k3 : Resp::k2;
  return 0;
}

// All writes of a script reach all replicas.
int RedisLibrary::SetReplication(lua_State* lua) {
  if (lua_gettop(lua) != 1) Raise(lua, "ERR redis.set_repl() requires one argument.");
  const lua_Number flags = lua_tonumber(lua, 1);
  if (flags < 0 || flags > kAllReplicas) {
    Raise(lua,
          "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or "
          "REPL_NONE.");
  }
  return 0;
}

int RedisLibrary::ReplicateCommands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

int RedisLibrary::CheckAcl(lua_State* lua) {
  if (lua_gettop(lua) == 0) {
    Raise(lua, "ERR Please specify at least one argument for this redis lib call");
  }
  CallWords call;
  if (!call.Read(lua, EngineOf(lua)->running().x->settings())) {
    Raise(lua, "ERR Lua redis lib command arguments must be strings or integers");
  }
  ScriptEngine* const engine = EngineOf(lua);
  const auto words = call.all();
  if (!engine->running().stopped) UseRealName(engine, words.data());
  const CommandRow* const row = engine->RowOf(words);
  if (row == nullptr) Raise(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  // A killed script may outlive the server.
  const bool is_allowed = !engine->running().stopped && !DenialOf(engine, words);
  lua_pushboolean(lua, is_allowed ? 1 : 0);
  return 1;
}

// There is no debugger.
int RedisLibrary::Breakpoint(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}
int RedisLibrary::Debug(lua_State* /*lua*/) { return 0; }

void RedisLibrary::PushTable(lua_State* lua, ScriptEngine* engine, Functions functions) {
  lua_newtable(lua);
  for (const auto& [name, function] : functions) {
    lua_pushlightuserdata(lua, engine);
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -2, name);
  }
  constexpr std::pair<const char*, int> kNumbers[] = {
      {"LOG_DEBUG", 0},           {"LOG_VERBOSE", 1},
      {"LOG_NOTICE", 2},          {"LOG_WARNING", 3},
      {"REPL_NONE", 0},           {"REPL_AOF", 1},
      {"REPL_REPLICA", 2},        {"REPL_SLAVE", 2},
      {"REPL_ALL", kAllReplicas}, {"REDIS_VERSION_NUM", kRedisVersionNumber}};
  for (const auto& [name, number] : kNumbers) {
    lua_pushinteger(lua, number);
    lua_setfield(lua, -2, name);
  }
  lua_pushlstring(lua, kRedisVersion.data(), kRedisVersion.size());
  lua_setfield(lua, -2, "REDIS_VERSION");
}

void RedisLibrary::Open(lua_State* lua, ScriptEngine* engine) {
  constexpr luaL_Reg kFunctions[] = {{"call", CallOrRaise},
                                     {"pcall", CallOrReturn},
                                     {"status_reply", StatusReply},
                                     {"error_reply", ErrorReply},
                                     {"sha1hex", Sha1},
                                     {"log", Log},
                                     {"setresp", SetResp},
                                     {"set_repl", SetReplication},
                                     {"replicate_commands", ReplicateCommands},
                                     {"acl_check_cmd", CheckAcl},
                                     {"breakpoint", Breakpoint},
                                     {"debug", Debug}};
  PushTable(lua, engine, kFunctions);
}

void RedisLibrary::OpenPure(lua_State* lua, ScriptEngine* engine) {
  constexpr luaL_Reg kFunctions[] = {{"error_reply", ErrorReply}, {"sha1hex", Sha1}};
  PushTable(lua, engine, kFunctions);
}

void RedisLibrary::OpenForLibraries(lua_State* lua, ScriptEngine* engine) {
  constexpr luaL_Reg kFunctions[] = {{"register_function", RegisterFunction}, {"log", Log}};
  PushTable(lua, engine, kFunctions);
}

}  // namespace cartwheel
