#include "tests/simulation/world/run_calls.h"

#include "base/check.h"
#include "commands/programs.h"
#include "commands/reading_calls.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel::sim {

CommandRun::Command& AddCall(const Node& node, uint32_t db, const CallWords& call,
                             bool is_transaction, CommandRun* run) {
  CommandRun::Command& command = run->commands.emplace_back();
  run->layout_epoch = node.cluster().state().layouts.epoch;
  command.db = db;
  command.first_word = static_cast<uint32_t>(run->words.size());
  if (is_transaction) command.flags = CommandRun::kTransaction;
  for (const std::vector<std::string>& words : call) {
    const CommandRow* const row = FindProgram(words[0]);
    CHECK(row != nullptr);
    run->words.insert(run->words.end(), words.begin(), words.end());
    if (command.row != nullptr) {
      run->Queue(*row, words.size(), &command);
      continue;
    }
    command.row = row;
    command.words = static_cast<uint32_t>(words.size());
    command.keys = KeysOf(*row, run->WordsOf(command));
    command.at = node.keys().Place({db, run->KeyOf(command)});
  }
  return command;
}

CommandRun::Way OwnWayOfCall(const CommandRun::Command& command) {
  using enum CommandRun::Way;
  if (command.Has(CommandRun::kTransaction)) return kProgram;
  if (command.row->name == "get") return kGet;
  return command.row->name == "set" && command.words == 3 ? kPut : kProgram;
}

bool CallOnlyReads(const Node& node, const CommandRun& run, const CommandRun::Command& command) {
  return !run.AnyPart(command, [&node](const CommandRow& row, CommandRun::Words words) {
    return !OnlyReads(row, words, node.services().scripts);
  });
}

void NameScriptBySha(const Node& node, std::vector<std::string>* words) {
  std::string& name = words->front();
  if (name != "eval" && name != "eval_ro") return;
  const auto script = node.services().scripts->Load((*words)[1]);
  if (!script) return;
  node.services().scripts->Pin(**script);
  name = std::string(name == "eval" ? "evalsha" : "evalsha_ro");
  (*words)[1] = (*script)->sha;
}

}  // namespace cartwheel::sim
