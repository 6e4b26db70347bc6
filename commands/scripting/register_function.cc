// redis.register_function: how a library declares its functions while it is loaded.
//
//   redis.register_function('name', function(keys, args) ... end)
//   redis.register_function{function_name = 'name', callback = function(keys, args) ... end,
//                           flags = {'no-writes'}, description = 'what it does'}
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "commands/scripting/lua_replies.h"
#include "commands/scripting/redis_library.h"

namespace cartwheel {
namespace {

constexpr std::string_view kFlags[] = {"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                       "allow-cross-slot-keys"};

// Reads the flags from the table at the top.
void ReadFlags(lua_State* lua, FunctionLibrary::Function* function) {
  if (lua_type(lua, -1) != LUA_TTABLE) {
    Raise(lua,
          "ERR flags argument to redis.register_function must be a table representing function "
          "flags");
  }
  std::vector<std::string_view> given;
  const auto count = static_cast<int>(lua_objlen(lua, -1));
  for (int i = 1; i <= count; ++i) {
    lua_rawgeti(lua, -1, i);
    const bool known = lua_type(lua, -1) == LUA_TSTRING &&
                       std::ranges::find(kFlags, TextAt(lua, -1)) != std::end(kFlags);
    if (!known) Raise(lua, "ERR unknown flag given");
    given.push_back(TextAt(lua, -1));
    lua_pop(lua, 1);
  }
  for (const std::string_view flag : kFlags) {
    if (std::ranges::find(given, flag) != given.end()) function->flags.emplace_back(flag);
  }
}

// The table at the top names the arguments. Pushes the callback.
void ReadNamed(lua_State* lua, FunctionLibrary::Function* function) {
  if (lua_type(lua, 1) != LUA_TTABLE) {
    Raise(lua,
          "ERR calling redis.register_function with a single argument is only applicable to Lua "
          "table (representing named arguments).");
  }
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    if (lua_isstring(lua, -2) == 0) {
      Raise(lua, "ERR named argument key given to redis.register_function is not a string");
    }
    // Do not convert a numeric key in place: lua_next continues from it.
    const std::string_view name = lua_type(lua, -2) == LUA_TSTRING ? TextAt(lua, -2) : "";
    if (name == "function_name" || name == "description") {
      if (lua_isstring(lua, -1) == 0) {
        Raise(lua, "ERR " + std::string(name) +
                       " argument given to redis.register_function must be a string");
      }
      // Convert a copy, so that a number stays unchanged during the walk.
      lua_pushvalue(lua, -1);
      const std::string text(TextAt(lua, -1));
      lua_pop(lua, 1);
      name == "description" ? void(function->description = text) : void(function->name = text);
    } else if (name == "callback") {
      if (lua_type(lua, -1) != LUA_TFUNCTION) {
        Raise(lua, "ERR callback argument given to redis.register_function must be a function");
      }
    } else if (name == "flags") {
      ReadFlags(lua, function);
    } else {
      Raise(lua, "ERR unknown argument given to redis.register_function");
    }
  }
  if (function->name.empty()) {
    Raise(lua, "ERR redis.register_function must get a function name argument");
  }
  lua_pushliteral(lua, "callback");
  lua_rawget(lua, 1);
  if (lua_isnil(lua, -1)) {
    Raise(lua, "ERR redis.register_function must get a callback argument");
  }
}

void ReadPlain(lua_State* lua, FunctionLibrary::Function* function) {
  if (lua_isstring(lua, 1) == 0) {
    Raise(lua, "ERR first argument to redis.register_function must be a string");
  }
  if (lua_type(lua, 2) != LUA_TFUNCTION) {
    Raise(lua, "ERR second argument to redis.register_function must be a function");
  }
  function->name = TextAt(lua, 1);
}

}  // namespace

int RedisLibrary::RegisterFunction(lua_State* lua) {
  FunctionLibrary* const library = EngineOf(lua)->running().library;
  if (library == nullptr) {
    Raise(lua, "ERR redis.register_function can only be called on FUNCTION LOAD command");
  }
  FunctionLibrary::Function function;
  switch (lua_gettop(lua)) {
    case 1: ReadNamed(lua, &function); break;
    case 2: ReadPlain(lua, &function); break;
    default: Raise(lua, "ERR wrong number of arguments to redis.register_function");
  }
  // This charge bounds the functions of a library. Every release must accept the same ones.
  const uint64_t work = (library->functions.size() + 1) * (kCompareWork + function.name.size());
  ScriptEngine::Charge(lua, work + (function.description ? function.description->size() : 0));
  if (!IsFunctionName(function.name)) Raise(lua, kBadFunctionName);
  if (library->Find(function.name) != nullptr) {
    Raise(lua, "ERR Function already exists in the library");
  }
  // The callback is at the top. An error after this line would leak the reference.
  function.place = luaL_ref(lua, LUA_REGISTRYINDEX);
  library->by_name.emplace(LowerCase(function.name), library->functions.size());
  library->functions.push_back(std::move(function));
  return 0;
}

}  // namespace cartwheel
