#include "server/execution/cross_slot.h"

#include <set>
#include <variant>

#include "io/log/log.h"

namespace cartwheel {
namespace {

// The change itself refuses the held commands whose keys it parts.
bool HasJustSpread(const Server& server, uint32_t db) {
  constexpr int64_t kJustMs = 2000;
  const ClusterState& state = server.node->cluster().whole_state();
  return !state.history.empty() && state.layouts.HasChangedAfter(db, state.epoch - 1) &&
         server.now.wall_ms < state.history.front().wall_ms + kJustMs;
}

}  // namespace

void NoteCrossSlot(Server* server, uint32_t db, const Answer& failure) {
  if (!std::holds_alternative<Scattered>(failure.result) ||
      server->node->cluster().state().settings.keys.together.Contains(db) ||
      HasJustSpread(*server, db) || !server->cross_slot_dbs.insert(db).second)
    return;
  LogEvent(LogLevel::kWarning,
           "a client got -CROSSSLOT in database {0}, which is spread: if its program expects a "
           "single Redis, run `cartwheelctl layout {0} together`",
           db);
  TellCrossSlots(server);
}

void TellCrossSlots(Server* server) {
  std::set<uint32_t>& databases = server->cross_slot_dbs;
  if (databases.empty()) return;
  const TogetherSet& together = server->node->cluster().state().settings.keys.together;
  std::erase_if(databases, [&together](uint32_t db) { return together.Contains(db); });
  Notices notices = server->node->status().notices();
  notices.cross_slot_db = databases.empty() ? 0 : *databases.begin() + 1;
  server->node->Tell(notices);
}

}  // namespace cartwheel
