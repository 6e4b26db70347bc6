#include "cluster/programs/in_place/batch_coding.h"

#include <algorithm>

#include "cluster/messages/program_messages.h"
#include "commands/programs.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

constexpr uint8_t kHasBound = 128;

// Appends the words to the run. Returns nullptr unless they are a command that a run may have.
[[gnu::always_inline]] inline const CommandRow* ReadRunWords(Reader* in, const CommandRow* likely,
                                                             CommandRun* run) {
  const uint64_t count = in->Varint();
  if (count == 0 || count > in->rest().size()) return nullptr;
  const size_t first = run->words.size();
  for (uint64_t i = 0; i < count; ++i) run->words.push_back(in->Bytes());
  const std::string_view name = run->words[first];
  const CommandRow* const row =
      likely != nullptr && likely->name == name ? likely : FindProgram(name);
  return in->ok() && row != nullptr && MayBeInRun(*row) && ArityFits(*row, count) ? row : nullptr;
}

// Reads what follows the first words of a command in its long form.
[[gnu::noinline]] bool ReadLongForm(Reader* in, uint64_t queued, CommandRun::Command* command,
                                    CommandRun* run) {
  const bool is_transaction = command->Has(CommandRun::kTransaction);
  if (is_transaction ? command->RunsScript() || queued > UINT16_MAX : queued != 0) return false;
  for (; queued > 0; --queued) {
    const size_t first = run->words.size();
    const CommandRow* const row =
        ReadRunWords(in, run->queued.empty() ? nullptr : run->queued.back().row, run);
    if (row == nullptr || (row->flags & kRunsScript) != 0) return false;
    run->Queue(*row, run->words.size() - first, command);
  }
  if (command->Has(CommandRun::kHasRights)) run->words.push_back(in->Bytes());
  bool is_sound = in->ok();
  run->ForEachKey(*command,
                  [&](std::string_view key) { is_sound = is_sound && MayName(command->db, key); });
  return is_sound;
}

[[gnu::noinline]] void AppendLongReply(uint64_t index, const ProgramOutcome& outcome,
                                       std::string* out) {
  PutVarint(out, index);
  out->append({2, 0, 0});
  std::string text;
  PutVarint(&text, outcome.hits);
  PutVarint(&text, outcome.misses);
  EncodeOutcome(outcome, &text);
  PutBytes(out, text);
}

}  // namespace

[[gnu::flatten]] void AppendCommand(const CommandRun& run, const CommandRun::Command& command,
                                    std::string* out) {
  const bool is_short = HasShortForm(command);
  Writer writer(out);
  writer.Byte((is_short ? 0 : kLongFormOfCommand) + (command.resp == Resp::k3 ? 1 : 0));
  writer.Varint(command.db);
  if (!is_short) {
    const ReplyBound bound = command.Bound();
    writer.Byte(command.flags | (bound ? kHasBound : 0));
    if (bound) writer.Byte(bound.bits);
    writer.Varint(command.queued);
  }
  run.ForEachPart(command, [&](const CommandRow& row, CommandRun::Words words) {
    writer.Varint(words.size());
    writer.Bytes(row.name);
    for (const std::string_view word : words.subspan(1)) writer.Bytes(word);
  });
  if (command.Has(CommandRun::kHasRights)) writer.Bytes(run.RightsOf(command));
}

[[gnu::flatten]] bool ReadCommand(Reader* in, CommandRun* run) {
  const uint8_t form = in->Byte();
  const bool is_long = form >= kLongFormOfCommand;
  const uint64_t db = in->Varint();
  const uint8_t flags = is_long ? in->Byte() : 0;
  const ReplyBound bound{(flags & kHasBound) != 0 ? in->Byte() : uint8_t{0}};
  const uint64_t queued = is_long ? in->Varint() : 0;
  const size_t first = run->words.size();
  const CommandRow* const row =
      ReadRunWords(in, run->commands.empty() ? nullptr : run->commands.back().row, run);
  if (row == nullptr || form % kLongFormOfCommand > 1 || bound.bits > ReplyBound::kMostBits)
    return false;
  const auto words = std::span(run->words).subspan(first);
  CommandRun::Command command{.row = row,
                              .at = {},
                              .db = static_cast<uint32_t>(db),
                              .first_word = static_cast<uint32_t>(first),
                              .words = static_cast<uint32_t>(words.size()),
                              .keys = KeysOf(*row, words),
                              .resp = form % 2 != 0 ? Resp::k3 : Resp::k2,
                              .flags = static_cast<uint8_t>(flags & ~kHasBound),
                              .bound = bound};
  if (command.keys.count == 0 || !MayName(db, words[command.keys.first])) return false;
  if (is_long ? !ReadLongForm(in, queued, &command, run) : !HasShortForm(command)) return false;
  run->commands.push_back(command);
  return true;
}

void FillCall(const CommandRun& run, const CommandRun::Command& command, ProgramCall* call) {
  call->resp = command.resp;
  call->wants_events = command.Has(CommandRun::kWantsEvents);
  call->no_touch = command.Has(CommandRun::kNoTouch);
  call->imports = command.Has(CommandRun::kImports);
  call->transaction = command.Has(CommandRun::kTransaction);
  call->keeps_order = command.Has(CommandRun::kKeepsOrder);
  call->bound = command.Bound();
  call->rights = run.RightsOf(command);
  if (call->commands.size() != command.queued + 1U) call->commands.resize(command.queued + 1U);
  ProgramCall::Command* next = call->commands.data();
  run.ForEachPart(command, [&](const CommandRow& row, CommandRun::Words words) {
    next->db = command.db;
    next->row = &row;
    if (next->words.size() != words.size()) next->words.resize(words.size());
    std::ranges::copy(words, next++->words.begin());
  });
}

Bytes CallOf(const CommandRun& run, const CommandRun::Command& command,
             const ScriptEngine* scripts) {
  ProgramCall call;
  FillCall(run, command, &call);
  ProgramCall::Command& first = call.commands[0];
  std::string function;
  if (scripts != nullptr && command.NamesScript()) {
    if (first.row->name.starts_with("fcall")) {
      const std::string_view text = scripts->TextOfLibrary(CalledFunction(first.words[1]).sha);
      first.words[1] = function.append(first.words[1]).append(":").append(text);
    } else if (const Script* const script = scripts->Find(first.words[1])) {
      first.row = FindProgram(first.row->name == "evalsha" ? "eval" : "eval_ro");
      first.words[1] = script->text;
    }
  }
  std::string bytes;
  EncodeCall(call, &bytes);
  if (call.no_touch) return WithNoTouch(bytes);
  return bytes;
}

ProgramOutcome BatchReply::Outcome() const {
  ProgramOutcome outcome;
  Reader in(text);
  outcome.hits = is_long ? static_cast<uint32_t>(in.Varint()) : hits;
  outcome.misses = is_long ? static_cast<uint32_t>(in.Varint()) : misses;
  if (is_long && DecodeOutcome(in.rest(), &outcome)) return outcome;
  outcome.reply = is_long ? "-ERR the answer of the keys' home is malformed\r\n" : text;
  outcome.changed = changed;
  return outcome;
}

[[gnu::flatten]] void AppendReply(uint64_t index, const ProgramOutcome& outcome, bool may_be_long,
                                  std::string* out) {
  if (may_be_long && !FitsReply(outcome)) return AppendLongReply(index, outcome, out);
  Writer writer(out);
  writer.Varint(index);
  writer.Byte(outcome.changed ? 1 : 0);
  writer.Byte(static_cast<uint8_t>(outcome.hits));
  writer.Byte(static_cast<uint8_t>(outcome.misses));
  writer.Bytes(outcome.reply);
}

}  // namespace cartwheel
