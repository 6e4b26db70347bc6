#include "commands/reading_calls.h"

#include <algorithm>

#include "commands/program_call.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

// `word` is the command's first argument.
bool DeclaresNoWrites(std::string_view command, std::string_view word, ScriptEngine* engine) {
  if (command == "fcall") {
    const CalledFunction called(word);
    const FunctionLibrary* const library = engine->FindLibrary(called.sha);
    const auto* const function = library != nullptr ? library->Find(called.name) : nullptr;
    return function != nullptr && function->only_reads();
  }
  const Script* script = nullptr;
  if (command == "evalsha") script = engine->Find(word);
  if (command == "eval" && word.starts_with("#!")) script = engine->Load(word).value_or(nullptr);
  return script != nullptr && script->only_reads;
}

}  // namespace

bool OnlyReads(std::string_view call, const ProgramSettings& settings) {
  ProgramCall decoded;
  if (!DecodeCall(call, &decoded)) return false;
  return std::ranges::all_of(decoded.commands, [&](const ProgramCall::Command& command) {
    const CommandRow& row = *command.row;
    if ((row.flags & kReadonly) != 0) return true;
    return (row.flags & kRunsScript) != 0 && settings.scripts != nullptr &&
           DeclaresNoWrites(row.name, command.words[1], settings.scripts);
  });
}

}  // namespace cartwheel
