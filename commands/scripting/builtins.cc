#include "commands/scripting/builtins.h"

#include <algorithm>
#include <charconv>
#include <climits>
#include <cmath>
#include <cstring>

#include "base/memory_budgets.h"
#include "commands/scripting/libraries.h"
#include "commands/scripting/lua_replies.h"
#include "commands/scripting/sandbox.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

constexpr char kViewMark = 0;
constexpr int kChargedMoves = 256;

// Replaces the function at the top with its guard. Its upvalue stays where it expects it.
void PutGuard(lua_State* lua, lua_CFunction guard) {
  if (lua_getupvalue(lua, -1, 1) == nullptr) lua_pushnil(lua);
  lua_insert(lua, -2);
  lua_pushcclosure(lua, guard, 2);
}

int RunGuarded(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(2))(lua); }

size_t LengthIf(lua_State* lua, int index, int type) {
  return lua_type(lua, index) == type ? lua_objlen(lua, index) : 0;
}

// --- views

// If the first argument is a view, puts the real table in its place.
bool OpenView(lua_State* lua) {
  if (lua_getmetatable(lua, 1) == 0) return false;
  lua_rawgeti(lua, -1, 1);
  const bool is_view = lua_touserdata(lua, -1) == &kViewMark;
  if (is_view) {
    lua_rawgeti(lua, -2, 2);
    lua_replace(lua, 1);
  }
  lua_pop(lua, 2);
  return is_view;
}

int ReadThroughView(lua_State* lua) {
  OpenView(lua);
  return RunGuarded(lua);
}

// `pairs` returns its table, so it gets a copy of the real one.
int WalkThroughView(lua_State* lua) {
  if (!OpenView(lua)) return RunGuarded(lua);
  lua_newtable(lua);
  for (lua_pushnil(lua); lua_next(lua, 1) != 0;) {
    lua_pushvalue(lua, -2);
    lua_insert(lua, -2);
    lua_rawset(lua, -4);
  }
  lua_replace(lua, 1);
  return RunGuarded(lua);
}

// Each function that adds a raw item must call this. So views stay empty, and table.remove and
// table.sort find nothing to change in them.
void CheckWritable(lua_State* lua) {
  if (!OpenView(lua)) return;
  lua_pushliteral(lua, "Attempt to modify a readonly table");
  lua_error(lua);
}

int RefuseView(lua_State* lua) {
  CheckWritable(lua);
  return RunGuarded(lua);
}

// --- the base library

// An error of redis.call is a table. `pcall` returns its text.
int CatchAsText(lua_State* lua) {
  const int results = RunGuarded(lua);
  if (lua_toboolean(lua, 1) != 0 || lua_type(lua, 2) != LUA_TTABLE) return results;
  lua_getfield(lua, 2, "err");
  if (lua_type(lua, -1) == LUA_TSTRING) lua_replace(lua, 2);
  lua_settop(lua, 2);
  return 2;
}

// Lua computes the count in an int, which may overflow.
int UnpackFew(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int64_t first = luaL_optint(lua, 2, 1);
  const int64_t last = luaL_optint(lua, 3, static_cast<int>(lua_objlen(lua, 1)));
  if (last - first >= LUAI_MAXCSTACK) return luaL_error(lua, "too many results to unpack");
  return RunGuarded(lua);
}

// Lua calls strtod twice. For a plain decimal, from_chars gives the same number far sooner.
int ParseLuaNumber(lua_State* lua) {
  constexpr size_t kMostBytes = 32;
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) return RunGuarded(lua);
  const std::string_view text = TextAt(lua, 1);
  if (text.size() > kMostBytes) return RunGuarded(lua);
  lua_Number number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number, std::chars_format::fixed);
  if (error != std::errc() || stop != end || !std::isfinite(number)) return RunGuarded(lua);
  lua_pushnumber(lua, number);
  return 1;
}

int LoadSource(lua_State* lua) {
  constexpr uint64_t kCompiledByteWork = 32;
  const char* const text = luaL_checkstring(lua, 1);
  ScriptEngine::Charge(lua, lua_objlen(lua, 1) * kCompiledByteWork);
  if (CompileText(lua, TextAt(lua, 1), luaL_optstring(lua, 2, text))) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

// --- strings

template <uint64_t kByteWork>
int MeterText(lua_State* lua) {
  constexpr size_t kLeastBytes = 64;
  const size_t bytes = LengthIf(lua, 1, LUA_TSTRING);
  if (bytes > kLeastBytes) ScriptEngine::Charge(lua, bytes * kByteWork);
  return RunGuarded(lua);
}

// Lua's string.rep adds byte after byte, and notices only at the end that memory is short.
int RepeatText(lua_State* lua) {
  size_t length = 0;
  const char* const text = luaL_checklstring(lua, 1, &length);
  const size_t bytes = length * static_cast<size_t>(std::max(luaL_checkint(lua, 2), 0));
  // The allocator refuses the larger size, with Lua's own error.
  auto* const out =
      static_cast<char*>(lua_newuserdata(lua, bytes <= kMostBuiltBytes ? bytes : INT_MAX));
  std::memcpy(out, text, std::min(length, bytes));
  for (size_t filled = length; filled < bytes; filled *= 2) {
    std::memcpy(out + filled, out, std::min(filled, bytes - filled));
  }
  lua_pushlstring(lua, out, bytes);
  return 1;
}

// bit.tohex negates a negative width, which may overflow.
int FormatHex(lua_State* lua) {
  constexpr lua_Number kMostDigits = 8;
  if (lua_isnumber(lua, 2) != 0) {
    lua_pushnumber(lua, std::fmax(std::fmin(lua_tonumber(lua, 2), kMostDigits), -kMostDigits));
    lua_replace(lua, 2);
  }
  return RunGuarded(lua);
}

// --- tables: one with thirty items may have a length of a billion

template <uint64_t kItemWork>
int MeterTable(lua_State* lua) {
  constexpr size_t kLeastItems = 8;
  const size_t items = LengthIf(lua, 1, LUA_TTABLE);
  if (items > kLeastItems) ScriptEngine::Charge(lua, items * kItemWork);
  return RunGuarded(lua);
}

int CheckedLength(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  return static_cast<int>(std::min<size_t>(lua_objlen(lua, 1), INT_MAX - 1));
}

void PushItem(lua_State* lua, int index) {
  if (index % kChargedMoves == 0) ScriptEngine::Charge(lua, kChargedMoves * kCompareWork);
  lua_rawgeti(lua, 1, index);
}

int InsertIntoTable(lua_State* lua) {
  constexpr int kLeastPosition = -1000;
  const int end = CheckedLength(lua) + 1;
  int position = end;
  if (lua_gettop(lua) != 2) {
    if (lua_gettop(lua) != 3) return luaL_error(lua, "wrong number of arguments to 'insert'");
    position = luaL_checkint(lua, 2);
    if (position < kLeastPosition) return luaL_argerror(lua, 2, "position out of bounds");
  }
  CheckWritable(lua);
  for (int i = end; i > position; --i) {
    PushItem(lua, i - 1);
    lua_rawseti(lua, 1, i);
  }
  lua_rawseti(lua, 1, position);
  return 0;
}

int RemoveFromTable(lua_State* lua) {
  const int last = CheckedLength(lua);
  const int position = luaL_optint(lua, 2, last);
  if (position < 1 || position > last) return 0;
  PushItem(lua, position);
  for (int i = position; i <= last; ++i) {
    PushItem(lua, i + 1);
    lua_rawseti(lua, 1, i);
  }
  return 1;
}

int VisitItems(lua_State* lua) {
  const int last = CheckedLength(lua);
  luaL_checktype(lua, 2, LUA_TFUNCTION);
  for (int i = 1; i <= last; ++i) {
    lua_settop(lua, 2);
    lua_pushvalue(lua, 2);
    lua_pushinteger(lua, i);
    PushItem(lua, i);
    lua_call(lua, 2, 1);
    if (!lua_isnil(lua, -1)) return 1;
  }
  return 0;
}

// --- coroutines

int CreateCoroutine(lua_State* lua) {
  RunGuarded(lua);
  ScriptEngine::WatchCoroutine(lua, lua_tothread(lua, -1));
  return 1;
}

int ResumeCoroutine(lua_State* lua) {
  lua_State* const coroutine = lua_tothread(lua, 1);
  if (coroutine != nullptr) Sandbox::GrowStackOf(lua, coroutine, lua_gettop(lua) - 1);
  return RunGuarded(lua);
}

int ResumeWrapped(lua_State* lua) {
  Sandbox::GrowStackOf(lua, lua_tothread(lua, lua_upvalueindex(1)), lua_gettop(lua));
  return RunGuarded(lua);
}

int WrapCoroutine(lua_State* lua) {
  RunGuarded(lua);
  lua_getupvalue(lua, -1, 1);
  ScriptEngine::WatchCoroutine(lua, lua_tothread(lua, -1));
  lua_pop(lua, 1);
  PutGuard(lua, ResumeWrapped);
  return 1;
}

// --- chance: Lua's generator belongs to the process. This is POSIX's of 48 bits, as in Redis.

uint64_t& ChanceOf(lua_State* lua) {
  return *static_cast<uint64_t*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

int SeedNumbers(lua_State* lua) {
  ChanceOf(lua) = uint64_t{static_cast<uint32_t>(luaL_checkint(lua, 1))} << 16 | 0x330e;
  return 0;
}

int DrawNumber(lua_State* lua) {
  uint64_t& chance = ChanceOf(lua);
  chance = (chance * 0x5deece66d + 11) % (uint64_t{1} << 48);
  const lua_Number share = static_cast<lua_Number>((chance >> 17) % INT32_MAX) / INT32_MAX;
  const int bounds = lua_gettop(lua);
  if (bounds > 2) return luaL_error(lua, "wrong number of arguments");
  const lua_Number least = bounds == 2 ? luaL_checkint(lua, 1) : 1;
  const lua_Number most = bounds > 0 ? luaL_checkint(lua, bounds) : 1;
  luaL_argcheck(lua, least <= most, bounds, "interval is empty");
  lua_pushnumber(lua, bounds > 0 ? least + std::floor(share * (most - least + 1)) : share);
  return 1;
}

struct GuardRow {
  const char* library;
  const char* name;
  lua_CFunction guard;
};

constexpr GuardRow kGuards[] = {
    {"_G", "loadstring", LoadSource},
    {"_G", "next", ReadThroughView},
    {"_G", "pairs", WalkThroughView},
    {"_G", "pcall", CatchAsText},
    {"_G", "rawget", ReadThroughView},
    {"_G", "rawset", RefuseView},
    {"_G", "setmetatable", RefuseView},
    {"_G", "tonumber", ParseLuaNumber},
    {"_G", "unpack", UnpackFew},
    {"bit", "tohex", FormatHex},
    {"coroutine", "create", CreateCoroutine},
    {"coroutine", "resume", ResumeCoroutine},
    {"coroutine", "wrap", WrapCoroutine},
    {"string", "lower", MeterText<1>},
    {"string", "rep", RepeatText},
    {"string", "reverse", MeterText<1>},
    {"string", "upper", MeterText<1>},
    {"table", "concat", MeterTable<20>},
    {"table", "foreach", MeterTable<20>},
    {"table", "foreachi", VisitItems},
    {"table", "insert", InsertIntoTable},
    {"table", "maxn", MeterTable<20>},
    {"table", "remove", RemoveFromTable},
    {"table", "sort", MeterTable<400>},
};

}  // namespace

void GuardBuiltins(lua_State* lua, uint64_t* chance) {
  for (const GuardRow& row : kGuards) {
    lua_getglobal(lua, row.library);
    lua_getfield(lua, -1, row.name);
    PutGuard(lua, row.guard);
    lua_setfield(lua, -2, row.name);
    lua_pop(lua, 1);
  }
  ReplacePatternFunctions(lua);
  lua_getglobal(lua, "math");
  for (const luaL_Reg& row : {luaL_Reg{"random", DrawNumber}, {"randomseed", SeedNumbers}}) {
    lua_pushlightuserdata(lua, chance);
    lua_pushcclosure(lua, row.func, 1);
    lua_setfield(lua, -2, row.name);
  }
  lua_pop(lua, 1);
}

void PushViewMark(lua_State* lua) { lua_pushlightuserdata(lua, const_cast<char*>(&kViewMark)); }

bool CompileText(lua_State* lua, std::string_view text, const char* name) {
  // The lexer counts in ints.
  if (text.size() > kMostBuiltBytes) {
    lua_pushliteral(lua, "the text is too long");
    return false;
  }
  // Lua knows bytecode by its first byte. After a space, that byte is a syntax error.
  if (text.starts_with(LUA_SIGNATURE[0])) text = " " LUA_SIGNATURE;
  lua_pushstring(lua, name);  // the parser does not keep the name from the collector
  const int status = luaL_loadbuffer(lua, text.data(), text.size(), name);
  lua_remove(lua, -2);
  return status == 0;
}

}  // namespace cartwheel
