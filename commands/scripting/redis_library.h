// RedisLibrary: what scripts find in the table `redis`. Each function gets its ScriptEngine as
// first upvalue.
#pragma once

#include <lua.hpp>
#include <span>
#include <string_view>

#include "commands/scripting/script_engine.h"

namespace cartwheel {

class RedisLibrary {
 public:
  // Pushes the table.
  static void Open(lua_State* lua, ScriptEngine* engine);
  // The same without the functions that have effects, or ask the node.
  static void OpenPure(lua_State* lua, ScriptEngine* engine);
  // Pushes the table that a library of functions sees while it loads (register_function.cc).
  static void OpenForLibraries(lua_State* lua, ScriptEngine* engine);

 private:
  static ScriptEngine* EngineOf(lua_State* lua);
  static int CallOrRaise(lua_State* lua);
  static int CallOrReturn(lua_State* lua);
  static int StatusReply(lua_State* lua);
  static int ErrorReply(lua_State* lua);
  static int Sha1(lua_State* lua);
  static int Log(lua_State* lua);
  static int SetResp(lua_State* lua);
  static int SetReplication(lua_State* lua);
  static int ReplicateCommands(lua_State* lua);
  static int CheckAcl(lua_State* lua);
  static int Breakpoint(lua_State* lua);
  static int Debug(lua_State* lua);
  static int RegisterFunction(lua_State* lua);

  using Functions = std::span<const luaL_Reg>;
  static void PushTable(lua_State* lua, ScriptEngine* engine, Functions functions);

  // Runs the command whose words are on the stack. Leaves the reply in `running().reply`.
  static void RunWords(lua_State* lua, ScriptEngine* engine);
  static void RunCommand(ScriptEngine* engine, std::span<const std::string_view> words);
  // Runs a command without keys. Returns false if scripts may not run it.
  static bool RunWithoutKeys(ScriptEngine* engine, std::string_view name,
                             std::span<const std::string_view> words);
};

}  // namespace cartwheel
