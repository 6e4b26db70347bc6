// MerkleTree: a tree of sums over the keys that two replicas share (Dynamo, section 4.7). Its
// levels are the root, partitions, slots, and nested buckets (storage/bucket.h), as deep as the
// walk goes. Below each bucket are the versions, by position. The tree is only a view of an engine,
// which updates the leaf sums at every write. So nothing is built, and nothing goes stale. Two
// nodes with the same ring see the same shape.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/messages/tree_coding.h"
#include "cluster/replica/replica.h"
#include "cluster/ring/ring.h"

namespace cartwheel {

class MerkleTree {
 public:
  // Covers the partitions that both nodes hold. A partition that one still fetches comes by
  // transfer, once and at that rate (cluster/rebalance/transfer.h). `replica` and `ring` outlive
  // the view.
  MerkleTree(const Replica* replica, const Ring* ring, NodeId one, NodeId other)
      : replica_(replica), ring_(ring), one_(one), other_(other) {}

  // The root's index is 0. A partition, slot or bucket has its own number as index.
  bool Has(TreeLevel level, uint64_t index) const;
  uint64_t Sum(TreeLevel level, uint64_t index) const;
  // Returns the children's indexes, ascending; none for a leaf. Slots and buckets contain buckets.
  std::vector<uint64_t> Children(TreeLevel level, uint64_t index) const;
  // Returns the children's sums.
  std::vector<uint64_t> SumsBelow(TreeLevel level, uint64_t index) const;
  // Whether this engine has few records in the bucket. Their versions are then cheaper to compare
  // than more sums.
  bool HoldsFew(const Bucket& bucket) const;
  static constexpr size_t kFewRecords = 8;
  // Whether the engine keeps the sums below the bucket. It may then have any number of records.
  bool IsAboveLeaves(const Bucket& bucket) const;

  // Appends up to `limit` versions at first <= position <= last, in order. If there are more,
  // returns the position where it stopped.
  Result<std::optional<Position>> List(const Position& first, const Position& last, size_t limit,
                                       std::vector<VersionAt>* versions) const;

 private:
  bool Shares(uint32_t partition) const;

  const Replica* replica_;
  const Ring* ring_;
  NodeId one_;
  NodeId other_;
};

}  // namespace cartwheel
