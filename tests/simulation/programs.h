// Programs for the simulator's clients: builds operations from words, and parses their replies.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "cluster/api/client_op.h"
#include "commands/program_call.h"
#include "commands/programs.h"

namespace cartwheel::sim {

inline ProgramOperation MakeProgram(const Key& key, const std::vector<std::string_view>& words,
                                    bool may_wait = false) {
  ProgramCall call;
  call.may_wait = may_wait;
  call.commands.push_back({key.db, FindProgram(words[0]), {words.begin(), words.end()}});
  CHECK(call.commands[0].row != nullptr);
  ProgramOperation program{key, {}};
  std::string bytes;
  EncodeCall(call, &bytes);
  program.call = std::move(bytes);
  return program;
}

// An EXEC of these commands in the key's db. It runs unless a watched key has changed.
inline ProgramOperation MakeTransactionLike(ProgramCall call, const Key& key,
                                            const std::vector<std::vector<std::string>>& commands) {
  call.transaction = true;
  for (const std::vector<std::string>& words : commands) {
    call.commands.push_back({key.db, FindProgram(words[0]), {words.begin(), words.end()}});
    CHECK(call.commands.back().row != nullptr);
  }
  ProgramOperation program{key, {}};
  std::string bytes;
  EncodeCall(call, &bytes);
  program.call = std::move(bytes);
  return program;
}

inline ProgramOperation MakeTransaction(const Key& key,
                                        const std::vector<std::vector<std::string>>& commands,
                                        std::vector<ProgramCall::Watched> watched = {}) {
  ProgramCall call;
  call.watched = std::move(watched);
  return MakeTransactionLike(std::move(call), key, commands);
}

// A transaction across slots. `hold` and `only_holds` are as in ProgramCall.
inline ProgramOperation MakeAcross(uint32_t db,
                                   const std::vector<std::vector<std::string>>& commands,
                                   uint64_t hold = 0, bool only_holds = false) {
  ProgramCall call;
  call.is_across = true;
  call.hold = hold;
  call.only_holds = only_holds;
  return MakeTransactionLike(std::move(call), {db, commands[0][1]}, commands);
}

// The words of the program's first command.
inline std::vector<std::string> WordsOf(const ProgramOperation& program) {
  ProgramCall call;
  CHECK(DecodeCall(program.call, &call));
  return {call.commands[0].words.begin(), call.commands[0].words.end()};
}

// A reply as people read it: "OK", "(nil)", a number, a value, or an error's line.
inline std::string TextOf(std::string_view reply) {
  if (reply.starts_with("$-1") || reply.starts_with("*-1")) return "(nil)";
  const size_t end = reply.find("\r\n");
  if (reply.starts_with('$')) return std::string(reply.substr(end + 2, reply.size() - end - 4));
  return std::string(reply.substr(1, end - 1));
}

// TextOf for consecutive replies, and for each element of an array.
inline std::vector<std::string> TextsOf(std::string_view replies) {
  std::vector<std::string> texts;
  while (!replies.empty()) {
    const bool is_null = replies.starts_with("$-1") || replies.starts_with("*-1");
    size_t end = replies.find("\r\n") + 2;
    if (replies.starts_with('$') && !is_null) end = replies.find("\r\n", end) + 2;
    if (!replies.starts_with('*') || is_null) texts.push_back(TextOf(replies.substr(0, end)));
    replies.remove_prefix(end);
  }
  return texts;
}

}  // namespace cartwheel::sim
