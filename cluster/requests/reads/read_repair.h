// ReadRepair brings replicas up to date after a read (Dynamo, section 5). Replicas that answered
// with a stale version get the merge. Unasked replicas get its hash, unless they got it recently.
// They exchange copies if they differ (docs/internals/requests.md).
#pragma once

#include <cstdint>
#include <span>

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
  // A read without an Operation has found this version here, and at `peer` unless that is 0.
  void CompareUnasked(const NodeStep& step, const KeyRef& key, uint64_t hash, NodeId peer);
  // The same for a version that these other nodes have.
  void CompareOthers(const NodeStep& step, const KeyRef& key, uint64_t hash,
                     std::span<const NodeId> holders);
  // The comparisons between these two calls leave together.
  void CollectComparisons() { collects_ = true; }
  void SendComparisons(const NodeStep& step);
  size_t CountCollected() const { return collected_.outbox.sends.size(); }
  // A round of a cache has confirmed its keys. The unasked replicas must learn that programs read
  // these keys, or they would evict the keys.
  void ShareUses(const NodeStep& step, const Operation& op);
  // A peer has returned, or the ring has changed: earlier comparisons no longer count.
  void ForgetCompared() { compared_.Forget(); }

 private:
  // `holder` has the version with this hash.
  void CompareUnasked(const NodeStep& step, const KeyRef& key, uint64_t hash, NodeId holder,
                      const Operation& op);
  // Whether the unasked replicas must hear of this version, after a read with this R.
  bool IsDue(const Now& now, uint64_t hash, uint8_t r);
  void Compare(const NodeStep& step, const KeyRef& key, uint64_t hash, NodeId holder, NodeId node);

  NodeContext* context_;
  ComparedVersions compared_;
  bool collects_ = false;
  Effects collected_;  // only its outbox, which is empty unless collects_
};

}  // namespace cartwheel
