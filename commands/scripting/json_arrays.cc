#include "commands/scripting/json_arrays.h"

#include <algorithm>
#include <cmath>
#include <string_view>

#include "commands/scripting/lua_replies.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

// Its address is the mark's key in the registry.
constexpr char kArrayMarkKey = 0;

void PushArrayMark(lua_State* lua) {
  lua_pushlightuserdata(lua, const_cast<char*>(&kArrayMarkKey));
  lua_rawget(lua, LUA_REGISTRYINDEX);
}

// Pushes the JSON text with one more item at the end of each array.
void PushPaddedJson(lua_State* lua, std::string_view text) {
  luaL_Buffer padded;
  luaL_buffinit(lua, &padded);
  bool is_in_string = false;
  bool is_escaped = false;
  char last = 0;  // that is no space
  for (const char c : text) {
    if (c == ']' && !is_in_string) luaL_addstring(&padded, last == '[' ? "0" : ",0");
    luaL_addchar(&padded, c);
    if (c == '"' && !is_escaped) is_in_string = !is_in_string;
    is_escaped = c == '\\' && !is_escaped;
    if (c > ' ') last = c;
  }
  luaL_pushresult(&padded);
}

// The value at the top comes from a padded text, so only arrays have items.
void MarkPaddedArrays(lua_State* lua, int depth) {
  constexpr int kMostMarkedDepth = 1000;
  if (lua_type(lua, -1) != LUA_TTABLE) return;
  if (depth > kMostMarkedDepth || lua_checkstack(lua, 4) == 0)
    luaL_error(lua, "Found too many nested data structures (%d)", depth);
  if (const auto length = static_cast<int>(lua_objlen(lua, -1)); length > 0) {
    lua_pushnil(lua);
    lua_rawseti(lua, -2, length);
    PushArrayMark(lua);
    lua_setmetatable(lua, -2);
  }
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) MarkPaddedArrays(lua, depth + 1);
}

// The stack of EncodeWithMarks.
constexpr int kEncodedValue = 1;
constexpr int kMarkedTables = 2;
constexpr int kEmptyArrays = 3;  // a set
constexpr int kJsonEdits = 4;    // table, key, old value; table, key, ...

// Edits of marked tables. They last until Undo.
class ArrayEdits {
 public:
  explicit ArrayEdits(lua_State* lua) : lua_(lua) {}

  // Makes the table at the top a plain array that has items. Redis writes the items up to its
  // length, with null for a hole, and ignores other keys.
  void MakePlain() {
    const int table = lua_gettop(lua_);
    const auto length = static_cast<int>(lua_objlen(lua_, table));
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0;) {
      lua_pop(lua_, 1);
      const lua_Number key = lua_type(lua_, -1) == LUA_TNUMBER ? lua_tonumber(lua_, -1) : 0;
      if (key >= 1 && key <= length && key == std::floor(key)) continue;
      lua_pushvalue(lua_, -1);
      lua_pushnil(lua_);
      Set(table);
    }
    for (int index = 1; index <= length || index == 1; ++index) {
      lua_rawgeti(lua_, table, index);
      const bool is_hole = lua_isnil(lua_, -1);
      lua_pop(lua_, 1);
      if (!is_hole) continue;
      lua_pushinteger(lua_, index);
      length == 0 ? lua_pushinteger(lua_, 0) : lua_pushlightuserdata(lua_, nullptr);
      Set(table);
    }
    if (length > 0) return;
    lua_pushvalue(lua_, table);
    lua_pushboolean(lua_, 1);
    lua_rawset(lua_, kEmptyArrays);
  }

  void Undo() {
    for (; count_ > 0; count_ -= 3) {
      for (int part = 2; part >= 0; --part) lua_rawgeti(lua_, kJsonEdits, count_ - part);
      lua_rawset(lua_, -3);
      lua_pop(lua_, 1);
    }
  }

 private:
  // Takes the key and the value from the top.
  void Set(int table) {
    lua_pushvalue(lua_, table);
    lua_rawseti(lua_, kJsonEdits, count_ + 1);
    lua_pushvalue(lua_, -2);
    lua_rawseti(lua_, kJsonEdits, count_ + 2);
    lua_pushvalue(lua_, -2);
    lua_rawget(lua_, table);
    lua_rawseti(lua_, kJsonEdits, count_ + 3);
    count_ += 3;
    lua_rawset(lua_, table);
  }

  lua_State* const lua_;
  int count_ = 0;
};

// Has the stack of EncodeWithMarks, and then the library's function and the edits. Encodes the
// value with 0 in each empty array, and again with 1. The bytes that differ are those items.
int EncodeEdited(lua_State* lua) {
  constexpr int kEncode = 5;
  auto* const edits = static_cast<ArrayEdits*>(lua_touserdata(lua, 6));
  for (lua_pushnil(lua); lua_next(lua, kMarkedTables) != 0;) {
    lua_pop(lua, 1);
    edits->MakePlain();
  }
  const auto encode = [lua] {
    lua_pushvalue(lua, kEncode);
    lua_pushvalue(lua, kEncodedValue);
    lua_call(lua, 1, 1);
    return TextAt(lua, -1);
  };
  const std::string_view with_zeros = encode();
  bool has_empty = false;
  for (lua_pushnil(lua); lua_next(lua, kEmptyArrays) != 0; has_empty = true) {
    lua_pushinteger(lua, 1);
    lua_rawseti(lua, -3, 1);
    lua_pop(lua, 1);
  }
  if (!has_empty) return 1;
  const std::string_view with_ones = encode();
  luaL_Buffer text;
  luaL_buffinit(lua, &text);
  for (size_t i = 0; i < std::min(with_zeros.size(), with_ones.size()); ++i) {
    if (with_zeros[i] == with_ones[i]) luaL_addchar(&text, with_zeros[i]);
  }
  luaL_pushresult(&text);
  return 1;
}

}  // namespace

void KeepArrayMark(lua_State* lua) {
  lua_pushlightuserdata(lua, const_cast<char*>(&kArrayMarkKey));
  lua_insert(lua, -2);
  lua_rawset(lua, LUA_REGISTRYINDEX);
}

// It runs no metamethod, which could change a value that has been measured.
bool IsMarkedArray(lua_State* lua) {
  if (lua_getmetatable(lua, -1) == 0) return false;
  PushArrayMark(lua);
  lua_pushliteral(lua, "__is_cjson_array");
  lua_rawget(lua, -3);
  const bool is_marked = lua_toboolean(lua, -1) != 0 || lua_rawequal(lua, -2, -3) != 0;
  lua_pop(lua, 3);
  return is_marked;
}

void DecodeWithMarks(lua_State* lua, int decode) {
  lua_pushvalue(lua, decode);
  PushPaddedJson(lua, TextAt(lua, 1));
  lua_call(lua, 1, 1);
  MarkPaddedArrays(lua, 1);
}

void EncodeWithMarks(lua_State* lua, int encode) {
  lua_newtable(lua);
  lua_newtable(lua);
  ArrayEdits edits(lua);
  lua_pushcfunction(lua, EncodeEdited);
  for (const int index : {kEncodedValue, kMarkedTables, kEmptyArrays, kJsonEdits, encode})
    lua_pushvalue(lua, index);
  lua_pushlightuserdata(lua, &edits);
  const int status = lua_pcall(lua, 6, 1, 0);
  edits.Undo();
  if (status == 0) return;
  if (status == LUA_ERRMEM) ScriptEngine::Fail(lua, "ERR not enough memory");
  // The library's own errors name the line of the script.
  luaL_where(lua, 1);
  lua_insert(lua, -2);
  lua_concat(lua, 2);
  lua_error(lua);
}

}  // namespace cartwheel
