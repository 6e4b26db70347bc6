// Replies as Lua values, and back, by the rules of Redis ("Lua API reference", "Data type
// conversion").
#pragma once

#include <cstdint>
#include <lua.hpp>
#include <string_view>

#include "protocol/reply_writer.h"

namespace cartwheel {

// The text of a string on the stack. Converts a number to a string in place.
std::string_view TextAt(lua_State* lua, int index);
// Pushes {name = text}.
int PushField(lua_State* lua, const char* name, std::string_view text);
// An error as redis.call raises it.
[[noreturn]] void Raise(lua_State* lua, std::string_view error);

// Pushes the first reply of these bytes, which a program of this node has written. Returns the
// bytes behind it.
std::string_view PushReply(lua_State* lua, std::string_view bytes);

// Writes the value at the top as a reply, and pops it. `tells_booleans`: the script has asked for
// RESP3, where false is not nil. Raises an error if the reply is too large or too deep.
void WriteValue(lua_State* lua, bool tells_booleans, ReplyWriter reply);

// Keeps the names of fields such as `ok` and `err` from the collector, so that no reply makes them
// anew.
void KeepReplyNames(lua_State* lua);

}  // namespace cartwheel
