// Compares the functions on LuaPattern with Lua's own, for random patterns and texts.
#include <gtest/gtest.h>

#include <lua.hpp>
#include <memory>

#include "commands/scripting/libraries.h"

namespace cartwheel {
namespace {

constexpr char kKeepOwn[] = "own = {} for name, f in pairs(string) do own[name] = f end";

constexpr char kCompare[] = R"lua(
local chance = 1
local function pick(items)
  chance = chance * 16807 % 2147483647
  return items[chance % #items + 1]
end
local function joined(items, counts)
  local parts = {}
  for i = 1, pick(counts) do parts[i] = pick(items) end
  return table.concat(parts)
end
local bytes = {'a', 'a', 'a', 'b', 'b', 'A', '1', ' ', '(', ')', '\0', '\200', '-', ']', '^', '%'}
local items = {
  'a', 'a', 'b', '.', '.', '%a', '%A', '%d', '%s', '%w', '%W', '%p', '%l', '%u', '%x', '%c', '%z',
  '*', '*', '+', '-', '-', '?', '(', ')', '(.)', '(a*)', '(.-)', '((a)b?)', '()', '%1', '%2', '%0',
  '[ab]', '[^a]', '[a-z]', '[%d%s]', '[]]', '[^]]', '[a-]', '[%]]', '[\128-\255]', '[', ']', '%',
  '%b()', '%baa', '%b', '%f[%w]', '%f[%z]', '%f', '^', '$', '\0', '%(', '%.', ('()'):rep(31)}
local replacements = {
  'x', '', '%0', '<%1>', '%2%1', '%%', '%', '%a', 7, true, {a = 'A', b = false, [1] = 2, [' '] = {}},
  function(a, b) return b or a end, function() end}
local function all_matches(library)
  return function(...)
    local found = {}
    for a, b in library.gmatch(...) do found[#found + 1] = a .. '/' .. (b or '') end
    return table.concat(found, ',')
  end
end
local function shown(...)
  local parts = {}
  for i = 1, select('#', ...) do parts[i] = type(select(i, ...) or nil) .. tostring(select(i, ...)) end
  return table.concat(parts, '|')
end
local hits = 0
local function compare(name, ours, theirs, ...)
  local got, expected = shown(pcall(ours, ...)), shown(pcall(theirs, ...))
  if got ~= expected then
    error(('%s %q: %q, and not %q'):format(name, shown(...), got, expected))
  end
  if name == 'match' and own.find(got, '^booleantrue|string') then hits = hits + 1 end
end
for _ = 1, 20000 do
  local text, pattern = joined(bytes, {0, 1, 3, 6, 12}), joined(items, {0, 1, 2, 2, 3, 4, 6})
  local first = pick({1, 1, 1, 0, 2, 5, 40, -1, -3, -40})
  compare('find', string.find, own.find, text, pattern, first, pick({false, false, true}))
  compare('match', string.match, own.match, text, pattern, first)
  compare('gmatch', all_matches(string), all_matches(own), text, pattern)
  compare('gsub', string.gsub, own.gsub, text, pattern, pick(replacements), pick({99, 99, 1, 0}))
end
assert(string.find ~= own.find and hits > 2000, hits)
)lua";

TEST(LuaPattern, GivesTheResultsAndErrorsOfLua) {
  const std::unique_ptr<lua_State, decltype(&lua_close)> state(luaL_newstate(), lua_close);
  lua_State* const lua = state.get();
  luaL_openlibs(lua);
  ASSERT_EQ(luaL_dostring(lua, kKeepOwn), 0);
  ReplacePatternFunctions(lua);
  EXPECT_EQ(luaL_dostring(lua, kCompare), 0) << lua_tostring(lua, -1);
}

}  // namespace
}  // namespace cartwheel
