// ReadRepair brings replicas up to date after a read (Dynamo, section 5). Replicas that answered
// with a stale version get the merge. Unasked replicas get its hash, unless they got it recently.
// They exchange copies if they differ (docs/internals/requests.md).
//
// A *young* version is left alone, because its write may still be on its way to the other replicas.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <span>
#include <string_view>

#include "cluster/quorum/operations/operation.h"
#include "cluster/quorum/reads/compared_versions.h"
#include "cluster/shared/node_context.h"
#include "storage/cell.h"

namespace cartwheel {

class ReadRepair {
 public:
  // A version, with its object in either form. Without one, it counts as old.
  struct Found {
    uint64_t hash = 0;
    std::string_view encoded = {};
    const Object* object = nullptr;
  };

  explicit ReadRepair(NodeContext* context) : context_(context) {}

  // The read will probably end with this version.
  void LookAhead(uint64_t hash) const { compared_.Prefetch(hash); }
  // The read has its R answers.
  void Repair(const NodeStep& step, Operation* op, bool spares_peers = false);
  // A read without an Operation has found this version here, and at `peer` unless that is 0.
  void CompareUnasked(const NodeStep& step, const KeyRef& key, const Found& found, NodeId peer);
  // The same for a version that these other nodes have.
  void CompareOthers(const NodeStep& step, const KeyRef& key, const Found& found,
                     std::span<const NodeId> holders);
  // A read of a cache has found this version under a lease. The other replicas only hear of its
  // use.
  void ShareUse(const NodeStep& step, const Position& position, const Found& found);
  bool IsYoung(const Now& now, uint64_t time) const {
    return std::abs(now.wall_ms - HybridClock::ToWall(time)) < context_->options.replica_timeout_ms;
  }
  // The hybrid time of the version, or 0.
  uint64_t TimeOf(const Found& found);
  // The comparisons between these two calls leave together.
  void CollectComparisons() { collects_ = true; }
  void SendComparisons(const NodeStep& step);
  size_t CountCollected() const { return collected_.outbox.sends.size(); }
  // A round of a cache has confirmed its keys. The unasked replicas must learn that programs read
  // these keys, or they would evict the keys.
  void ShareUses(const NodeStep& step, const Operation& op);
  // A peer has returned, or the ring has changed: earlier comparisons no longer count.
  void ForgetCompared() {
    compared_.Forget();
    has_forgotten_ = true;
  }

 private:
  // `holder` has the version with this hash.
  void CompareUnasked(const NodeStep& step, const KeyRef& key, const Found& found, NodeId holder,
                      const Operation& op);
  // Whether the unasked replicas must hear of this version, after a read with this R.
  bool IsDue(const Now& now, const Found& found, uint8_t r);
  void Compare(const NodeStep& step, const KeyRef& key, uint64_t hash, NodeId holder, NodeId node);

  NodeContext* context_;
  ComparedVersions compared_;
  bool has_forgotten_ = false;  // since the last read
  int64_t forgotten_ms_ = 0;    // the wall time of the first read after that
  Cell cell_;                   // of TimeOf
  bool collects_ = false;
  Effects collected_;  // only its outbox, which is empty unless collects_
};

}  // namespace cartwheel
