// cjson: Debian's library, with a bound on what it encodes. The library allocates outside of Lua's
// memory, and cannot pause. So each value is measured first.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/check.h"
#include "base/memory_budgets.h"
#include "commands/scripting/json_arrays.h"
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
// Likewise those of DecodeJson. The third holds the setting for marks, and is the only upvalue of
// SetArrayMarks.
constexpr int kRawDecode = lua_upvalueindex(2);
constexpr int kMarksSetting = lua_upvalueindex(3);

class JsonMeasure {
 public:
  explicit JsonMeasure(lua_State* lua) : lua_(lua) {}

  // Whether the value has marked arrays. The set of them then lies below it on the stack.
  bool has_marks() const { return has_marks_; }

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
    if (IsMarkedArray(lua_) && Has(ScriptEngine::LevelIn(lua_), Feature::kJsonArrayMarks))
      return AddMarkedArray(depth);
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

  void AddMarkedArray(int depth) {
    if (!std::exchange(has_marks_, true)) {
      lua_newtable(lua_);
      lua_insert(lua_, 1);
    }
    lua_pushvalue(lua_, -1);
    lua_pushboolean(lua_, 1);
    lua_rawset(lua_, 1);
    const size_t length = lua_objlen(lua_, -1);
    for (size_t index = 1; index <= length; ++index) {
      lua_rawgeti(lua_, -1, static_cast<int>(index));
      AddValue(depth);
      lua_pop(lua_, 1);
    }
    size_t keys = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      if (++keys > length) Add(kJsonValueBytes);
    }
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
  bool has_marks_ = false;
};

// Calls the library directly, so that its errors name the line of the script.
int EncodeJson(lua_State* lua) {
  JsonMeasure measure(lua);
  if (lua_gettop(lua) == 1) measure.AddValue(0);
  if (!measure.has_marks()) return lua_tocfunction(lua, kRawEncode)(lua);
  lua_insert(lua, 1);
  EncodeWithMarks(lua, kRawEncode);
  return 1;
}

// With marks, the first pass only finds the mistakes, at their places in the script's own text.
int DecodeJson(lua_State* lua) {
  constexpr size_t kLeastChargedBytes = 64;
  constexpr uint64_t kDecodedByteWork = 32;
  const bool marks = *static_cast<bool*>(lua_touserdata(lua, kMarksSetting));
  const size_t bytes = lua_type(lua, 1) == LUA_TSTRING ? lua_objlen(lua, 1) : 0;
  if (bytes > kLeastChargedBytes)
    ScriptEngine::Charge(lua, bytes * kDecodedByteWork * (marks ? 2 : 1));
  const int results = lua_tocfunction(lua, kRawDecode)(lua);
  if (!marks) return results;
  lua_settop(lua, 1);
  DecodeWithMarks(lua, kRawDecode);
  return 1;
}

// cjson.decode_array_with_array_mt([true | false | "on" | "off"])
int SetArrayMarks(lua_State* lua) {
  constexpr const char* kWords[] = {"off", "on", nullptr};
  luaL_argcheck(lua, lua_gettop(lua) <= 1, 2, "found too many arguments");
  bool& marks = *static_cast<bool*>(lua_touserdata(lua, lua_upvalueindex(1)));
  if (!lua_isnoneornil(lua, 1)) {
    const bool wanted = (lua_isboolean(lua, 1) ? lua_toboolean(lua, 1)
                                               : luaL_checkoption(lua, 1, nullptr, kWords)) != 0;
    if (wanted && !Has(ScriptEngine::LevelIn(lua), Feature::kJsonArrayMarks)) {
      luaL_error(lua, "this setting needs level %d: upgrade all nodes, and send DYN.UPGRADE",
                 static_cast<int>(LevelOf(Feature::kJsonArrayMarks)));
    }
    marks = wanted;
  }
  lua_pushboolean(lua, marks ? 1 : 0);
  return 1;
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

  lua_getfield(lua, library, "decode");
  CHECK(lua_getupvalue(lua, -1, 1) != nullptr);
  lua_insert(lua, -2);
  *static_cast<bool*>(lua_newuserdata(lua, sizeof(bool))) = false;
  lua_pushvalue(lua, -1);
  lua_pushcclosure(lua, SetArrayMarks, 1);
  lua_setfield(lua, library, "decode_array_with_array_mt");
  lua_pushcclosure(lua, DecodeJson, 3);
  lua_setfield(lua, library, "decode");
}

}  // namespace cartwheel
