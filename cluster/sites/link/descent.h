// Descent compares some partitions with one node of another site. It walks down the Merkle tree
// where the sums differ, and puts this node's objects there into the queue. It never fetches: the
// other site descends, too. Many questions are in flight, so a long link costs few round trips.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "cluster/api/rate_limit.h"
#include "cluster/sites/link/question.h"
#include "cluster/sites/link/queue.h"

namespace cartwheel::sites {

class Descent {
 public:
  // All of these outlive this.
  struct Uses {
    NodeContext* context;
    Compressor* compressor;
    Queue* queue;
    RateLimit* limit;
  };
  Descent(const Uses& uses, NodeId peer, std::vector<uint32_t> partitions);

  // Does one slice. Returns whether more could follow at once.
  bool Work(const NodeStep& step);
  void OnAnswer(const NodeStep& step, const SiteAnswer& answer);
  void Fail() { has_failed_ = true; }

  // The queue has had all that the peer lacked.
  bool IsDone() const;
  bool has_failed() const { return has_failed_; }
  const std::vector<uint32_t>& partitions() const { return partitions_; }

 private:
  // A node of the tree whose sum differs.
  struct Difference {
    TreeLevel level = TreeLevel::kPartition;
    uint64_t index = 0;
    bool is_empty = false;  // at the peer
    Position from = {};     // the earlier records are sent
  };
  struct Asked {
    TreeLevel level = TreeLevel::kPartition;
    std::vector<TreeEntry> entries;
  };

  std::vector<TreeEntry>& UnaskedOf(TreeLevel level);
  size_t CountUnasked() const;
  bool MayExamine(int64_t mono_us) const;
  void TakeInHand();
  void Examine(const NodeStep& step, Difference difference, WalkBudget* budget);
  bool HoldsOne(const Bucket& bucket) const;
  void Divide(const Difference& difference);
  void Push(const NodeStep& step, Difference difference, WalkBudget* budget);
  void Ask(const NodeStep& step, TreeLevel level);

  Uses uses_;
  NodeId peer_;
  std::vector<uint32_t> partitions_;
  std::array<std::vector<TreeEntry>, 3> unasked_;  // partitions, slots and buckets
  std::map<uint64_t, Asked> asked_;                // by request
  std::deque<Difference> found_;                   // the deepest first
  std::deque<Difference> in_hand_;                 // a thread reads their records
  BucketReads reads_;
  int64_t heard_us_ = 0;
  bool has_failed_ = false;
};

}  // namespace cartwheel::sites
