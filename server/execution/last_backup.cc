#include "server/execution/last_backup.h"

#include "cluster/shared/tool_watch.h"

namespace cartwheel {

void NoteCompleteBackup(Server* server) {
  // Each change of the cluster state empties the caches of tracking clients.
  constexpr int64_t kStoredEveryMs = 3'600'000;
  Node& node = *server->node;
  if (!node.cluster().ready()) return;
  node.services().tools->NoteBackup(server->now.wall_ms);
  const ClusterState& state = node.cluster().state();
  if (server->now.wall_ms - state.backup_ms < kStoredEveryMs) {
    return;
  }
  server->submit({server->calls.Expect([](Answer&) {}), ToolNote{ToolNote::Kind::kBackup}});
}

}  // namespace cartwheel
