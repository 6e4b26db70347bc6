// Sandbox: a Lua state in which scripts see only the environment of a script in Redis. It has no
// files and no bytecode. No global variable outlives a script.
//
// Stock Lua has no read-only tables. Scripts get views of the shared tables instead. A view is an
// empty table that refuses writes, and looks up its fields in the real table.
#pragma once

#include <cstdint>
#include <functional>
#include <lua.hpp>
#include <memory>
#include <string>
#include <string_view>

#include "base/memory_budgets.h"
#include "base/work_meter.h"
#include "commands/scripting/lua_blocks.h"
#include "commands/scripting/lua_memory.h"

namespace cartwheel {

class Sandbox {
 public:
  // `push_redis` pushes the table `redis`. It is called first for scripts, then for libraries of
  // functions that are being loaded. `memory` must outlive the sandbox.
  Sandbox(LuaMemory* memory, const std::function<void(lua_State*, bool loads)>& push_redis);

  lua_State* lua() const { return state_.get(); }
  // Pops a value, which scripts see under this name from now on.
  void SetGlobal(const char* name);
  // Removes a function from one of the libraries, such as `math`.
  void Hide(const char* library, const char* name);
  // Compiles a text and pushes its function. On failure, returns the reason.
  std::string Compile(std::string_view text, const char* name);
  // While a library loads, it sees only its own `redis`, which may also be called `server`.
  void ShowLibraryGlobals(bool loads);
  // Before a script: seeds math.random, and undoes what the last script has set in the libraries.
  void Reset(uint64_t seed);
  // Call before a script. Limits its memory, so that the node does not run out. If there is a
  // meter, it counts large strings and tables as work.
  void Begin(WorkMeter* meter) {
    is_bounded_ = true;
    meter_ = meter;
  }
  // While there is one, it also bounds the memory, and takes that work in the place of the meter.
  void set_pure_run(PureRun* run) { pure_run_ = run; }
  // Call after a script.
  void End();
  // Scripts get no string or table of this size.
  void set_refused_bytes(size_t bytes) { refused_bytes_ = bytes; }
  // The largest string or table that was made since the last End.
  size_t largest_block() const { return largest_block_; }
  // Whether the state takes many megabytes.
  bool holds_much() const;
  // Without the free blocks that it keeps. Those count only in LuaMemory.
  size_t bytes() const { return bytes_; }
  // Frees all garbage, and the kept blocks. Call it only between scripts.
  void Collect();
  // Lua's own collector falls far behind a script that makes large strings. This catches up.
  void CollectAfterLargeBlocks(lua_State* lua);
  // Call it before `lua` resumes a coroutine with this many arguments. Otherwise Lua grows that
  // stack itself, and ends the process if the memory is refused.
  static void GrowStackOf(lua_State* lua, lua_State* coroutine, int slots);

 private:
  struct Close {
    void operator()(lua_State* lua) const { lua_close(lua); }
  };

  static Sandbox* Of(lua_State* lua);
  static int NoteSettings(lua_State* lua);
  static void* Allocate(void* sandbox, void* block, size_t old_bytes, size_t bytes);
  bool MayGrow(size_t old_bytes, size_t bytes);
  void NoteBlock(size_t bytes);
  void Pay(uint64_t work);
  void* GrowInPieces(void* block, size_t old_bytes, size_t bytes);

  LuaMemory* const memory_;
  LuaBlocks blocks_;
  size_t bytes_ = 0;
  size_t live_bytes_ = 0;     // after the last full collection; libraries may hold much
  size_t largest_block_ = 0;  // 0 if all are small
  size_t refused_bytes_ = kRefusedLuaBytes;
  bool is_bounded_ = false;
  bool has_lacked_memory_ = false;  // in the running script
  bool has_settings_ = false;       // a script has changed those of cjson since the last Reset
  WorkMeter* meter_ = nullptr;
  PureRun* pure_run_ = nullptr;
  size_t paid_bytes_ = 0;  // of the large blocks since the last full collection
  uint64_t chance_ = 0;    // of math.random
  std::unique_ptr<lua_State, Close> state_;
  // References into the registry.
  int globals_ = LUA_NOREF;
  int reset_ = LUA_NOREF;
  int show_library_globals_ = LUA_NOREF;
};

}  // namespace cartwheel
