// Marked arrays of cjson, as in Redis 8.8. Lua has one kind of table, so cjson writes an empty
// array back as `{}`. After cjson.decode_array_with_array_mt(true), decoded arrays get a metatable,
// the mark, and are written as arrays.
//
// Debian's library knows no marks. So these functions give it input that it cannot mistake.
#pragma once

#include <lua.hpp>

namespace cartwheel {

// Takes the read-only table at the top as the mark of this state.
void KeepArrayMark(lua_State* lua);
// Whether the table at the top has the mark, or another metatable with `__is_cjson_array`.
bool IsMarkedArray(lua_State* lua);

// `decode` and `encode` are the library's functions, by their pseudo-indices. Both calls push their
// result. The stack has only a text that decodes, or the value and a set of its marked tables.
void DecodeWithMarks(lua_State* lua, int decode);
void EncodeWithMarks(lua_State* lua, int encode);

}  // namespace cartwheel
