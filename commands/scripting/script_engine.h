// ScriptEngine: runs Lua scripts as programs. A script calls other commands on the workspace of its
// run. It never waits for a client, and sees its node only through ScriptHost.
//
// If a script names a key that is not confirmed, it is ended at once, and the home runs it again
// from its start with that key. A script that raises an error keeps its earlier writes, as in
// Redis. One that is killed, passes a bound, or is failed by the ring leaves nothing behind.
//
// Each node has one engine, and each script that runs in slices has another. The loop's thread
// only.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/feature.h"
#include "base/status.h"
#include "commands/execution.h"
#include "commands/scripting/function_library.h"
#include "commands/scripting/lua_memory.h"
#include "commands/scripting/script_host.h"
#include "commands/scripting/script_table.h"

struct lua_State;
struct lua_Debug;

namespace cartwheel {

class Sandbox;

class ScriptEngine {
 public:
  // The row of a command that scripts may name; nullptr if there is none. A container without its
  // subcommand is its own row.
  using FindRow = const CommandRow* (*)(std::span<const std::string_view> words);
  explicit ScriptEngine(FindRow find_row = nullptr);
  ~ScriptEngine();
  ScriptEngine(const ScriptEngine&) = delete;
  void set_find_row(FindRow find_row) { find_row_ = find_row; }
  void set_host(std::unique_ptr<ScriptHost> host) { shared_->host = std::move(host); }
  // Returns an empty engine for the same node. The two share one bound on memory.
  std::unique_ptr<ScriptEngine> MakeAnother() const;
  LuaMemory* memory() const { return &shared_->memory; }
  // Past this, the least recently used scripts go. See ScriptTable.
  void set_most_script_bytes(uint64_t bytes) { scripts_.set_most_bytes(bytes); }
  // Whether this engine's own state takes many megabytes.
  bool holds_much() const;
  // A script that cannot pause is ended after this many steps of the interpreter.
  void set_most_steps(uint64_t steps) { most_steps_ = steps; }
  // One step may take long, such as a comparison of large strings. With a stopwatch, which gives
  // microseconds, such time counts as work too. A simulation has none, so that it repeats.
  using Stopwatch = int64_t (*)();
  void set_stopwatch(Stopwatch stopwatch) { stopwatch_ = stopwatch; }
  // The thread's CPU time, which bounds Evaluate.
  void set_cpu_clock(Stopwatch clock) { shared_->cpu_clock = clock; }

  // Compiles the script, unless it is here already. The error is a line for the client.
  Result<const Script*> Load(std::string_view text);
  // Returns nullptr if the script was never loaded, or has been dropped since.
  const Script* Find(std::string_view sha) const { return scripts_.FindSha(sha); }
  // Unlike Find, it counts as no use of the script.
  bool HasScript(const std::string& sha) const { return scripts_.Has(sha); }
  // The same for libraries of functions. A library takes the place of another with its name.
  Result<const FunctionLibrary*> LoadLibrary(std::string_view text);
  const FunctionLibrary* FindLibrary(std::string_view sha) const;
  size_t library_count() const { return libraries_.size(); }

  // A command that names the script by its SHA1 is under way. The engine then keeps the script over
  // the next few calls of AgePins, which come once a second.
  void Pin(const Script& script) const { script.pinned_until = pin_age_ + kPinnedSeconds; }
  bool IsPinned(const Script& script) const { return script.pinned_until > pin_age_; }
  // The same for a library. It keeps only the text, because another may take the library's place.
  void PinLibrary(std::string_view sha, std::string_view text);
  // Empty unless that library is loaded or pinned.
  std::string_view TextOfLibrary(std::string_view sha) const;
  void AgePins();

  // These free the scripts or libraries that the function chooses. Pointers to the others stay
  // valid.
  void DropScripts(const std::function<bool(const Script&)>& is_chosen);
  void DropLibraries(const std::function<bool(const FunctionLibrary&)>& is_chosen);
  void DropLibrary(std::string_view name);
  // If the engine holds much memory, frees the libraries that were unused since the last call.
  void DropIdleLibraries();

  struct Request {
    std::span<const std::string_view> keys;
    std::span<const std::string_view> arguments;
    bool only_reads = false;
  };
  // Runs a script or a function, and writes its result as the reply of `x`.
  void Run(Execution& x, const Script& script, const Request& request);
  void Call(Execution& x, const FunctionLibrary::Function& function, const Request& request);

  // As MakeAnother, for Evaluate. Its functions have no commands, no clock and no random numbers.
  std::unique_ptr<ScriptEngine> MakePure() const;
  // Loads the library within the bounds of Evaluate.
  Result<const FunctionLibrary*> LoadPure(std::string_view library_text);
  // Loads the library, calls its function, and returns the string that it gives. Of `x` it uses
  // only the meter and the settings.
  Result<std::string> Evaluate(Execution& x, std::string_view library_text, std::string_view name,
                               const Request& request);

  // A function in C counts its work here, because the interpreter sees only one step. The script
  // may pause. If the script is stopped, this raises an error.
  static void Charge(lua_State* lua, uint64_t work);
  // Charges the time since the last check. Lua hashes only some bytes of a long string, so making
  // many similar strings is slow. Call it after each kStringsAtOnce of them.
  static void ChargeTime(lua_State* lua);
  static constexpr int kStringsAtOnce = 128;
  // The time of os.clock. Only differences within one run have a meaning. It goes on during a run,
  // because scripts wait for it in loops. Without a stopwatch it counts the script's steps.
  static int64_t ClockUs(lua_State* lua);
  // The feature level of the running script's ring.
  static uint32_t LevelIn(lua_State* lua);
  // Counts the steps of a coroutine that `lua` has just made.
  static void WatchCoroutine(lua_State* lua, lua_State* coroutine);
  // Ends the script from a function in C. The client gets exactly this error.
  [[noreturn]] static void Fail(lua_State* lua, std::string_view error);

  // --- for the table `redis` of scripts (commands/scripting/redis_library.h)
  // A script or a function that runs, or a library that is loaded.
  struct Running {
    Execution* x = nullptr;      // none for a library
    std::string_view name = {};  // for errors: the SHA1, or the function's name
    const Request* request = nullptr;
    int place = 0;      // in the registry
    int arguments = 0;  // 2 for a function
    uint32_t db = 0;
    bool only_reads = false;
    bool allows_oom = false;
    FunctionLibrary* library = nullptr;  // receives the registered functions
    Resp resp = Resp::k2;                // the version of the replies that the script gets
    bool stopped = false;                // nothing that it does has an effect any more
    bool was_refused = false;            // a command has failed as none of Redis would
    int64_t denials = 0;
    WorkMeter* meter = nullptr;  // none for a library, unless it is a resolver's
    uint64_t steps = 0;
    uint64_t most_steps = 0;
    int64_t checked_us = 0;     // the stopwatch after the last check
    uint64_t checked_work = 0;  // the meter at that time
    int64_t time_us = 0;        // 0: it has not asked yet
    std::string error = {};
    std::string reply = {};
  };
  // Call it only while Lua code runs.
  Running& running() { return *running_; }
  const CommandRow* RowOf(std::span<const std::string_view> words) const {
    return find_row_(words);
  }
  ScriptHost* host() const { return shared_->host.get(); }
  // The running script's TIME. It stands still in a run, and grows from run to run.
  int64_t TimeUs();
  // Ends the script, even if it catches errors.
  void Stop(std::string_view error);
  // Counts the work of a script. The script may pause here, or be stopped.
  void Spend(uint64_t work);

 private:
  static constexpr uint64_t kPinnedSeconds = 3;
  // All engines of a node share this.
  struct Shared {
    LuaMemory memory;
    std::unique_ptr<ScriptHost> host;
    int64_t last_time_us = 0;
    Stopwatch cpu_clock = nullptr;
  };

  static int RunCode(lua_State* lua);
  static void TakeResult(lua_State* lua, Running* running);
  static int NoteError(lua_State* lua);
  static void Supervise(lua_State* lua, lua_Debug* where);
  // `took`: the work by the stopwatch, if that is more.
  static void ChargeAtLeast(lua_State* lua, uint64_t work, uint64_t took);
  void SpendPure(uint64_t work);
  void SetPureRun(PureRun* run);
  Result<std::string> CallPure(Execution& x, const FunctionLibrary& library, std::string_view name,
                               const Request& request);
  uint64_t CountedWork() const;
  void ScheduleCheck(lua_State* lua);
  void NoteCheck();
  uint64_t UncountedWork() const;
  void Open();
  void PushWords(std::span<const std::string_view> words);
  void ClearWords();
  bool RunProtected(Running* running);
  void RunProgram(Running* running);
  void Release(const ScriptTable::Scripts& scripts);
  void Release(const FunctionLibrary& library);

  // Two or three seconds.
  static constexpr uint64_t kMostSteps = 500'000'000;

  FindRow find_row_;
  bool is_pure_ = false;
  PureRun* pure_run_ = nullptr;  // whenever Lua code of a pure engine runs
  uint64_t most_steps_ = kMostSteps;
  Stopwatch stopwatch_ = nullptr;
  // Shared, because a sliced call may outlive its node.
  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  std::unique_ptr<Sandbox> sandbox_;  // from the first script on
  int note_error_ = 0;                // these two functions, in the registry
  int run_code_ = 0;
  ScriptTable scripts_;
  struct PinnedText {
    std::string text;
    uint64_t until = 0;
  };
  std::map<std::string, PinnedText, std::less<>> pinned_libraries_;  // by SHA1
  uint64_t pin_age_ = 0;
  std::map<std::string, std::unique_ptr<FunctionLibrary>, std::less<>> libraries_;  // by name
  absl::flat_hash_map<std::string, const FunctionLibrary*> libraries_by_sha_;
  Running* running_ = nullptr;
};

}  // namespace cartwheel
