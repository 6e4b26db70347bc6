#include "server/execution/key_by_key.h"

#include <map>
#include <utility>
#include <vector>

#include "base/memory_budgets.h"
#include "commands/program_call.h"

namespace cartwheel {
namespace {

// Returns the command with only one of its keys. The keys must be adjacent.
ProgramCall::Command WithKey(const ProgramCall::Command& command, const std::vector<size_t>& keys,
                             size_t key) {
  ProgramCall::Command one{command.db, command.row, {}};
  const auto count = static_cast<size_t>(command.row->keys[0].count);
  one.words.assign(command.words.begin(), command.words.begin() + keys[0]);
  if (count != 0) one.words[count] = "1";
  one.words.push_back(command.words[key]);
  if (command.row->keys[0].with_ids) {
    // XREAD ... STREAMS a b 0 0
    one.words.push_back(command.words[key + keys.size()]);
  } else {
    one.words.insert(one.words.end(), command.words.begin() + keys.back() + 1, command.words.end());
  }
  return one;
}

}  // namespace

void StartKeyByKey(Call& call, std::string_view bytes, Continuation then) {
  ProgramCall program;
  CHECK(DecodeCall(bytes, &program));
  const ProgramCall::Command command = program.commands[0];
  std::vector<size_t> keys;
  ForEachKey(*command.row, command.words, [&](size_t index) { keys.push_back(index); });
  std::vector<std::pair<Key, std::string>> calls;
  size_t all_bytes = 0;
  for (const size_t key : keys) {
    program.commands[0] = WithKey(command, keys, key);
    // In BLMPOP 0 2 a LEFT, the direction counts as a key, so a word is missing.
    if (!ArityFits(*command.row, program.commands[0].words.size())) {
      return call.Error("ERR syntax error");
    }
    std::string one;
    EncodeCall(program, &one);
    all_bytes += one.size();
    if (all_bytes > kMostBytesOfAllCalls) return call.Error("ERR the command is too long to wait");
    calls.emplace_back(KeyName(command.db, command.words[key]).Copy(), std::move(one));
  }
  ProgramOperation operation{std::move(calls[0].first), std::move(calls[0].second), call.r(),
                             call.w()};
  calls.erase(calls.begin());
  operation.others = std::move(calls);
  call.Start(std::move(operation), then);
}

void JoinTriples(Call& call, std::span<const std::string_view> words, void (*then)(Call&)) {
  std::map<std::string_view, ProgramCall> programs;
  for (auto triple = words.begin() + 1; triple < words.end(); triple += 3) {
    auto& commands = programs[*triple].commands;
    if (commands.empty()) commands.push_back({call.db(), &call.command(), {words[0]}});
    commands[0].words.insert(commands[0].words.end(), triple, triple + 3);
  }
  for (auto& [key, program] : programs) {
    program.imports = call.imports();
    std::string bytes;
    EncodeCall(program, &bytes);
    call.Join(ProgramOperation{{call.db(), std::string(key)}, std::move(bytes), call.r(), call.w()},
              then);
  }
}

}  // namespace cartwheel
