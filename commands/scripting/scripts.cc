// Commands that run scripts (commands/scripting/script_engine.h).
#include <algorithm>
#include <optional>

#include "base/decimal.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

constexpr std::string_view kBadKeyCount = "ERR Bad number of keys provided";
constexpr std::string_view kMayWrite =
    "ERR Can not execute a script with write flag using *_ro command.";

// numkeys [key ...] [arg ...], from the third word on. On an error, replies and returns nothing.
std::optional<ScriptEngine::Request> ReadRequest(Execution& x, bool only_reads,
                                                 std::string_view no_number) {
  const auto keys = ParseInteger(x.word(2));
  const auto rest = x.words().subspan(3);
  std::string_view error;
  if (!keys) {
    error = no_number;
  } else if (*keys > static_cast<int64_t>(rest.size())) {
    error = "ERR Number of keys can't be greater than number of args";
  } else if (*keys < 0) {
    error = "ERR Number of keys can't be negative";
  }
  if (!error.empty()) {
    x.Error(error);
    return std::nullopt;
  }
  const auto count = static_cast<size_t>(*keys);
  return ScriptEngine::Request{rest.first(count), rest.subspan(count), only_reads};
}

// If the program runs without a node, replies with an error and returns nullptr.
ScriptEngine* EngineOf(Execution& x) {
  ScriptEngine* const engine = x.settings().scripts;
  if (engine == nullptr) x.Error("ERR there is no engine for scripts");
  return engine;
}

void RunScript(Execution& x, const Script& script, bool only_reads) {
  const auto request = ReadRequest(x, only_reads, kNotAnInteger);
  if (!request) return;
  if (script.needs_room() && x.lacks_room()) return x.Error(NoRoomError(x.settings().in_memory));
  if (only_reads && script.declares_writes()) return x.Error(kMayWrite);
  x.settings().scripts->Run(x, script, *request);
}

void RunText(Execution& x, bool only_reads) {
  ScriptEngine* const engine = EngineOf(x);
  if (engine == nullptr) return;
  const auto script = engine->Load(x.word(1));
  if (!script) return x.Error(script.error().message);
  RunScript(x, **script, only_reads);
}
void Eval(Execution& x) { RunText(x, false); }
void EvalRo(Execution& x) { RunText(x, true); }

// If this node does not know the script, the coordinator then sends its text.
void RunKnown(Execution& x, bool only_reads) {
  ScriptEngine* const engine = EngineOf(x);
  if (engine == nullptr) return;
  const Script* const script = engine->Find(x.word(1));
  if (script == nullptr) return x.Error(kNoSuchScript);
  RunScript(x, *script, only_reads);
}
void EvalSha(Execution& x) { RunKnown(x, false); }
void EvalShaRo(Execution& x) { RunKnown(x, true); }

// The coordinator has replaced the function's name in word 1 with a CalledFunction.
void CallFunction(Execution& x, bool only_reads) {
  ScriptEngine* const engine = EngineOf(x);
  if (engine == nullptr) return;
  const CalledFunction called(x.word(1));
  if (called.name.empty()) return x.Error("ERR Function not found");
  const FunctionLibrary* library = engine->FindLibrary(called.sha);
  if (library == nullptr) {
    const std::string_view text =
        called.text.empty() ? engine->TextOfLibrary(called.sha) : called.text;
    if (text.empty()) return x.Error(kNoSuchScript);
    const auto loaded = engine->LoadLibrary(text);
    if (!loaded) return x.Error(loaded.error().message);
    library = *loaded;
  }
  const FunctionLibrary::Function* const function = library->Find(called.name);
  if (function == nullptr) return x.Error("ERR Function not found");
  const auto request = ReadRequest(x, only_reads, kBadKeyCount);
  if (!request) return;
  if (function->needs_room() && x.lacks_room()) return x.Error(NoRoomError(x.settings().in_memory));
  if (only_reads && !function->only_reads()) return x.Error(kMayWrite);
  engine->Call(x, *function, *request);
}
void Fcall(Execution& x) { CallFunction(x, false); }
void FcallRo(Execution& x) { CallFunction(x, true); }

constexpr uint32_t kEvaluates = kNoScript | kSkipMonitor | kMayReplicate | kNoMandatoryKeys |
                                kStale | kMovableKeys | kOneSlot | kRunsScript;
constexpr uint32_t kEvaluatesRo = kNoScript | kSkipMonitor | kNoMandatoryKeys | kStale |
                                  kMovableKeys | kReadonly | kOneSlot | kRunsScript;
constexpr KeyRange kScriptKeys = CountedKeys(2, kChangesKey);
constexpr KeyRange kScriptKeysRo = CountedKeys(2, kReadsKey);
constexpr std::string_view kInOneSlot =
    "its keys must share a slot; it can list keys only in an unsharded database";

constexpr CommandRow kScriptPrograms[] = {
    {"eval", -3, kEvaluates, kScriptKeys, Eval, "2.6.0", "Runs a script.",
     "script numkeys:integer [key ...] [arg ...]", kInOneSlot},
    {"eval_ro", -3, kEvaluatesRo, kScriptKeysRo, EvalRo, "7.0.0", "Runs a script that only reads.",
     "script numkeys:integer [key ...] [arg ...]", kInOneSlot},
    {"evalsha", -3, kEvaluates, kScriptKeys, EvalSha, "2.6.0",
     "Runs a script that the ring knows, by its SHA1.", "sha1 numkeys:integer [key ...] [arg ...]",
     kInOneSlot},
    {"evalsha_ro", -3, kEvaluatesRo, kScriptKeysRo, EvalShaRo, "7.0.0",
     "Runs a script that only reads, by its SHA1.", "sha1 numkeys:integer [key ...] [arg ...]",
     kInOneSlot},
    {"fcall", -3, kEvaluates, kScriptKeys, Fcall, "7.0.0", "Calls a function of a library.",
     "function numkeys:integer [key ...] [arg ...]", kInOneSlot},
    {"fcall_ro", -3, kEvaluatesRo, kScriptKeysRo, FcallRo, "7.0.0",
     "Calls a function that only reads.", "function numkeys:integer [key ...] [arg ...]",
     kInOneSlot},
};

}  // namespace

CommandFamily ScriptPrograms() { return {"scripting", kScriptPrograms}; }

}  // namespace cartwheel
