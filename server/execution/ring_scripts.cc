#include "server/execution/ring_scripts.h"

#include <algorithm>
#include <deque>
#include <set>
#include <string>
#include <utility>

#include "base/text.h"
#include "commands/node_programs.h"
#include "commands/programs.h"
#include "io/time/clocks.h"
#include "server/execution/programs.h"
#include "server/execution/server.h"
#include "storage/collection/collection.h"

namespace cartwheel {
namespace {

StoredScripts& Stored(Server* server) {
  server->stored_scripts.NoteFlush(
      server->node->keys().ViewOf(kScriptsDb, server->now).flushed_before);
  return server->stored_scripts;
}

StoredScripts& Stored(Call& call) { return Stored(&call.server()); }

// No SHA1 has capitals.
constexpr std::string_view kEvaluatedKey = "EVAL";

ProgramOperation OnEvaluated(Call& call, const ProgramCall& program) {
  std::string bytes;
  EncodeCall(program, &bytes);
  return {Key{kScriptsDb, std::string(kEvaluatedKey)}, std::move(bytes), call.r(), call.w()};
}

ProgramOperation WriteAmongEvaluated(Call& call, const Script& script, uint64_t most_bytes) {
  const std::string bound = std::to_string(most_bytes);
  ProgramCall program;
  program.commands.push_back({kScriptsDb,
                              &kKeepScript,
                              {kKeepScript.name, kEvaluatedKey, script.sha, script.text, bound}});
  return OnEvaluated(call, program);
}

// `swept_before` is the last flush that this function has seen. After a flush, it notes the scripts
// that are not stored. It frees them one interval later. By then, any write of a script has
// finished.
void FreeFlushedScripts(Server* server, uint64_t swept_before, const std::set<std::string>& noted) {
  constexpr int64_t kIntervalUs = 1'000'000;
  const uint64_t flushed_before =
      server->node->keys().ViewOf(kScriptsDb, server->now).flushed_before;
  std::set<std::string> unstored;
  server->node->services().scripts->AgePins();
  if (flushed_before != swept_before || !noted.empty()) {
    server->stored_scripts.NoteFlush(flushed_before);
    server->node->services().scripts->DropScripts([&](const Script& script) {
      if (server->stored_scripts.PlaceOf(script.sha)) return false;
      const bool is_noted = noted.contains(script.sha);
      if (is_noted && !server->node->services().scripts->IsPinned(script)) return true;
      if (is_noted || flushed_before != swept_before) unstored.insert(script.sha);
      return false;
    });
  }
  server->timers.Add(server->now.mono_us + kIntervalUs,
                     [=] { FreeFlushedScripts(server, flushed_before, unstored); });
}

void FreeIdleLibraries(Server* server) {
  constexpr int64_t kIntervalUs = 60'000'000;
  server->node->services().scripts->DropIdleLibraries();
  server->timers.Add(server->now.mono_us + kIntervalUs, [=] { FreeIdleLibraries(server); });
}

void ReadAllLibraries(Collection* libraries, FunctionCatalog::Texts* texts) {
  for (auto at = libraries->First(); !at.AtEnd(); at.Next()) texts->emplace(at.name(), at.value());
}

}  // namespace

void StartFreeingScripts(Server* server) {
  FreeFlushedScripts(server, 0, {});
  FreeIdleLibraries(server);
}

void BoundScripts(Server* server) {
  ScriptEngine& engine = *server->node->services().scripts;
  const MemoryBudgets budgets = server->options.budgets();
  engine.set_most_script_bytes(budgets.CompiledScripts());
  engine.memory()->is_lowered = budgets.Lua() < kMostLuaBytes;
  engine.memory()->most_bytes = budgets.Lua();
}

std::optional<AnyOperation> StoreOf(Call& call, const Script& script, ScriptPlace wanted) {
  if (Stored(call).PlaceOf(script.sha) >= wanted) return std::nullopt;
  if (wanted == ScriptPlace::kEvaluated) {
    return WriteAmongEvaluated(call, script, call.server().options.budgets().EvaluatedScripts());
  }
  return PutOperation{
      Key{kScriptsDb, script.sha}, std::nullopt, Kind::kValue, script.text, 0, call.w()};
}

std::optional<ScriptPlace> TakePlace(Call& call, const Answer& answer) {
  if (std::holds_alternative<PutAnswer>(answer.result) ||
      std::holds_alternative<ReadAnswer>(answer.result))
    return ScriptPlace::kLoaded;
  const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
  if (program == nullptr || program->outcome.reply.starts_with('-')) return std::nullopt;
  if (const std::string_view reply = program->outcome.reply; reply.starts_with('+')) {
    for (const std::string_view sha : WordsIn(reply.substr(1), ' '))
      Stored(call).NoteDroppedByRing(sha);
  }
  return ScriptPlace::kEvaluated;
}

bool HasRoomToLoad(const Server& server) {
  return server.options.maxmemory_policy.evicts == Evicts::kNothing ||
         server.engine->stats().reserved_bytes < server.options.budgets().LoadedScripts();
}

void NoteStored(Call& call, const Script& script, ScriptPlace place) {
  Stored(call).Prune([&](const std::string& sha) { return ScriptsOf(call).HasScript(sha); });
  Stored(call).Add(script.sha, place);
}

bool IsLoaded(Call& call, const Script& script) {
  return Stored(call).PlaceOf(script.sha).has_value();
}

bool IsEvaluatedHere(Call& call, std::string_view sha) {
  const std::string name = LowerCase(sha);
  return Stored(call).PlaceOf(name) == ScriptPlace::kEvaluated && ScriptsOf(call).HasScript(name);
}

double UsedLease(const Server& server, uint32_t db, std::string_view function) {
  if (server.functions.LibraryOf(function) == nullptr) return 1;
  const bool is_strict =
      server.node->cluster().serves() && server.node->cluster().state().strict.contains(db);
  // The time of the turn may be earlier than the command.
  return static_cast<double>(MonotonicUs() - server.functions.read_us()) /
         static_cast<double>(is_strict ? FunctionCatalog::kStrictLeaseUs
                                       : FunctionCatalog::kLeaseUs);
}

std::optional<ReadyScript> FindReadyScript(Server* server, uint32_t db, const Command& command,
                                           std::string_view word) {
  ScriptEngine* const engine = server->node->services().scripts;
  if (command.name.starts_with("fcall")) {
    const std::string name = LowerCase(word);
    if (UsedLease(*server, db, name) >= kLeaseRenewedAt) return std::nullopt;
    const FunctionLibrary* const library = server->functions.Load(name, engine).value_or(nullptr);
    const auto* const function = library != nullptr ? library->Find(name) : nullptr;
    if (function == nullptr) return std::nullopt;
    engine->PinLibrary(library->sha, library->text);
    return ReadyScript{library->text.size(), function->only_reads(),
                       CalledFunction::Encode(*library, word, false)};
  }
  const bool is_named = command.name.starts_with("evalsha");
  const Script* const script = is_named ? engine->Find(word) : engine->Load(word).value_or(nullptr);
  const ScriptPlace least = is_named ? ScriptPlace::kHere : ScriptPlace::kEvaluated;
  if (script == nullptr || Stored(server).PlaceOf(script->sha) < least) return std::nullopt;
  if (is_named) engine->Pin(*script);
  return ReadyScript{script->text.size(), script->only_reads};
}

ReadOperation SearchFor(Call& call, std::string_view sha) {
  return {Key{kScriptsDb, LowerCase(sha)}, call.r(), false};
}

ProgramOperation SearchAmongEvaluated(Call& call, std::string_view command,
                                      std::span<const std::string_view> shas) {
  std::deque<std::string> names;
  ProgramCall program;
  program.transaction = shas.size() > 1;
  for (const std::string_view sha : shas) {
    names.push_back(LowerCase(sha));
    program.commands.push_back(
        {kScriptsDb, FindProgram(command), {command, kEvaluatedKey, names.back()}});
  }
  return OnEvaluated(call, program);
}

void JoinSearches(Call& call, std::string_view sha, Joined done) {
  call.Join(SearchFor(call, sha), done);
  call.Join(SearchAmongEvaluated(call, "hget", {&sha, 1}), done);
}

std::optional<std::string_view> FoundText(Call& call, const Answer& answer) {
  if (const auto* const read = std::get_if<ReadAnswer>(&answer.result)) {
    const View view = call.server().node->keys().ViewOf(kScriptsDb, call.now());
    const Sibling* const newest = read->object.Newest(view);
    if (newest == nullptr) return std::nullopt;
    return std::string_view(newest->bytes);
  }
  const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
  if (program == nullptr) return std::nullopt;
  const std::string_view bulk = program->outcome.reply;
  const size_t begin = bulk.find('\n') + 1;
  if (!bulk.starts_with('$') || bulk.size() < begin + 2) return std::nullopt;
  return bulk.substr(begin, bulk.size() - begin - 2);
}

bool OnlyReads(const Server& server, const Command& command, std::string_view name) {
  ScriptEngine& engine = *server.node->services().scripts;
  if (command.name.starts_with("fcall")) {
    const auto library = server.functions.Load(name, &engine);
    // A library may register other names each time that it is loaded.
    const auto* const function = library && *library != nullptr ? (*library)->Find(name) : nullptr;
    return function != nullptr && function->only_reads();
  }
  if (command.name.starts_with("evalsha")) {
    const Script* const script = engine.Find(name);
    return script != nullptr && script->only_reads;
  }
  const auto script = engine.Load(name);
  return script && (*script)->only_reads;
}

Key LibrariesKey() { return {kLibrariesDb, std::string(kLibrariesKey)}; }

void KillScripts(Call& call) {
  constexpr int64_t kAskAgainUs = 20'000;
  if (call.counter == 0) call.counter = call.now().mono_us;
  const bool of_functions = call.command().name.starts_with("function");
  const ScriptsOperation kill{of_functions ? ScriptKind::kFunction : ScriptKind::kScript};
  call.Start(kill, [](Call& asked, Answer& answer) {
    const auto* const scripts = asked.Expect<ScriptsAnswer>(answer);
    if (scripts == nullptr) return;
    if (scripts->killed) return asked.Reply().Ok();
    const RunningScript& oldest = scripts->oldest;
    if (oldest.is_busy) return asked.Error(std::string("BUSY ").append(BusyText(oldest.kind)));
    // The command does not wait for scripts that began well after it.
    const int64_t waited_us = asked.now().mono_us - asked.counter;
    if (oldest.kind != ScriptKind::kNone && oldest.duration_us + kAskAgainUs >= waited_us / 2) {
      return asked.Later(kAskAgainUs, KillScripts);
    }
    asked.Error("NOTBUSY No scripts in execution right now.");
  });
}

ReadOperation SearchForLibraries(Call& call) {
  call.counter = MonotonicUs();
  const Node& node = *call.server().node;
  if (!node.cluster().serves() || !IsInStrictDatabase(call)) return {LibrariesKey(), call.r()};
  // R has no effect in a strict database.
  return {LibrariesKey(), static_cast<uint8_t>(node.cluster().ring().n() / 2 + 1)};
}

FunctionCatalog::Texts FoundLibraries(Call& call, ReadAnswer* read) {
  const View view = call.server().node->keys().ViewOf(kLibrariesDb, call.now());
  FunctionCatalog::Texts texts;
  // The node reads the libraries again within a second. By then it has dealt with a lost page.
  (void)RunInterruptible([&] {
    Collection libraries(ElementKind::kHash, view, &read->object);
    ReadAllLibraries(&libraries, &texts);
  });
  return texts;
}

std::optional<FunctionCatalog::Mark> MarkOfLibraries(const Object& found,
                                                     std::set<std::string> names) {
  if (!found.elements) return std::nullopt;
  uint64_t sum = found.elements->Hash();
  const bool is_read = RunInterruptible([&] {
    for (const std::string& name : names) {
      const ElementKey key = KeyOf(ElementKind::kHash, name);
      const Element element = found.elements->Get(ElementKind::kHash, key);
      if (!element.empty()) sum -= ElementHash(ElementKind::kHash, key, element);
    }
  });
  if (!is_read) return std::nullopt;
  return FunctionCatalog::Mark{std::move(names), sum};
}

void TakeFoundLibraries(Call& call, ReadAnswer* read) {
  FunctionCatalog& catalog = call.server().functions;
  const FunctionCatalog::Mark* const known = catalog.MarkFor(ScriptsOf(call));
  const auto found = known != nullptr ? MarkOfLibraries(read->object, known->names) : std::nullopt;
  const bool fits = found && found->sum == known->sum;
  const View view = call.server().node->keys().ViewOf(kLibrariesDb, call.now());
  FunctionCatalog::Changes marked;
  FunctionCatalog::Texts all;
  const bool is_read = RunInterruptible([&] {
    Collection libraries(ElementKind::kHash, view, &read->object);
    if (!fits) return ReadAllLibraries(&libraries, &all);
    for (const std::string& name : found->names) marked.emplace(name, libraries.Get(name));
  });
  fits ? catalog.TakeMarked(std::move(marked), TimeOfSearch(call), &ScriptsOf(call))
       : catalog.Take(std::move(all), TimeOfSearch(call), &ScriptsOf(call));
  catalog.set_mark(is_read ? MarkOfLibraries(read->object, {}) : std::nullopt);
}

}  // namespace cartwheel
