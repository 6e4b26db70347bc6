// MULTI, EXEC, DISCARD, WATCH, UNWATCH. See server/session/transaction.h for their meaning here,
// and server/pipeline/pipeline.h for the queueing.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/key_options.h"
#include "commands/node_programs.h"
#include "commands/programs.h"
#include "commands/scripting/key_listing.h"
#include "commands/scripting/script_engine.h"
#include "commands/siblings/sibling_host.h"
#include "server/commands/families.h"
#include "server/commands/queued_flush.h"
#include "server/commands/queued_publish.h"
#include "server/commands/watch.h"
#include "server/execution/across.h"
#include "server/execution/command.h"
#include "server/execution/programs.h"
#include "server/execution/replies.h"
#include "server/execution/ring_scripts.h"
#include "server/users/acl_denials.h"

namespace cartwheel {
namespace {

void MultiCommand(Call& call) {
  Transaction& transaction = call.session().transaction;
  if (transaction.open) return call.Error("ERR MULTI calls can not be nested");
  transaction.open = true;
  transaction.aborted = false;
  call.Reply().Ok();
}

void Run(Call& call) {
  call.Reply().Array(call.session().transaction.queue.size());
  call.owner().RunQueued();
}

// Whether the key has changed since WATCH read it.
bool Changed(Call& call, const WatchedKeys::value_type& watched, const Answer& now) {
  const View view = call.server().node->keys().ViewOf(watched.first.first, call.now());
  return HasChangedSince(watched.second, std::get<ReadAnswer>(now.result).object, view);
}

void RunUnlessChanged(Call& call) {
  Transaction& transaction = call.session().transaction;
  if (!call.ExpectAll<ReadAnswer>()) {
    transaction = {};
    return;
  }
  size_t index = 0;
  for (const auto& watched : transaction.watched) {
    if (!Changed(call, watched, call.answers()[index++])) continue;
    transaction = {};
    return call.Reply().NullArray();
  }
  Run(call);
}

// The commands run one after the other, not isolated from other clients.
void RunScattered(Call& call) {
  ++call.server().counters.execs_without_isolation;
  const Transaction& transaction = call.session().transaction;
  if (transaction.watched.empty()) return Run(call);
  for (const auto& [place, version] : transaction.watched) {
    call.JoinHead(ReadOperation{Key{place.first, place.second}, call.r(), false}, RunUnlessChanged);
  }
}

bool IsEvalSha(const QueuedCommand& queued) { return queued.command->name.starts_with("evalsha"); }

// The text of the script that the command brings along, or nullptr.
const std::string* TextIn(const QueuedCommand& queued) {
  const std::string_view name = queued.command->name;
  if (name == "eval" || name == "eval_ro") return &queued.words[1];
  return name == "script|load" ? &queued.words[2] : nullptr;
}

bool IsFcall(const QueuedCommand& queued) { return queued.command->name.starts_with("fcall"); }

bool IsProgram(const QueuedCommand& queued) {
  return queued.command->action.program != nullptr || queued.is_dyn_program;
}

bool WritesOutsideHome(const QueuedCommand& queued) {
  return !IsProgram(queued) && !queued.in_script && !queued.unlinks &&
         (queued.command->flags & kWrite) != 0;
}

// Whether the command is a part of the EXEC's call.
bool RunsAtHome(const QueuedCommand& queued) {
  return (IsProgram(queued) || queued.in_script || queued.publishes || queued.unlinks) &&
         !queued.is_refused;
}

// A single Redis also isolates the commands that list or count keys. A home runs those for scripts.
// So outside `cluster` mode, each of them joins the call as a script of one line. FLUSHDB does so
// too, in a strict database and in a small one.
bool FitsScript(const QueuedCommand& queued) {
  constexpr size_t kMostWords = 100;  // Lua's stack is small
  return FindListing(queued.command->name) != nullptr && queued.words.size() <= kMostWords;
}

// A script stays in its slot, so the EXEC must use one database.
void ChooseCommandsForScripts(Call& call) {
  const Node& node = *call.server().node;
  const bool is_strict = IsInStrictDatabase(call);
  Transaction& transaction = call.session().transaction;
  const bool flushes = is_strict || transaction.flushes_in_script;
  if ((!call.server().options.ActsAsOneRedis() && !flushes) || !node.cluster().serves() ||
      !node.cluster().state().settings.keys.together.Contains(call.db()))
    return;
  const bool stays_at_home = std::ranges::none_of(transaction.queue, [flushes](const auto& queued) {
    return queued.command->name == "select" ||
           (WritesOutsideHome(queued) && !(flushes && FitsScript(queued)));
  });
  if (!stays_at_home) return;
  for (QueuedCommand& queued : transaction.queue) queued.in_script = FitsScript(queued);
}

// Returns the highest quorums that the connection, and its DYN.GET, DYN.PUT and DYN.DEL, ask for.
DynOptions ChooseDynPrograms(Call& call) {
  Session& session = call.session();
  DynOptions quorums{call.r(), call.w(), session.sites};
  const Node& node = *call.server().node;
  if (!node.cluster().serves()) return quorums;
  const auto raise = [](uint8_t wanted, uint8_t of_ring, uint8_t* quorum) {
    if (wanted > (*quorum != 0 ? *quorum : of_ring)) *quorum = wanted;
  };
  for (QueuedCommand& queued : session.transaction.queue) {
    const std::string_view name = queued.command->name;
    queued.is_dyn_program = name.starts_with("dyn.") && FindDynProgram(name) != nullptr;
    if (!queued.is_dyn_program) continue;
    const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
    const DynOptions own =
        ParseDynOptions(name, words, node.services().siblings->limits(), call.now().wall_ms)
            .value_or(DynOptions());
    raise(own.r, node.cluster().state().settings.r, &quorums.r);
    raise(own.w, node.cluster().state().settings.w, &quorums.w);
    raise(own.sites, 1, &quorums.sites);
  }
  return quorums;
}

// FLUSHDB, MIGRATE and the like write, and cannot run at a home. No program may overtake them.
bool MustRunOneByOne(const Transaction& transaction) {
  const auto write = std::ranges::find_if(transaction.queue, WritesOutsideHome);
  return std::any_of(write, transaction.queue.end(), IsProgram);
}

// The script of an EVALSHA, if this node knows it.
const Script* ScriptOf(Call& call, const QueuedCommand& queued) {
  if (!IsEvalSha(queued)) return nullptr;
  const Script* const script = call.server().node->services().scripts->Find(queued.words[1]);
  return script != nullptr && IsLoaded(call, *script) ? script : nullptr;
}

// The program of the commands on keys, which run at the home. SELECT applies to later commands.
// `knows_scripts`: this node has loaded each named script that the ring has.
ProgramCall ProgramOf(Call& call, bool knows_scripts) {
  const Transaction& transaction = call.session().transaction;
  ProgramCall program;
  program.resp = call.Reply().version();
  program.wants_events = call.wants_events();
  program.imports = call.imports();
  program.transaction = true;
  for (const auto& [place, version] : transaction.watched) {
    program.watched.push_back({{place.first, place.second}, version});
  }
  uint32_t db = call.db();
  for (const QueuedCommand& queued : transaction.queue) {
    if (queued.command->name == "select") {
      db = ParseDatabase(queued.words[1], call.server().options.databases).value_or(db);
    }
    if (!RunsAtHome(queued)) continue;
    program.commands.push_back({db, queued.command, {queued.words.begin(), queued.words.end()}});
    if (queued.unlinks) {
      ProgramCall::Command& unlink =
          program.commands.back() = {db, FindProgram("unlink"), {"unlink"}};
      unlink.words.insert(unlink.words.end(), transaction.flushed.begin(),
                          transaction.flushed.end());
    }
    if (queued.publishes) {
      program.commands.back().row =
          queued.command->name == "publish" ? &kPublishAtHome : &kShardPublishAtHome;
    }
    if (queued.in_script) WrapInScript(call.server(), &program.commands.back());
    if ((queued.command->flags & kRunsScript) != 0) {
      program.reports_reads = call.tracks_scripts();
      program.rights = call.server().users.ScriptRightsOf(call.session());
    }
    if (IsFcall(queued)) program.commands.back().words[1] = queued.function;
    if (const Script* script = ScriptOf(call, queued)) {
      // The home may not know the script.
      ProgramCall::Command& command = program.commands.back();
      command.row = FindProgram(queued.command->name == "evalsha" ? "eval" : "eval_ro");
      command.words[1] = script->text;
    } else if (knows_scripts && IsEvalSha(queued)) {
      program.commands.back().words[1] = "";  // the home may still have a flushed script
    }
  }
  return program;
}

// The commands have run, unless a watched key had changed. Merges their replies, in order, with
// those of the commands that have no keys.
void RunRest(Call& call, Answer& answer) {
  if (std::holds_alternative<Scattered>(answer.result)) return RunScattered(call);
  Transaction& transaction = call.session().transaction;
  const auto* const status = std::get_if<Status>(&answer.result);
  if (status != nullptr && status->code == ErrorCode::kBusy) {
    transaction = {};
    return call.Error("EXECABORT Transaction discarded because of: BUSY " + status->message);
  }
  auto* done = call.Expect<ProgramAnswer>(answer);
  if (done == nullptr) {
    transaction = {};
    return;
  }
  ProgramOutcome& outcome = done->outcome;
  if (outcome.ends.empty() && !outcome.reply.empty()) {  // it did not run
    transaction = {};
    return ReplyWith(call, outcome);
  }
  // The answer may come from another node.
  const auto& ends = outcome.ends;
  if (std::ssize(ends) != std::ranges::count_if(transaction.queue, RunsAtHome) ||
      !std::ranges::is_sorted(ends) || (!ends.empty() && ends.back() > outcome.reply.size())) {
    transaction = {};
    return call.Error("ERR the answer of the keys' home is malformed");
  }
  NoteOutcome(call, outcome);
  size_t begin = 0;
  size_t next = 0;
  for (QueuedCommand& queued : transaction.queue) {
    if (!RunsAtHome(queued)) continue;
    const size_t end = outcome.ends[next++];
    queued.reply = outcome.reply.substr(begin, end - begin);
    if (queued.unlinks && queued.reply->starts_with(':')) queued.reply = "+OK\r\n";
    begin = end;
  }
  const std::optional<DeliveryOperation> delivery = FinishPublishing(call);
  delivery ? call.Start(*delivery, [](Call& told, Answer&) { Run(told); }) : Run(call);
}

// A command that gets -CROSSSLOT stays out of the call. Returns whether there is one.
bool LeaveOutRefused(Call& call, const ProgramCall& program) {
  bool leaves = false;
  auto command = program.commands.begin();
  for (QueuedCommand& queued : call.session().transaction.queue) {
    if (!RunsAtHome(queued)) continue;
    ProgramCall alone;
    if (NeedsOneSlot(*command->row, command->words)) alone.commands.push_back(*command);
    queued.is_refused = !ShareSlot(call.server(), alone);
    leaves = leaves || queued.is_refused;
    ++command;
  }
  return leaves;
}

void RunTransaction(Call& call, bool knows_scripts);

// `counter` says whether the EXEC knows its scripts.
void RunExecOverSlots(Call& call, ProgramCall program) {
  if (LeaveOutRefused(call, program)) return RunTransaction(call, call.counter != 0);
  ++call.server().counters.execs_over_slots;
  if (ChoosePublishing(call, program, std::nullopt)) program = ProgramOf(call, call.counter != 0);
  const DynOptions quorums = ChooseDynPrograms(call);
  RunAcross(call, std::move(program), quorums.r, quorums.w, RunRest);
}

// A command may name a key of another slot late, as MOVE does. Then nothing was done.
void RunRestOfOneSlot(Call& call, Answer& answer) {
  if (!std::holds_alternative<Scattered>(answer.result)) return RunRest(call, answer);
  if (IsInStrictDatabase(call)) return RunScattered(call);
  for (QueuedCommand& queued : call.session().transaction.queue) queued.publishes = false;
  RunExecOverSlots(call, ProgramOf(call, call.counter != 0));
}

void RunTransaction(Call& call, bool knows_scripts) {
  const DynOptions quorums = ChooseDynPrograms(call);
  ChooseCommandsForScripts(call);
  call.counter = knows_scripts ? 1 : 0;
  if (MustRunOneByOne(call.session().transaction)) {
    const Joined again = [](Call& counted) { RunTransaction(counted, counted.counter != 0); };
    if (!PrepareFlush(call, again)) RunScattered(call);
    return;
  }
  ProgramCall program = ProgramOf(call, knows_scripts);
  std::optional<Key> first;
  program.ForEachKey([&](const KeyName& key) {
    if (!first) first = key.Copy();
  });
  if (!first && !program.commands.empty() && IsInStrictDatabase(call)) first = Key{call.db(), {}};
  if (!first) return Run(call);
  call.set_sites(quorums.sites);
  if (!ShareSlot(call.server(), program)) return RunExecOverSlots(call, std::move(program));
  if (ChoosePublishing(call, program, first)) program = ProgramOf(call, knows_scripts);
  std::string bytes;
  EncodeCall(program, &bytes);
  call.Start(ProgramOperation{*std::move(first), std::move(bytes), quorums.r, quorums.w},
             RunRestOfOneSlot);
}

void LearnScripts(Call& call) {
  ScriptEngine& engine = *call.server().node->services().scripts;
  bool answered = true;
  for (const Answer& answer : call.answers()) {
    const std::optional<ScriptPlace> place = TakePlace(call, answer);
    answered = answered && place;
    const std::optional<std::string_view> text = FoundText(call, answer);
    const auto script = text ? engine.Load(*text) : nullptr;
    if (!place || !script || *script == nullptr) continue;
    NoteStored(call, **script, *place);
    engine.Pin(**script);
  }
  for (const QueuedCommand& queued : call.session().transaction.queue) {
    const std::string* const text = answered ? TextIn(queued) : nullptr;
    const auto script = text != nullptr ? engine.Load(*text) : nullptr;
    if (script && *script != nullptr) NoteStored(call, **script, ScriptPlace::kEvaluated);
  }
  RunTransaction(call, answered);
}

// Before scripts run, the ring must store the texts of EVAL. This node must also fetch the scripts
// that EVALSHA names. A SCRIPT LOAD runs later, so its text counts as an EVAL's until then. Returns
// false if there is nothing to store or fetch.
bool ExchangeScripts(Call& call) {
  ScriptEngine& engine = *call.server().node->services().scripts;
  bool exchanges = false;
  for (const QueuedCommand& queued : call.session().transaction.queue) {
    if (const Script* const known = ScriptOf(call, queued)) {
      engine.Pin(*known);
    } else if (IsEvalSha(queued)) {
      JoinSearches(call, queued.words[1], LearnScripts);
      exchanges = true;
    } else if (const std::string* const text = TextIn(queued)) {
      const auto script = engine.Load(*text);
      auto write = script ? StoreOf(call, **script, ScriptPlace::kEvaluated) : std::nullopt;
      if (!write) continue;
      call.Join(*std::move(write), LearnScripts);
      exchanges = true;
    }
  }
  return exchanges;
}

void RunWithScripts(Call& call) {
  if (!ExchangeScripts(call)) RunTransaction(call, true);
}

void RunWithFunctions(Call& call, Answer& answer) {
  ReadAnswer* const read = call.Expect<ReadAnswer>(answer);
  if (read == nullptr) {
    call.session().transaction = {};
    return;
  }
  const Server& server = call.server();
  TakeFoundLibraries(call, read);
  for (QueuedCommand& queued : call.session().transaction.queue) {
    if (!IsFcall(queued)) continue;
    // The home may not know the library.
    const std::string* const text = server.functions.LibraryOf(queued.words[1]);
    const auto library =
        text != nullptr ? server.node->services().scripts->LoadLibrary(*text) : nullptr;
    const bool known = library && *library != nullptr;
    queued.function = known ? CalledFunction::Encode(**library, queued.words[1], true) : "";
  }
  RunWithScripts(call);
}

// The versions of a key in two layouts cannot be compared.
bool WatchesOldLayout(const Transaction& transaction, const Layouts& layouts) {
  return std::ranges::any_of(transaction.watched, [&](const auto& watched) {
    const uint32_t db = watched.first.first;
    return layouts.closed == db || layouts.HasChangedAfter(db, transaction.layout_epoch);
  });
}

void ExecCommand(Call& call) {
  Transaction& transaction = call.session().transaction;
  if (!transaction.open) return call.Error("ERR EXEC without MULTI");
  if (transaction.aborted) {
    transaction = {};
    return call.Error("EXECABORT Transaction discarded because of previous errors.");
  }
  if (!call.session().user->has_all_rights()) {
    if (const std::string line = call.server().denials.DenyQueued(call.session()); !line.empty()) {
      transaction = {};
      return call.Error(line);
    }
  }
  // A missing key may have come and gone. After this long its tombstone may be gone, too.
  const int64_t min_age_us = call.server().node->cluster().RemembersUs(call.now());
  if ((transaction.missing_since_us &&
       call.now().mono_us - *transaction.missing_since_us >= min_age_us) ||
      WatchesOldLayout(transaction, call.server().node->cluster().state().layouts)) {
    transaction = {};
    return call.Reply().NullArray();
  }
  if (AwaitsOwnMessages(call, ExecCommand)) return;
  const bool calls_functions = std::ranges::any_of(transaction.queue, IsFcall);
  if (calls_functions) return call.Start(SearchForLibraries(call), RunWithFunctions);
  RunWithScripts(call);
}

void DiscardCommand(Call& call) {
  if (!call.session().transaction.open) return call.Error("ERR DISCARD without MULTI");
  call.session().transaction = {};
  call.Reply().Ok();
}

constexpr uint32_t kAroundMulti = kNoScript | kAnytime | kFast | kAllowBusy;

constexpr CommandRow kTransactionCommands[] = {
    {"discard", 1, kAroundMulti | kEndsMulti, kNoKeys, DiscardCommand, "2.0.0",
     "Forgets the queued commands and the watched keys."},
    {"exec", 1, kNoScript | kAnytime | kSkipSlowlog | kEndsMulti | kBarrier, kNoKeys, ExecCommand,
     "1.2.0", "Runs the queued commands."},
    {"multi", 1, kAroundMulti | kEndsMulti, kNoKeys, MultiCommand, "1.2.0",
     "Begins to queue commands."},
    {"unwatch", 1, kAroundMulti, kNoKeys, UnwatchCommand, "2.2.0", "Forgets the watched keys."},
    // As a barrier, WATCH cannot see a later version than the reads behind it.
    {"watch", -2, kAroundMulti | kEndsMulti | kBarrier, AllKeys(kKeyRead), WatchCommand, "2.2.0",
     "Lets EXEC run only if these keys have not changed.", "key ..."},
};

}  // namespace

CommandFamily TransactionCommands() { return {"transactions", kTransactionCommands}; }

}  // namespace cartwheel
