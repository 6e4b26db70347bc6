// ForcedPlan orders the requests of a backup with FORCE (docs/internals/backup.md). The best copies
// of two strict databases in one partition may be on different nodes. So a partition first gives
// its other keys. Then, for each of its strict databases, all live replicas rank their copies, and
// the best one gives the keys. The plan sends nothing itself.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/messages/backup_messages.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// In rising order.
std::vector<uint32_t> StrictDatabasesOf(const ClusterState& state);

class ForcedPlan {
 public:
  explicit ForcedPlan(const NodeContext* context)
      : context_(context), strict_(StrictDatabasesOf(*context->state)) {}

  // After a switch, the file could get a database twice, or not at all.
  bool IsOutdated() const { return strict_ != StrictDatabasesOf(*context_->state); }
  // For a request of one strict database: returns the node to ask, and sets the request's scope.
  // Returns 0 if no replica is in reach.
  NodeId ChooseReplica(BackupRequest* request) const;
  void NoteRank(NodeId replica, std::string_view rank);
  // The request's keys are in the file. Turns it to the partition's next strict database. If there
  // is none, returns false, and the request has the scope for the next partition.
  bool Advance(BackupRequest* request);

 private:
  // A replica's answer for the present database. No replica has two.
  struct Ranked {
    NodeId replica = 0;
    std::string rank;
  };

  bool HasRanked(NodeId replica) const;

  const NodeContext* context_;
  std::vector<uint32_t> strict_;  // when the backup began
  std::vector<Ranked> ranked_;
};

}  // namespace cartwheel
