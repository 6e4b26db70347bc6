// SAVE, BGSAVE, LASTSAVE. A save writes a backup of the whole ring into this node's directory. It
// also syncs this node's log, whatever `fsync` says.
#include <string>

#include "base/text.h"
#include "io/log/log.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/saves.h"

namespace cartwheel {
namespace {

constexpr int64_t kMsPerSecond = 1000;

void ReplySaved(Call& call, Answer&) {
  const std::string& failure = call.server().save.failure;
  failure.empty() ? call.Reply().Ok() : call.Error("ERR " + failure);
}

void SaveCommand(Call& call) {
  Server& server = call.server();
  // The reply would wait until the log has room.
  if (server.options.engine == EngineKind::kLmdb && server.engine->TakesNothing()) {
    server.save.failure =
        "this node's disk is full; ask another node, or use `cartwheelctl backup`";
    return call.Error("ERR " + server.save.failure);
  }
  // A save that runs already may lack this client's writes.
  server.save.waiting_for_next.push_back(call.Await(ReplySaved));
  if (!server.save.running) BeginSave(&server);
}

// BGSAVE [SCHEDULE]
void BgSaveCommand(Call& call) {
  const bool schedules = call.arg_count() == 2 && EqualsIgnoreCase(call.arg(1), "SCHEDULE");
  if (call.arg_count() > 1 && !schedules) return call.Error("ERR syntax error");
  Server& server = call.server();
  if (server.save.running) return call.Error("ERR Background save already in progress");
  server.engine->SyncSoon(server.engine->sequences().applied);
  BeginSave(&server);
  call.Reply().Simple("Background saving started");
}

void LastSaveCommand(Call& call) {
  call.Reply().Integer(call.server().LastSaveMs() / kMsPerSecond);
}

constexpr std::string_view kOfTheRing = "writes the keys of the whole ring, into this node's `dir`";

constexpr CommandRow kSaveCommands[] = {
    {"bgsave", -1, kAdmin | kNoScript | kNoAsyncLoading, kNoKeys, BgSaveCommand, "1.0.0",
     "Writes a backup of the ring as an RDB file, in the background.", "[SCHEDULE]", kOfTheRing},
    {"lastsave", 1, kFast | kAnytime | kDangerous, kNoKeys, LastSaveCommand, "1.0.0",
     "The time of the last SAVE or BGSAVE, or else of this node's start.", "",
     "gives the time at which this node's last SAVE or BGSAVE began, or else of its start"},
    {"save", 1, kAdmin | kNoScript | kNoAsyncLoading | kNoMulti | kBarrier, kNoKeys, SaveCommand,
     "1.0.0", "Writes a backup of the ring as an RDB file. Other clients go on.", "", kOfTheRing},
};

}  // namespace

CommandFamily SaveCommands() { return {"server", kSaveCommands}; }

}  // namespace cartwheel
