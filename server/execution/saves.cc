#include "server/execution/saves.h"

#include <algorithm>
#include <utility>

#include "io/log/log.h"
#include "server/execution/last_backup.h"

namespace cartwheel {
namespace {

constexpr int64_t kSaveAgainMs = 5000;  // after a failure

// A pause without a timer is that of a stop. A client's pause goes on as it is.
void HoldWritesForStop(Server* server) {
  Pause& pause = server->pause;
  if (pause.until_us != 0) return;
  pause.until_us = server->now.mono_us;
  pause.writes_only = true;
}

void AnswerSaveWaiters(Server* server, std::vector<uint64_t>* waiting) {
  for (const uint64_t id : std::exchange(*waiting, {})) server->await_sync(id);
}

// A long script may still end during the stop. No client must hear of a write that the file lacks.
void StopAfterSave(Server* server) {
  server->sessions.Close(nullptr, [](Session&) { return true; });
  AnswerSaveWaiters(server, &server->save.waiting_for_stop);
  std::exchange(server->save.stop, nullptr)();
}

// A write that had begun before the pause may have ended during the save. Then another follows.
void GoOnToStop(Server* server) {
  SaveProgress& save = server->save;
  if (save.failure.empty()) {
    if (save.began_stopping && save.began_changes == server->counters.changes) {
      StopAfterSave(server);
    }
  } else if (save.forces_stop) {
    StopAfterSave(server);
  } else {
    AbortStop(server, "the save has failed: mend its cause, or send SHUTDOWN NOSAVE");
  }
}

void EndSave(Server* server, const Result<SavedBackup>& saved) {
  SaveProgress& save = server->save;
  save.running = false;
  save.took_ms = server->now.wall_ms - save.began_ms;
  save.failure = saved ? "" : saved.error().message;
  if (saved) {
    save.partitions_behind = saved->partitions_behind;
    save.last_ms = save.began_ms;
    NoteCompleteBackup(server);
    save.saved_changes = save.began_changes;
    save.saved_writes = save.began_writes;
    save.saved_flushes = save.began_flushes;
    LogEvent(LogLevel::kNotice, "saved {} keys of the ring as {} in {} ms", saved->keys,
             server->options.dbfilename, save.took_ms);
  } else {
    LogEvent(LogLevel::kWarning, "nothing is saved: {}", save.failure);
  }
  AnswerSaveWaiters(server, &save.waiting);
  if (save.stop && !server->stops) GoOnToStop(server);
  if (!save.waiting_for_next.empty() || (save.stop && !server->stops)) BeginSave(server);
}

}  // namespace

void BeginSave(Server* server) {
  SaveProgress& save = server->save;
  save.running = true;
  save.began_ms = server->now.wall_ms;
  save.began_changes = server->counters.changes;
  save.began_writes = server->engine->sequences().applied;
  save.began_flushes = save.flushes;
  save.began_stopping = save.stop != nullptr;
  if (save.began_stopping) HoldWritesForStop(server);
  save.waiting = std::exchange(save.waiting_for_next, {});
  server->write_backup(server->options.dir + "/" + server->options.dbfilename,
                       [server](const Result<SavedBackup>& saved) { EndSave(server, saved); });
}

// A node that still loads has only a part of the file that it would replace.
bool IsAloneInMemory(const Server& server) {
  return server.options.engine == EngineKind::kMemory && !server.loads && !server.stops &&
         !server.lingers && server.node->cluster().serves() &&
         server.node->cluster().whole_state().members.size() == 1;
}

bool KeepsSnapshot(const Server& server) {
  return !server.options.save_points.empty() && IsAloneInMemory(server);
}

void NoteSnapshotLoaded(Server* server) {
  SaveProgress& save = server->save;
  save.saved_changes = server->counters.changes;
  save.saved_writes = server->engine->sequences().applied;
  save.saved_flushes = save.flushes;
}

// The engine's writes count, because they include those of functions and of woken clients.
void SaveIfDue(Server* server) {
  const SaveProgress& save = server->save;
  if (save.running || !KeepsSnapshot(*server)) return;
  const int64_t now_ms = server->now.wall_ms;
  if (!save.failure.empty() && now_ms - (save.began_ms + save.took_ms) < kSaveAgainMs) return;
  const uint64_t writes = server->engine->sequences().applied - save.saved_writes;
  const int64_t seconds = (now_ms - server->LastSaveMs()) / 1000;
  const auto is_reached = [writes, seconds](const SavePoint& point) {
    return writes >= point.changes && seconds >= point.seconds;
  };
  if (save.flushes != save.saved_flushes ||
      std::ranges::any_of(server->options.save_points, is_reached)) {
    BeginSave(server);
  }
}

void SaveAndStop(Server* server, bool forces, std::function<void()> stop) {
  SaveProgress& save = server->save;
  save.forces_stop = forces || (save.stop && save.forces_stop);
  if (save.stop) return;
  save.stop = std::move(stop);
  save.began_stopping = false;
  LogText(LogLevel::kNotice, "saving before the stop; writes wait");
  HoldWritesForStop(server);
  if (!save.running) BeginSave(server);
}

void AbortStop(Server* server, std::string_view why) {
  SaveProgress& save = server->save;
  save.stop = nullptr;
  LogEvent(LogLevel::kWarning, "this node does not stop, because {}", why);
  AnswerSaveWaiters(server, &save.waiting_for_stop);
  if (server->pause.timer == 0) server->EndPause();
}

}  // namespace cartwheel
