// ScriptEngine, for functions whose result must follow from their arguments alone: resolvers.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/memory_budgets.h"
#include "commands/scripting/lua_replies.h"
#include "commands/scripting/pure_run.h"
#include "commands/scripting/sandbox.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

// About a tenth of a second.
constexpr uint64_t kMostPureSteps = 25'000'000;
// Each run loads its library, so that gets far less (ScriptEngine::LoadLibrary takes a share of
// this).
constexpr uint64_t kPureLoadingSteps = 2'000'000;
constexpr uint64_t kCompileWorkOfByte = 30;
// More garbage must not stay, because it would count against the next run.
constexpr size_t kMostIdlePureBytes = 1 << 20;

}  // namespace

std::unique_ptr<ScriptEngine> ScriptEngine::MakePure() const {
  std::unique_ptr<ScriptEngine> pure = MakeAnother();
  pure->is_pure_ = true;
  pure->most_steps_ = kPureLoadingSteps;
  pure->Open();
  Sandbox& sandbox = *pure->sandbox_;
  sandbox.set_refused_bytes(kPureRefusedBytes);
  for (const char* const name : {"os", "gcinfo", "collectgarbage"}) {
    lua_pushnil(sandbox.lua());
    sandbox.SetGlobal(name);
  }
  sandbox.Hide("math", "random");
  sandbox.Hide("math", "randomseed");
  return pure;
}

// The value at the top is the function's result.
void ScriptEngine::TakeResult(lua_State* lua, Running* running) {
  if (lua_type(lua, -1) == LUA_TTABLE) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == LUA_TSTRING) Fail(lua, TextAt(lua, -1));
    lua_pop(lua, 1);
  }
  if (lua_type(lua, -1) != LUA_TSTRING)
    Fail(lua, fmt::format("it must return a string, and not a {}", luaL_typename(lua, -1)));
  const std::string_view text = TextAt(lua, -1);
  const ProgramSettings& settings = running->x->settings();
  const uint64_t most =
      std::min({settings.max_value_bytes, settings.max_key_bytes, settings.max_write_bytes});
  if (text.size() > most) Fail(lua, fmt::format("its result has more than {} bytes", most));
  running->reply = text;
}

void ScriptEngine::SetPureRun(PureRun* run) {
  CHECK(is_pure_);
  pure_run_ = run;
  sandbox_->set_pure_run(run);
}

void ScriptEngine::SpendPure(uint64_t work) {
  if (running_->stopped) return;
  pure_run_->Spend(work);
  if (pure_run_->is_late() || !pure_run_->meter()->Affords(0)) Stop("ERR the script was stopped");
}

Result<const FunctionLibrary*> ScriptEngine::LoadPure(std::string_view library_text) {
  WorkMeter meter;
  PureRun run(&meter, shared_->cpu_clock, memory(), 0);
  SetPureRun(&run);
  auto library = LoadLibrary(library_text);
  SetPureRun(nullptr);
  return library;
}

Result<std::string> ScriptEngine::CallPure(Execution& x, const FunctionLibrary& library,
                                           std::string_view name, const Request& request) {
  const FunctionLibrary::Function* const function = library.Find(name);
  if (function == nullptr) return Error(ErrorCode::kInvalid, "its library has no such function");
  Running running;
  running.x = &x;
  running.meter = x.meter();
  running.request = &request;
  running.place = function->place;
  running.arguments = 2;
  running.most_steps = kMostPureSteps;
  sandbox_->Reset(0);
  if (!RunProtected(&running)) return Error(ErrorCode::kInvalid, std::move(running.error));
  return std::move(running.reply);
}

Result<std::string> ScriptEngine::Evaluate(Execution& x, std::string_view library_text,
                                           std::string_view name, const Request& request) {
  x.meter()->Spend(library_text.size() * kCompileWorkOfByte);
  size_t value_bytes = 0;
  for (const std::string_view value : request.arguments) value_bytes += value.size();
  PureRun run(x.meter(), shared_->cpu_clock, memory(), value_bytes);
  SetPureRun(&run);
  // Each call loads the library anew, so none of its variables lasts.
  Result<std::string> value = LoadLibrary(library_text).and_then([&](const auto* library) {
    return CallPure(x, *library, name, request);
  });
  SetPureRun(nullptr);
  DropLibraries([](const FunctionLibrary&) { return true; });
  if (sandbox_->bytes() > kMostIdlePureBytes) sandbox_->Collect();
  if (auto excess = value ? std::nullopt : run.Excess()) value.error().message = *std::move(excess);
  return value;  // NOLINT(clang-analyzer-core.StackAddressEscape): SetPureRun has let go of `run`
}

}  // namespace cartwheel
