// Libraries of scripts: struct, which packs values as C does, cmsgpack, which speaks MessagePack,
// and cjson. Each Open pushes the library's table.
#pragma once

#include <lua.hpp>

namespace cartwheel {

// The chunk name of the sandbox's own Lua code. Errors of scripts never point to that code.
inline constexpr char kSandboxSource[] = "=sandbox";

void OpenJson(lua_State* lua);
void OpenStruct(lua_State* lua);
void OpenMessagePack(lua_State* lua);

// Gives the library `string` functions that count their work (lua_pattern.h).
void ReplacePatternFunctions(lua_State* lua);

}  // namespace cartwheel
