// RingSubscriptions tracks the subscriptions of the whole ring. Unless its redis-mode is `cluster`,
// a node covers the ring: it counts the subscribers of all live members, and gets its site's
// keyspace events while it has listeners.
//
// Each node keeps a copy of its peers' counts. A node has one update under way to each peer, and
// each update names the one before. After a loss or a restart, the sender begins anew. Two nodes
// exchange updates if one of them covers the ring and has had a subscriber or a shared setting, if
// one uses sharded channels, or if their sites differ. Not in the Dynamo paper.
//
// A message skips a peer whose table lacks the channel, if the peer is of another site or the
// channel is sharded. That needs a lease on the table. The invariant: while a lease lasts, its
// holder knows each such name whose subscription the peer has confirmed to a client.
//
// If an update lowers a count, its answer travels behind the peer's published messages. So a
// subscriber that stays until that answer gets every message for which it was counted.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/messages/audience_messages.h"
#include "cluster/pubsub/deliveries.h"
#include "cluster/pubsub/relays.h"
#include "cluster/pubsub/seen_ids.h"
#include "cluster/shared/node_step.h"
#include "commands/notification.h"

namespace cartwheel {

struct NodeContext;

class RingSubscriptions {
 public:
  using Counts = std::map<std::string, uint64_t, std::less<>>;  // clients by name; none is 0

  explicit RingSubscriptions(NodeContext* context) : context_(context) {}

  // --- for the server ---
  // Whether peers may count this node's subscribers.
  bool IsShared() const;
  // Whether a peer may still skip this node for one of its names. A subscriber must then Await.
  bool MayBeSkipped() const;
  void SetOwnCount(Subscription kind, std::string_view name, uint64_t clients);
  // The counts of the live peers. None unless this node covers the ring.
  std::vector<const Counts*> CountsOfPeers(Subscription kind) const;
  // The memory of the peers' counts. Past `most`, this node leaves further names out. It then does
  // not count their subscribers, and sends that peer all events and messages.
  uint64_t BytesOfPeers() const;
  void set_most_bytes(uint64_t most) { most_bytes_ = most; }
  // The live peers of this site that cover the ring, and may have a listener for the channel.
  std::vector<NodeId> ListenersOf(std::string_view channel) const;
  // notify-keyspace-events, as it holds on this node.
  uint32_t event_flags() const;
  void set_event_flags(uint32_t flags);
  // This node's flags become those of all nodes.
  void ShareEventFlags(int64_t wall_ms);

  // --- for the node ---
  // Sends a published message to the other live members that may have a listener.
  void Spread(const NodeStep& step, bool sharded, std::string_view channel,
              std::string_view message, uint64_t id = 0);
  // Gives it to this node's subscribers, unless they have got a message with that Publish::id.
  void Deliver(const NodeStep& step, bool sharded, std::string_view channel,
               std::string_view message, uint64_t id);
  void OnPublish(const NodeStep& step, NodeId from, const Publish& publish);
  void On(const NodeStep& step, NodeId from, const RelayPublish& publish);
  void On(const NodeStep& step, NodeId from, const RelaySettled& settled);
  void On(const NodeStep& step, NodeId from, const RelayHeard& heard);
  // Answers once the live peers that count know all changes so far, or after replica-timeout. It
  // also outlasts the lease of each peer that lacks a name.
  void Await(const NodeStep& step, uint64_t client);
  void OnUpdate(const NodeStep& step, NodeId from, const AudienceUpdate& update);
  void OnHeard(const NodeStep& step, NodeId from, const AudienceHeard& heard);
  void OnPeerLost(const NodeStep& step, NodeId lost);
  Deliveries& deliveries() { return deliveries_; }
  bool MayEnd() const { return !sender_.DependsOnRelays(); }
  // The members have changed.
  void LookSoon() { next_us_ = 0; }
  void OnPong(NodeId from) {
    const auto found = peers_.find(from);
    if (found != peers_.end() && found->second.sent_update == 0) LookSoon();
  }
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;

 private:
  static constexpr int64_t kBeatUs = 500'000;  // an empty update shows whether a peer has restarted
  static constexpr int64_t kAskAgainUs = 5'000'000;  // for names that were left out
  static constexpr int64_t kLeaseUs = 2'000'000;     // all releases must agree on it
  static constexpr size_t kUpdateBytes = 256 << 10;

  using Tables = std::array<Counts, 3>;  // by Subscription
  struct Peer {
    bool is_far = false;  // it is of another site
    // The peer has reported these.
    Tables counts;
    uint64_t bytes = 0;
    int64_t left_out_us = 0;  // when a name did not fit; 0: the counts are whole
    uint64_t last_update = 0;
    uint64_t table = 0;  // the update that began `counts`
    bool covers_ring = false;
    // This node's lease on `counts`.
    int64_t lease_until_us = 0;
    int64_t lease_retry_us = 0;  // the pause after the last refusal
    // The peer's lease on this node's table.
    bool wants_lease = false;
    int64_t granted_until_us = 0;
    uint64_t needed_version = 0;  // added the last name that it lacks, and could skip; or 0
    uint64_t owed_version = 0;    // it gets no lease before it knows this; at most needed_version
    // These track this node's updates to the peer.
    std::set<std::pair<Subscription, std::string>> unsent;
    uint64_t sent_update = 0;  // 0: the next one begins anew
    uint64_t sent_table = 0;   // the last one that began anew
    bool gets_counts = false;  // otherwise that table has only the names that matter for skipping
    bool is_asked = false;
    int64_t asked_us = 0;
    int64_t due_us = 0;  // of its answer, or of the next beat
    uint64_t sent_version = 0;
    uint64_t known_version = 0;
    bool must_drain = false;  // a count in `unsent` was lowered
    // Values of Publish::large.
    uint64_t large_sent = 0;
    uint64_t large_received = 0;
    // The peer's answer counts once the messages that it names have come.
    std::optional<AudienceHeard> early_answer;
  };
  struct Waiter {
    uint64_t client;
    uint64_t version;
    int64_t until_us;
  };

  bool CoversRing() const;
  // A ring without subscribers sends no updates: they would grow with the square of its size.
  bool NeedsAllPeers() const { return uses_shards_ || (version_ > 1 && CoversRing()); }
  bool SharesCounts(const Peer& peer) const { return CoversRing() || peer.covers_ring; }
  bool WantsLease(const Peer& peer) const { return peer.is_far || uses_shards_; }
  static bool MaySkip(const Peer& peer, Subscription kind) {
    return peer.is_far || kind == Subscription::kShard;
  }
  static bool MayListen(const Peer& peer, bool sharded, std::string_view channel);
  bool Skips(const Peer& peer, const Publish& publish, int64_t now_us) const;
  uint64_t GrantLease(int64_t now_us, Peer* peer);
  Peer& PeerOf(NodeId id);
  void ChoosePeers();
  int64_t HoldUntilUs(const Waiter& waiter, int64_t now_us);
  void NoteChange();
  bool TakeCounts(const AudienceUpdate& update, int64_t now_us, Peer* peer);
  void TakeAnswer(const NodeStep& step, NodeId from);
  void GoOn(const NodeStep& step);
  void SendUpdate(const NodeStep& step, NodeId to, Peer* peer);
  static void BeginAnew(Peer* peer);

  NodeContext* context_;
  Tables own_;
  uint64_t most_bytes_ = UINT64_MAX;
  EventSetting setting_;
  uint64_t version_ = 1;  // counts the changes of own_ and setting_
  std::map<NodeId, Peer> peers_;
  std::deque<Waiter> waiters_;
  SeenIds delivered_;
  bool uses_shards_ = false;  // it has run SSUBSCRIBE or SPUBLISH
  Deliveries deliveries_{context_};
  RelaySender sender_{context_};
  RelayReceiver receiver_{context_};
  int64_t next_us_ = 0;
};

}  // namespace cartwheel
