#include "server/execution/key_transfer.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "commands/programs.h"
#include "server/execution/programs.h"

namespace cartwheel {
namespace {

constexpr int64_t kMostMoveTries = 32;

struct TransferState : CallState, KeyTransfer {
  explicit TransferState(KeyTransfer&& transfer) : KeyTransfer(std::move(transfer)) {}
  bool OutlivesClient() const override { return true; }

  std::unique_ptr<CallState> earlier;  // for `begin_again`
  Key source;
  uint64_t source_version = 0;
  bool is_copied = false;  // step 1 has succeeded
  // Of the destination, right after step 1. 0 if that read has failed.
  std::optional<uint64_t> copy_version;
};

// nullptr if the program has failed, or if its fate is unknown.
const ProgramOutcome* SoundOutcome(const Answer& answer) {
  const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
  return ran != nullptr && !ran->outcome.reply.starts_with('-') ? &ran->outcome : nullptr;
}

void StartDeletion(Call& call, const Key& key, uint64_t version, Continuation then) {
  const auto& state = call.StateAs<TransferState>();
  CHECK(state.is_copied);
  call.Start(
      ProgramOperation{key, DeletionOfVersion(key, version, false), state.write.r, state.write.w},
      then);
}

void FinishTransfer(Call& call) {
  ProgramOutcome& outcome = call.StateAs<TransferState>().outcome;
  if (!call.is_abandoned()) return ReplyWith(call, outcome);
  for (const KeyspaceEvent& event : outcome.events) PublishEvent(&call.server(), event);
}

void LeaveCopy(Call& call, std::string_view why) {
  if (call.is_abandoned()) return;
  call.NoteRingFailed();
  call.Error(fmt::format("{}: look at both databases, because database {} has got a copy", why,
                         call.StateAs<TransferState>().write.key.db));
}

constexpr std::string_view kMoveUnfinished = "NOQUORUM a database failed during MOVE";
constexpr std::string_view kMoveDisturbed = "ERR other clients changed the key during MOVE";

// --- step 3 ---

void OnCopyDeleted(Call& call, Answer& answer) {
  const ProgramOutcome* const outcome = SoundOutcome(answer);
  if (outcome == nullptr) return LeaveCopy(call, kMoveUnfinished);
  if (!outcome->changed) return LeaveCopy(call, kMoveDisturbed);
  if (call.is_abandoned()) return;
  if (++call.counter == kMostMoveTries)
    return call.Error(
        "BUSY other clients change the key all the time, so it is not moved: try again");
  auto& state = call.StateAs<TransferState>();
  const Joined begin_again = state.begin_again;
  call.state = std::exchange(state.earlier, nullptr);
  begin_again(call);
}

std::string ContentsOf(Call& call, const Key& key, Object object) {
  Workspace workspace;
  workspace.Add(key, call.ViewOf(key.db), std::move(object));
  const std::string expiry = ReplyOnWorkspace(call, "pexpiretime", key, &workspace);
  return ReplyOnWorkspace(call, "dump", key, &workspace) + expiry;
}

// A write may have come between step 1 and the read of its version, so the contents must fit, too.
void OnCopyRead(Call& call, Answer& answer) {
  auto& state = call.StateAs<TransferState>();
  auto* const read = std::get_if<ReadAnswer>(&answer.result);
  const uint64_t version = state.copy_version.value_or(0);
  if (read == nullptr || version == 0) return LeaveCopy(call, kMoveUnfinished);
  const std::string copy = ContentsOf(call, state.write.key, std::move(read->object));
  if (copy.starts_with('-') ||
      copy != ContentsOf(call, state.source, std::move(state.moved).value_or(Object())))
    return LeaveCopy(call, kMoveDisturbed);
  // The key has expired on its way.
  if (copy.starts_with("$-1")) return call.is_abandoned() ? void() : call.Reply().Integer(0);
  StartDeletion(call, state.write.key, version, OnCopyDeleted);
}

// --- step 2 ---

void OnSourceDeleted(Call& call, Answer& answer) {
  const auto& state = call.StateAs<TransferState>();
  const ProgramOutcome* const outcome = SoundOutcome(answer);
  if (outcome == nullptr) return LeaveCopy(call, kMoveUnfinished);
  if (outcome->changed) return FinishTransfer(call);
  // A deletion that runs twice refuses itself. The copy is then the only one.
  const Server& server = call.server();
  if (server.options.at_least_once && !server.node->cluster().state().IsStrict(state.source.db))
    return LeaveCopy(call, kMoveDisturbed);
  call.Start(ReadOperation{state.write.key, state.write.r}, OnCopyRead);
}

// --- step 1 ---

void GoOnWithMove(Call& call);

void ReadCopyVersion(Call& call) {
  const ProgramOperation& write = call.StateAs<TransferState>().write;
  call.Start(ReadOperation{.key = write.key, .r = write.r, .watches = true}, [](Call& asked,
                                                                                Answer& answer) {
    auto& state = asked.StateAs<TransferState>();
    const auto* const read = std::get_if<ReadAnswer>(&answer.result);
    state.copy_version = read != nullptr ? read->watched : 0;
    if (read != nullptr && read->watched == 0)
      state.copy_version = WatchedVersion(read->object, asked.ViewOf(state.write.key.db));
    GoOnWithMove(asked);
  });
}

void GoOnWithMove(Call& call) {
  const auto& state = call.StateAs<TransferState>();
  if (!state.is_copied || call.outstanding() > 0) return;
  if (!state.copy_version) return ReadCopyVersion(call);
  StartDeletion(call, state.source, state.source_version, OnSourceDeleted);
}

void OnCopyWritten(Call& call, Answer& answer) {
  auto& state = call.StateAs<TransferState>();
  const ProgramOutcome* const outcome = SoundOutcome(answer);
  state.is_copied = outcome != nullptr && outcome->reply.starts_with("+OK");
  if (state.is_copied) return state.moved ? GoOnWithMove(call) : FinishTransfer(call);
  if (call.is_abandoned()) return;
  if (outcome != nullptr) return call.Reply().Integer(0);  // the destination exists by now
  if (auto* const refused = call.Expect<ProgramAnswer>(answer)) ReplyWith(call, refused->outcome);
}

}  // namespace

void StartKeyTransfer(Call& call, KeyTransfer transfer) {
  auto earlier = std::exchange(call.state, std::make_unique<TransferState>(std::move(transfer)));
  auto& state = call.StateAs<TransferState>();
  state.earlier = std::move(earlier);
  call.Start(ProgramOperation(state.write), OnCopyWritten);
  if (!state.moved) return;
  state.source = {call.db(), state.write.key.bytes};
  state.source_version = LiveVersion(*state.moved, call.ViewOf(state.source.db));
  // A strict database runs this node's calls in their order.
  if (call.server().node->cluster().state().StrictModeOf(state.write.key.db) == StrictMode::kOn)
    ReadCopyVersion(call);
}

std::string DeletionOfVersion(const Key& key, uint64_t version, bool wants_events) {
  ProgramCall program;
  program.wants_events = wants_events;
  program.transaction = true;
  program.watched.push_back({key, version});
  program.commands.push_back({key.db, FindProgram("del"), {"del", key.bytes}});
  std::string bytes;
  EncodeCall(program, &bytes);
  return bytes;
}

std::string ReplyOnWorkspace(Call& call, std::string_view name, const Key& key,
                             Workspace* workspace) {
  ProgramCall program;
  program.commands.push_back({key.db, FindProgram(name), {name, key.bytes}});
  ProgramOutcome outcome;
  CHECK(RunCall(program, SettingsOf(call.server()), call.now().wall_ms, workspace, &outcome));
  outcome.reply.resize(outcome.reply.size() - 2);
  return std::move(outcome.reply);
}

}  // namespace cartwheel
