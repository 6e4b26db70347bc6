// EVAL, EVALSHA and SCRIPT. A script runs at the home of its keys (commands/scripting/scripts.cc).
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/text.h"
#include "commands/programs.h"
#include "commands/scripting/script_engine.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/programs.h"
#include "server/execution/replies.h"
#include "server/execution/ring_scripts.h"
#include "server/execution/server.h"

namespace cartwheel {
namespace {

struct ScriptState : LocalRunState {
  std::string sha;       // of the script, or of the library
  std::string function;  // for FCALL
  // EVALSHA and FCALL first send only the SHA1 to the home.
  bool sends_text = false;
  ScriptPlace wanted = ScriptPlace::kHere;  // for EVAL and SCRIPT LOAD
  std::string script;                       // takes the place of the second word
  ProgramCall program;
  std::string rights;  // of `program`
  std::string words;   // of `program`, one after the other
  std::optional<Key> key;
};

// Copies the words, because the call outlives the client's input.
std::unique_ptr<ScriptState> MakeScriptState(Call& call) {
  auto state = std::make_unique<ScriptState>();
  size_t size = 0;
  for (const std::string_view word : call.args()) size += word.size();
  state->words.reserve(size);
  state->program.resp = call.Reply().version();
  state->program.wants_events = call.wants_events();
  state->program.reports_reads = call.tracks_scripts();
  state->program.rights = state->rights = call.server().users.ScriptRightsOf(call.session());
  ProgramCall::Command& command = state->program.commands.emplace_back();
  command.db = call.db();
  command.row = &call.command();
  for (const std::string_view word : call.args()) {
    state->words.append(word);
    const size_t end = state->words.size();
    command.words.push_back(std::string_view(state->words).substr(end - word.size(), word.size()));
  }
  return state;
}

void RunAtHome(Call& call);

// If the home does not know the script, puts its text into the program and returns true.
bool AsksForText(Call& call, const ProgramOutcome& outcome) {
  auto& state = call.StateAs<ScriptState>();
  // A script may have made that reply itself. Its writes must not happen twice.
  if (state.sends_text || outcome.changed || !outcome.reply.starts_with("-NOSCRIPT")) return false;
  state.sends_text = true;
  ProgramCall::Command& command = state.program.commands[0];
  if (!state.function.empty()) {
    // The library may have been replaced or deleted meanwhile. An empty word names no function.
    const auto library = call.server().functions.Load(state.function, &ScriptsOf(call));
    const bool known = library && *library != nullptr;
    state.script = known ? CalledFunction::Encode(**library, state.function, true) : "";
  } else {
    const Script* const script = ScriptsOf(call).Find(state.sha);
    if (script == nullptr) return false;
    state.script = script->text;
    command.row = FindProgram(command.row->name == "evalsha" ? "eval" : "eval_ro");
  }
  command.words[1] = state.script;
  return true;
}

void ReplyFromScript(Call& call, Answer& answer) {
  auto* const program = call.Expect<ProgramAnswer>(answer);
  if (program == nullptr) return;
  if (AsksForText(call, program->outcome)) return RunAtHome(call);
  ReplyWith(call, program->outcome);
}

// A script without keys has run on this node. If it has named a key late, it goes to that key's
// home.
void FinishLocalScript(Call& call, Workspace* workspace, ProgramOutcome* outcome) {
  if (workspace->misses()) {
    call.StateAs<ScriptState>().key = workspace->TakeMissing().front();
  } else if (!AsksForText(call, *outcome)) {
    return ReplyWith(call, *outcome);
  }
  RunAtHome(call);
}

void RunAtHome(Call& call) {
  auto& state = call.StateAs<ScriptState>();
  if (!state.key) return RunLocally(call, state.program, {}, FinishLocalScript);
  std::string bytes;
  EncodeCall(state.program, &bytes);
  call.Start(ProgramOperation{*state.key, std::move(bytes), call.r(), call.w()}, ReplyFromScript);
}

// Whether the script or function declares that it needs room. This node has just loaded it.
bool DeclaresNeedOfRoom(Call& call) {
  const auto& state = call.StateAs<ScriptState>();
  if (state.function.empty()) {
    const Script* const script = ScriptsOf(call).Find(state.sha);
    return script != nullptr && script->needs_room();
  }
  const FunctionLibrary* const library = ScriptsOf(call).FindLibrary(state.sha);
  const auto* const function = library != nullptr ? library->Find(state.function) : nullptr;
  return function != nullptr && function->needs_room();
}

void RunScript(Call& call) {
  auto& state = call.StateAs<ScriptState>();
  if (!ShareSlot(call.server(), state.program)) {
    Answer scattered;
    scattered.result = Scattered{};
    return call.ReplyFailure(scattered);
  }
  state.program.ForEachKey([&](const KeyName& key) {
    if (!state.key) state.key = key.Copy();
  });
  // A script without keys runs here, so this node's maxmemory decides.
  const Server& server = call.server();
  const bool is_full = server.options.engine == EngineKind::kMemory && server.engine->Full();
  if (!state.key && is_full && DeclaresNeedOfRoom(call)) return call.Error(NoRoomError(true));
  RunAtHome(call);
}

// Whether the command goes on, although the ring has not taken its script. On a full ring, the
// script may be one that frees room. An EVAL does not depend on the slot of the ring's scripts.
bool MayKeepHere(const Answer& answer, ScriptPlace wanted) {
  const auto* const status = std::get_if<Status>(&answer.result);
  if (status != nullptr && status->code == ErrorCode::kFull) return true;
  return wanted == ScriptPlace::kEvaluated && !std::holds_alternative<Loading>(answer.result);
}

void ReplySearchFailure(Call& call, const Answer& answer) {
  const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
  if (program == nullptr) return call.ReplyFailure(answer);
  const std::string_view error = program->outcome.reply;
  call.Error(error.substr(1, error.find('\r') - 1));
}

// Stores the script in the ring, unless this node knows that it is there. Then calls `then`.
using ScriptThen = void (*)(Call&);
template <ScriptThen then>
void Store(Call& call, const Script& script, ScriptPlace wanted) {
  auto& state = call.StateAs<ScriptState>();
  state.sha = script.sha;
  state.wanted = wanted;
  std::optional<AnyOperation> write = StoreOf(call, script, wanted);
  if (!write) return then(call);
  call.owner().HoldUpBehind(&call);  // the next command may name the script by its SHA1
  call.Start(*std::move(write), [](Call& stored, Answer& answer) {
    const auto& asked = stored.StateAs<ScriptState>();
    const std::optional<ScriptPlace> place = TakePlace(stored, answer);
    if (!place && !MayKeepHere(answer, asked.wanted)) return stored.ReplyFailure(answer);
    // The engine may have dropped the script meanwhile.
    if (const Script* const known = ScriptsOf(stored).Find(asked.sha))
      NoteStored(stored, *known, place.value_or(ScriptPlace::kHere));
    then(stored);
  });
}

void EvalCommand(Call& call) {
  const auto script = ScriptsOf(call).Load(call.arg(1));
  if (!script) return call.Error(script.error().message);
  auto state = MakeScriptState(call);
  state->sends_text = true;
  call.state = std::move(state);
  Store<RunScript>(call, **script, ScriptPlace::kEvaluated);
}

// Returns false if the search has found nothing. Otherwise it runs the script, or replies.
bool RunFound(Call& call, const Answer& answer) {
  const std::optional<ScriptPlace> place = TakePlace(call, answer);
  const std::optional<std::string_view> text = FoundText(call, answer);
  if (!place) {
    ReplySearchFailure(call, answer);
  } else if (!text) {
    return false;
  } else if (const auto script = ScriptsOf(call).Load(*text)) {
    NoteStored(call, **script, *place);
    ScriptsOf(call).Pin(**script);  // the home may ask for its text
    RunScript(call);
  } else {
    call.Error(script.error().message);
  }
  return true;
}

void EvalShaCommand(Call& call) {
  auto state = MakeScriptState(call);
  state->sha = LowerCase(call.arg(1));
  call.state = std::move(state);
  const Script* const known = ScriptsOf(call).Find(call.arg(1));
  if (known != nullptr && IsLoaded(call, *known)) {
    ScriptsOf(call).Pin(*known);
    return RunScript(call);
  }
  call.Start(SearchFor(call, call.arg(1)), [](Call& read, Answer& loaded) {
    if (RunFound(read, loaded)) return;
    const std::string_view sha = read.StateAs<ScriptState>().sha;
    read.Start(SearchAmongEvaluated(read, "hget", {&sha, 1}), [](Call& asked, Answer& evaluated) {
      if (!RunFound(asked, evaluated)) asked.Error(kNoSuchScript);
    });
  });
}

void CallFunction(Call& call) {
  auto& state = call.StateAs<ScriptState>();
  const auto library = call.server().functions.Load(state.function, &ScriptsOf(call));
  if (!library) return call.Error(library.error().message);
  if (*library == nullptr) return call.Error(call.server().functions.NotFoundError());
  state.sha = (*library)->sha;
  state.script = CalledFunction::Encode(**library, state.function, false);
  state.program.commands[0].words[1] = state.script;
  RunScript(call);
}

double UsedLeaseOf(Call& call) {
  return UsedLease(call.server(), call.db(), call.StateAs<ScriptState>().function);
}

void FcallCommand(Call& call) {
  auto state = MakeScriptState(call);
  state->function = LowerCase(call.arg(1));
  call.state = std::move(state);
  const double used = UsedLeaseOf(call);
  if (used < kLeaseRenewedAt || (used < 1 && !call.server().functions.ClaimRenewal()))
    return CallFunction(call);
  call.Start(SearchForLibraries(call), [](Call& read, Answer& answer) {
    ReadAnswer* const found = read.Expect<ReadAnswer>(answer);
    if (found == nullptr) return;
    // Many calls may have asked at once. The first answer serves them all.
    if (UsedLeaseOf(read) >= kLeaseRenewedAt) TakeFoundLibraries(read, found);
    CallFunction(read);
  });
}

void ReplySha(Call& call) { call.Reply().Bulk(call.StateAs<ScriptState>().sha); }

void ScriptLoad(Call& call) {
  const auto script = ScriptsOf(call).Load(call.arg(2));
  if (!script) return call.Error(script.error().message);
  call.state = std::make_unique<ScriptState>();
  if (HasRoomToLoad(call.server())) return Store<ReplySha>(call, **script, ScriptPlace::kLoaded);
  call.StateAs<ScriptState>().sha = (*script)->sha;
  call.Start(SearchFor(call, (*script)->sha), [](Call& read, Answer& answer) {
    if (read.Expect<ReadAnswer>(answer) == nullptr) return;
    if (FoundText(read, answer)) return ReplySha(read);
    read.Error("OOM loaded scripts take a quarter of 'maxmemory': use EVAL, or SCRIPT FLUSH");
  });
}

// If a search has failed, replies with its error and returns false.
bool ExpectSearches(Call& call) {
  for (const Answer& answer : call.answers()) {
    if (TakePlace(call, answer)) continue;
    ReplySearchFailure(call, answer);
    return false;
  }
  return true;
}

// The scratch has a digit for each SHA1, which says whether this node has it from an EVAL.
void ReplyWhichExist(Call& call) {
  constexpr size_t kReplyBytes = std::string_view(":1\r\n").size();
  if (!ExpectSearches(call)) return;
  const auto* const evaluated = std::get_if<ProgramAnswer>(&call.answers().back().result);
  const std::string_view replies =
      evaluated != nullptr ? evaluated->outcome.reply : std::string_view();
  call.Reply().Array(call.scratch.size());
  for (size_t i = 0; i < call.scratch.size(); ++i) {
    const bool is_evaluated =
        replies.substr(std::min(i * kReplyBytes, replies.size())).starts_with(":1");
    const bool exists =
        call.scratch[i] == '1' || is_evaluated || FoundText(call, call.answers()[i]);
    call.Reply().Integer(exists ? 1 : 0);
  }
}

void ScriptExists(Call& call) {
  const auto shas = call.args().subspan(2);
  for (const std::string_view sha : shas) {
    call.scratch.push_back(IsEvaluatedHere(call, sha) ? '1' : '0');
    call.JoinHead(SearchFor(call, sha), ReplyWhichExist);
  }
  call.Join(SearchAmongEvaluated(call, "hexists", shas), ReplyWhichExist);
}

void ScriptShow(Call& call) {
  if (IsEvaluatedHere(call, call.arg(2)))
    return call.Reply().Bulk(ScriptsOf(call).Find(call.arg(2))->text);
  JoinSearches(call, call.arg(2), [](Call& all) {
    for (const Answer& answer : all.answers()) {
      if (const auto text = FoundText(all, answer)) return all.Reply().Bulk(*text);
    }
    if (ExpectSearches(all)) all.Error("NOSCRIPT No matching script.");
  });
}

void ScriptFlush(Call& call) {
  const bool known =
      call.arg_count() == 2 || (call.arg_count() == 3 && (EqualsIgnoreCase(call.arg(2), "SYNC") ||
                                                          EqualsIgnoreCase(call.arg(2), "ASYNC")));
  if (!known) return call.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  const bool has_sites = call.server().node->cluster().whole_state().has_several_sites();
  call.Start(FlushOperation{kScriptsDb}, has_sites ? ReplyDecided : ReplyDone);
}

void ScriptDebug(Call& call) { call.Error("ERR there is no debugger for scripts"); }

constexpr CommandRow kScriptTable[] = {
    {"script|debug", 3, kNoScript, kNoKeys, ScriptDebug, "3.2.0", "An error: there is no debugger.",
     "mode:(YES | SYNC | NO)", "always an error: there is no debugger"},
    {"script|exists", -3, kNoScript, kNoKeys, ScriptExists, "2.6.0",
     "Which of these scripts the ring knows.", "sha1 ..."},
    {"script|flush", -2, kNoScript | kBarrier, kNoKeys, ScriptFlush, "2.6.0",
     "Forgets all scripts.", "flush-type:[ASYNC | SYNC]", kMajority},
    {"script|kill", 2, kNoScript | kAllowBusy, kNoKeys, KillScripts, "2.6.0",
     "Ends the scripts that are past busy-reply-threshold.", "",
     "acts on all nodes; also ends a script that has written, and undoes its writes"},
    {"script|load", 3, kNoScript | kStale, kNoKeys, ScriptLoad, "2.6.0",
     "Stores a script in the ring.", "script"},
    {"script|show", 3, kNoScript | kStale, kNoKeys, ScriptShow, "8.0.0",
     "The text of a script that the ring knows.", "sha1"},
};

constexpr CommandRow kScriptCommands[] = {
    {"script", -2, 0, kNoKeys, nullptr, "2.6.0", "Scripts that the ring knows.", "", "",
     kScriptTable},
};

}  // namespace

CommandFamily ScriptCommands() { return {"scripting", kScriptCommands}; }

Handler ScriptPathOf(std::string_view name) {
  if (name == "eval" || name == "eval_ro") return EvalCommand;
  if (name == "evalsha" || name == "evalsha_ro") return EvalShaCommand;
  if (name == "fcall" || name == "fcall_ro") return FcallCommand;
  return nullptr;
}

}  // namespace cartwheel
