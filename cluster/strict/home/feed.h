// Feed: a home's stream of batches and heartbeats to its followers. It counts their
// acknowledgements, and so knows which batch is chosen.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "cluster/strict/copy/copy.h"
#include "cluster/strict/home/feed_peer.h"

namespace cartwheel::strict {

// What must be acknowledged before an answer may leave.
struct FeedMark {
  uint64_t number = 0;  // of a serial
  uint64_t beat = 0;
};

class Feed {
 public:
  Feed(const Group* group, Copy* copy, const HomeBallot& ballot);

  const HomeBallot& ballot() const { return ballot_; }
  // Whether the first batch is chosen, and few others are not.
  bool TakesBatch() const;
  bool IsAllChosen() const { return copy_->chosen() == copy_->serial(); }
  bool HearsMajority() const;
  // Whether the followers that count, and answer, are enough.
  bool HasQuorum() const;
  // Whether fitter followers could serve without this node.
  bool HasFitterMajority() const;
  // Whether the follower has stored every batch.
  bool HasAll(NodeId node) const;
  // Whether calls may add values.
  bool HasRoom() const;
  uint8_t counting() const { return told_counting_; }
  // After Allow.
  bool IsBusy() const { return group_->now_us() < busy_until_us_; }
  // Whether the node has all batches or is about to, and is a quorum with this one.
  bool IsPartner(NodeId node) const;

  // Stores the next batch, whose writes are in the records. It uses up the receipts of `news`.
  void Append(Ledger* news, const Rope& writes);
  // It is reached when a quorum has acknowledged all that has happened here so far.
  FeedMark Mark();
  bool HasReached(const FeedMark& mark) const;
  uint8_t SitesWith(const FeedMark& mark) const;
  // Most replicas of that site have all batches that are older than this, or than the leadership.
  int64_t LagUs(uint8_t site) const;
  // Work on so many bytes may keep this node and its followers silent.
  void Allow(size_t bytes);
  // That follower or coordinator is in a long turn now.
  void Excuse(NodeId node);
  // Call it before any follower is judged. Heartbeats were rarer under a longer replica-timeout, so
  // a shorter one counts only from now on.
  void FollowTimeout();

  void OnResponse(NodeId from, const FeedResponse& response);
  void OnPeerLost(NodeId node);
  void Send(const NodeStep& step);
  // The batches that wait for their bundle leave now.
  void SendLastBundles(const NodeStep& step);

 private:
  using Peer = FeedPeer;

  template <typename Is>
  auto WithSelf(Is is) const {
    return [this, is](NodeId node) {
      const auto peer = std::ranges::find(peers_, node, &Peer::node);
      return peer != peers_.end() ? is(*peer) : node == ballot_.node;
    };
  }
  bool Answers(const Peer& peer) const;
  // Whether it counts, answers, and stores what it gets.
  bool KeepsUp(const Peer& peer) const;
  uint8_t Counting() const;
  void NotePace(Peer* peer) const;
  void NoteLevel(Peer* peer) const;
  void NoteDelay(const NodeStep& step, Peer* peer) const;
  void Choose(uint64_t number);
  uint64_t Needless() const;
  FeedRequest Beat() const;
  // The batch to send, or nullptr. At most `window` bytes may be on their way before it.
  const Tail::Batch* NextFor(const Peer& peer, uint64_t window) const;
  void NoteSent(const Tail::Batch& batch, Peer* peer) const;
  // These return whether they have sent anything.
  bool GoBack(const NodeStep& step, FeedRequest request, Peer* peer);
  bool SendBatches(const NodeStep& step, FeedRequest request, Peer* peer);
  // Whether `mate` can get its next batches through `peer`.
  bool AreMates(const Peer& peer, const Peer& mate) const;
  void SendBundle(const NodeStep& step, FeedRequest request, Peer* peer);
  void FeedBystanders(const NodeStep& step, const FeedRequest& beat);

  const Group* const group_;
  Copy* const copy_;
  const HomeBallot ballot_;
  const int64_t began_us_ = group_->now_us();
  int64_t timeout_us_ = group_->TimeoutUs();  // at the last FollowTimeout
  std::vector<Peer> peers_;
  uint64_t beat_ = 1;
  bool wants_beat_ = true;
  uint8_t told_counting_ = 0;
  int64_t busy_until_us_ = 0;
  int64_t bundle_us_ = 0;  // in mono_us: when the next bundles may leave
};

}  // namespace cartwheel::strict
