#include "commands/scripting/script_engine.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/memory_budgets.h"
#include "base/sha1.h"
#include "base/text.h"
#include "commands/programs.h"
#include "commands/scripting/libraries.h"
#include "commands/scripting/lua_replies.h"
#include "commands/scripting/pure_run.h"
#include "commands/scripting/redis_library.h"
#include "commands/scripting/sandbox.h"
#include "commands/scripting/shebang.h"

namespace cartwheel {
namespace {

// A home also holds libraries that the ring has deleted since.
constexpr size_t kMostHeldLibraries = 4 * kMostLibraries;
// The interpreter's steps between two checks of a script.
constexpr size_t kStepsAtOnce = 500;
// One step may read a script's largest string. The steps between two checks should read at most
// this much. But a check costs about as much as kLeastSteps ordinary steps.
constexpr size_t kBytesAtOnce = 4 << 20;
constexpr size_t kLeastSteps = 16;
constexpr uint64_t kStepWork = 4;
// Loading a library may take a script's steps divided by this.
constexpr uint64_t kLoadingShare = 4;
constexpr std::string_view kNoLuaMemory = "ERR not enough memory";
constexpr char kScriptSource[] = "@user_script";
constexpr char kFunctionSource[] = "@user_function";
// Its address is the engine's key in the registry.
constexpr char kEngineKey = 0;

ScriptEngine* OwnerOf(lua_State* lua) {
  lua_pushlightuserdata(lua, const_cast<char*>(&kEngineKey));
  lua_rawget(lua, LUA_REGISTRYINDEX);
  auto* const engine = static_cast<ScriptEngine*>(lua_touserdata(lua, -1));
  lua_pop(lua, 1);
  return engine;
}

// For an engine without a server's table. It runs PUBLISH itself, and never calls that handler.
const CommandRow* FindProgramOf(std::span<const std::string_view> words) {
  static constexpr CommandRow kPublish = {
      "publish", 3, kPubSub | kMayReplicate, kNoKeys, +[](Call&) {}, "", ""};
  const std::string name = LowerCase(words[0]);
  if (name == kPublish.name) return &kPublish;
  const CommandRow* const row = FindProgram(name);
  if (row != nullptr || words.size() == 1) return row;
  return FindProgram(name + "|" + LowerCase(words[1]));
}

std::string NoMemoryError(const LuaMemory& memory) {
  if (!memory.is_lowered) return std::string(kNoLuaMemory);
  return std::string(kNoLuaMemory) + ": 'maxmemory' or the container's limit leaves " +
         std::to_string(memory.most_bytes) + " bytes to Lua";
}

}  // namespace

ScriptEngine::ScriptEngine(FindRow find_row)
    : find_row_(find_row != nullptr ? find_row : FindProgramOf) {}

ScriptEngine::~ScriptEngine() = default;

std::unique_ptr<ScriptEngine> ScriptEngine::MakeAnother() const {
  auto other = std::make_unique<ScriptEngine>(find_row_);
  other->shared_ = shared_;
  other->stopwatch_ = stopwatch_;
  return other;
}

bool ScriptEngine::holds_much() const { return sandbox_ && sandbox_->holds_much(); }

void ScriptEngine::Open() {
  if (sandbox_) return;
  sandbox_ = std::make_unique<Sandbox>(memory(), [this](lua_State* lua, bool loads) {
    if (loads) return RedisLibrary::OpenForLibraries(lua, this);
    is_pure_ ? RedisLibrary::OpenPure(lua, this) : RedisLibrary::Open(lua, this);
  });
  lua_State* const lua = sandbox_->lua();
  lua_pushlightuserdata(lua, const_cast<char*>(&kEngineKey));
  lua_pushlightuserdata(lua, this);
  lua_rawset(lua, LUA_REGISTRYINDEX);
  lua_pushlightuserdata(lua, this);
  lua_pushcclosure(lua, NoteError, 1);
  note_error_ = luaL_ref(lua, LUA_REGISTRYINDEX);
  lua_pushcfunction(lua, RunCode);
  run_code_ = luaL_ref(lua, LUA_REGISTRYINDEX);
}

void ScriptEngine::PinLibrary(std::string_view sha, std::string_view text) {
  auto pinned = pinned_libraries_.find(sha);
  if (pinned == pinned_libraries_.end())
    pinned = pinned_libraries_.emplace(sha, PinnedText{std::string(text)}).first;
  pinned->second.until = pin_age_ + kPinnedSeconds;
}

std::string_view ScriptEngine::TextOfLibrary(std::string_view sha) const {
  if (const FunctionLibrary* const library = FindLibrary(sha)) return library->text;
  const auto pinned = pinned_libraries_.find(sha);
  return pinned != pinned_libraries_.end() ? pinned->second.text : std::string_view();
}

void ScriptEngine::AgePins() {
  ++pin_age_;
  std::erase_if(pinned_libraries_,
                [this](const auto& one) { return one.second.until <= pin_age_; });
}

void ScriptEngine::DropScripts(const std::function<bool(const Script&)>& is_chosen) {
  Release(scripts_.Take(is_chosen));
}

void ScriptEngine::Release(const ScriptTable::Scripts& scripts) {
  for (const auto& script : scripts) {
    luaL_unref(sandbox_->lua(), LUA_REGISTRYINDEX, script->function);
  }
  if (!scripts.empty() && holds_much()) sandbox_->Collect();
}

void ScriptEngine::Release(const FunctionLibrary& library) {
  for (const FunctionLibrary::Function& function : library.functions) {
    luaL_unref(sandbox_->lua(), LUA_REGISTRYINDEX, function.place);
  }
}

void ScriptEngine::DropLibraries(const std::function<bool(const FunctionLibrary&)>& is_chosen) {
  const size_t dropped = std::erase_if(libraries_, [&](const auto& entry) {
    if (!is_chosen(*entry.second)) return false;
    Release(*entry.second);
    libraries_by_sha_.erase(entry.second->sha);
    return true;
  });
  if (dropped > 0 && holds_much()) sandbox_->Collect();
}

void ScriptEngine::DropLibrary(std::string_view name) {
  const auto found = libraries_.find(name);
  if (found == libraries_.end()) return;
  Release(*found->second);
  libraries_by_sha_.erase(found->second->sha);
  libraries_.erase(found);
  if (holds_much()) sandbox_->Collect();
}

void ScriptEngine::DropIdleLibraries() {
  if (holds_much()) DropLibraries([](const FunctionLibrary& library) { return library.is_idle; });
  for (const auto& [name, library] : libraries_) library->is_idle = true;
}

Result<const Script*> ScriptEngine::Load(std::string_view text) {
  Open();
  if (const Script* const known = scripts_.FindText(text)) return known;
  if (scripts_.IsFull())
    Release(scripts_.TakeOldest([this](const Script& script) { return IsPinned(script); }));
  auto script = std::make_unique<Script>();
  std::string_view body = text;
  if (Result<void> good = ReadShebang(&body, script.get()); !good) {
    return std::unexpected(std::move(good.error()));
  }
  const size_t lua_bytes = sandbox_->bytes();
  const std::string error = sandbox_->Compile(body, kScriptSource);
  if (!error.empty()) {
    return Error(ErrorCode::kInvalid, "ERR Error compiling script (new function): " + error);
  }
  script->function = luaL_ref(sandbox_->lua(), LUA_REGISTRYINDEX);
  // Lua may have freed garbage meanwhile.
  script->code_bytes = std::max(sandbox_->bytes(), lua_bytes + text.size()) - lua_bytes;
  script->sha = Sha1Hex(text);
  script->text = text;
  return scripts_.Add(std::move(script));
}

Result<const FunctionLibrary*> ScriptEngine::LoadLibrary(std::string_view text) {
  Open();
  const auto refuse = [](std::string reason) {
    return Error(ErrorCode::kInvalid, std::move(reason));
  };
  std::string_view body = text;
  auto name = ReadLibraryName(&body);
  if (!name) return std::unexpected(std::move(name.error()));
  if (const auto old = libraries_.find(*name);
      old != libraries_.end() && old->second->text == text) {
    old->second->is_idle = false;
    return old->second.get();
  }
  // A failed load should leave the old version's variables. But the new one may need their memory.
  if (holds_much()) DropLibrary(*name);
  if (libraries_.size() >= kMostHeldLibraries) DropLibraries([](const auto&) { return true; });
  const std::string mistake = sandbox_->Compile(body, kFunctionSource);
  if (!mistake.empty()) return refuse("ERR Error compiling function: " + mistake);
  auto library = std::make_unique<FunctionLibrary>();
  library->name = *std::move(name);
  library->sha = Sha1Hex(text);
  library->text = text;
  Running running;
  running.place = luaL_ref(sandbox_->lua(), LUA_REGISTRYINDEX);
  running.library = library.get();
  if (is_pure_) running.meter = pure_run_->meter();
  running.most_steps = most_steps_ / kLoadingShare;
  sandbox_->ShowLibraryGlobals(true);
  const bool good = RunProtected(&running);
  sandbox_->ShowLibraryGlobals(false);
  luaL_unref(sandbox_->lua(), LUA_REGISTRYINDEX, running.place);
  if (!good) Release(*library);
  if ((!good || library->functions.empty()) && holds_much()) sandbox_->Collect();
  if (running.stopped) return refuse("ERR Error registering functions: ERR FUNCTION LOAD timeout");
  if (!good) return refuse("ERR Error registering functions: " + running.error);
  if (library->functions.empty()) return refuse("ERR No functions registered");
  DropLibrary(library->name);
  const FunctionLibrary* const loaded = library.get();
  libraries_by_sha_[loaded->sha] = loaded;
  libraries_[loaded->name] = std::move(library);
  return loaded;
}

const FunctionLibrary* ScriptEngine::FindLibrary(std::string_view sha) const {
  const auto found = libraries_by_sha_.find(absl::string_view(sha.data(), sha.size()));
  if (found == libraries_by_sha_.end()) return nullptr;
  found->second->is_idle = false;
  return found->second;
}

void ScriptEngine::PushWords(std::span<const std::string_view> words) {
  lua_State* const lua = sandbox_->lua();
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  int place = 0;
  for (const std::string_view word : words) {
    lua_pushlstring(lua, word.data(), word.size());
    lua_rawseti(lua, -2, ++place);
    if (place % kStringsAtOnce == 0) ChargeTime(lua);
  }
}

void ScriptEngine::ClearWords() {
  for (const char* const name : {"KEYS", "ARGV"}) {
    lua_pushnil(sandbox_->lua());
    sandbox_->SetGlobal(name);
  }
}

int64_t ScriptEngine::TimeUs() {
  // If somebody sets the clock back by more, scripts follow it.
  constexpr int64_t kMostAheadUs = 1'000'000;
  if (running_->time_us != 0) return running_->time_us;
  const int64_t now_us = host() != nullptr ? host()->TimeUs() : running_->x->now_ms() * 1000;
  int64_t& last_us = shared_->last_time_us;
  last_us = last_us - now_us > kMostAheadUs ? now_us : std::max(now_us, last_us + 1);
  return running_->time_us = last_us;
}

int64_t ScriptEngine::ClockUs(lua_State* lua) {
  const ScriptEngine* const engine = OwnerOf(lua);
  if (engine->stopwatch_ != nullptr) return engine->stopwatch_();
  return static_cast<int64_t>(engine->running_->steps * kStepWork / 1000);
}

uint32_t ScriptEngine::LevelIn(lua_State* lua) {
  const Execution* const x = OwnerOf(lua)->running_->x;
  return x != nullptr ? x->settings().level : kOldestLevel;
}

void ScriptEngine::Stop(std::string_view error) {
  running_->stopped = true;
  running_->error = error;
  lua_sethook(sandbox_->lua(), Supervise, LUA_MASKCOUNT, 1);
}

void ScriptEngine::Spend(uint64_t work) {
  if (is_pure_) return SpendPure(work);
  Execution* const x = running_->x;
  if (x == nullptr || running_->stopped) return;
  x->meter()->Spend(work);
  if (!x->Affords(0)) Stop("ERR the script was stopped");
  if (x->WritesTooMuch()) Stop(kPastMemoryShare);
  if (x->reads_too_much() || x->written_bytes() > kMostMovedBytes) {
    Stop("ERR the script has written or read too much");
  }
}

void ScriptEngine::Supervise(lua_State* lua, lua_Debug* /*where*/) {
  ScriptEngine* const engine = OwnerOf(lua);
  const auto steps = static_cast<uint64_t>(lua_gethookcount(lua));
  ChargeAtLeast(lua, steps * kStepWork, engine->UncountedWork());
  if (engine->is_pure_) engine->sandbox_->CollectAfterLargeBlocks(lua);
  engine->ScheduleCheck(lua);
}

void ScriptEngine::ChargeTime(lua_State* lua) {
  ScriptEngine* const engine = OwnerOf(lua);
  ChargeAtLeast(lua, 0, engine->UncountedWork());
  engine->NoteCheck();
}

void ScriptEngine::WatchCoroutine(lua_State* lua, lua_State* coroutine) {
  lua_sethook(coroutine, Supervise, LUA_MASKCOUNT, kLeastSteps);
  Supervise(lua, nullptr);  // the coroutine may end before its first check
}

// Each coroutine has a hook of its own, which a new large block does not hasten.
void ScriptEngine::ScheduleCheck(lua_State* lua) {
  const size_t steps = lua == sandbox_->lua() ? kBytesAtOnce / (sandbox_->largest_block() + 1) : 0;
  lua_sethook(lua, Supervise, LUA_MASKCOUNT,
              static_cast<int>(std::clamp(steps, kLeastSteps, kStepsAtOnce)));
  NoteCheck();
}

void ScriptEngine::NoteCheck() {
  if (stopwatch_ == nullptr) return;
  running_->checked_us = stopwatch_();
  running_->checked_work = CountedWork();
}

uint64_t ScriptEngine::CountedWork() const {
  if (running_->meter == nullptr) return 0;
  return running_->meter->spent() + (is_pure_ ? pure_run_->unpaid_work() : 0);
}

// The nanoseconds since the last check that the meter has not seen.
uint64_t ScriptEngine::UncountedWork() const {
  // More is likely time in which the process did not run. One such gap must not make a script long.
  constexpr int64_t kMostUs = 2000;
  const uint64_t work = CountedWork();
  const bool has_paused = work < running_->checked_work;
  if (stopwatch_ == nullptr || has_paused) return 0;
  const int64_t took_us = std::clamp<int64_t>(stopwatch_() - running_->checked_us, 0, kMostUs);
  const auto took = static_cast<uint64_t>(took_us) * 1000;
  return took - std::min(took, work - running_->checked_work);
}

void ScriptEngine::Charge(lua_State* lua, uint64_t work) { ChargeAtLeast(lua, work, 0); }

void ScriptEngine::ChargeAtLeast(lua_State* lua, uint64_t work, uint64_t took) {
  ScriptEngine* const engine = OwnerOf(lua);
  if (engine == nullptr) return;  // the sandbox is being built
  Running& running = *engine->running_;
  took = std::max(work, took);
  // The stopwatch goes on while the process does not run, so it only makes a resolver pause.
  running.steps += (engine->is_pure_ ? work : took) / kStepWork;
  if (!running.stopped && running.steps > running.most_steps)
    engine->Stop("ERR the script ran too long");
  engine->Spend(took);
  if (!running.stopped) return;
  lua_sethook(lua, Supervise, LUA_MASKCOUNT, 1);  // a coroutine may catch the error, too
  luaL_error(lua, "the script was stopped");
}

void ScriptEngine::Fail(lua_State* lua, std::string_view error) {
  OwnerOf(lua)->Stop(error);
  Raise(lua, error);
}

// Runs the code of `running_`, and writes what it returns.
int ScriptEngine::RunCode(lua_State* lua) {
  auto* const engine = static_cast<ScriptEngine*>(lua_touserdata(lua, 1));
  Running& running = *engine->running_;
  lua_rawgeti(lua, LUA_REGISTRYINDEX, running.place);
  lua_replace(lua, 1);
  if (running.request != nullptr) {
    engine->PushWords(running.request->keys);
    if (running.arguments == 0) engine->sandbox_->SetGlobal("KEYS");
    engine->PushWords(running.request->arguments);
    if (running.arguments == 0) engine->sandbox_->SetGlobal("ARGV");
  }
  lua_call(lua, running.arguments, 1);
  if (running.x != nullptr && engine->is_pure_) TakeResult(lua, &running);
  if (running.x == nullptr || engine->is_pure_) return 0;
  running.reply.clear();
  WriteValue(lua, running.resp == Resp::k3,
             ReplyWriter(&running.reply, running.x->reply().version()));
  return 0;
}

// Builds the client's error line, with the script's name and the line number.
int ScriptEngine::NoteError(lua_State* lua) {
  auto* const engine = static_cast<ScriptEngine*>(lua_touserdata(lua, lua_upvalueindex(1)));
  Running& running = *engine->running_;
  if (running.stopped) return 1;
  std::string_view text = "ERR unknown error";
  if (lua_type(lua, 1) == LUA_TTABLE) {
    lua_getfield(lua, 1, "err");
    if (lua_type(lua, -1) == LUA_TSTRING) text = lua_tostring(lua, -1);
    running.error = text;
  } else {
    if (lua_isboolean(lua, 1)) {
      lua_pushstring(lua, lua_toboolean(lua, 1) != 0 ? "true" : "false");
      lua_replace(lua, 1);
    }
    const bool is_text = lua_isstring(lua, 1) != 0;
    running.error =
        std::string("ERR ").append(is_text ? lua_tostring(lua, 1) : luaL_typename(lua, 1));
  }
  if (running.name.empty()) return 1;
  running.error.append(" script: ").append(running.name);
  std::string source = running.arguments == 0 ? kScriptSource : kFunctionSource;
  constexpr int kMostLevels = 100;  // each past tail call counts as a level
  int line = 0;
  lua_Debug at;
  for (int level = 1; level < kMostLevels && lua_getstack(lua, level, &at) != 0; ++level) {
    lua_getinfo(lua, "Sl", &at);
    if (at.currentline < 0 || std::string_view(at.source) == kSandboxSource) continue;
    line = at.currentline;
    break;
  }
  if (line > 0) running.error += ", on " + source + ":" + std::to_string(line) + ".";
  return 1;
}

bool ScriptEngine::RunProtected(Running* running) {
  running_ = running;
  lua_State* const lua = sandbox_->lua();
  lua_rawgeti(lua, LUA_REGISTRYINDEX, note_error_);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, run_code_);
  lua_pushlightuserdata(lua, this);
  ScheduleCheck(lua);
  sandbox_->Begin(running->meter);
  const int status = lua_pcall(lua, 1, 0, 1);
  // Without memory or stack, Lua does not call NoteError.
  if (status != 0 && running->error.empty()) {
    running->error = status == LUA_ERRMEM ? NoMemoryError(*memory()) : "ERR stack overflow";
  }
  lua_sethook(lua, nullptr, 0, 0);
  lua_settop(lua, 0);
  if (holds_much()) ClearWords();
  sandbox_->End();
  running_ = nullptr;
  return status == 0 && !running->stopped;
}

void ScriptEngine::RunProgram(Running* running) {
  Execution& x = *running->x;
  running->db = x.db();
  running->meter = x.meter();
  running->most_steps = x.meter()->pauses() ? UINT64_MAX : most_steps_;
  sandbox_->Reset(x.chance()->Next());
  const Execution::Mark mark = x.SetMark();
  if (RunProtected(running)) return x.reply().Encoded(std::move(running->reply));
  if (x.misses_keys()) return;  // the home takes everything back
  // Redis would have run such a script to its end, and a client may well send it again.
  const bool is_cut_short =
      running->stopped || running->was_refused || running->error.starts_with(kNoLuaMemory);
  if (is_cut_short || !Has(x.settings().level, Feature::kErrorsKeepWrites)) x.TakeBack(mark);
  x.Error(running->error);
}

void ScriptEngine::Run(Execution& x, const Script& script, const Request& request) {
  Running running;
  running.x = &x;
  running.name = script.sha;
  running.request = &request;
  running.place = script.function;
  running.only_reads = request.only_reads || script.only_reads;
  running.allows_oom = script.allows_oom;
  RunProgram(&running);
}

void ScriptEngine::Call(Execution& x, const FunctionLibrary::Function& function,
                        const Request& request) {
  Running running;
  running.x = &x;
  running.name = function.name;
  running.request = &request;
  running.place = function.place;
  running.arguments = 2;
  running.only_reads = request.only_reads || function.only_reads();
  running.allows_oom = function.allows_oom();
  ClearWords();
  RunProgram(&running);
}

}  // namespace cartwheel
