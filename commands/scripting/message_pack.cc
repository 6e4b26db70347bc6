// cmsgpack: Lua values as MessagePack (https://msgpack.org, "spec"), and back.
#include <bit>
#include <cmath>
#include <cstdint>
#include <string_view>

#include "commands/scripting/libraries.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

// A table at this depth is packed as nil. This also ends a table that contains itself.
constexpr int kMostPacked = 16;
constexpr int kMostUnpacked = 200;
// A luaL_Buffer keeps its pieces on the stack, and does not make room for them.
constexpr int kBufferSlots = LUA_MINSTACK;

void AddBytes(luaL_Buffer* out, uint8_t type, uint64_t value, int size) {
  luaL_addchar(out, static_cast<char>(type));
  for (int i = size - 1; i >= 0; --i) luaL_addchar(out, static_cast<char>(value >> (8 * i)));
}

void PackInteger(luaL_Buffer* out, int64_t value) {
  const auto bits = static_cast<uint64_t>(value);
  if (value >= -32 && value <= 127) return AddBytes(out, static_cast<uint8_t>(value), 0, 0);
  if (value >= 0) {
    if (value <= UINT8_MAX) return AddBytes(out, 0xcc, bits, 1);
    if (value <= UINT16_MAX) return AddBytes(out, 0xcd, bits, 2);
    if (value <= UINT32_MAX) return AddBytes(out, 0xce, bits, 4);
    return AddBytes(out, 0xcf, bits, 8);
  }
  if (value >= INT8_MIN) return AddBytes(out, 0xd0, bits, 1);
  if (value >= INT16_MIN) return AddBytes(out, 0xd1, bits, 2);
  if (value >= INT32_MIN) return AddBytes(out, 0xd2, bits, 4);
  AddBytes(out, 0xd3, bits, 8);
}

void PackNumber(luaL_Buffer* out, double value) {
  if (value >= -0x1p63 && value < 0x1p63 && value == std::floor(value)) {
    return PackInteger(out, static_cast<int64_t>(value));
  }
  const auto small = static_cast<float>(value);
  if (static_cast<double>(small) == value) {
    return AddBytes(out, 0xca, std::bit_cast<uint32_t>(small), 4);
  }
  AddBytes(out, 0xcb, std::bit_cast<uint64_t>(value), 8);
}

void PackStringHead(luaL_Buffer* out, size_t size) {
  if (size < 32) {
    AddBytes(out, static_cast<uint8_t>(0xa0 | size), 0, 0);
  } else if (size <= UINT8_MAX) {
    AddBytes(out, 0xd9, size, 1);
  } else if (size <= UINT16_MAX) {
    AddBytes(out, 0xda, size, 2);
  } else {
    AddBytes(out, 0xdb, size, 4);
  }
}

// How many pairs the table at the top has, and whether their keys are 1, 2, 3 ...
struct Shape {
  size_t pairs = 0;
  bool is_array = true;
};
Shape ShapeOf(lua_State* lua) {
  Shape shape;
  lua_Number most = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    ++shape.pairs;
    const lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    shape.is_array = shape.is_array && key >= 1 && key == std::floor(key);
    most = key > most ? key : most;
  }
  shape.is_array = shape.is_array && most == static_cast<lua_Number>(shape.pairs);
  return shape;
}

// Replaces the value at the top with its packed bytes. A Lua buffer allows no other values above it
// on the stack, so each value gets its own buffer.
void PackValue(lua_State* lua, int depth);

void PackTable(lua_State* lua, int depth) {
  const int table = lua_gettop(lua);
  const Shape shape = ShapeOf(lua);
  ScriptEngine::Charge(lua, shape.pairs * kReadElementWork);
  luaL_checkstack(lua, kBufferSlots, "in function cmsgpack.pack");
  // The parts: the head, then each element.
  luaL_Buffer head;
  luaL_buffinit(lua, &head);
  const uint8_t small = shape.is_array ? 0x90 : 0x80;
  const uint8_t large = shape.is_array ? 0xdc : 0xde;
  if (shape.pairs < 16) {
    AddBytes(&head, static_cast<uint8_t>(small | shape.pairs), 0, 0);
  } else if (shape.pairs <= UINT16_MAX) {
    AddBytes(&head, large, shape.pairs, 2);
  } else {
    AddBytes(&head, static_cast<uint8_t>(large + 1), shape.pairs, 4);
  }
  luaL_pushresult(&head);
  lua_newtable(lua);  // table, head, parts
  lua_insert(lua, -2);
  int parts = 0;
  lua_rawseti(lua, -2, ++parts);
  const auto add = [&] {
    PackValue(lua, depth + 1);
    lua_rawseti(lua, table + 1, ++parts);
  };
  if (shape.is_array) {
    for (size_t i = 1; i <= shape.pairs; ++i) {
      lua_rawgeti(lua, table, static_cast<int>(i));
      add();
    }
  } else {
    for (lua_pushnil(lua); lua_next(lua, table) != 0;) {
      lua_pushvalue(lua, -2);
      add();  // the key
      add();  // the value, which is on top again
    }
  }
  luaL_Buffer whole;
  luaL_buffinit(lua, &whole);
  for (int i = 1; i <= parts; ++i) {
    lua_rawgeti(lua, table + 1, i);
    luaL_addvalue(&whole);
  }
  luaL_pushresult(&whole);
  lua_replace(lua, table);
  lua_settop(lua, table);
}

void PackValue(lua_State* lua, int depth) {
  if (lua_type(lua, -1) == LUA_TTABLE && depth < kMostPacked) return PackTable(lua, depth);
  const int value = lua_gettop(lua);
  luaL_checkstack(lua, kBufferSlots, "in function cmsgpack.pack");
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  switch (lua_type(lua, value)) {
    case LUA_TNUMBER: PackNumber(&out, lua_tonumber(lua, value)); break;
    case LUA_TBOOLEAN: luaL_addchar(&out, lua_toboolean(lua, value) != 0 ? '\xc3' : '\xc2'); break;
    case LUA_TSTRING:
      PackStringHead(&out, lua_objlen(lua, value));
      lua_pushvalue(lua, value);
      luaL_addvalue(&out);
      break;
    default: luaL_addchar(&out, '\xc0');
  }
  luaL_pushresult(&out);
  lua_replace(lua, value);
}

int PackAll(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  luaL_checkstack(lua, 8, "in function cmsgpack.pack");
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    PackValue(lua, 0);
    lua_replace(lua, i);
  }
  lua_concat(lua, count);
  return 1;
}

// Reads one value after another. Invalid input raises an error in the script.
class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view bytes) : lua_(lua), rest_(bytes) {}

  size_t left() const { return rest_.size(); }
  void PushValue(int depth = 0) {
    luaL_checkstack(lua_, 4, "in function cmsgpack.unpack");
    if (depth > kMostUnpacked) luaL_error(lua_, "Too many nested values in input.");
    const auto type = static_cast<uint8_t>(Take(1)[0]);
    if (type <= 0x7f) return lua_pushinteger(lua_, type);
    if (type >= 0xe0) return lua_pushinteger(lua_, static_cast<int8_t>(type));
    if (type <= 0x8f) return PushMap(type & 0x0f, depth);
    if (type <= 0x9f) return PushArray(type & 0x0f, depth);
    if (type <= 0xbf) return PushString(type & 0x1f);
    switch (type) {
      case 0xc0: return lua_pushnil(lua_);
      case 0xc2:
      case 0xc3: return lua_pushboolean(lua_, type & 1);
      case 0xc4:
      case 0xc5:
      case 0xc6: return PushString(Number(1 << (type - 0xc4)));
      case 0xca: {
        const auto bits = static_cast<uint32_t>(Number(4));
        return lua_pushnumber(lua_, std::bit_cast<float>(bits));
      }
      case 0xcb: return lua_pushnumber(lua_, std::bit_cast<double>(Number(8)));
      case 0xcc:
      case 0xcd:
      case 0xce: return lua_pushnumber(lua_, static_cast<lua_Number>(Number(1 << (type - 0xcc))));
      case 0xd0: return PushSigned(static_cast<int8_t>(Number(1)));
      case 0xd1: return PushSigned(static_cast<int16_t>(Number(2)));
      case 0xd2: return PushSigned(static_cast<int32_t>(Number(4)));
      case 0xcf:  // unsigned, but Redis reads it as signed
      case 0xd3: return PushSigned(static_cast<int64_t>(Number(8)));
      case 0xd9:
      case 0xda:
      case 0xdb: return PushString(Number(1 << (type - 0xd9)));
      case 0xdc:
      case 0xdd: return PushArray(Number(2 << (type - 0xdc)), depth);
      case 0xde:
      case 0xdf: return PushMap(Number(2 << (type - 0xde)), depth);
      default: luaL_error(lua_, "Bad data format in input.");
    }
  }

 private:
  std::string_view Take(size_t size) {
    if (size > rest_.size()) luaL_error(lua_, "Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }
  uint64_t Number(int size) {
    uint64_t number = 0;
    for (const char byte : Take(static_cast<size_t>(size))) {
      number = number << 8 | static_cast<uint8_t>(byte);
    }
    return number;
  }
  void PushSigned(int64_t value) { lua_pushnumber(lua_, static_cast<lua_Number>(value)); }
  void PushString(size_t size) {
    const std::string_view text = Take(size);
    lua_pushlstring(lua_, text.data(), text.size());
  }
  void PushArray(uint64_t count, int depth) {
    lua_newtable(lua_);
    for (uint64_t i = 1; i <= count; ++i) {
      PushValue(depth + 1);
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }
  void PushMap(uint64_t count, int depth) {
    lua_newtable(lua_);
    for (; count > 0; --count) {
      PushValue(depth + 1);
      const bool is_key = !lua_isnil(lua_, -1) && lua_rawequal(lua_, -1, -1) != 0;  // rejects NaN
      if (!is_key) luaL_error(lua_, "Bad data format in input.");
      PushValue(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* const lua_;
  std::string_view rest_;
};

// Reads at most `most` values from `offset` on. The first result is where the next value begins, or
// -1 at the end. If both numbers are 0, reads all values and returns only them.
int UnpackSome(lua_State* lua, lua_Integer most, lua_Integer offset) {
  size_t size = 0;
  const char* const bytes = luaL_checklstring(lua, 1, &size);
  if (most < 0 || offset < 0) {
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                      static_cast<int>(offset), static_cast<int>(size));
  }
  if (static_cast<size_t>(offset) > size) {
    return luaL_error(lua, "Start offset %d greater than input length %d.",
                      static_cast<int>(offset), static_cast<int>(size));
  }
  const bool all = most == 0 && offset == 0;
  Unpacker unpacker(lua, std::string_view(bytes, size).substr(static_cast<size_t>(offset)));
  lua_settop(lua, 1);
  lua_pushnil(lua);
  int count = 0;
  for (; unpacker.left() > 0 && (all || count < most); ++count) unpacker.PushValue();
  constexpr uint64_t kUnpackedByteWork = 32;
  luaL_checkstack(lua, 2, "too many results");
  ScriptEngine::Charge(lua,
                       (size - static_cast<size_t>(offset) - unpacker.left()) * kUnpackedByteWork);
  if (all) return count;
  lua_pushinteger(lua,
                  unpacker.left() == 0 ? -1 : static_cast<lua_Integer>(size - unpacker.left()));
  lua_replace(lua, 2);
  return count + 1;
}

int UnpackAll(lua_State* lua) { return UnpackSome(lua, 0, 0); }
int UnpackOne(lua_State* lua) { return UnpackSome(lua, 1, luaL_optinteger(lua, 2, 0)); }
int UnpackLimit(lua_State* lua) {
  return UnpackSome(lua, luaL_checkinteger(lua, 2), luaL_optinteger(lua, 3, 0));
}

constexpr luaL_Reg kMessagePackFunctions[] = {{"pack", PackAll},
                                              {"unpack", UnpackAll},
                                              {"unpack_one", UnpackOne},
                                              {"unpack_limit", UnpackLimit},
                                              {nullptr, nullptr}};

}  // namespace

void OpenMessagePack(lua_State* lua) {
  lua_newtable(lua);
  luaL_register(lua, nullptr, kMessagePackFunctions);
  // Scripts may ask which interface they have.
  lua_pushliteral(lua, "cmsgpack");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "lua-cmsgpack 0.4.0");
  lua_setfield(lua, -2, "_VERSION");
}

}  // namespace cartwheel
