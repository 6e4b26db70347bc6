#include "commands/scripting/lua_replies.h"

#include <algorithm>
#include <cstdlib>
#include <string>

#include "base/check.h"
#include "base/decimal.h"
#include "commands/program_call.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

constexpr int kMostNested = 1000;
constexpr size_t kChargedBytes = 16 << 10;
constexpr uint64_t kReplyByteWork = 4;

void PushText(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

// Pops the value at the top into a new table under this name.
void Wrap(lua_State* lua, const char* name) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
}

std::string_view PushElements(lua_State* lua, int64_t count, std::string_view bytes) {
  lua_createtable(lua, static_cast<int>(count), 0);
  for (int64_t i = 1; i <= count; ++i) {
    if (i % ScriptEngine::kStringsAtOnce == 0) ScriptEngine::ChargeTime(lua);
    bytes = PushReply(lua, bytes);
    lua_rawseti(lua, -2, static_cast<int>(i));
  }
  return bytes;
}

std::string_view PushMap(lua_State* lua, int64_t pairs, std::string_view bytes) {
  lua_newtable(lua);
  for (; pairs > 0; --pairs) {
    if (pairs % ScriptEngine::kStringsAtOnce == 0) ScriptEngine::ChargeTime(lua);
    bytes = PushReply(lua, PushReply(lua, bytes));
    lua_rawset(lua, -3);
  }
  Wrap(lua, "map");
  return bytes;
}

std::string_view PushSet(lua_State* lua, int64_t count, std::string_view bytes) {
  lua_newtable(lua);
  for (; count > 0; --count) {
    if (count % ScriptEngine::kStringsAtOnce == 0) ScriptEngine::ChargeTime(lua);
    bytes = PushReply(lua, bytes);
    lua_pushboolean(lua, 1);
    lua_rawset(lua, -3);
  }
  Wrap(lua, "set");
  return bytes;
}

// "txt:" and the text.
void PushVerbatim(lua_State* lua, std::string_view text) {
  lua_createtable(lua, 0, 2);
  PushText(lua, text.substr(0, 3));
  lua_setfield(lua, -2, "format");
  PushText(lua, text.substr(4));
  lua_setfield(lua, -2, "string");
  Wrap(lua, "verbatim_string");
}

// Lua's numbers are doubles.
int64_t ToInteger(lua_Number number) {
  const bool fits = number > -0x1p63 && number < 0x1p63;
  return fits ? static_cast<int64_t>(number) : INT64_MIN;
}

class ValueWriter {
 public:
  ValueWriter(lua_State* lua, bool tells_booleans, ReplyWriter reply)
      : lua_(lua), tells_booleans_(tells_booleans), reply_(reply) {}

  // Writes the value at the top, and leaves it on the stack.
  void Write(int depth) {
    if (reply_.out()->size() >= charged_bytes_ + kChargedBytes) Charge();
    if (depth > kMostNested || lua_checkstack(lua_, 4) == 0) {
      ScriptEngine::Fail(lua_, "ERR reached lua stack limit");
    }
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING: return reply_.Bulk(TextAt(lua_, -1));
      case LUA_TNUMBER: return reply_.Integer(ToInteger(lua_tonumber(lua_, -1)));
      case LUA_TBOOLEAN: return WriteBoolean(lua_toboolean(lua_, -1) != 0);
      case LUA_TTABLE:
        if ((depth == 0 && HasFewKeysAndNoName()) || !WriteNamed(depth)) WriteArray(depth);
        return;
      default: return reply_.Null();
    }
  }

 private:
  void Charge() {
    const size_t bytes = reply_.out()->size();
    if (bytes > kMostMovedBytes) Raise(lua_, "ERR the reply of the script is too large");
    ScriptEngine::Charge(lua_, (bytes - charged_bytes_) * kReplyByteWork);
    charged_bytes_ = bytes;
  }

  void WriteBoolean(bool value) {
    if (tells_booleans_) return reply_.Boolean(value);
    if (value) return reply_.Integer(1);
    reply_.Null();
  }

  // Pushes the field of the table at the top if it has this type.
  bool Push(const char* name, int type) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, -2);
    if (lua_type(lua_, -1) == type) return true;
    lua_pop(lua_, 1);
    return false;
  }

  // For a short array, this walk is cheaper than a search for each name. It counts no work, and a
  // table may have many empty slots. So it must not run for each of a reply's tables.
  bool HasFewKeysAndNoName() {
    constexpr int kFewKeys = 6;
    lua_pushnil(lua_);
    for (int keys = 0; lua_next(lua_, -2) != 0; ++keys) {
      const bool gives_up = keys == kFewKeys || lua_type(lua_, -2) == LUA_TSTRING;
      lua_pop(lua_, gives_up ? 2 : 1);
      if (gives_up) return false;
    }
    return true;
  }

  // A table may stand for a reply that Lua has no type for.
  bool WriteNamed(int depth) {
    if (Push("err", LUA_TSTRING)) {
      reply_.Error(TextAt(lua_, -1));
    } else if (Push("ok", LUA_TSTRING)) {
      reply_.Simple(OneLine(TextAt(lua_, -1)));
    } else if (Push("double", LUA_TNUMBER)) {
      reply_.Double(lua_tonumber(lua_, -1));
    } else if (Push("map", LUA_TTABLE)) {
      WriteMap(depth);
    } else if (Push("set", LUA_TTABLE)) {
      WriteSet(depth);
    } else if (Push("big_number", LUA_TSTRING)) {
      reply_.BigNumber(OneLine(TextAt(lua_, -1)));
    } else if (Push("verbatim_string", LUA_TTABLE)) {
      WriteVerbatim();
    } else {
      return false;
    }
    lua_pop(lua_, 1);
    return true;
  }

  static std::string OneLine(std::string_view text) {
    std::string line(text);
    std::replace_if(
        line.begin(), line.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
    return line;
  }

  // A table that contains itself is counted at each level, although little is written.
  void ChargeCounting(size_t count) {
    constexpr size_t kLeastCharged = 100;
    if (count >= kLeastCharged) ScriptEngine::Charge(lua_, count * kCompareWork);
  }

  size_t CountPairs() {
    size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) ++count;
    ChargeCounting(count);
    return count;
  }
  void WriteMap(int depth) {
    reply_.Map(CountPairs());
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      lua_pushvalue(lua_, -2);
      Write(depth + 1);
      lua_pop(lua_, 1);
      Write(depth + 1);
      lua_pop(lua_, 1);
    }
  }
  void WriteSet(int depth) {
    reply_.Set(CountPairs());
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      lua_pop(lua_, 1);
      Write(depth + 1);
    }
  }
  void WriteVerbatim() {
    lua_pushliteral(lua_, "format");
    lua_rawget(lua_, -2);
    lua_pushliteral(lua_, "string");
    lua_rawget(lua_, -3);
    if (lua_type(lua_, -2) == LUA_TSTRING && lua_type(lua_, -1) == LUA_TSTRING) {
      std::string format(TextAt(lua_, -2).substr(0, 3));
      format.resize(3, ' ');
      reply_.Verbatim(format, TextAt(lua_, -1));
    } else {
      reply_.Null();
    }
    lua_pop(lua_, 2);
  }

  // Up to the first nil.
  void WriteArray(int depth) {
    int count = 0;
    for (bool more = true; more; lua_pop(lua_, 1)) {
      lua_rawgeti(lua_, -1, count + 1);
      more = !lua_isnil(lua_, -1);
      count += more ? 1 : 0;
    }
    ChargeCounting(static_cast<size_t>(count));
    reply_.Array(static_cast<size_t>(count));
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(lua_, -1, i);
      Write(depth + 1);
      lua_pop(lua_, 1);
    }
  }

  lua_State* const lua_;
  const bool tells_booleans_;
  ReplyWriter reply_;
  size_t charged_bytes_ = 0;
};

}  // namespace

void KeepReplyNames(lua_State* lua) {
  for (const char* const name :
       {"err", "ok", "double", "map", "set", "big_number", "verbatim_string"}) {
    lua_pushstring(lua, name);
    luaL_ref(lua, LUA_REGISTRYINDEX);
  }
}

std::string_view TextAt(lua_State* lua, int index) {
  size_t size = 0;
  const char* const text = lua_tolstring(lua, index, &size);
  return {text, size};
}

int PushField(lua_State* lua, const char* name, std::string_view text) {
  lua_createtable(lua, 0, 1);
  PushText(lua, text);
  lua_setfield(lua, -2, name);
  return 1;
}

void Raise(lua_State* lua, std::string_view error) {
  PushField(lua, "err", error);
  lua_error(lua);
  std::abort();  // not reached
}

std::string_view PushReply(lua_State* lua, std::string_view bytes) {
  luaL_checkstack(lua, 6, "a reply has too many levels");
  const size_t end = bytes.find("\r\n");
  CHECK(end != std::string_view::npos && end > 0);
  const char type = bytes[0];
  const std::string_view line = bytes.substr(1, end - 1);
  const std::string_view rest = bytes.substr(end + 2);
  const int64_t number = ParseInteger(line).value_or(0);
  switch (type) {
    case '+':
    case '-':
      PushText(lua, line);
      Wrap(lua, type == '+' ? "ok" : "err");
      return rest;
    case ':': lua_pushnumber(lua, static_cast<lua_Number>(number)); return rest;
    case '_': lua_pushnil(lua); return rest;
    case '#': lua_pushboolean(lua, line == "t" ? 1 : 0); return rest;
    case ',':
      lua_pushnumber(lua, std::strtod(std::string(line).c_str(), nullptr));
      Wrap(lua, "double");
      return rest;
    case '(':
      PushText(lua, line);
      Wrap(lua, "big_number");
      return rest;
    case '%': return PushMap(lua, number, rest);
    case '~': return PushSet(lua, number, rest);
    default: break;
  }
  if (number < 0) {
    lua_pushboolean(lua, 0);
    return rest;
  }
  if (type == '*' || type == '>') return PushElements(lua, number, rest);
  const auto size = static_cast<size_t>(number);
  CHECK((type == '$' || type == '=') && rest.size() >= size + 2);
  if (type == '$') {
    PushText(lua, rest.substr(0, size));
  } else {
    PushVerbatim(lua, rest.substr(0, size));
  }
  return rest.substr(size + 2);
}

void WriteValue(lua_State* lua, bool tells_booleans, ReplyWriter reply) {
  ValueWriter(lua, tells_booleans, reply).Write(0);
  lua_pop(lua, 1);
}

}  // namespace cartwheel
