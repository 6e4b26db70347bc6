// ReadRepair brings replicas up to date after a read (Dynamo, section 5). Replicas that answered
// with a stale version get the merge. Unasked replicas get its hash, unless they got it recently.
// They exchange copies if they differ (docs/decisions/0004-what-reads-compare.md).
#pragma once

#include <cstdint>

#include "cluster/context/node_context.h"
#include "cluster/requests/operations/operation.h"
#include "cluster/requests/reads/compared_versions.h"

namespace cartwheel {

class ReadRepair {
 public:
  explicit ReadRepair(NodeContext* context) : context_(context) {}

  // The read will probably end with this version.
  void LookAhead(uint64_t hash) const { compared_.Prefetch(hash); }
  // The read has its R answers.
  void Repair(const NodeStep& step, Operation* op);
  // `holder` has the version with this hash. `op` is nullptr if this node has read alone.
  void CompareUnasked(const NodeStep& step, const KeyRef& key, uint64_t hash, NodeId holder,
                      const Operation* op);
  // A round of a cache has confirmed its keys. The unasked replicas must learn that programs read
  // these keys, or they would evict the keys.
  void ShareUses(const NodeStep& step, const Operation& op);
  // A peer has returned, or the ring has changed: earlier comparisons no longer count.
  void ForgetCompared() { compared_.Forget(); }

 private:
  NodeContext* context_;
  ComparedVersions compared_;
};

}  // namespace cartwheel
