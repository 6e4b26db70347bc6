// WAIT: how many replicas hold all writes of this connection. WAITAOF: how many have them on their
// disks.
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/text.h"
#include "commands/copies_to_sync.h"
#include "commands/programs.h"
#include "commands/siblings/sibling_host.h"
#include "commands/timeout.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/replies.h"
#include "server/execution/sync_tally.h"

namespace cartwheel {
namespace {

constexpr int64_t kCountAgainUs = 20'000;

// When the wait ends, in mono_us. For a bad word, replies with an error and returns nothing.
std::optional<int64_t> ReadDeadline(Call& call, size_t index) {
  const auto timeout_ms = ParseTimeoutMs(call.arg(index), call.now().wall_ms);
  if (!timeout_ms) {
    call.Error(timeout_ms.error().message);
    return std::nullopt;
  }
  return *timeout_ms == 0 ? INT64_MAX : call.now().mono_us + *timeout_ms * 1000;
}

// Returns true if the caller is to reply with its count. Otherwise the client waits for another
// `look`, or has its error.
bool EndsWait(Call& call, bool enough, int64_t until_us, Joined look) {
  Session& session = call.session();
  const bool over = call.now().mono_us >= until_us || call.in_transaction() ||
                    session.unblocked != Session::Unblocked::kNo;
  session.blocked = !enough && !over;
  if (session.blocked) {
    call.Later(kCountAgainUs, look);
    return false;
  }
  if (enough || session.unblocked != Session::Unblocked::kError) return true;
  call.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
  return false;
}

// A silent peer must not hold up a reply that the others can give. But a slow disk needs its time.
// So the patience doubles after each survey that has used it up.
constexpr int64_t kFirstPatienceUs = 100'000;
constexpr int64_t kMostPatienceUs = 5'000'000;
constexpr int64_t kOwnSyncPollUs = 1000;

struct SyncWaitState : CallState {
  explicit SyncWaitState(SyncTally first) : tally(std::move(first)) {}

  SyncTally tally;
  bool needs_disks = false;  // it is WAITAOF
  SyncedCopies wanted;       // WAIT has no local copy, and counts all copies as replicas
  int64_t until_us = 0;
  int64_t patience_us = kFirstPatienceUs;
  int64_t survey_until_us = 0;
  SyncAnswer answer;
};

// False if the node has left its ring meanwhile. The wait then ends with an error.
bool IsStillMember(Call& call) {
  if (call.server().node->cluster().ready()) return true;
  call.session().blocked = false;
  call.ReplyFailure({.result = Loading{}});
  return false;
}

void AskForSyncs(Call& call);

void CountSyncs(Call& call) {
  SyncWaitState& state = call.StateAs<SyncWaitState>();
  const Node& node = *call.server().node;
  if (!IsStillMember(call)) return;
  const bool is_late = call.now().mono_us >= state.survey_until_us;
  if (call.server().engine->sequences().synced < state.answer.own_sequence) {
    if (!is_late) return call.Later(kOwnSyncPollUs, CountSyncs);
    std::erase_if(state.answer.reports,
                  [&node](const SyncReport& report) { return report.node == node.id(); });
  }
  if (is_late) state.patience_us = std::min(2 * state.patience_us, kMostPatienceUs);
  for (SyncReport& report : state.answer.reports) report.has_disk |= !state.needs_disks;
  state.tally.Add(node.cluster().state(), node.cluster().ring(), state.answer.reports);
  const SyncedCopies count = state.tally.Count(node.cluster().ring());
  if (!EndsWait(call, count.Reach(state.wanted), state.until_us, AskForSyncs)) return;
  const int64_t copies = count.local + count.replicas;
  Session& session = call.session();
  UnsyncedWrites& writes = state.needs_disks ? session.awaiting_disks : session.awaiting_replicas;
  if (copies >= node.cluster().ring().n()) {
    writes.Clear();
  } else if (count.Reach(state.wanted) && copies > 0) {
    writes.NoteSynced(node.cluster().state().settings.keys, static_cast<uint8_t>(copies));
  }
  if (!state.needs_disks) return call.Reply().Integer(std::max<int64_t>(copies - 1, 0));
  call.Reply().Array(2);
  call.Reply().Integer(count.local);
  call.Reply().Integer(count.replicas);
}

void AskForSyncs(Call& call) {
  SyncWaitState& state = call.StateAs<SyncWaitState>();
  const Node& node = *call.server().node;
  if (!IsStillMember(call)) return;
  SyncOperation question = state.tally.Question(node.cluster().state(), node.cluster().ring());
  question.patience_us =
      std::clamp<int64_t>(state.until_us - call.now().mono_us, 0, state.patience_us);
  question.skips_sync = !state.needs_disks;
  state.survey_until_us = call.now().mono_us + question.patience_us;
  call.Start(std::move(question), [](Call& asked, Answer& answer) {
    auto* const syncs = asked.Expect<SyncAnswer>(answer);
    if (syncs == nullptr) return;
    asked.StateAs<SyncWaitState>().answer = std::move(*syncs);
    CountSyncs(asked);
  });
}

// Only this site's nodes report, and they may not have such a write yet.
bool WritesAtAnotherSite(Call& call, const UnsyncedWrites& writes) {
  const ClusterState& state = call.server().node->cluster().state();
  const auto is_far = [&state](uint32_t db) {
    const auto home = state.home_sites.find(db);
    return home != state.home_sites.end() && home->second.voting_site != state.members.front().site;
  };
  return !state.home_sites.empty() &&
         (is_far(call.db()) || std::ranges::any_of(writes.Keys(), is_far, &Key::db));
}

// Both commands must learn of the writes since the last of them.
void GatherWrites(Call& call) {
  const ClusterState& state = call.server().node->cluster().state();
  Session& session = call.session();
  session.written.FollowLayouts(state.layouts.epoch);
  for (UnsyncedWrites* const earlier : {&session.awaiting_replicas, &session.awaiting_disks}) {
    earlier->FollowLayouts(state.layouts.epoch);
    earlier->Add(state.settings.keys, session.written);
  }
  session.written.Clear();
}

void BeginWait(Call& call, std::unique_ptr<SyncWaitState> state, int64_t until_us) {
  state->until_us = until_us;
  call.session().unblocked = Session::Unblocked::kNo;
  call.state = std::move(state);
  AskForSyncs(call);
}

// WAIT numreplicas timeout
void WaitCommand(Call& call) {
  const auto number = ParseInteger(call.arg(1));
  if (!number) return call.Error(kNotAnInteger);
  const auto until_us = ReadDeadline(call, 2);
  if (!until_us || !RingKnown(call)) return;
  const int64_t replicas = std::clamp<int64_t>(*number, 0, UINT8_MAX);
  GatherWrites(call);
  const UnsyncedWrites& writes = call.session().awaiting_replicas;
  if (WritesAtAnotherSite(call, writes)) {
    if (replicas == 0) return call.Reply().Integer(0);
    return call.Error("ERR WAIT works only at the database's home site: use DYN.QUORUM SITES");
  }
  const Node& node = *call.server().node;
  auto state = std::make_unique<SyncWaitState>(
      SyncTally(writes, node.cluster().state().settings.keys, node.id(), false, {0, replicas}));
  state->tally.CountHints();
  if (node.services().siblings->is_cache()) state->tally.AllowForEviction();
  // The first copy stands for Redis's master.
  state->wanted.replicas = replicas > 0 ? replicas + 1 : 0;
  BeginWait(call, std::move(state), *until_us);
}

// WAITAOF numlocal numreplicas timeout
void WaitAofCommand(Call& call) {
  const auto copies = ParseCopiesToSync(call.arg(1), call.arg(2));
  if (!copies) return call.Error(copies.error().message);
  const SyncedCopies wanted{copies->local, copies->replicas};
  const auto until_us = ReadDeadline(call, 3);
  if (!until_us) return;
  const bool has_disk = call.server().options.engine != EngineKind::kMemory;
  if (wanted.local != 0 && !has_disk) return call.Error(kNoDiskToSync);
  if (!RingKnown(call)) return;
  GatherWrites(call);
  const UnsyncedWrites& writes = call.session().awaiting_disks;
  if (WritesAtAnotherSite(call, writes)) {
    return call.Error("ERR WAITAOF works only at the database's home site: use DYN.QUORUM SITES");
  }
  const Node& node = *call.server().node;
  auto state = std::make_unique<SyncWaitState>(
      SyncTally(writes, node.cluster().state().settings.keys, node.id(), has_disk, wanted));
  state->needs_disks = true;
  state->wanted = wanted;
  BeginWait(call, std::move(state), *until_us);
}

constexpr CommandRow kWaitCommands[] = {
    {"wait", 3, kBlocking | kBarrier, kNoKeys, WaitCommand, "3.0.0",
     "Waits until enough replicas hold this connection's writes.", "numreplicas timeout",
     "counts the copies of the connection's writes, minus one; so the reply is at most N - 1"},
    {"waitaof", 4, kBlocking | kBarrier, kNoKeys, WaitAofCommand, "7.2.0",
     "Waits until enough replicas have synced this connection's writes.",
     "numlocal:integer numreplicas timeout",
     "makes the nodes sync at once, under every fsync policy; the two counts add up to at most N"},
};

}  // namespace

CommandFamily WaitCommands() { return {"generic", kWaitCommands}; }

}  // namespace cartwheel
