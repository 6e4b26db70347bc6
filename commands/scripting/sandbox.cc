#include "commands/scripting/sandbox.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/memory_budgets.h"
#include "commands/scripting/builtins.h"
#include "commands/scripting/json_arrays.h"
#include "commands/scripting/libraries.h"
#include "commands/scripting/lua_replies.h"
#include "commands/scripting/pure_run.h"
#include "commands/scripting/script_engine.h"

extern "C" int luaopen_bit(lua_State* lua);

namespace cartwheel {
namespace {

// A state gets this much even if others have taken all. So small scripts always run.
constexpr size_t kAssuredBytes = 8 << 20;
// A run in one piece gives up before it fills such a block.
constexpr size_t kLargeBlockBytes = 1 << 20;
// Smaller blocks are not counted: their number differs from run to run.
constexpr size_t kLeastMeteredBytes = 32 << 10;

// Makes the globals of scripts from the state's own, which have their guards. Returns the table in
// which scripts run, the real globals behind it, the Lua functions for Reset and
// ShowLibraryGlobals, and the metatable of JSON arrays.
constexpr std::string_view kPrelude = R"lua(
local redis_of_libraries, view_mark, charge, clock, note_settings, raw_pcall = ...
local metatable_of = debug.getmetatable
local readonly = 'Attempt to modify a readonly table'

local description  -- what getmetatable says of a view
local function view_of(original)
  return setmetatable({}, {
    view_mark, original,
    __index = original,
    __newindex = function() error(readonly, 2) end,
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
  assert error gcinfo getmetatable ipairs loadstring next pairs pcall rawequal rawget rawset select
  setmetatable tonumber tostring type unpack _VERSION]])
local scope = view_of(globals)
globals._G = scope

local libraries = chosen(_G, 'bit cjson cmsgpack coroutine math redis string struct table')

local json_defaults = {}  -- by the function that a script has called to change them
for name, set in next, libraries.cjson do
  if name:find('code_') then
    local defaults = {set()}
    libraries.cjson[name] = function(...)
      note_settings()
      json_defaults[set] = defaults
      return set(...)
    end
  end
end

for name, library in next, libraries do globals[name] = view_of(library) end
local of_strings = metatable_of('')
of_strings.__metatable = view_of({__index = globals.string})

globals.collectgarbage = function(what)
  if what == 'count' then return collectgarbage('count') end
  if what ~= nil and what ~= 'collect' then return 0 end
  charge(200000)
  return collectgarbage('collect')
end

-- The handler runs after the call has ended. Within an error of the hook nothing could stop it.
local function handled(handler, good, ...)
  if good then return true, ... end
  local _, result = raw_pcall(handler, (...))
  return false, result
end
globals.xpcall = function(call, handler, ...) return handled(handler, raw_pcall(call, ...)) end

-- The reader runs before the compiler, which is not safe against a collection in a reader.
local concat = table.concat
globals.load = function(more, name)
  if type(more) ~= 'function' then
    error("bad argument #1 to 'load' (function expected, got " .. type(more) .. ')', 2)
  end
  local pieces = {}
  while true do
    local good, piece = raw_pcall(more)
    if not good then return nil, piece end
    if piece == nil or piece == '' then break end
    if type(piece) ~= 'string' and type(piece) ~= 'number' then
      return nil, 'reader function must return a string'
    end
    pieces[#pieces + 1] = piece
  end
  return globals.loadstring(concat(pieces), name or '=(load)')
end

local refuse = {__index = function(of, name)
  error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
end}
setmetatable(globals, refuse)
setmetatable(redis_of_libraries, refuse)
local globals_of_libraries = setmetatable({redis = view_of(redis_of_libraries)}, refuse)
local function show_library_globals(loads)
  metatable_of(scope).__index = loads and globals_of_libraries or globals
end
-- The version is that of the latest Valkey whose commands Cartwheel has.
local valkey_fields = {
  SERVER_NAME = 'cartwheel', VALKEY_VERSION = '7.2.5', VALKEY_VERSION_NUM = 0x070205}
for name, value in next, valkey_fields do
  libraries.redis[name] = value
  redis_of_libraries[name] = value
end
globals.os = view_of({clock = clock})
globals.server = globals.redis
globals_of_libraries.server = globals_of_libraries.redis
local function reset()
  for set, defaults in next, json_defaults do
    set(unpack(defaults))
    json_defaults[set] = nil
  end
end
return scope, globals, reset, show_library_globals, view_of({__is_cjson_array = true})
)lua";

// charge(work), for the prelude.
int ChargeWork(lua_State* lua) {
  ScriptEngine::Charge(lua, static_cast<uint64_t>(lua_tonumber(lua, 1)));
  return 0;
}

// os.clock()
int ReadScriptClock(lua_State* lua) {
  lua_pushnumber(lua, static_cast<lua_Number>(ScriptEngine::ClockUs(lua)) / 1e6);
  return 1;
}

void OpenLibraries(lua_State* lua) {
  for (const lua_CFunction library :
       {luaopen_base, luaopen_table, luaopen_string, luaopen_math, luaopen_debug, luaopen_bit}) {
    lua_pushcfunction(lua, library);
    lua_call(lua, 0, 0);
  }
  OpenJson(lua);
  lua_setglobal(lua, "cjson");
  OpenStruct(lua);
  lua_setglobal(lua, "struct");
  OpenMessagePack(lua);
  lua_setglobal(lua, "cmsgpack");
}

}  // namespace

Sandbox::Sandbox(LuaMemory* memory, const std::function<void(lua_State*, bool loads)>& push_redis)
    : memory_(memory), blocks_(memory), state_(lua_newstate(Allocate, this)) {
  lua_State* const lua = this->lua();
  CHECK(lua != nullptr);
  // Lua makes these strings where a lack of memory would end the process. So they always exist.
  for (const char* const error :
       {"C stack overflow", "error in error handling", "cannot resume non-suspended coroutine"}) {
    lua_pushstring(lua, error);
    luaL_ref(lua, LUA_REGISTRYINDEX);
  }
  OpenLibraries(lua);
  KeepReplyNames(lua);
  push_redis(lua, false);
  lua_setglobal(lua, "redis");
  CHECK(CompileText(lua, kPrelude, kSandboxSource));
  push_redis(lua, true);
  PushViewMark(lua);
  lua_pushcfunction(lua, ChargeWork);
  lua_pushcfunction(lua, ReadScriptClock);
  lua_pushcfunction(lua, NoteSettings);
  lua_getglobal(lua, "pcall");
  GuardBuiltins(lua, &chance_);
  lua_call(lua, 6, 5);
  KeepArrayMark(lua);
  show_library_globals_ = luaL_ref(lua, LUA_REGISTRYINDEX);
  reset_ = luaL_ref(lua, LUA_REGISTRYINDEX);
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

void Sandbox::Hide(const char* library, const char* name) {
  lua_rawgeti(lua(), LUA_REGISTRYINDEX, globals_);
  lua_getfield(lua(), -1, library);
  CHECK(lua_getmetatable(lua(), -1) != 0);
  lua_rawgeti(lua(), -1, 2);  // the table behind the view
  lua_pushnil(lua());
  lua_setfield(lua(), -2, name);
  lua_pop(lua(), 4);
}

std::string Sandbox::Compile(std::string_view text, const char* name) {
  if (CompileText(lua(), text, name)) return {};
  const char* const reason = lua_tostring(lua(), -1);
  std::string error = reason != nullptr ? reason : "no reason";
  lua_pop(lua(), 1);
  return error;
}

Sandbox* Sandbox::Of(lua_State* lua) {
  void* owner = nullptr;
  lua_getallocf(lua, &owner);
  return static_cast<Sandbox*>(owner);
}

// note_settings(), for the prelude.
int Sandbox::NoteSettings(lua_State* lua) {
  Of(lua)->has_settings_ = true;
  return 0;
}

void Sandbox::Reset(uint64_t seed) {
  chance_ = seed;
  if (!std::exchange(has_settings_, false)) return;
  lua_rawgeti(lua(), LUA_REGISTRYINDEX, reset_);
  lua_call(lua(), 0, 0);
}

void Sandbox::ShowLibraryGlobals(bool loads) {
  lua_rawgeti(lua(), LUA_REGISTRYINDEX, show_library_globals_);
  lua_pushboolean(lua(), loads ? 1 : 0);
  lua_call(lua(), 1, 0);
}

void Sandbox::GrowStackOf(lua_State* lua, lua_State* coroutine, int slots) {
  Sandbox* const self = Of(lua);
  lua_newuserdata(lua, 0);  // fails if the state is past its bound already
  lua_pop(lua, 1);
  const bool was_bounded = std::exchange(self->is_bounded_, false);
  lua_checkstack(coroutine, slots);
  self->is_bounded_ = was_bounded;
}

bool Sandbox::MayGrow(size_t old_bytes, size_t bytes) {
  if (bytes >= refused_bytes_) return false;
  const size_t growth = bytes - old_bytes;
  if (pure_run_ != nullptr && !pure_run_->MayHold(bytes_ + growth)) return false;
  if (memory_->bytes + growth > memory_->most_bytes && bytes_ + growth > kAssuredBytes) {
    has_lacked_memory_ = true;
    return false;
  }
  return bytes < kLargeBlockBytes || meter_ == nullptr || meter_->Affords(bytes);
}

// Steps on a large block take long. So the hook runs at once, and decides when it runs next.
void Sandbox::NoteBlock(size_t bytes) {
  if (bytes <= largest_block_) return;
  largest_block_ = bytes;
  if (is_bounded_) lua_sethook(lua(), lua_gethook(lua()), lua_gethookmask(lua()), 1);
}

[[gnu::noinline]] void Sandbox::Pay(uint64_t work) {
  if (meter_ == nullptr) return;
  paid_bytes_ += work;
  pure_run_ != nullptr ? pure_run_->Spend(work) : meter_->Spend(work);
}

// Grows a block as realloc does, but writes all of it, with pauses. The first write to fresh memory
// is slow, and Lua cannot pause while it fills a string.
[[gnu::noinline]] void* Sandbox::GrowInPieces(void* block, size_t old_bytes, size_t bytes) {
  auto* const grown = static_cast<char*>(std::malloc(bytes));
  CHECK(grown != nullptr);
  ForEachPiece(nullptr, old_bytes, [&](size_t begin, size_t count) {
    std::memcpy(grown + begin, static_cast<const char*>(block) + begin, count);
    Pay(count);
  });
  std::free(block);
  ForEachPiece(nullptr, bytes - old_bytes, [&](size_t begin, size_t count) {
    std::memset(grown + old_bytes + begin, 0, count);
    Pay(count);
  });
  return grown;
}

// Refuses memory only in a script, where that raises an error. Elsewhere Lua would end the process.
[[gnu::flatten]] void* Sandbox::Allocate(void* sandbox, void* block, size_t old_bytes,
                                         size_t bytes) {
  auto* const self = static_cast<Sandbox*>(sandbox);
  if (bytes > old_bytes && self->is_bounded_ && !self->MayGrow(old_bytes, bytes)) return nullptr;
  self->bytes_ += bytes - old_bytes;
  self->memory_->bytes += bytes - old_bytes;
  if (bytes < kLeastMeteredBytes) return self->blocks_.Resize(block, old_bytes, bytes);
  self->NoteBlock(bytes);
  // Other scripts may run from here on. They must already see this block.
  if (bytes > old_bytes && bytes >= kLargeBlockBytes && self->meter_ != nullptr &&
      self->meter_->pauses()) {
    return self->GrowInPieces(block, old_bytes, bytes);
  }
  self->Pay(bytes);
  return self->blocks_.Resize(block, old_bytes, bytes);
}

bool Sandbox::holds_much() const { return bytes_ > kMostIdleLuaBytes; }

void Sandbox::CollectAfterLargeBlocks(lua_State* lua) {
  if (paid_bytes_ < kMostGarbageBytes) return;
  lua_gc(lua, LUA_GCCOLLECT, 0);
  paid_bytes_ = 0;
}

void Sandbox::Collect() {
  paid_bytes_ = 0;
  // Each collection only halves the buffer in which Lua joins strings.
  do {
    live_bytes_ = bytes_;
    lua_gc(lua(), LUA_GCCOLLECT, 0);
  } while (bytes_ + kLargeBlockBytes < live_bytes_);
  live_bytes_ = bytes_;
  blocks_.FreeKept();
}

void Sandbox::End() {
  is_bounded_ = false;
  meter_ = nullptr;
  if (std::exchange(has_lacked_memory_, false) || bytes_ > live_bytes_ + kMostIdleLuaBytes)
    Collect();
  live_bytes_ = std::min(live_bytes_, bytes_);
  largest_block_ = 0;
}

}  // namespace cartwheel
