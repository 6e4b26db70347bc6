// cjson: Debian's library, with a bound on what it encodes. The library allocates outside of Lua's
// memory, and cannot pause. So each value is measured first.
#include <algorithm>
#include <cstdint>

#include "base/check.h"
#include "base/memory_budgets.h"
#include "commands/scripting/libraries.h"
#include "commands/scripting/script_engine.h"

extern "C" int luaopen_cjson(lua_State* lua);

namespace cartwheel {
namespace {

// Each value counts as this many bytes, plus the length of a string.
constexpr uint64_t kJsonValueBytes = 16;
constexpr uint64_t kJsonByteWork = 4;
constexpr int kMostJsonDepth = 1000;

// Upvalues of EncodeJson. The first is the library's settings, where its own encode expects them.
constexpr int kRawEncode = lua_upvalueindex(2);
constexpr int kSparseSetting = lua_upvalueindex(3);

class JsonMeasure {
 public:
  explicit JsonMeasure(lua_State* lua) : lua_(lua) {}

  // Adds the value at the top. Raises an error past the bound.
  void AddValue(int depth) {
    Add(kJsonValueBytes + TextBytes(-1));
    if (lua_type(lua_, -1) == LUA_TTABLE) AddTable(depth + 1);
  }

 private:
  size_t TextBytes(int index) const {
    return lua_type(lua_, index) == LUA_TSTRING ? lua_objlen(lua_, index) : 0;
  }

  void Add(uint64_t bytes) {
    constexpr uint64_t kBytesAtOnce = 4096;
    bytes_ += bytes;
    if (bytes_ > kMostCjsonBytes) luaL_error(lua_, "Cannot serialise, the value is too large");
    if (bytes_ < charged_bytes_ + kBytesAtOnce) return;
    ScriptEngine::Charge(lua_, (bytes_ - charged_bytes_) * kJsonByteWork);
    charged_bytes_ = bytes_;
  }

  void AddTable(int depth) {
    if (depth > kMostJsonDepth || lua_checkstack(lua_, 4) == 0) {
      luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    lua_Number items = 0;
    lua_Number last = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      ++items;
      if (lua_type(lua_, -2) == LUA_TNUMBER) last = std::max(last, lua_tonumber(lua_, -2));
      Add(TextBytes(-2));
      AddValue(depth);
    }
    if (last <= items) return;
    // Each hole in an array becomes a null.
    Add(static_cast<uint64_t>(std::min(last, LongestArray(items)) - items) * kJsonValueBytes);
  }

  // The library refuses a longer array with this many items, or writes it as an object.
  lua_Number LongestArray(lua_Number items) {
    lua_pushvalue(lua_, kSparseSetting);
    lua_call(lua_, 0, 3);
    const lua_Number ratio = lua_tonumber(lua_, -2);
    const lua_Number safe = lua_tonumber(lua_, -1);
    lua_pop(lua_, 3);
    return ratio == 0 ? INT32_MAX : std::max(items * ratio, safe);
  }

  lua_State* const lua_;
  uint64_t bytes_ = 0;
  uint64_t charged_bytes_ = 0;
};

// Calls the library directly, so that its errors name the line of the script.
int EncodeJson(lua_State* lua) {
  if (lua_gettop(lua) == 1) JsonMeasure(lua).AddValue(0);
  return lua_tocfunction(lua, kRawEncode)(lua);
}

// A kept buffer would be memory that nobody counts. So this setting has no effect.
int KeepJsonBuffer(lua_State* lua) {
  lua_pushboolean(lua, lua_isnoneornil(lua, 1) ? 1 : lua_toboolean(lua, 1));
  return 1;
}

int NewJson(lua_State* lua) {
  OpenJson(lua);
  return 1;
}

}  // namespace

void OpenJson(lua_State* lua) {
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  const int library = lua_gettop(lua);
  lua_getfield(lua, library, "encode_keep_buffer");
  lua_pushboolean(lua, 0);
  lua_call(lua, 1, 0);
  lua_pushcfunction(lua, KeepJsonBuffer);
  lua_setfield(lua, library, "encode_keep_buffer");
  lua_pushcfunction(lua, NewJson);
  lua_setfield(lua, library, "new");

  lua_getfield(lua, library, "encode");
  CHECK(lua_getupvalue(lua, -1, 1) != nullptr);
  lua_insert(lua, -2);
  lua_getfield(lua, library, "encode_sparse_array");
  lua_pushcclosure(lua, EncodeJson, 3);
  lua_setfield(lua, library, "encode");
}

}  // namespace cartwheel
