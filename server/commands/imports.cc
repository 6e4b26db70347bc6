// DYN.IMPORT: what a follower tells the ring, and what the ring knows of its imports
// (docs/internals/imports.md).
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/decimal.h"
#include "base/text.h"
#include "cluster/ring/import_changes.h"
#include "cluster/shared/tool_watch.h"
#include "commands/program_call.h"
#include "commands/programs.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/flush_log.h"
#include "server/execution/programs.h"
#include "server/execution/replies.h"

namespace cartwheel {
namespace {

struct ImportState : CallState {
  ToolNote note;
};

// The follower's notes are a hash beside the libraries, where no flush or eviction reaches.
Key KeyOfNotes(const Import& import) { return {kLibrariesDb, fmt::format("import:{}", import.id)}; }

ProgramOperation OnNotes(Call& call, const Key& key, std::string_view name,
                         std::span<const std::string_view> words) {
  ProgramCall program;
  program.commands.push_back({key.db, FindProgram(name), {name, key.bytes}});
  auto& all = program.commands.back().words;
  all.insert(all.end(), words.begin(), words.end());
  std::string bytes;
  EncodeCall(program, &bytes);
  return {key, std::move(bytes), call.r(), call.w()};
}

// Replies with the error if there is no such import.
const Import* ImportNamed(Call& call, std::string_view owner) {
  const auto import = OwnedImport(call.server().node->cluster().state(), call.arg(2), owner);
  if (!import) call.Error(import.error().message);
  return import.value_or(nullptr);
}

void WriteImportedDbs(const Import& import, std::string_view field,
                      bool (*has)(const ImportedDb& imported), ReplyWriter* reply) {
  std::vector<uint32_t> databases;
  for (const auto& [db, imported] : import.databases) {
    if (has(imported)) databases.push_back(db);
  }
  reply->Bulk(field);
  reply->Array(databases.size());
  for (const uint32_t db : databases) reply->Integer(db);
}

void WriteImport(Call& call, const Import& import) {
  const ToolWatch& watch = *call.server().node->services().tools;
  const int64_t now_ms = call.now().wall_ms;
  const std::string_view state = watch.IsSilent(import, now_ms) ? "silent" : "following";
  ReplyWriter reply = call.Reply();
  reply.Map(8);
  for (const std::string_view word : std::initializer_list<std::string_view>{
           "name", import.name, "source", import.source, "owner", import.owner, "state", state}) {
    reply.Bulk(word);
  }
  reply.Bulk("heard-ms");
  reply.Integer(std::max<int64_t>(0, now_ms - watch.HeardAt(import)));
  WriteImportedDbs(
      import, "databases", [](const ImportedDb&) { return true; }, &reply);
  WriteImportedDbs(
      import, "written", [](const ImportedDb& db) { return db.is_written; }, &reply);
  WriteImportedDbs(
      import, "flushed", [](const ImportedDb& db) { return db.is_flushed; }, &reply);
}

void ListImports(Call& call) {
  const std::vector<Import>& imports = call.server().node->cluster().state().imports;
  call.Reply().Array(imports.size());
  for (const Import& import : imports) WriteImport(call, import);
}

// Otherwise it replies with the error.
bool IsNoted(Call& call, Answer& answer) {
  const auto* const refusal = std::get_if<Status>(&answer.result);
  if (refusal == nullptr) return call.Expect<Done>(answer) != nullptr;
  call.Error(refusal->message);
  return false;
}

void ReplyNoted(Call& call, Answer& answer) {
  if (IsNoted(call, answer)) call.Reply().Ok();
}

// For `name owner db`. Otherwise it replies with the error.
std::optional<ToolNote> NoteOfDb(Call& call, ToolNote::Kind kind) {
  const auto db = ParseUnsigned(call.arg(4));
  if (!db || *db >= call.server().options.databases) {
    call.Error("ERR DB index is out of range");
    return std::nullopt;
  }
  return ToolNote{.kind = kind,
                  .name = call.CopyOf(2),
                  .owner = call.CopyOf(3),
                  .db = static_cast<uint32_t>(*db)};
}

void BeginImport(Call& call) {
  call.Start(ToolNote{.kind = ToolNote::Kind::kBegin,
                      .name = call.CopyOf(2),
                      .owner = call.CopyOf(3),
                      .source = call.CopyOf(4)},
             ReplyNoted);
}

void WriteAsImport(Call& call) {
  call.session().import = call.arg(2);
  call.Reply().Ok();
}

// A member that is away has not heard of the import, and so notes no write of its clients.
void DoubtIfAnyIsAway(Call& call, Answer& answer) {
  if (!IsNoted(call, answer)) return;
  const Node& node = *call.server().node;
  const auto is_alive = [&](const Member& member) { return node.cluster().IsAlive(member.id); };
  if (std::ranges::all_of(node.cluster().whole_state().members, is_alive)) return call.Reply().Ok();
  ToolNote note = std::move(call.StateAs<ImportState>().note);
  note.kind = ToolNote::Kind::kDoubt;
  call.Start(std::move(note), ReplyNoted);
}

void UseForImport(Call& call) {
  auto note = NoteOfDb(call, ToolNote::Kind::kUse);
  if (!note) return;
  const Import* const import =
      FindImport(call.server().node->cluster().state().imports, note->name);
  if (import != nullptr && import->databases.contains(note->db)) {
    return call.Start(*std::move(note), ReplyNoted);
  }
  auto state = std::make_unique<ImportState>();
  state->note = *note;
  call.state = std::move(state);
  call.Start(*std::move(note), DoubtIfAnyIsAway);
}

void HearImport(Call& call) {
  const Import* const import = ImportNamed(call, call.arg(3));
  if (import == nullptr) return;
  call.server().node->services().tools->Hear(*import, call.now().wall_ms);
  WriteImport(call, *import);
}

void EmptyForImport(Call& call) {
  const bool forces = call.arg_count() == 6;
  if (forces && !EqualsIgnoreCase(call.arg(5), "FORCE")) return call.Error("ERR syntax error");
  auto note = NoteOfDb(call, ToolNote::Kind::kEmpty);
  if (!note) return;
  note->forces = forces;
  constexpr std::string_view kFlushWords[] = {"flushdb"};
  if (call.server().options.command_names.RealName(kFlushWords[0]) != kFlushWords[0]) {
    return call.Error("ERR this node has renamed FLUSHDB, so no import may empty a database");
  }
  const std::string denial =
      call.server().denials.DenyCommand(call.session(), *FindCommand(kFlushWords), kFlushWords);
  if (!denial.empty()) return call.Error(denial);
  LogFlush(call.session(), fmt::format("DYN.IMPORT EMPTY of database {}", note->db));
  call.Start(*std::move(note), ReplyNoted);
}

// Notes that stay behind take some bytes, and no later import finds them.
void RemoveNotes(Call& call, Answer& answer) {
  if (!IsNoted(call, answer)) return;
  call.Start(OnNotes(call, {kLibrariesDb, call.scratch}, "del", {}),
             [](Call& ended, Answer&) { ended.Reply().Ok(); });
}

void EndImport(Call& call) {
  const std::string_view owner = call.arg_count() == 4 ? call.arg(3) : "";
  const Import* const import = ImportNamed(call, owner);
  if (import == nullptr) return;
  call.scratch = KeyOfNotes(*import).bytes;
  call.Start(
      ToolNote{.kind = ToolNote::Kind::kEnd, .name = import->name, .owner = std::string(owner)},
      RemoveNotes);
}

void RunOnNotes(Call& call, std::string_view name) {
  const Import* const import = ImportNamed(call, "");
  if (import == nullptr) return;
  call.Start(OnNotes(call, KeyOfNotes(*import), name, call.args().subspan(3)),
             [](Call& ran, Answer& answer) {
               if (auto* done = ran.Expect<ProgramAnswer>(answer)) ReplyWith(ran, done->outcome);
             });
}

struct ImportVerb {
  std::string_view name;
  size_t least_words;
  size_t most_words;
  size_t texts;  // the first arguments, which the cluster state may keep
  void (*run)(Call& call);
};

constexpr ImportVerb kImportVerbs[] = {
    {"BEGIN", 5, 5, 3, BeginImport},
    {"AS", 3, 3, 1, WriteAsImport},
    {"USE", 5, 5, 2, UseForImport},
    {"HEARD", 4, 4, 2, HearImport},
    {"EMPTY", 5, 6, 2, EmptyForImport},
    {"END", 3, 4, 1, EndImport},
    {"NOTES", 3, 3, 1, [](Call& call) { RunOnNotes(call, "hgetall"); }},
    {"NOTE", 5, SIZE_MAX, 1, [](Call& call) { RunOnNotes(call, "hset"); }},
    {"FORGET", 4, SIZE_MAX, 1, [](Call& call) { RunOnNotes(call, "hdel"); }},
};

void DynImportCommand(Call& call) {
  const Node& node = *call.server().node;
  if (!node.cluster().ready()) return call.Error(WaitsForRing(node));
  if (call.arg_count() == 1) return ListImports(call);
  const auto* const verb = std::ranges::find_if(kImportVerbs, [&](const ImportVerb& one) {
    return EqualsIgnoreCase(call.arg(1), one.name) && call.arg_count() >= one.least_words &&
           call.arg_count() <= one.most_words;
  });
  if (verb == std::end(kImportVerbs)) return call.Error("ERR syntax error");
  for (const std::string_view text : call.args().subspan(2, verb->texts)) {
    if (!text.empty() && text.size() <= kMaxImportText) continue;
    return call.Error(
        fmt::format("ERR an import's name, owner and source have 1 to {} bytes", kMaxImportText));
  }
  verb->run(call);
}

constexpr CommandRow kImportCommands[] = {
    {"dyn.import", -1, kAdmin | kNoScript | kNoMulti | kBarrier, kNoKeys, DynImportCommand, "7.0.0",
     "Lists the imports, or tells the ring what a follower does.", "[subcommand name [word ...]]"},
};

}  // namespace

CommandFamily ImportCommands() { return {"server", kImportCommands}; }

}  // namespace cartwheel
