// Libraries of scripts: struct, which packs values as C does, cmsgpack, which speaks MessagePack,
// and cjson. Each Open pushes the library's table.
#pragma once

#include <lua.hpp>

namespace cartwheel {

// The source of what is Lua in the sandbox itself. An error of a script is never told to be there.
inline constexpr char kSandboxSource[] = "=sandbox";

void OpenJson(lua_State* lua);
void OpenStruct(lua_State* lua);
void OpenMessagePack(lua_State* lua);

}  // namespace cartwheel
