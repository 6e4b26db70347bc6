// Cut keeps a backup from having half of a transaction across slots (docs/internals/backup.md).
// All nodes pause their transactions for a moment: that is the cut. Before this node stores a later
// one, it opens the snapshots of all partitions that it has yet to give.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "cluster/backup/partition_dump.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Cut {
 public:
  struct Partition {
    bool is_behind = false;               // it may lack acknowledged writes
    std::unique_ptr<PartitionDump> dump;  // once it is frozen. It lacks the strict databases.
  };

  Cut(NodeContext* context, RdbFamily family);

  // This node is the home of the partition, and has caught up.
  void Add(uint32_t partition, bool is_behind) { partitions_[partition].is_behind = is_behind; }
  void Freeze(const Now& now);
  // Forgets the earlier partitions. Returns nullptr unless this one is frozen.
  Partition* TurnTo(uint32_t partition);

  bool is_frozen() const { return is_frozen_; }
  // The databases that frozen dumps lack.
  PartitionDump::IsWanted StrictOnes() const;
  bool HasStrictOnesIn(uint32_t partition) const;

 private:
  NodeContext* context_;
  RdbFamily family_;
  std::vector<uint32_t> strict_;
  std::map<uint32_t, Partition> partitions_;
  bool is_frozen_ = false;
};

}  // namespace cartwheel
