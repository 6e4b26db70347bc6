#include "commands/scripting/sandbox.h"

#include <algorithm>
#include <climits>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "commands/scripting/escapes.h"
#include "commands/scripting/libraries.h"
#include "commands/scripting/lua_replies.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

// A state gets this much even if others have taken all. So small scripts always run.
constexpr size_t kAssuredBytes = 8 << 20;
constexpr size_t kMostIdleBytes = 32 << 20;
// LuaJIT builds a string of more than 512 MB in a buffer of this size. Filling it takes seconds.
constexpr size_t kRefusedBlockBytes = 1 << 30;
// A run in one piece gives up before it fills such a block. Lua's stack is always smaller.
constexpr size_t kLargeBlockBytes = 1 << 20;
// Smaller blocks are not counted: their number differs from run to run.
constexpr size_t kLeastMeteredBytes = 32 << 10;

// Makes the globals of scripts. Gets the libraries that are made in C++. Returns the table in which
// scripts run, the real globals behind it, all views, and the Lua functions for Reset and
// ShowLibraryGlobals.
constexpr std::string_view kPrelude = R"lua(
local libraries, redis_of_libraries, insert, charge, random, drop_unknown_escapes = ...
local raw_next, raw_type, raw_error, raw_load = next, type, error, load
local raw_pcall, raw_rawget, raw_rawset = pcall, rawget, rawset
local raw_getmetatable, raw_setmetatable = getmetatable, setmetatable
local metatable_of = debug.getmetatable
local readonly = 'Attempt to modify a readonly table'

local originals = {}  -- by view
local views = {}
local description  -- what getmetatable says of a view
local function view_of(original)
  local view = {}
  originals[view] = original
  views[#views + 1] = view
  return raw_setmetatable(view, {
    __index = original,
    __newindex = function() raw_error(readonly, 2) end,
    __metatable = description,
  })
end
description = view_of({__index = function() end})
metatable_of(description).__metatable = description

local function chosen(from, names)
  local table = {}
  for name in names:gmatch('%S+') do table[name] = from[name] end
  return table
end

local globals = chosen(_G, [[
  assert collectgarbage error ipairs rawequal select tonumber type unpack _VERSION]])
local scope = view_of(globals)
globals._G = scope

local strings = chosen(string, [[
  byte char dump find format gmatch gsub len lower match rep reverse sub upper]])
strings.gfind = string.gmatch
local tables = chosen(table, 'concat foreach foreachi getn maxn remove sort')
tables.insert = insert
tables.setn = function() raw_error("'setn' is obsolete", 2) end
libraries.string = strings
libraries.table = tables
libraries.math = chosen(math, [[
  abs acos asin atan atan2 ceil cos cosh deg exp floor fmod frexp huge ldexp log log10 max min modf
  pi pow rad randomseed sin sinh sqrt tan tanh]])
libraries.math.mod = math.fmod
libraries.math.random = random

-- The interpreter counts a call of a function in C as one step. These count its work, too.
local least_metered, no_bound = 64, math.huge
local function meter_texts(library, names, byte_work, most_work)
  for name, raw in raw_next, chosen(library, names) do
    library[name] = function(...)
      local text = ...
      if raw_type(text) == 'string' and #text > least_metered then
        charge(#text * byte_work, most_work)
      end
      return raw(...)
    end
  end
end
meter_texts(strings, 'gfind gmatch gsub', 16, no_bound)
meter_texts(strings, 'lower reverse upper', 1, no_bound)
meter_texts(strings, 'find match', 4, 16384)  -- a search often ends early
meter_texts(libraries.cjson, 'decode', 32, no_bound)
local function meter_tables(library, names, item_work)
  for name, raw in raw_next, chosen(library, names) do
    library[name] = function(...)
      local table = ...
      if raw_type(table) == 'table' and #table > 8 then charge(#table * item_work, no_bound) end
      return raw(...)
    end
  end
end
meter_tables(tables, 'sort', 400)
meter_tables(tables, 'concat maxn', 20)

-- Each nested coroutine takes C stack. Stock Lua has this bound, and LuaJIT has none.
local most_nested, nested = 200, 0
local create, raw_resume = coroutine.create, coroutine.resume
local function resumed(depth, ...)
  nested = depth
  return ...
end
local function resume(thread, ...)
  if raw_type(thread) ~= 'thread' then
    raw_error("bad argument #1 to 'resume' (coroutine expected)", 2)
  end
  if nested >= most_nested then return false, 'C stack overflow' end
  nested = nested + 1
  return resumed(nested - 1, raw_resume(thread, ...))
end
local function unwrapped(good, ...)
  if good then return ... end
  raw_error((...), 2)
end
libraries.coroutine = chosen(coroutine, 'create running status yield')
libraries.coroutine.resume = resume
libraries.coroutine.wrap = function(body)
  local thread = create(body)
  return function(...) return unwrapped(resume(thread, ...)) end
end

local json_defaults = {}  -- by the function that a script has called to change them
for name, set in raw_next, libraries.cjson do
  if name:find('code_') then
    local defaults = {set()}
    libraries.cjson[name] = function(...)
      json_defaults[set] = defaults
      return set(...)
    end
  end
end

libraries.bit = chosen(bit, 'arshift band bnot bor bswap bxor lshift rol ror rshift tobit')
local most_digits = 8
libraries.bit.tohex = function(number, digits)
  return digits and bit.tohex(number, math.max(digits, -most_digits)) or bit.tohex(number)
end
for name, library in raw_next, libraries do globals[name] = view_of(library) end
local of_strings = metatable_of('')
of_strings.__index = strings
of_strings.__metatable = view_of({__index = globals.string})

-- Who walks a view gets a copy, so that nobody gets hold of the real table.
local function walkable(table)
  local original = originals[table]
  if not original then return table end
  local copy = {}
  for name, value in raw_next, original do copy[name] = value end
  return copy
end
globals.next = function(table, key) return raw_next(walkable(table), key) end
globals.pairs = function(table)
  if raw_type(table) ~= 'table' then
    raw_error("bad argument #1 to 'pairs' (table expected, got " .. raw_type(table) .. ')', 2)
  end
  return raw_next, walkable(table), nil
end
globals.rawget = function(table, key) return raw_rawget(originals[table] or table, key) end
globals.rawset = function(table, key, value)
  if originals[table] then raw_error(readonly, 0) end
  return raw_rawset(table, key, value)
end
-- As its own __tostring the built-in would loop without a step. This one overflows the stack.
globals.tostring = function(...) return (tostring(...)) end
globals.getmetatable = raw_getmetatable
globals.setmetatable = function(table, metatable)
  if originals[table] then raw_error(readonly, 0) end
  return raw_setmetatable(table, metatable)
end
globals.gcinfo = function() return collectgarbage('count') end
globals.collectgarbage = function(what)
  if what == 'count' then return collectgarbage('count') end
  if what ~= nil and what ~= 'collect' then return 0 end
  charge(200000, no_bound)
  return collectgarbage('collect')
end

-- An error of redis.call is a table. Who catches it gets its text.
local function caught(good, reason, ...)
  if not good and raw_type(reason) == 'table' and raw_type(reason.err) == 'string' then
    return false, reason.err
  end
  return good, reason, ...
end
globals.pcall = function(...) return caught(raw_pcall(...)) end
-- The handler runs after the call has ended. Within an error of the hook nothing could stop it.
local function handled(handler, good, ...)
  if good then return true, ... end
  local _, result = raw_pcall(handler, (...))
  return false, result
end
globals.xpcall = function(call, handler, ...) return handled(handler, raw_pcall(call, ...)) end

-- Text only: bytecode could do anything.
globals.loadstring = function(text, name)
  if raw_type(text) ~= 'string' then
    raw_error("bad argument #1 to 'loadstring' (string expected, got " .. raw_type(text) .. ')', 2)
  end
  charge(#text * 32, no_bound)
  return raw_load(drop_unknown_escapes(text), name or text, 't', scope)
end
-- The reader runs before the compiler. If the compiler caught an error of the hook, no hook would
-- run again.
local concat = table.concat
globals.load = function(more, name)
  if raw_type(more) ~= 'function' then
    raw_error("bad argument #1 to 'load' (function expected, got " .. raw_type(more) .. ')', 2)
  end
  local pieces = {}
  while true do
    local good, piece = raw_pcall(more)
    if not good then return nil, piece end
    if piece == nil or piece == '' then break end
    if raw_type(piece) ~= 'string' and raw_type(piece) ~= 'number' then
      return nil, 'reader function must return a string'
    end
    pieces[#pieces + 1] = piece
  end
  return globals.loadstring(concat(pieces), name or '=(load)')
end

local refuse = {__index = function(_, name)
  raw_error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
end}
raw_setmetatable(globals, refuse)
raw_setmetatable(redis_of_libraries, refuse)
local globals_of_libraries = raw_setmetatable({redis = view_of(redis_of_libraries)}, refuse)
local function show_library_globals(loads)
  metatable_of(scope).__index = loads and globals_of_libraries or globals
end
local function reset(seed)
  math.randomseed(seed)
  nested = 0
  for set, defaults in raw_next, json_defaults do
    set(unpack(defaults))
    json_defaults[set] = nil
  end
end
return scope, globals, views, reset, show_library_globals
)lua";

// table.insert. The built-in shifts every index from the position on, even two billion negative
// ones.
int InsertIntoTable(lua_State* lua) {
  constexpr int kLeastPosition = -1000;
  luaL_checktype(lua, 1, LUA_TTABLE);
  const auto end = static_cast<int>(std::min<size_t>(lua_objlen(lua, 1) + 1, INT_MAX));
  int position = end;
  if (lua_gettop(lua) != 2) {
    if (lua_gettop(lua) != 3) return luaL_error(lua, "wrong number of arguments to 'insert'");
    position = luaL_checkint(lua, 2);
    if (position < kLeastPosition) return luaL_argerror(lua, 2, "position out of bounds");
  }
  for (int i = end; i > position; --i) {
    constexpr int kChargedMoves = 256;
    if (i % kChargedMoves == 0) ScriptEngine::Charge(lua, kChargedMoves * kCompareWork);
    lua_rawgeti(lua, 1, i - 1);
    lua_rawseti(lua, 1, i);
  }
  lua_rawseti(lua, 1, position);
  return 0;
}

// math.random. The built-in, which is the upvalue, accepts empty ranges and fractions as bounds.
int DrawNumber(lua_State* lua) {
  const int bounds = lua_gettop(lua);
  if (bounds > 2) return luaL_error(lua, "wrong number of arguments");
  const lua_Number least = bounds == 2 ? luaL_checkint(lua, 1) : 1;
  const lua_Number most = bounds > 0 ? luaL_checkint(lua, bounds) : 1;
  luaL_argcheck(lua, least <= most, bounds, "interval is empty");
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_call(lua, 0, 1);
  if (bounds > 0)
    lua_pushnumber(lua, least + std::floor(lua_tonumber(lua, -1) * (most - least + 1)));
  return 1;
}

void PushRandom(lua_State* lua) {
  lua_getglobal(lua, "math");
  lua_getfield(lua, -1, "random");
  lua_pushcclosure(lua, DrawNumber, 1);
  lua_remove(lua, -2);
}

// drop_unknown_escapes(code), for the prelude.
int PushWithoutUnknownEscapes(lua_State* lua) {
  const std::string code = DropUnknownEscapes(TextAt(lua, 1));
  lua_pushlstring(lua, code.data(), code.size());
  return 1;
}

// charge(work, most), for the prelude.
int ChargeAtMost(lua_State* lua) {
  ScriptEngine::Charge(lua,
                       static_cast<uint64_t>(std::min(lua_tonumber(lua, 1), lua_tonumber(lua, 2))));
  return 0;
}

// Grows a block as realloc does, but writes all of it, with pauses. The first write to fresh memory
// is slow, and Lua cannot pause while it fills a string.
void* GrowInPieces(WorkMeter* meter, void* block, size_t old_bytes, size_t bytes) {
  auto* const grown = static_cast<char*>(std::malloc(bytes));
  CHECK(grown != nullptr);
  ForEachPiece(meter, old_bytes, [&](size_t begin, size_t count) {
    std::memcpy(grown + begin, static_cast<const char*>(block) + begin, count);
  });
  std::free(block);
  ForEachPiece(meter, bytes - old_bytes, [&](size_t begin, size_t count) {
    std::memset(grown + old_bytes + begin, 0, count);
  });
  return grown;
}

}  // namespace

Sandbox::Sandbox(LuaMemory* memory, const std::function<void(lua_State*, bool loads)>& push_redis)
    : memory_(memory), state_(lua_newstate(Allocate, this)) {
  lua_State* const lua = this->lua();
  CHECK(lua != nullptr);
  luaL_openlibs(lua);
  // Compiled loops do not call hooks. The libraries have switched the compiler on.
  luaJIT_setmode(lua, 0, LUAJIT_MODE_ENGINE | LUAJIT_MODE_OFF);
  CHECK(luaL_loadbufferx(lua, kPrelude.data(), kPrelude.size(), kSandboxSource, "t") == 0);
  lua_newtable(lua);
  push_redis(lua, false);
  lua_setfield(lua, -2, "redis");
  OpenJson(lua);
  lua_setfield(lua, -2, "cjson");
  OpenStruct(lua);
  lua_setfield(lua, -2, "struct");
  OpenMessagePack(lua);
  lua_setfield(lua, -2, "cmsgpack");
  push_redis(lua, true);
  lua_pushcfunction(lua, InsertIntoTable);
  lua_pushcfunction(lua, ChargeAtMost);
  PushRandom(lua);
  lua_pushcfunction(lua, PushWithoutUnknownEscapes);
  lua_call(lua, 6, 5);
  show_library_globals_ = luaL_ref(lua, LUA_REGISTRYINDEX);
  reset_ = luaL_ref(lua, LUA_REGISTRYINDEX);
  views_ = luaL_ref(lua, LUA_REGISTRYINDEX);
  globals_ = luaL_ref(lua, LUA_REGISTRYINDEX);
  lua_replace(lua, LUA_GLOBALSINDEX);
}

void Sandbox::SetGlobal(const char* name) {
  lua_rawgeti(lua(), LUA_REGISTRYINDEX, globals_);
  lua_pushstring(lua(), name);
  lua_pushvalue(lua(), -3);
  lua_rawset(lua(), -3);
  lua_pop(lua(), 2);
}

std::string Sandbox::Compile(std::string_view text, const char* name) {
  const std::string code = DropUnknownEscapes(text);
  if (luaL_loadbufferx(lua(), code.data(), code.size(), name, "t") == 0) return {};
  const char* const reason = lua_tostring(lua(), -1);
  std::string error = reason != nullptr ? reason : "no reason";
  lua_pop(lua(), 1);
  return error;
}

void Sandbox::Reset(uint64_t seed) {
  lua_rawgeti(lua(), LUA_REGISTRYINDEX, reset_);
  lua_pushnumber(lua(), static_cast<lua_Number>(seed >> 12));
  lua_call(lua(), 1, 0);
}

void Sandbox::ShowLibraryGlobals(bool loads) {
  lua_rawgeti(lua(), LUA_REGISTRYINDEX, show_library_globals_);
  lua_pushboolean(lua(), loads ? 1 : 0);
  lua_call(lua(), 1, 0);
}

bool Sandbox::MayGrow(size_t old_bytes, size_t bytes) {
  if (bytes >= kRefusedBlockBytes) return false;
  const size_t growth = bytes - old_bytes;
  if (memory_->bytes + growth > memory_->most_bytes && bytes_ + growth > kAssuredBytes) {
    has_lacked_memory_ = true;
    return false;
  }
  return bytes < kLargeBlockBytes || meter_ == nullptr || meter_->Affords(bytes);
}

// Steps on a large block take long. So the hook runs at once, and decides when it runs next.
void Sandbox::NoteBlock(size_t bytes) {
  if (bytes < kLeastMeteredBytes || bytes <= largest_block_) return;
  largest_block_ = bytes;
  if (is_bounded_) lua_sethook(lua(), lua_gethook(lua()), lua_gethookmask(lua()), 1);
}

// Refuses memory only in a script, where that raises an error. Elsewhere Lua would end the process.
void* Sandbox::Allocate(void* sandbox, void* block, size_t old_bytes, size_t bytes) {
  auto* const self = static_cast<Sandbox*>(sandbox);
  if (bytes > old_bytes && self->is_bounded_ && !self->MayGrow(old_bytes, bytes)) return nullptr;
  self->bytes_ += bytes - old_bytes;
  self->memory_->bytes += bytes - old_bytes;
  self->NoteBlock(bytes);
  // Other scripts may run from here on. They must already see this block.
  if (bytes > old_bytes && bytes >= kLargeBlockBytes && self->meter_ != nullptr &&
      self->meter_->pauses()) {
    return GrowInPieces(self->meter_, block, old_bytes, bytes);
  }
  if (bytes >= kLeastMeteredBytes) Spend(self->meter_, bytes);
  if (bytes == 0) {
    std::free(block);
    return nullptr;
  }
  void* const moved = std::realloc(block, bytes);
  CHECK(moved != nullptr);
  return moved;
}

bool Sandbox::holds_much() const { return bytes_ > kMostIdleBytes; }

void Sandbox::Collect() {
  // Each collection only halves the buffer in which LuaJIT builds strings.
  do {
    live_bytes_ = bytes_;
    lua_gc(lua(), LUA_GCCOLLECT, 0);
  } while (bytes_ + kLargeBlockBytes < live_bytes_);
  live_bytes_ = bytes_;
}

void Sandbox::End() {
  is_bounded_ = false;
  meter_ = nullptr;
  if (std::exchange(has_lacked_memory_, false) || bytes_ > live_bytes_ + kMostIdleBytes) Collect();
  live_bytes_ = std::min(live_bytes_, bytes_);
  largest_block_ = 0;
  lua_rawgeti(lua(), LUA_REGISTRYINDEX, views_);
  const auto count = static_cast<int>(lua_objlen(lua(), -1));
  for (int i = 1; i <= count; ++i) {
    lua_rawgeti(lua(), -1, i);
    for (auto left = static_cast<int>(lua_objlen(lua(), -1)); left > 0; --left) {
      lua_pushnil(lua());
      lua_rawseti(lua(), -2, left);
    }
    lua_pop(lua(), 1);
  }
  lua_pop(lua(), 1);
}

}  // namespace cartwheel
