#include "commands/program_call.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/hash.h"
#include "commands/node_programs.h"
#include "commands/programs.h"
#include "commands/work_sum.h"
#include "storage/collection/deadlines.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

constexpr uint8_t kResp3 = 1;
constexpr uint8_t kWantsEvents = 2;
constexpr uint8_t kTransaction = 4;
constexpr uint8_t kNeedsRoom = 8;
constexpr uint8_t kMayWait = 16;
constexpr uint8_t kHasWaited = 32;
constexpr uint8_t kIsAcross = 64;
constexpr uint8_t kMovesGroup = 128;
constexpr char kRightsFollow = 2;
constexpr char kOfImport = 3;
constexpr char kKeepsOrder = 4;
constexpr char kBoundFollows = 5;
constexpr char kReportsReads = 6;
constexpr char kHoldFollows = 7;
constexpr size_t kMostReservedCommands = 127;
constexpr uint64_t kLiveBit = uint64_t{1} << 63;  // no hybrid time has it
constexpr std::string_view kWritesTooMuch =
    "ERR a command may write no more than 64 MB, or one value";
constexpr std::string_view kRefusesResult = "ERR a key's leader refuses its new value as too large";
constexpr std::string_view kReadsTooMuch = "ERR the values of this command are too large together";

bool HasChanged(const ProgramCall::Watched& watched, Workspace* workspace) {
  const Workspace::Entry* entry = workspace->Find(watched.key);
  if (entry == nullptr) {
    workspace->NoteMissing(watched.key);
    return false;
  }
  // A program of the same run may have written it a moment ago.
  return entry->changed || (entry->events && !entry->events->empty()) ||
         HasChangedSince(watched.version, entry->object, entry->view);
}

[[gnu::noinline]] bool HasAnyChanged(const ProgramCall& call, Workspace* workspace) {
  return std::ranges::any_of(call.watched, [&](const ProgramCall::Watched& watched) {
    return HasChanged(watched, workspace);
  });
}

// Whether the call may fail after it has written something. A command on one key cannot.
bool MayFail(const ProgramCall& call) {
  if (call.transaction) return true;
  const ProgramCall::Command& command = call.commands[0];
  const CommandRow& row = *command.row;
  if (row.keys[0].with_ids) return command.words.size() - FirstStreamOf(command.words) > 2;
  // LMPOP and BLPOP take from the first key that has elements, and change no other.
  if ((row.keys[0].flags & kKeyDelete) != 0 && row.keys[1].first == 0) return false;
  return row.keys[0].last != row.keys[0].first || row.keys[1].first != 0 ||
         (row.flags & (kMovableKeys | kAllKeys)) != 0;
}

bool LeavesTooMuch(const Workspace& workspace) {
  return workspace.WrittenBytes() > kMostWrittenBytes && workspace.CountValues() > 1;
}

// The reply has these bytes too. A long transaction must not keep a second copy.
[[gnu::noinline]] void DropJoined(const ProgramCall::Command& command, Workspace* workspace) {
  ForEachKey(*command.row, command.words, [&](size_t index) {
    Workspace::Entry* const entry = workspace->FindAdded({command.db, command.words[index]});
    if (entry != nullptr) entry->joined.clear();
  });
}

void WriteWords(uint32_t db, const CommandRow& row, std::span<const std::string_view> words,
                Writer* out) {
  out->Varint(db);
  out->Varint(words.size());
  out->Bytes(row.name);
  for (const std::string_view word : words.subspan(1)) out->Bytes(word);
}

// `likely` is the row of the command before, or nullptr.
bool DecodeCommand(Reader* in, const CommandRow* likely, ProgramCall::Command* command) {
  const uint64_t db = in->Varint();
  uint64_t count = in->Varint();
  if (!in->ok() || db > UINT32_MAX || count == 0 || count > in->rest().size()) return false;
  command->db = static_cast<uint32_t>(db);
  if (count > command->words.capacity()) command->words.reserve(count);
  for (; count > 0; --count) command->words.push_back(in->Bytes());
  if (!in->ok()) return false;
  const std::string_view name = command->words[0];
  command->row = likely != nullptr && likely->name == name ? likely : FindProgram(name);
  return command->row != nullptr && ArityFits(*command->row, command->words.size());
}

// The name of the one command of a call that is no transaction. `in` stands behind the flags.
std::string_view OnlyNameOf(Reader in) {
  for (uint64_t watched = in.Varint(); watched > 0 && in.ok(); --watched) {
    in.Varint();
    in.Bytes();
    in.Fixed64();
  }
  for (int number = 0; number < 3; ++number) in.Varint();
  return in.Bytes();
}

bool DecodeWhole(std::string_view bytes, ProgramCall* call) {
  Reader in(bytes);
  const uint8_t flags = in.Byte();
  call->resp = (flags & kResp3) != 0 ? Resp::k3 : Resp::k2;
  call->wants_events = (flags & kWantsEvents) != 0;
  call->transaction = (flags & kTransaction) != 0;
  call->may_wait = (flags & kMayWait) != 0 && !call->transaction;
  call->has_waited = (flags & kHasWaited) != 0;
  call->is_across = (flags & kIsAcross) != 0;
  for (uint64_t count = in.Varint(); count > 0 && in.ok(); --count) {
    const uint64_t db = in.Varint();
    const std::string_view key = in.Bytes();
    call->watched.push_back({{static_cast<uint32_t>(db), key}, in.Fixed64()});
    if (db > UINT32_MAX) return false;
  }
  uint64_t count = in.Varint();
  if (!in.ok() || count > in.rest().size()) return false;
  if (count > 1) call->commands.reserve(std::min(count, kMostReservedCommands));
  for (const CommandRow* last = nullptr; count > 0; --count) {
    if (!DecodeCommand(&in, last, &call->commands.emplace_back())) return false;
    last = call->commands.back().row;
  }
  if (in.rest().starts_with(kRightsFollow) && in.Byte() != 0) call->rights = in.Bytes();
  call->imports = in.rest().starts_with(kOfImport) && in.Byte() != 0;
  call->keeps_order = in.rest().starts_with(kKeepsOrder) && in.Byte() != 0;
  call->reports_reads = in.rest().starts_with(kReportsReads) && in.Byte() != 0;
  if (in.rest().starts_with(kHoldFollows) && in.Byte() != 0) {
    call->hold = in.Fixed64();
    call->only_holds = in.Byte() != 0;
  }
  if (in.rest().starts_with(kBoundFollows) && in.Byte() != 0) {
    call->bound.bits = in.Byte();
    if (!call->bound || call->bound.bits > ReplyBound::kMostBits) return false;
  }
  call->no_touch = in.rest() == "\1" && in.Byte() != 0;
  return in.done() && (call->transaction || call->commands.size() == 1);
}

// A script's work says nothing of its reply.
bool WorksForReply(const ProgramCall& call) {
  return (call.commands[0].row->flags & kRunsScript) == 0;
}

uint64_t InlineWorkNow(const ProgramSettings& settings) {
  const WorkSum* const turn = settings.work_sum;
  return turn != nullptr ? turn->Allowed(settings.inline_work) : settings.inline_work;
}

// Making a large reply only to refuse it would cost the most when the node is busiest. So a low
// bound also bounds the work. Returns the bytes of replies at which the call stops.
size_t LimitWork(const ProgramCall& call, const ProgramSettings& settings, WorkMeter* meter) {
  constexpr uint64_t kWorkOfByte = 32;
  if (meter->pauses() || !WorksForReply(call)) return kMostMovedBytes;
  const uint64_t work = call.bound.bytes() * kWorkOfByte;
  if (work < InlineWorkNow(settings) / 4) *meter = WorkMeter(work);
  return call.bound.bytes();
}

// Other commands may read a long string for a short reply.
bool ShowsWholeStrings(const CommandRow& row) { return row.name == "get" || row.name == "mget"; }

// The size to name in a refusal, or 0 if the call may go on. For a call that has run out of work,
// that is a guess. Such a call gets slices only with the higher guess as its bound.
[[gnu::noinline]] size_t NeededBytes(const ProgramCall& call, size_t read_bytes,
                                     const ProgramOutcome& outcome, Workspace* workspace) {
  constexpr size_t kOfMuchWork = (1 << 20) - 1;
  constexpr size_t kOfLongWork = (4 << 20) - 1;
  if (workspace->meter()->pauses() || (outcome.changed && !call.transaction)) return 0;
  size_t bytes = std::max(outcome.reply.size(), read_bytes);
  if (WorksForReply(call) && workspace->needs_slices() && !workspace->missed_page())
    bytes = std::max(bytes, call.bound.bytes() < kOfMuchWork ? kOfMuchWork : kOfLongWork);
  return bytes > call.bound.bytes() ? bytes : 0;
}

[[gnu::noinline]] bool RefuseAsLarge(size_t bytes, Workspace* workspace, ProgramOutcome* outcome) {
  workspace->TakeMissing();
  workspace->Rollback();
  workspace->set_missed_page(false);
  *workspace->meter() = {};
  *outcome = {};
  outcome->reply = RefusalOf(bytes);
  return true;
}

// The nodes' own programs, such as a sweep's, must keep what an import may still extend.
[[gnu::noinline]] bool IsOfClient(const ProgramCall& call) {
  return !call.imports && (call.commands.empty() || !call.commands[0].row->name.starts_with('|'));
}

[[gnu::noinline]] bool RunWithoutExpired(const ProgramCall& call, const ProgramSettings& settings,
                                         int64_t now_ms, const PageReader& reader,
                                         Workspace* workspace, ProgramOutcome* outcome) {
  workspace->HideExpired();
  const bool has_run = RunCall(call, settings, now_ms, reader, workspace, outcome);
  workspace->ShowExpired();
  return has_run;
}

}  // namespace

bool NeedsRoom(std::string_view call) { return (Reader(call).Byte() & kNeedsRoom) != 0; }

bool MovesGroup(std::string_view call) { return (Reader(call).Byte() & kMovesGroup) != 0; }

void EncodeCall(const ProgramCall& call, std::string* out) {
  const bool moves_group = std::ranges::any_of(call.commands, [](const auto& command) {
    return command.row->keys[0].with_ids && (command.row->flags & kWrite) != 0;
  });
  const auto grows = [](const auto& command) { return (command.row->flags & kDenyOom) != 0; };
  const bool needs_room = call.needs_room || std::ranges::any_of(call.commands, grows);
  const int flags = (call.resp == Resp::k3 ? kResp3 : 0) | (call.wants_events ? kWantsEvents : 0) |
                    (call.transaction ? kTransaction : 0) | (needs_room ? kNeedsRoom : 0) |
                    (call.may_wait ? kMayWait : 0) | (call.has_waited ? kHasWaited : 0) |
                    (call.is_across ? kIsAcross : 0) | (moves_group ? kMovesGroup : 0);
  Writer writer(out);
  writer.Byte(static_cast<uint8_t>(flags));
  writer.Varint(call.watched.size());
  for (const ProgramCall::Watched& watched : call.watched) {
    writer.Varint(watched.key.db);
    writer.Bytes(watched.key.bytes);
    writer.Fixed64(watched.version);
  }
  writer.Varint(call.commands.size());
  for (const ProgramCall::Command& command : call.commands) {
    WriteWords(command.db, *command.row, command.words, &writer);
  }
  if (!call.rights.empty()) {
    writer.Byte(kRightsFollow);
    writer.Bytes(call.rights);
  }
  if (call.imports) writer.Byte(kOfImport);
  if (call.keeps_order) writer.Byte(kKeepsOrder);
  if (call.reports_reads) writer.Byte(kReportsReads);
  if (call.hold != 0) {
    writer.Byte(kHoldFollows);
    writer.Fixed64(call.hold);
    writer.Byte(call.only_holds ? 1 : 0);
  }
  if (!call.bound) return;
  writer.Byte(kBoundFollows);
  writer.Byte(call.bound.bits);
}

std::string WithBound(std::string_view call, ReplyBound bound) {
  ProgramCall decoded;
  CHECK(DecodeCall(call, &decoded));
  decoded.bound = bound;
  std::string bytes;
  EncodeCall(decoded, &bytes);
  return bytes;
}

void EncodeCall(const ProgramCall& call, const Rope& last, std::string* out) {
  EncodeCall(call, out);
  out->pop_back();  // the length of the empty word
  PutVarint(out, last.size());
  last.AppendTo(out);
}

bool RunsScript(const ProgramCall& call) {
  return std::ranges::any_of(
      call.commands, [](const auto& command) { return (command.row->flags & kRunsScript) != 0; });
}

bool Peeks(const ProgramCall& call) {
  return std::ranges::all_of(call.commands, [&](const ProgramCall::Command& command) {
    return call.no_touch ? command.row->name != "touch" : (command.row->flags & kPeeks) != 0;
  });
}

bool IsAcross(std::string_view call) { return (Reader(call).Byte() & kIsAcross) != 0; }

bool MayWait(std::string_view call) { return (Reader(call).Byte() & kMayWait) != 0; }

std::string CallAfterWait(std::string_view call) {
  std::string again(call);
  if (!again.empty()) again.front() = static_cast<char>(again.front() | kHasWaited);
  return again;
}

std::string ReplyOfTimeout(std::string_view call) {
  std::string reply;
  ReplyWriter(&reply, (Reader(call).Byte() & kResp3) != 0 ? Resp::k3 : Resp::k2).NullArray();
  return reply;
}

std::string CallAfterWait(ProgramCall call, const Waiting& waiting) {
  call.has_waited = true;
  for (const auto& [index, word] : waiting.words) call.commands[0].words[index] = word;
  std::string bytes;
  EncodeCall(call, &bytes);
  return bytes;
}

bool DecodeCall(std::string_view bytes, ProgramCall* call) {
  if (DecodeWhole(bytes, call)) return true;
  *call = {};
  return false;
}

uint64_t ReachOf(const ProgramCall& call, const ProgramSettings& settings) {
  const uint64_t bound = std::min(settings.max_value_bytes, settings.max_write_bytes);
  uint64_t most = 0;
  for (const ProgramCall::Command& command : call.commands) {
    most = std::max(most, ReachOf(command.row->name, command.words, bound));
  }
  return most;
}

uint64_t GrowthOf(std::string_view bytes, const ProgramSettings& settings) {
  Reader in(bytes);
  const uint8_t flags = in.Byte();
  if ((flags & kMayWait) != 0) return bytes.size();
  if ((flags & kTransaction) == 0 && !HasReach(OnlyNameOf(in))) return bytes.size();
  ProgramCall call;
  if (!DecodeCall(bytes, &call)) return bytes.size();
  return bytes.size() + ReachOf(call, settings);
}

uint64_t CountUpdates(std::string_view bytes) {
  Reader in(bytes);
  const uint8_t flags = in.Byte();
  const auto writes = [](const CommandRow* row) {
    return row != nullptr && (row->flags & kReadonly) == 0;
  };
  if ((flags & kTransaction) == 0) return writes(FindProgram(OnlyNameOf(in))) ? 1 : 0;
  ProgramCall call;
  if (!DecodeCall(bytes, &call)) return 0;
  return static_cast<uint64_t>(
      std::ranges::count_if(call.commands, writes, &ProgramCall::Command::row));
}

uint64_t LiveVersion(const Object& object, const View& view) {
  uint64_t hash = 0;
  for (const Sibling& sibling : object.siblings) {
    if (!IsShown(object, sibling, view)) continue;
    const uint64_t dot[] = {sibling.dot.actor.node, sibling.dot.actor.birth, sibling.dot.counter};
    hash = Hash64({reinterpret_cast<const char*>(dot), sizeof(dot)}, hash + 1);
    // A number changes without a new newest version when another side's INCRs arrive.
    if (sibling.IsCounted()) hash = Hash64(sibling.bytes, hash);
  }
  if (HasCollection(object) && TypeOf(object, view) > KeyType::kNone) {
    // Only the context shows an element that came and went. A field expires without an event.
    const uint64_t elements = object.elements->Hash() + ContextHash(object.context, 0) +
                              CountExpiredIfReadable(*object.elements, view.wall_ms);
    hash = Hash64({reinterpret_cast<const char*>(&elements), sizeof(elements)}, hash + 1);
  }
  return hash == 0 ? 0 : hash | kLiveBit;
}

uint64_t WatchedVersion(const Object& object, const View& view) {
  const uint64_t live = LiveVersion(object, view);
  return live != 0 ? live : object.LatestTime() + 1;
}

bool IsLiveVersion(uint64_t watched) { return (watched & kLiveBit) != 0; }

// A dead key may lose its tombstone meanwhile. That is no change.
bool HasChangedSince(uint64_t version, const Object& object, const View& view) {
  const uint64_t live = LiveVersion(object, view);
  if (version == 0 || (version & kLiveBit) != 0) return live != version;
  return live != 0 || object.LatestTime() >= version;
}

bool RunCallAtOnce(const ProgramCall& call, const ProgramSettings& settings, int64_t now_ms,
                   Workspace* workspace, ProgramOutcome* outcome) {
  PageReader reader(settings.pages, PageReader::IfCold::kInterrupt);
  const PageReader::Scope scope(&reader);
  *workspace->meter() = WorkMeter(InlineWorkNow(settings));
  const bool has_run = RunCall(call, settings, now_ms, reader, workspace, outcome);
  if (settings.work_sum != nullptr) settings.work_sum->Add(workspace->meter()->spent());
  return has_run;
}

bool RunCall(const ProgramCall& call, const ProgramSettings& settings, int64_t now_ms,
             Workspace* workspace, ProgramOutcome* outcome) {
  PageReader reader(settings.pages, PageReader::IfCold::kRead);
  const PageReader::Scope scope(&reader);
  return RunCall(call, settings, now_ms, reader, workspace, outcome);
}

[[gnu::flatten, gnu::noinline]] bool RunCall(const ProgramCall& call,
                                             const ProgramSettings& settings, int64_t now_ms,
                                             const PageReader& reader, Workspace* workspace,
                                             ProgramOutcome* outcome) {
  if (settings.has_imports && IsOfClient(call) && !workspace->hides_expired()) [[unlikely]]
    return RunWithoutExpired(call, settings, now_ms, reader, workspace, outcome);
  const bool takes_nothing = workspace->room() == Workspace::Room::kNone;
  const bool may_fail = MayFail(call);
  const size_t most_reply_bytes = call.bound && !call.commands.empty()
                                      ? LimitWork(call, settings, workspace->meter())
                                      : kMostMovedBytes;
  workspace->Begin(takes_nothing || may_fail);
  const bool changed = !call.watched.empty() && HasAnyChanged(call, workspace);
  size_t written_bytes = 0;
  size_t replaced_bytes = 0;
  size_t read_bytes = 0;
  uint64_t next_look_bytes = settings.max_write_bytes;
  std::string_view refusal;
  for (const ProgramCall::Command& command : call.commands) {
    if (changed || !refusal.empty() || workspace->meter()->stopped()) break;
    const Execution::Setting setting{
        .settings = &settings,
        .now_ms = now_ms,
        .resp = call.resp,
        .wants_events = call.wants_events && !CarriesResult(*command.row),
        .may_wait = call.may_wait,
        .has_waited = call.has_waited,
        .imports = call.imports,
        .reports_reads = call.reports_reads,
        .source = &call.source,
        .rights = call.rights};
    Execution x(*command.row, command.words, command.db, setting, workspace, outcome);
    x.set_most_read_bytes(kMostMovedBytes - read_bytes);
    if (call.bound && ShowsWholeStrings(*command.row))
      x.set_most_read_bytes(std::min(most_reply_bytes, kMostMovedBytes - read_bytes));
    x.RunProgram();
    x.Finish();
    if (x.reads_too_much()) refusal = kReadsTooMuch;
    read_bytes += x.read_bytes();
    written_bytes += x.written_bytes();
    if (may_fail && written_bytes + replaced_bytes > next_look_bytes) {
      next_look_bytes = written_bytes + replaced_bytes + settings.max_write_bytes / 8;
      if (workspace->WrittenBytes() > settings.max_write_bytes) refusal = kPastMemoryShare;
    }
    if (written_bytes > kMostWrittenBytes) {
      // Many of these bytes may have been replaced again.
      replaced_bytes += std::exchange(written_bytes, 0);
      if (LeavesTooMuch(*workspace) || replaced_bytes > kMostMovedBytes) refusal = kWritesTooMuch;
    }
    if (!call.transaction) continue;
    const size_t end = outcome->reply.size();
    const size_t begin = outcome->ends.empty() ? 0 : outcome->ends.back();
    workspace->meter()->Spend(end - begin);
    if (outcome->reply[begin] == '-' && CarriesResult(*command.row)) refusal = kRefusesResult;
    outcome->ends.push_back(end);
    if (end > Bytes::kLarge) DropJoined(command, workspace);
    if (end > most_reply_bytes) refusal = kReadsTooMuch;
  }
  if (replaced_bytes > 0 && LeavesTooMuch(*workspace)) refusal = kWritesTooMuch;
  if (takes_nothing) {
    workspace->ForEachWritten([&](const auto*) { refusal = NoRoomError(settings.in_memory); });
  }
  workspace->set_missed_page(reader.misses() > 0);
  if (workspace->missed_page()) workspace->meter()->Stop();
  // Only a lost page interrupts the other readers.
  const bool is_lost = reader.misses() > 0 && reader.if_cold() != PageReader::IfCold::kInterrupt;
  if (is_lost) refusal = kLostPageError;
  if (call.bound && !is_lost && !call.commands.empty() &&
      (outcome->reply.size() > call.bound.bytes() || !refusal.empty() ||
       workspace->needs_slices())) {
    const size_t needed =
        NeededBytes(call, refusal == kReadsTooMuch ? read_bytes : 0, *outcome, workspace);
    if (needed != 0) return RefuseAsLarge(needed, workspace, outcome);
  }
  if (!refusal.empty()) workspace->TakeMissing();  // more keys would not make it smaller
  const bool runs_again = !is_lost && (workspace->misses() || workspace->needs_slices());
  if (!runs_again && refusal.empty()) {
    if (changed) ReplyWriter(&outcome->reply, call.resp).NullArray();
    return true;
  }
  workspace->Rollback();
  *outcome = {};
  if (runs_again) return false;
  ReplyWriter(&outcome->reply, call.resp).Error(refusal);
  return true;
}

}  // namespace cartwheel
