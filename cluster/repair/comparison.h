// Comparison: one run of anti-entropy with one peer, on the node that began it (Dynamo, section
// 4.7). It walks down the tree of the keys that both replicate, only where sums differ. Each
// message carries a bounded number of tree nodes. The positions that differ are its suspects.
//
// A difference may be a write on its way. So after a pause, it asks about the suspects' leaves
// again, and repairs the keys that still differ. It fetches and merges the peer's objects, and
// sends back what the peer lacks. Then the walk continues where it stopped. At the end this node
// has all that the peer had at the beginning.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "cluster/repair/bucket_reads.h"
#include "cluster/repair/merkle_tree.h"
#include "cluster/repair/object_sender.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// The most versions that one message lists. A node also reads no more of its own at a time.
inline constexpr size_t kMaxLeafVersions = 512;
inline constexpr size_t kMaxFetched = 256;

enum class ComparisonState : uint8_t {
  kRunning,
  kDone,
  kRefused,  // the peer knows another ring
  kBusy,     // the peer compares with another node
  kFailed,   // the peer does not answer, or this node cannot read
};

class Comparison {
 public:
  // `parted`: the nodes may have been cut off until recently. This node then first asks for the
  // writes that it missed.
  Comparison(NodeContext* context, ObjectSender* sender, NodeId peer, bool parted)
      : context_(context),
        sender_(sender),
        peer_(peer),
        phase_(parted ? ComparePhase::kMissed : ComparePhase::kLooking),
        last_request_(context->random.Below(uint64_t{1} << 62)) {}

  // `is_urgent`: the peer admits the comparison even while it is busy with another.
  void Begin(const NodeStep& step, bool is_urgent);
  void OnTreeResponse(const NodeStep& step, const TreeResponse& response);
  // The peer sent its object of this position, which was merged here.
  void OnMerged(const NodeStep& step, const KeyRef& key, uint64_t bytes);
  void OnSent(const NodeStep& step, const ObjectSender::Ended& sent);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return state_ == ComparisonState::kRunning ? DueUs() : 0; }
  // Ends the comparison. It sends nothing more.
  void End(ComparisonState state);

  ComparisonState state() const { return state_; }
  NodeId peer() const { return peer_; }
  // Whether this node now has everything that the peer had.
  bool complete() const { return complete_; }
  // Whether the peer has said that it may have lost acknowledged writes.
  bool peer_may_have_lost() const { return peer_may_have_lost_; }
  // Whether the comparison has found a difference, and is working on it.
  bool at_work() const { return asked_level_ != TreeLevel::kRoot; }
  bool fetches() const { return !fetching_.empty(); }
  // The number of keys that changed on either node.
  uint64_t keys_repaired() const { return keys_repaired_; }

 private:
  enum class ComparePhase : uint8_t { kMissed, kLooking, kWaiting, kConfirming, kRepairing };
  // Leaves to ask about, in order.
  struct LeafQueue {
    std::deque<uint64_t> leaves;  // numbers of buckets
    Position from;                // earlier positions are compared
  };
  // A tree node whose sum differs.
  struct DifferingChild {
    uint64_t index = 0;
    uint64_t theirs = 0;  // the peer's sum
  };
  // The peer's answer, whose buckets a thread reads.
  struct HeldResponse {
    TreeResponse response;
    std::string groups;  // of the response
    BucketReads reads;
  };
  // A time, plus what some bytes cost. The rate may change during the wait.
  struct Due {
    int64_t us = 0;
    uint64_t bytes = 0;
  };

  static constexpr size_t kMaxSuspects = 16384;
  static constexpr uint32_t kMaxSlotsBelow = 4096;
  static constexpr size_t kMaxSlots = 256;
  static constexpr size_t kMaxBuckets = 64;
  static constexpr size_t kMaxLeaves = 128;
  static constexpr int64_t kMinPauseUs = 200'000;
  static constexpr int64_t kNever = INT64_MAX;

  MerkleTree Tree() const;
  int64_t PatienceUs() const { return 2 * context_->timeouts.ReplicaUs(); }
  int64_t DueUs() const { return due_.us + sender_->limit().CostUs(due_.bytes); }
  LeafQueue* LeavesInHand() { return phase_ == ComparePhase::kConfirming ? &confirm_ : &look_; }

  void GoOn(const NodeStep& step);
  bool AskNext(const NodeStep& step);
  void Ask(const NodeStep& step, TreeLevel level, const std::deque<uint64_t>& indexes,
           size_t at_most, const Position& from);
  BucketReads ReadsFor(const TreeResponse& response) const;
  void CompareWhenRead(const NodeStep& step);
  // Nothing if the group is malformed.
  std::optional<std::vector<DifferingChild>> DifferingChildren(const TreeGroup& group) const;
  bool CompareInner(const TreeResponse& response);
  bool CompareLeaves(const TreeResponse& response, LeafQueue* queue);
  // Whether the walk stops dividing a bucket that differs. `theirs` is the peer's sum of it.
  bool IsLeaf(const MerkleTree& tree, const Bucket& bucket, uint64_t theirs) const;
  // Merges the missed writes that the peer has sent for the asked leaves.
  void TakeMissed(const NodeStep& step, const TreeResponse& response);
  // A position of the leaf differs. `theirs` is the hash of the peer's version, if it has one.
  void Meet(const Bucket& leaf, const Position& position, std::optional<uint64_t> theirs);
  bool MattersToCache(const Position& position, bool peer_has) const;
  void SortSuspects();
  void Repair(const NodeStep& step);
  bool FetchNext(const NodeStep& step);

  NodeContext* context_;
  ObjectSender* sender_;
  NodeId peer_;
  ComparisonState state_ = ComparisonState::kRunning;
  ComparePhase phase_;

  uint64_t last_request_;
  bool waits_for_answer_ = false;
  int64_t asked_us_ = 0;
  int64_t slowest_us_ = 0;  // the slowest answer so far
  Due due_{kNever};
  TreeLevel asked_level_ = TreeLevel::kRoot;
  std::vector<uint64_t> asked_;
  std::optional<HeldResponse> held_;

  // The tree nodes that differ and are not examined yet, by level. Leaves have their own queues.
  std::array<std::deque<uint64_t>, 4> pending_;
  LeafQueue look_;
  LeafQueue confirm_;
  std::vector<Position> suspects_;  // sorted once all are found
  std::vector<Position> to_send_;
  std::deque<VersionAt> to_fetch_;
  std::map<Position, uint64_t> fetching_;  // with the hash of the peer's version
  std::optional<uint64_t> sending_;        // the sender's job
  uint64_t keys_repaired_ = 0;
  bool complete_ = true;
  bool is_urgent_ = false;
  bool peer_may_have_lost_ = false;
};

}  // namespace cartwheel
