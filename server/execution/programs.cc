#include "server/execution/programs.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/keys/value_use.h"
#include "commands/node_programs.h"
#include "commands/programs.h"
#include "commands/sliced_call.h"
#include "commands/spanning_call.h"
#include "commands/streams/stream_group.h"
#include "commands/string_parts.h"
#include "server/execution/across.h"
#include "server/execution/key_by_key.h"
#include "server/execution/key_transfer.h"
#include "server/execution/new_layout.h"
#include "storage/collection/roots.h"

namespace cartwheel {
namespace {

// The state of a command whose keys lie in several slots.
struct ScatteredState : LocalRunState {
  std::string bytes;
  ProgramCall program;
  std::vector<Key> keys;
  int runs = 0;
  ProgramOutcome outcome;
  std::vector<PutOperation> removals;
  std::optional<Object> moved;  // KeyTransfer::moved
};

void ReadKeys(Call& call);

ReadOperation ReadOf(const Call& call, Key key) {
  return {.key = std::move(key), .r = call.r(), .peeks = (call.command().flags & kPeeks) != 0};
}

void StartAtHome(Call& call, const KeyName& key, std::string bytes);

// An XREADGROUP that finds nothing may have written its consumer. It then waits in a second run.
// Returns whether that run has begun.
bool WaitsAfterWriting(Call& call, const ProgramOutcome& outcome) {
  if (call.command().name != "xreadgroup" || !outcome.changed) return false;
  if (outcome.reply != ReplyOfTimeout(call.scratch)) return false;
  ProgramCall program;
  CHECK(DecodeCall(call.scratch, &program));
  const ProgramCall::Command& read = program.commands[0];
  if (!AsksToBlock(read.words)) return false;
  NoteOutcome(call, outcome);
  StartAtHome(call, {read.db, read.words[FirstStreamOf(read.words)]}, CallAfterWait(call.scratch));
  return true;
}

bool IsBlockingPop(const Call& call) {
  constexpr uint32_t kFlags = kBlocking | kWrite;
  return (call.command().flags & kFlags) == kFlags && !call.in_transaction();
}

void RunOverSlots(Call& call);

void ReplyFromHome(Call& call, Answer& answer) {
  if (std::holds_alternative<Scattered>(answer.result)) {
    if (call.state != nullptr) return RunOverSlots(call);
    if (RunsInNewLayout(call)) return;
  }
  auto* const program = call.Expect<ProgramAnswer>(answer);
  if (program == nullptr) return;
  if (!call.scratch.empty() && IsBlockingPop(call)) {
    if (WaitsAfterWriting(call, program->outcome)) return;
    call.owner().NotePop(call.scratch, program->outcome.reply);
  }
  ReplyWith(call, program->outcome);
}

// The call's state is a ScatteredState.
void RunOverSlots(Call& call) {
  if ((call.command().flags & kWrite) == 0) return ReadKeys(call);
  RunAcross(call, call.StateAs<ScatteredState>().program, call.r(), call.w(),
            [](Call& c, Answer& answer) {
              if (std::holds_alternative<Scattered>(answer.result)) return ReadKeys(c);
              if (auto* const done = c.Expect<ProgramAnswer>(answer)) ReplyWith(c, done->outcome);
            });
}

void StartAtHome(Call& call, const KeyName& key, std::string bytes) {
  call.Start(ProgramOperation{key.Copy(), std::move(bytes), call.r(), call.w()}, ReplyFromHome);
}

void ReplyScattered(Call& call) {
  if (call.ExpectAll<PutAnswer>()) ReplyWith(call, call.StateAs<ScatteredState>().outcome);
}

void RemoveKeys(Call& call) {
  auto& state = call.StateAs<ScatteredState>();
  if (state.removals.empty()) return ReplyWith(call, state.outcome);
  for (PutOperation& removal : std::exchange(state.removals, {})) {
    call.Join(std::move(removal), ReplyScattered);
  }
}

// Delete only after all writes succeed. A failure then duplicates a key rather than losing it.
void RemoveWhenWritten(Call& call) {
  if (!call.ExpectAll<ProgramAnswer>()) return;
  for (Answer& answer : call.answers()) {
    ProgramOutcome& outcome = std::get<ProgramAnswer>(answer.result).outcome;
    if (outcome.reply.starts_with('-')) return ReplyWith(call, outcome);
  }
  RemoveKeys(call);
}

// Writes the program's result for the key.
ProgramOperation Overwrite(Call& call, Workspace::Entry& entry, bool if_missing = false) {
  Rope what;
  ProgramCall program;
  program.needs_room = (call.command().flags & kDenyOom) != 0;
  if (if_missing) program.watched.push_back({entry.key, 0});
  program.commands.push_back(CarryResult(entry.key, &entry, &what));
  std::string bytes;
  EncodeCall(program, what, &bytes);
  return {entry.key, std::move(bytes), call.r(), call.w()};
}

// Writes each key with its own operation.
void WriteKeys(Call& call, Workspace* workspace) {
  auto& state = call.StateAs<ScatteredState>();
  std::vector<ProgramOperation> writes;
  for (Workspace::Entry& entry : workspace->entries()) {
    // The values may be large, and only their contexts are needed from here on.
    for (Sibling& sibling : entry.object.siblings) sibling.bytes.clear();
  }
  for (Workspace::Entry& entry : workspace->entries()) {
    if (!entry.changed && (!entry.events || entry.events->empty())) continue;
    if (entry.type() != KeyType::kNone) {
      writes.push_back(Overwrite(call, entry));
      continue;
    }
    // Deletes the versions that the command has read, and nothing newer.
    CausalContext read = SparingContextOf(entry.object).value_or(entry.object.context);
    if (entry.events && entry.events->next.counter > 1) {
      CausalContext made_here;
      made_here.AddRun({Workspace::kNobody, 1, entry.events->next.counter - 1});
      read.Subtract(made_here);
    }
    // In a cache a miss does not prove that no replica has the key.
    if (!read.empty() || call.server().options.maxmemory_policy.evicts != Evicts::kNothing) {
      state.removals.push_back({entry.key,
                                std::move(read),
                                Kind::kTombstone,
                                {},
                                0,
                                call.w(),
                                ReplacedWith(entry.object)});
    }
  }
  if (writes.empty()) return RemoveKeys(call);
  for (ProgramOperation& write : writes) call.Join(std::move(write), RemoveWhenWritten);
}

// Only MOVE and COPY name a key of another database. They do so late, so it is the last.
bool CrossesStrictDatabase(Call& call) {
  const uint32_t other = call.StateAs<ScatteredState>().keys.back().db;
  return other != call.db() &&
         (IsInStrictDatabase(call) || call.server().node->cluster().state().strict.contains(other));
}

void TransferKey(Call& call, Workspace* workspace) {
  auto& state = call.StateAs<ScatteredState>();
  const auto is_replace = [](std::string_view word) { return EqualsIgnoreCase(word, "REPLACE"); };
  const auto& words = state.program.commands[0].words;
  const bool replaces = std::any_of(words.begin() + 3, words.end(), is_replace);
  state.runs = 0;
  StartKeyTransfer(call, {Overwrite(call, workspace->entries().back(), !replaces),
                          std::move(state.moved), std::move(state.outcome), ReadKeys});
}

// With DYN.QUORUM SITES, a write that finds its result in place must still confirm that elsewhere.
// A harmless program makes each key's home do so (cluster/sites/unchanged_keys.h).
void ConfirmUnchanged(Call& call) {
  auto& state = call.StateAs<ScatteredState>();
  if (call.session().sites <= 1 || (call.command().flags & kWrite) == 0 ||
      state.outcome.reply.starts_with('-')) {
    return ReplyWith(call, state.outcome);
  }
  for (const Key& key : state.keys) {
    ProgramCall program;
    program.commands.push_back({key.db, &kExpireFields, {kExpireFields.name, key.bytes}});
    std::string bytes;
    EncodeCall(program, &bytes);
    call.Join(ProgramOperation{key, std::move(bytes), call.r(), call.w()}, RemoveWhenWritten);
  }
}

void FinishScattered(Call& call, Workspace* workspace, ProgramOutcome* outcome) {
  auto& state = call.StateAs<ScatteredState>();
  if (workspace->misses()) {
    for (Key& key : workspace->TakeMissing()) state.keys.push_back(std::move(key));
    return ReadKeys(call);
  }
  state.outcome = std::move(*outcome);
  if (state.outcome.waiting) {
    // The keys have no data yet, so the command now waits at their home.
    const std::string again = CallAfterWait(state.program, *state.outcome.waiting);
    // A change of layout runs it once more, and XREAD's `$` must keep its meaning.
    state.bytes = again;
    state.program = {};
    CHECK(DecodeCall(state.bytes, &state.program));
    if (ShareSlot(call.server(), state.program)) return StartAtHome(call, state.keys[0], again);
    return StartKeyByKey(call, again, ReplyFromHome);
  }
  if (!state.outcome.changed) return ConfirmUnchanged(call);
  // Some reading commands also write, as PFCOUNT caches its count. They run again at the home.
  if (state.keys.size() == 1) return StartAtHome(call, state.keys[0], std::move(state.bytes));
  if (call.command().name == "json.mset")
    return JoinTriples(call, state.program.commands[0].words, RemoveWhenWritten);
  CrossesStrictDatabase(call) ? TransferKey(call, workspace) : WriteKeys(call, workspace);
}

// All keys are read: runs the program here.
void RunOnRead(Call& call) {
  if (!call.ExpectAll<ReadAnswer>()) return;
  auto& state = call.StateAs<ScatteredState>();
  Workspace workspace;
  for (size_t i = 0; i < state.keys.size(); ++i) {
    const Key& key = state.keys[i];
    auto& read = std::get<ReadAnswer>(call.answers()[i].result);
    if (i == 0 && call.command().name == "move" && CrossesStrictDatabase(call))
      state.moved = read.object;
    workspace.Add(key, call.ViewOf(key.db), std::move(read.object));
    workspace.entries().back().use = read.use;
  }
  RunLocally(call, state.program, std::move(workspace), FinishScattered);
}

void ReadKeys(Call& call) {
  auto& state = call.StateAs<ScatteredState>();
  if (++state.runs > kMostRuns) return call.Error("ERR the command names ever more keys");
  const bool heads = IgnoresValues(call.command());
  for (const Key& key : state.keys) {
    heads ? call.JoinHead(ReadOf(call, key), RunOnRead) : call.Join(ReadOf(call, key), RunOnRead);
  }
}

std::unique_ptr<ScatteredState> MakeState(std::string bytes) {
  auto state = std::make_unique<ScatteredState>();
  state->bytes = std::move(bytes);
  CHECK(DecodeCall(state->bytes, &state->program));
  absl::flat_hash_set<std::pair<uint32_t, std::string_view>> known;
  state->program.ForEachKey([&](const KeyName& key) {
    if (known.emplace(key.db, key.bytes).second) state->keys.push_back(key.Copy());
  });
  return state;
}

void RunAtOnce(Call& call, const ProgramCall& program, Workspace* workspace,
               ProgramOutcome* outcome) {
  const ProgramSettings settings = SettingsOf(call.server());
  workspace->Seed(call.server().random.Next());
  RunCallAtOnce(program, settings, call.now().wall_ms, workspace, outcome);
}

// The program in the call's scratch reads one key. Most of those need no further state.
void RunOnOneKey(Call& call, Answer& answer) {
  auto* const read = call.Expect<ReadAnswer>(answer);
  if (read == nullptr) return;
  ProgramCall program;
  CHECK(DecodeCall(call.scratch, &program));
  Workspace& shared = call.server().read_space;
  program.ForEachKey([&](const KeyName& key) {
    shared.Add(key, call.ViewOf(key.db), std::move(read->object));
    shared.entries().back().use = read->use;
  });
  ProgramOutcome outcome;
  RunAtOnce(call, program, &shared, &outcome);
  if (!shared.misses() && !shared.needs_slices() && !outcome.waiting && !outcome.changed) {
    shared.Clear();
    return ReplyWith(call, outcome);
  }
  // Call::CheckRightToWait needs the scratch.
  call.state = MakeState(program.may_wait ? call.scratch : std::move(call.scratch));
  shared.Detach();
  Workspace own = std::exchange(shared, {});
  if (!own.needs_slices()) return FinishScattered(call, &own, &outcome);
  RunLocally(call, call.StateAs<ScatteredState>().program, std::move(own), FinishScattered);
}

void AwaitSlices(Call& call) {
  auto& state = call.StateAs<LocalRunState>();
  const std::string_view reason = state.sliced->kill_reason();
  if (reason.empty() && !state.sliced->done())
    return call.Later(Slicer::kPauseUs, AwaitSlices, true);
  const std::shared_ptr<SlicedCall> sliced = std::move(state.sliced);
  if (reason.empty()) return state.then(call, sliced->workspace(), sliced->outcome());
  Workspace none;
  ProgramOutcome killed;
  ReplyWriter(&killed.reply, Resp::k2).Error(std::string("ERR ").append(reason));
  state.then(call, &none, &killed);
}

ProgramCall ProgramOfCommand(Call& call) {
  const Command& command = call.command();
  ProgramCall program;
  program.resp = call.Reply().version();
  program.wants_events = call.wants_events();
  program.imports = call.imports();
  program.may_wait = (command.flags & kBlocking) != 0 && !call.in_transaction();
  program.commands.push_back({call.db(), &command, {call.args().begin(), call.args().end()}});
  return program;
}

void FinishWithoutKeys(Call& call, Workspace* workspace, ProgramOutcome* outcome) {
  if (workspace->misses()) return call.Error("ERR the command names no key");
  ReplyWith(call, *outcome);
}

}  // namespace

KeyNeed NeedOf(const Command& command) {
  constexpr std::string_view kGroups[] = {"hash", "set",    "sorted-set", "list", "stream",
                                          "geo",  "bitmap", "json",       "bf"};
  if (ReadsAPart(command)) return KeyNeed::kPart;
  return std::ranges::count(kGroups, command.group) > 0 ? KeyNeed::kElements : KeyNeed::kValue;
}

void RunLocally(Call& call, const ProgramCall& program, Workspace&& workspace, AfterRun then) {
  const Now now = call.now();
  ProgramOutcome outcome;
  RunAtOnce(call, program, &workspace, &outcome);
  if (!workspace.needs_slices()) return then(call, &workspace, &outcome);
  auto& state = call.StateAs<LocalRunState>();
  state.sliced = std::make_shared<SlicedCall>(program, SettingsOf(call.server()), now.wall_ms,
                                              std::move(workspace));
  state.then = then;
  call.server().node->services().slicer->Add({state.sliced, now.mono_us});
  AwaitSlices(call);
}

// Without names the keys get numbers, in a database that has no resolvers.
void RunOnObjects(Call& call, std::vector<Object> objects, std::vector<std::string> names) {
  const uint32_t db = names.empty() ? UINT32_MAX : call.db();
  const View view = call.ViewOf(call.db());
  Workspace workspace;
  for (size_t i = 0; i < objects.size(); ++i) {
    if (i == names.size()) names.push_back(std::to_string(i));
    if (workspace.FindAdded({db, names[i]}) != nullptr) continue;
    workspace.Add({db, names[i]}, view, std::move(objects[i]));
  }
  ProgramCall program;
  program.resp = call.Reply().version();
  program.commands.push_back({db, &call.command(), {call.command().name}});
  for (const std::string& name : names) program.commands.back().words.push_back(name);
  std::string bytes;
  EncodeCall(program, &bytes);
  call.state = MakeState(std::move(bytes));
  RunLocally(call, call.StateAs<ScatteredState>().program, std::move(workspace), FinishWithoutKeys);
}

void RunProgram(Call& call) {
  const Command& command = call.command();
  const ProgramCall program = ProgramOfCommand(call);
  std::optional<KeyName> first;
  size_t keys = 0;
  program.ForEachKey([&](const KeyName& key) {
    if (keys++ == 0) first = key;
  });
  if (!first) {
    call.state = std::make_unique<LocalRunState>();
    return RunLocally(call, program, {}, FinishWithoutKeys);
  }
  const bool reads = (command.flags & kWrite) == 0;
  const bool one_slot = NeedsOneSlot(command, call.args());
  if (reads && keys == 1 && !one_slot &&
      !call.server().node->keys().ReadsBetterAtHome(*first, NeedOf(command))) {
    EncodeCall(program, &call.scratch);
    return call.Start(ReadOf(call, first->Copy()), RunOnOneKey);
  }
  std::string bytes;
  EncodeCall(program, &bytes);
  if (one_slot && !ShareSlot(call.server(), program)) {
    Answer scattered;
    scattered.result = Scattered{};
    return call.ReplyFailure(scattered);
  }
  // For UnconfirmedPops::Note and Call::CheckRightToWait.
  if (program.may_wait) call.scratch = bytes;
  if (program.may_wait && !reads && !ShareSlot(call.server(), program)) {
    return StartKeyByKey(call, bytes, ReplyFromHome);
  }
  if (keys > 1 && !ShareSlot(call.server(), program)) {
    call.state = MakeState(std::move(bytes));
    return RunOverSlots(call);
  }
  // While it runs, the program may name keys of other slots.
  if ((command.flags & kAllKeys) != 0 && !one_slot) call.state = MakeState(bytes);
  if (keys > 1 && MayMeetNewLayout(call, program)) call.scratch = bytes;
  StartAtHome(call, *first, std::move(bytes));
}

void RunAtHome(Call& call, uint8_t r, uint8_t w) {
  std::string bytes;
  EncodeCall(ProgramOfCommand(call), &bytes);
  call.Start(ProgramOperation{call.KeyAt(1), std::move(bytes), r, w}, ReplyFromHome);
}

uint8_t ReadQuorumWithin(const Call& call, uint8_t w) {
  const ClusterSettings& ring = call.server().node->cluster().state().settings;
  if (w == 0) w = ring.w;
  return w < (call.r() != 0 ? call.r() : ring.r) ? w : call.r();
}

void WrapInScript(const Server& server, ProgramCall::Command* command) {
  constexpr std::string_view kRunsItsArguments = "return redis.pcall(unpack(ARGV))";
  const std::string_view name = command->row->name;
  command->row = FindProgram((command->row->flags & kWrite) != 0 ? "eval" : "eval_ro");
  command->words[0] = server.options.command_names.SpokenName(name).value_or(name);
  command->words.insert(command->words.begin(), {command->row->name, kRunsItsArguments, "0"});
}

void RunListingAtHome(Call& call) {
  ProgramCall program = ProgramOfCommand(call);
  WrapInScript(call.server(), program.commands.data());
  std::string bytes;
  EncodeCall(program, &bytes);
  StartAtHome(call, {call.db(), ""}, std::move(bytes));
}

uint64_t AwaitRead(Call& call, std::span<const std::string_view> words, bool wants_events) {
  ProgramCall program;
  program.resp = call.Reply().version();
  program.wants_events = wants_events;
  program.commands.push_back({call.db(), &call.command(), {words.begin(), words.end()}});
  EncodeCall(program, &call.scratch);
  return call.Await(RunOnOneKey);
}

uint64_t AwaitScattered(Call& call, std::span<const std::string_view> words) {
  ProgramCall program;
  program.commands.push_back({call.db(), &call.command(), {words.begin(), words.end()}});
  EncodeCall(program, &call.scratch);
  return call.Await(ReplyFromHome);
}

bool ShareSlot(const Server& server, const ProgramCall& program) {
  if (!server.node->cluster().serves()) return true;  // the core reports the error
  std::optional<uint32_t> slot;
  bool shared = true;
  const StrictTable& strict = server.node->cluster().state().strict;
  program.ForEachKey([&](const KeyName& key) {
    // A strict database shares nothing with the other keys of its slot.
    const uint32_t other =
        strict.contains(key.db) ? kSlotCount + key.db : server.node->keys().SlotOf(key);
    shared = shared && slot.value_or(other) == other;
    slot = other;
  });
  return shared;
}

bool IsInStrictDatabase(const Call& call) {
  const Node& node = *call.server().node;
  return node.cluster().state().strict.contains(call.db());
}

ProgramSettings SettingsOf(const Server& server) {
  ProgramSettings settings = server.options.ForPrograms();
  settings.scripts = server.node->services().scripts;
  settings.pages = server.node->services().pages;
  settings.work_sum = server.node->services().work_sum;
  settings.siblings = server.node->services().siblings;
  if (server.node->cluster().serves()) settings.level = server.node->cluster().state().level;
  return settings;
}

}  // namespace cartwheel
