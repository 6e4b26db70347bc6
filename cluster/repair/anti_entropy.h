// AntiEntropy keeps replicas equal in the background (Dynamo, section 4.7). It begins one
// comparison at a time (cluster/repair/comparison.h), with:
//   - the peers that a client's DYN.REPAIR needs;
//   - peers just met after a start, a peer's return or a new ring, once their hints are delivered;
//   - every live peer in turn.
// It also answers the peers' comparisons, but admits only one at a time that finds differences.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "cluster/repair/bucket_reads.h"
#include "cluster/repair/comparison.h"
#include "cluster/repair/missed_writes.h"
#include "cluster/repair/object_sender.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class AntiEntropy {
 public:
  explicit AntiEntropy(NodeContext* context)
      : context_(context), sender_(context), missed_(context) {}

  void SetRate(uint64_t bytes_per_second) { sender_.SetRate(bytes_per_second); }

  // DYN.REPAIR: answers the client once this node has compared with all live peers. Returns the
  // repair's number. A backup's repair has the client kNobody, and waits for no busy peer: a full
  // node may compare without end.
  uint64_t StartRepair(const NodeStep& step, uint64_t client);
  bool HasRepaired(uint64_t repair) const { return repairs_ended_ >= repair; }
  // Whether a comparison has brought this node all that the peer had at that time.
  bool HasAllOf(NodeId peer, int64_t at_us) const { return HadAllOf(peer) >= at_us; }
  // The latest such time.
  std::optional<int64_t> HadAllOf(NodeId peer) const {
    const auto found = had_all_.find(peer);
    return found != had_all_.end() ? std::optional(found->second.began_us) : std::nullopt;
  }
  // Only if HasAllOf: whether the peer itself may have lacked acknowledged writes then.
  bool WasBehind(NodeId peer) const { return had_all_.at(peer).was_behind; }

  void OnTreeRequest(const NodeStep& step, NodeId from, const TreeRequest& request);
  void OnTreeResponse(const NodeStep& step, NodeId from, const TreeResponse& response);
  void OnFetchRequest(const NodeStep& step, NodeId from, const FetchRequest& request);
  // An object of the peer's was merged into this node's copy.
  void OnMerged(const NodeStep& step, NodeId from, const MergeRequest& request);
  // Returns false if the response belongs to no request of anti-entropy.
  bool OnMergeResponse(const NodeStep& step, const MergeResponse& response);

  void OnAlive(const NodeStep& step, NodeId peer);
  void OnDown(const NodeStep& step, NodeId peer);
  // This node has stood still for so long that the others may have written without it.
  void OnPause(const NodeStep& step);
  void OnPeerLost(const NodeStep& step, NodeId peer);
  void OnPlacementChanged(const NodeStep& step);
  // This node has lost data, so it compares with all live peers again.
  void CompareAll(const NodeStep& step);

  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;  // in mono_us

 private:
  // One DYN.REPAIR, shared by the clients that asked at about the same time.
  struct RepairRun {
    std::vector<uint64_t> clients;
    std::vector<NodeId> peers;  // left to compare with
    uint64_t keys = 0;
    int refusals = 0;
    int64_t next_us = 0;
  };
  // A peer to compare with out of turn.
  struct Soon {
    NodeId peer = 0;
    int64_t due_us = 0;
  };
  // A compared peer. This node lacks nothing of that peer's once `sequence` is on the disk.
  struct Equal {
    NodeId peer = 0;
    uint64_t sequence = 0;
  };
  // The last complete comparison with a peer.
  struct HadAll {
    int64_t began_us = 0;
    bool was_behind = false;  // the peer
  };
  // A peer's FetchRequest, whose objects are on their way.
  struct Fetch {
    NodeId from = 0;
    uint64_t request = 0;
  };
  // A peer's TreeRequest, whose buckets a thread reads.
  struct TreeQuestion {
    TreeRequest request;
    std::string entries;      // of the request
    int64_t deadline_us = 0;  // the asker would soon give up, so the loop then reads the rest
    BucketReads reads;
  };

  // A comparison with an equal peer costs a few bytes, and the sums of all shared partitions.
  static constexpr int64_t kGossipIntervalsBetween = 3;
  // The sums of caches always differ. So a cache rests this many times as long as it has compared.
  // Each comparison that repairs nothing doubles that, up to the second bound.
  static constexpr int64_t kLeastCacheRestFactor = 20;
  static constexpr int64_t kMostCacheRestFactor = 320;
  static constexpr uint64_t kJitterUs = 100'000;
  static constexpr int64_t kHintsPauseUs = 300'000;
  static constexpr int64_t kGuestStaysUs = 2'000'000;  // after the guest's last request
  static constexpr int64_t kSyncPollUs = 5'000;
  static constexpr int kMaxRefusals = 5;
  static constexpr int64_t kNever = INT64_MAX;

  int64_t GossipIntervalUs() const { return context_->options.gossip_interval_ms * 1000; }
  MerkleTree TreeWith(NodeId peer) const;
  BucketReads ReadsFor(NodeId from, const TreeRequest& request) const;
  // Answers the questions whose buckets are read.
  void AnswerQuestions(const NodeStep& step);
  void AnswerTreeRequest(const NodeStep& step, NodeId from, const TreeRequest& request);
  std::string GroupsBelow(NodeId from, const TreeRequest& request, bool* understood,
                          TreeResponse* response);
  // If the peer is already due, keeps the earlier time.
  void CompareSoon(NodeId peer, int64_t when_us);
  std::vector<Soon>::iterator FindSoon(NodeId peer);
  bool LetsIn(const NodeStep& step, NodeId peer, bool catching_up);
  void NoteGuest(const NodeStep& step, NodeId peer);
  // Concludes the work that has ended, and begins the work that is due.
  void GoOn(const NodeStep& step);
  void EndFetches(const NodeStep& step);
  void NoteAhead(const NodeStep& step, NodeId peer);
  void NoteEqual(const NodeStep& step, NodeId peer);
  void NoteSynced(const NodeStep& step);
  void ForgetUnsynced();
  void Conclude(const NodeStep& step);
  bool ContinueRepair(const NodeStep& step);
  void BeginDue(const NodeStep& step);
  void Begin(const NodeStep& step, NodeId peer, bool parted = false);
  NodeId NextRegularPeer() const;

  NodeContext* context_;
  ObjectSender sender_;
  MissedWrites missed_;
  std::optional<Comparison> comparison_;
  int64_t began_us_ = 0;                  // when the comparison began
  int64_t ahead_us_ = 0;                  // of the last NoteAhead
  bool for_repair_ = false;               // the comparison is part of a DYN.REPAIR
  std::vector<uint64_t> repair_clients_;  // clients that wait for the next RepairRun
  std::optional<RepairRun> repair_;
  uint64_t repairs_ended_ = 0;
  std::map<NodeId, HadAll> had_all_;
  std::vector<Soon> soon_;
  int64_t regular_us_ = kNever;        // the next regular comparison; kNever: no ring is known
  int64_t hinted_us_ = INT64_MIN / 2;  // when this node last received a hint
  std::vector<Equal> unsynced_;
  int64_t unsynced_us_ = kNever;  // when to check unsynced_ again
  int64_t cache_rest_factor_ = kLeastCacheRestFactor;
  NodeId last_regular_peer_ = 0;
  NodeId guest_ = 0;  // the peer whose comparison found differences here
  int64_t guest_us_ = INT64_MIN / 2;
  std::map<uint64_t, Fetch> fetches_;         // by the sender's job
  std::map<NodeId, TreeQuestion> questions_;  // a peer waits for one answer at a time
  int64_t questions_us_ = kNever;             // when to check questions_ again
};

}  // namespace cartwheel
