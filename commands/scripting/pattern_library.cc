// string.find, match, gmatch and gsub, on top of LuaPattern.
#include <algorithm>
#include <cstring>
#include <string_view>
#include <utility>

#include "commands/scripting/libraries.h"
#include "commands/scripting/lua_pattern.h"
#include "commands/scripting/lua_replies.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

std::string_view CheckedText(lua_State* lua, int index) {
  size_t size = 0;
  const char* const text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

// Each repetition takes memory during a match.
const char* CheckedPattern(lua_State* lua) {
  constexpr size_t kMostRepetitions = 5000;
  const std::string_view pattern = CheckedText(lua, 2);
  if (pattern.size() <= kMostRepetitions) return pattern.data();
  ScriptEngine::Charge(lua, pattern.size());
  size_t repetitions = 0;
  for (const char c : pattern) repetitions += c == '?' || c == '*' || c == '+' || c == '-' ? 1 : 0;
  if (repetitions > kMostRepetitions) luaL_error(lua, "pattern too complex");
  return pattern.data();
}

// The third argument counts from 1, or from the end.
size_t FirstOffset(lua_State* lua, std::string_view text) {
  const auto size = static_cast<lua_Integer>(text.size());
  const lua_Integer first = luaL_optinteger(lua, 3, 1);
  return static_cast<size_t>(
      std::clamp<lua_Integer>(first < 0 ? first + size : first - 1, 0, size));
}

int PushBounds(lua_State* lua, size_t begin, size_t end) {
  lua_pushinteger(lua, static_cast<lua_Integer>(begin) + 1);
  lua_pushinteger(lua, static_cast<lua_Integer>(end));
  return 2;
}

int PushNil(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int FindPlainText(lua_State* lua, std::string_view text, std::string_view wanted) {
  constexpr size_t kFreeBytes = 64;
  const std::string_view rest = text.substr(FirstOffset(lua, text));
  const auto* const found =
      static_cast<const char*>(memmem(rest.data(), rest.size(), wanted.data(), wanted.size()));
  const size_t passed = found != nullptr ? static_cast<size_t>(found - rest.data()) : rest.size();
  if (passed + wanted.size() > kFreeBytes) ScriptEngine::Charge(lua, passed + wanted.size());
  if (found == nullptr) return PushNil(lua);
  const auto begin = static_cast<size_t>(found - text.data());
  return PushBounds(lua, begin, begin + wanted.size());
}

int FindFirst(lua_State* lua, bool tells_bounds) {
  const std::string_view text = CheckedText(lua, 1);
  const char* const words = CheckedPattern(lua);
  const bool is_anchored = words[0] == '^';
  LuaPattern pattern(lua, text, words + (is_anchored ? 1 : 0));
  size_t begin = FirstOffset(lua, text);
  size_t end = pattern.MatchAt(begin);
  while (end == LuaPattern::kNoMatch && !is_anchored && begin < text.size())
    end = pattern.MatchAt(++begin);
  pattern.Finish();
  if (end == LuaPattern::kNoMatch) return PushNil(lua);
  if (!tells_bounds) return pattern.PushAll();
  const int bounds = PushBounds(lua, begin, end);
  return bounds + (pattern.captures() > 0 ? pattern.PushAll() : 0);
}

int StringFind(lua_State* lua) {
  const std::string_view text = CheckedText(lua, 1);
  const std::string_view wanted = CheckedText(lua, 2);
  if (lua_toboolean(lua, 4) != 0 || std::strpbrk(wanted.data(), "$%(*+-.?[^") == nullptr)
    return FindPlainText(lua, text, wanted);
  return FindFirst(lua, true);
}

int StringMatch(lua_State* lua) { return FindFirst(lua, false); }

// Its upvalues are the text, the pattern, and the offset at which it goes on.
int NextMatch(lua_State* lua) {
  const std::string_view text = TextAt(lua, lua_upvalueindex(1));
  LuaPattern pattern(lua, text, lua_tostring(lua, lua_upvalueindex(2)));
  for (auto begin = static_cast<size_t>(lua_tointeger(lua, lua_upvalueindex(3)));
       begin <= text.size(); ++begin) {
    const size_t end = pattern.MatchAt(begin);
    if (end == LuaPattern::kNoMatch) continue;
    pattern.Finish();
    lua_pushinteger(lua, static_cast<lua_Integer>(std::max(end, begin + 1)));
    lua_replace(lua, lua_upvalueindex(3));
    return pattern.PushAll();
  }
  pattern.Finish();
  return 0;
}

int StringMatches(lua_State* lua) {
  CheckedText(lua, 1);
  CheckedPattern(lua);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, NextMatch, 3);
  return 1;
}

// The third argument is a text with %0 to %9.
void AddTemplate(lua_State* lua, LuaPattern* pattern, luaL_Buffer* out) {
  const std::string_view text = TextAt(lua, 3);
  for (const char* at = text.data(); at < text.data() + text.size(); ++at) {
    pattern->Count(1);
    // A last percent sign stands for the zero byte behind it.
    const bool is_escaped = *at == '%';
    if (is_escaped) ++at;
    if (!is_escaped || *at < '0' || *at > '9') {
      luaL_addchar(out, *at);
    } else if (*at == '0') {
      pattern->Count(pattern->matched().size());
      luaL_addlstring(out, pattern->matched().data(), pattern->matched().size());
    } else {
      pattern->PushCapture(*at - '1');
      luaL_addvalue(out);
    }
  }
}

void AddReplacement(lua_State* lua, LuaPattern* pattern, luaL_Buffer* out) {
  constexpr size_t kStepsOfMatch = 8;
  pattern->Count(kStepsOfMatch);
  if (lua_isstring(lua, 3) != 0) return AddTemplate(lua, pattern, out);
  if (lua_istable(lua, 3)) {
    pattern->PushCapture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, pattern->PushAll(), 1);
  }
  if (lua_toboolean(lua, -1) == 0) {
    lua_pop(lua, 1);
    lua_pushlstring(lua, pattern->matched().data(), pattern->matched().size());
  } else if (lua_isstring(lua, -1) == 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  luaL_addvalue(out);
}

int StringReplace(lua_State* lua) {
  const std::string_view text = CheckedText(lua, 1);
  const char* const words = CheckedPattern(lua);
  const int most = luaL_optint(lua, 4, static_cast<lua_Integer>(text.size()) + 1);
  luaL_argcheck(lua, lua_isstring(lua, 3) != 0 || lua_istable(lua, 3) || lua_isfunction(lua, 3), 3,
                "string/function/table expected");
  const bool is_anchored = words[0] == '^';
  LuaPattern pattern(lua, text, words + (is_anchored ? 1 : 0));
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  int count = 0;
  size_t at = 0;
  for (bool goes_on = true; goes_on && count < most; goes_on = goes_on && !is_anchored) {
    const size_t end = pattern.MatchAt(at);
    if (end != LuaPattern::kNoMatch) {
      ++count;
      AddReplacement(lua, &pattern, &out);
      if (std::exchange(at, end) != end) continue;
    }
    goes_on = at < text.size();
    if (goes_on) luaL_addchar(&out, text[at++]);
  }
  pattern.Count((text.size() - at) / 2);
  pattern.Finish();
  luaL_addlstring(&out, text.data() + at, text.size() - at);
  luaL_pushresult(&out);
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void ReplacePatternFunctions(lua_State* lua) {
  lua_getglobal(lua, "string");
  for (const luaL_Reg& row : {luaL_Reg{"find", StringFind},
                              {"gfind", StringMatches},
                              {"gmatch", StringMatches},
                              {"gsub", StringReplace},
                              {"match", StringMatch}}) {
    lua_pushcfunction(lua, row.func);
    lua_setfield(lua, -2, row.name);
  }
  lua_pop(lua, 1);
}

}  // namespace cartwheel
