// Builtins: makes the functions of Lua's own libraries safe for scripts of clients. Stock Lua 5.1
// trusts its scripts: some arguments overflow a stack, or hold the thread for minutes. Most
// functions get a guard, which checks the arguments and counts the work. The guard then runs Lua's
// function in its own frame, so errors read as they do in Redis. The loop's thread.
#pragma once

#include <cstdint>
#include <lua.hpp>
#include <string_view>

namespace cartwheel {

// Replaces functions in the state's globals, and in the libraries among them. `chance` is the state
// of math.random. Sandbox must be the allocator of `lua`.
void GuardBuiltins(lua_State* lua, uint64_t* chance);

// The metatable of a view (sandbox.h) has this value at index 1, and the real table at index 2.
void PushViewMark(lua_State* lua);

// Compiles source text, and never bytecode. Pushes the function, or the reason for a failure.
bool CompileText(lua_State* lua, std::string_view text, const char* name);

}  // namespace cartwheel
