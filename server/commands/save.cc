// SAVE, BGSAVE, LASTSAVE. There is no snapshot: every write goes to the log, which is synced as
// `fsync` says. So SAVE only syncs. When it replies, every write that this node had applied is on
// its disk, whatever the policy.
#include <string>

#include "base/text.h"
#include "server/commands/families.h"
#include "server/execution/command.h"

namespace cartwheel {
namespace {

constexpr int64_t kMsPerSecond = 1000;

// The memory engine has nothing that could be saved.
bool KeepsData(Call& call) {
  if (call.server().options.engine == EngineKind::kLmdb) return true;
  call.Error("ERR the memory engine keeps nothing on a disk");
  return false;
}

void NoteSaved(Server* server) {
  SaveProgress& save = server->save;
  if (!save.running || server->engine->sequences().synced < save.sequence) return;
  save.running = false;
  save.last_ms = save.began_ms;
}

void ReplySaved(Call& call, Answer&) {
  SaveProgress& save = call.server().save;
  save.last_ms = std::max(save.last_ms, call.counter);
  call.Reply().Ok();
}

void SaveCommand(Call& call) {
  if (!KeepsData(call)) return;
  call.counter = call.now().wall_ms;
  call.AwaitSync(ReplySaved);
}

// BGSAVE [SCHEDULE]
void BgSaveCommand(Call& call) {
  const bool schedules = call.arg_count() == 2 && EqualsIgnoreCase(call.arg(1), "SCHEDULE");
  if (call.arg_count() > 1 && !schedules) return call.Error("ERR syntax error");
  if (!KeepsData(call)) return;
  Server& server = call.server();
  NoteSaved(&server);
  if (server.save.running) return call.Error("ERR Background save already in progress");
  const uint64_t applied = server.engine->sequences().applied;
  server.engine->SyncSoon(applied);
  server.save = {true, applied, server.now.wall_ms, server.save.last_ms};
  call.Reply().Simple("Background saving started");
}

void LastSaveCommand(Call& call) {
  Server& server = call.server();
  NoteSaved(&server);
  const int64_t last_ms = std::max(server.save.last_ms, server.started.wall_ms);
  call.Reply().Integer(last_ms / kMsPerSecond);
}

constexpr std::string_view kOfThisNode =
    "syncs this node's log, and writes no snapshot; an error with the memory engine";

constexpr CommandRow kSaveCommands[] = {
    {"bgsave", -1, kAdmin | kNoScript | kNoAsyncLoading, kNoKeys, BgSaveCommand, "1.0.0",
     "Syncs this node's data to its disk in the background.", "[SCHEDULE]", kOfThisNode},
    {"lastsave", 1, kFast | kAnytime | kDangerous, kNoKeys, LastSaveCommand, "1.0.0",
     "The time of the last SAVE or BGSAVE, or else of this node's start.", "",
     "gives the time of this node's last SAVE or BGSAVE, or else of its start"},
    {"save", 1, kAdmin | kNoScript | kNoAsyncLoading | kNoMulti | kBarrier, kNoKeys, SaveCommand,
     "1.0.0", "Waits until this node's data is on its disk.", "", kOfThisNode},
};

}  // namespace

CommandFamily SaveCommands() { return {"server", kSaveCommands}; }

}  // namespace cartwheel
