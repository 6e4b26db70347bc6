#include "cluster/requests/in_place/batch_coding.h"

#include "commands/program_call.h"
#include "commands/programs.h"

namespace cartwheel {

[[gnu::flatten]] void AppendCommand(const CommandRun& run, const CommandRun::Command& command,
                                    std::string* out) {
  Writer writer(out);
  writer.Byte(command.resp == Resp::k3 ? 1 : 0);
  writer.Varint(command.db);
  writer.Varint(command.words);
  writer.Bytes(command.row->name);
  for (const std::string_view word : run.WordsOf(command).subspan(1)) writer.Bytes(word);
}

bool ReadCommand(Reader* in, CommandRun* run) {
  const uint8_t resp3 = in->Byte();
  const uint64_t db = in->Varint();
  const uint64_t count = in->Varint();
  if (resp3 > 1 || count == 0 || count > in->rest().size()) return false;
  const size_t first = run->words.size();
  for (uint64_t i = 0; i < count; ++i) run->words.push_back(in->Bytes());
  const auto words = std::span(run->words).subspan(first);
  const CommandRow* row = run->commands.empty() ? nullptr : run->commands.back().row;
  if (row == nullptr || row->name != words[0]) row = FindProgram(words[0]);
  if (!in->ok() || row == nullptr || !MayTravelInRun(*row) || !ArityFits(*row, count)) return false;
  const NamedKeys keys = KeysOf(*row, words);
  if (keys.count != 1 || !MayName(db, words[keys.first])) return false;
  run->commands.push_back({.row = row,
                           .at = {},
                           .db = static_cast<uint32_t>(db),
                           .first_word = static_cast<uint32_t>(first),
                           .words = static_cast<uint32_t>(count),
                           .keys = keys,
                           .resp = resp3 != 0 ? Resp::k3 : Resp::k2});
  return true;
}

Bytes CallOf(const CommandRun& run, const CommandRun::Command& command) {
  const auto words = run.WordsOf(command);
  ProgramCall call;
  call.resp = command.resp;
  call.commands.push_back({command.db, command.row, {words.begin(), words.end()}});
  std::string bytes;
  EncodeCall(call, &bytes);
  return bytes;
}

}  // namespace cartwheel
