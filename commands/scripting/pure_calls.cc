// ScriptEngine, for functions whose result must follow from their arguments alone: resolvers.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/memory_budgets.h"
#include "commands/scripting/lua_replies.h"
#include "commands/scripting/sandbox.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

// About a tenth of a second.
constexpr uint64_t kMostPureSteps = 25'000'000;
// Loading cannot pause, so it gets far less (ScriptEngine::LoadLibrary takes a share of this).
constexpr uint64_t kPureLoadingSteps = 2'000'000;
constexpr uint64_t kCompileWorkOfByte = 30;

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

Result<std::string> ScriptEngine::Evaluate(Execution& x, std::string_view library_text,
                                           std::string_view name, const Request& request) {
  CHECK(is_pure_);
  x.meter()->Spend(library_text.size() * kCompileWorkOfByte);
  // Each call loads the library anew, so none of its variables lasts.
  const auto library = LoadLibrary(library_text);
  if (!library) return tl::unexpected(library.error());
  const FunctionLibrary::Function* const function = (*library)->Find(name);
  Running running;
  running.error = function == nullptr ? "its library has no such function" : "";
  if (function != nullptr) {
    running.x = &x;
    running.request = &request;
    running.place = function->place;
    running.arguments = 2;
    running.most_steps = kMostPureSteps;
    sandbox_->Reset(0);
  }
  const bool is_good = function != nullptr && RunProtected(&running);
  DropLibraries([](const FunctionLibrary&) { return true; });
  if (!is_good) return Error(ErrorCode::kInvalid, std::move(running.error));
  return std::move(running.reply);
}

}  // namespace cartwheel
