// Relays carry published messages to the nodes of other sites. The publishing node, the origin,
// sends a message to one of a site's recipients. That relay passes it on to the others.
//
// The origin numbers the messages of each recipient, which delivers them in that order, and
// acknowledges them. If the relay fails, the origin repeats them directly, once. So only a fault of
// the origin, of the recipient or of their own link loses a message. Not in the Dynamo paper.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "cluster/messages/audience_messages.h"
#include "cluster/shared/node_step.h"

namespace cartwheel {

struct NodeContext;

struct OwnedPublish {
  Published published;
  uint64_t id = 0;  // Publish::id

  // Its memory, with an allowance for its containers.
  size_t bytes() const { return published.channel.size() + published.message.size() + 192; }
};

// The origin's part.
class RelaySender {
 public:
  explicit RelaySender(NodeContext* context) : context_(context) {}

  // The recipients are of one site.
  void Send(const NodeStep& step, const Publish& publish, std::span<const NodeId> recipients);
  void OnHeard(const NodeStep& step, NodeId from, const RelayHeard& heard);
  void OnPeerLost(const NodeStep& step, NodeId peer);
  // The last message that may be under way to the peer. Its number is 0 if there is none.
  RelayPlace LastUnderWay(NodeId peer) const;
  bool DependsOnRelays() const { return copied_bytes_ != 0; }
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return next_us_; }

 private:
  struct Unheard {
    uint64_t number;
    size_t bytes;
    NodeId relay;
    std::shared_ptr<const OwnedPublish> copy;  // null if the recipient is the relay
  };
  // settled <= sent. The numbers in `unheard` are above `settled`, and count up to `sent`.
  struct Stream {
    uint64_t sent = 0;
    uint64_t settled = 0;  // up to here, messages are acknowledged, or were lost with the link
    std::deque<Unheard> unheard;
    int64_t progress_us = 0;      // since then, the first of `unheard` is awaited
    int64_t direct_until_us = 0;  // after a delay, the node neither has a relay nor is one
  };

  void SendVia(const NodeStep& step, const Publish& publish, NodeId relay,
               std::span<const NodeId> recipients);
  void Repeat(const NodeStep& step, NodeId to, Stream* stream);
  void Forget(uint64_t last, Stream* stream);
  int64_t DueUs(NodeId to, const Stream& stream) const;

  NodeContext* context_;
  uint64_t run_ = 0;  // random; 0 before the first message
  std::map<NodeId, Stream> streams_;
  size_t copied_bytes_ = 0;  // of the copies in all streams, each counted once
  int64_t next_us_ = INT64_MAX;
};

// The part of a relay and of a recipient.
class RelayReceiver {
 public:
  explicit RelayReceiver(NodeContext* context) : context_(context) {}

  void OnPublish(const NodeStep& step, NodeId from, const RelayPublish& publish);
  void OnSettled(const NodeStep& step, NodeId from, const RelaySettled& settled);
  void OnPeerLost(const NodeStep& step, NodeId peer);
  // Whether this node awaits none of the origin's messages up to that one.
  bool HasPassed(NodeId origin, const RelayPlace& place) const;
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return next_us_; }

 private:
  // `passed` never falls. Between steps, all numbers in `early` are above passed + 1.
  struct Inbox {
    uint64_t passed = 0;  // up to here, messages are delivered or lost
    std::map<uint64_t, OwnedPublish> early;
    int64_t gap_until_us = 0;  // then `early` waits no longer
    int64_t used_us = 0;
    bool owes_answer = false;
  };

  Inbox* Open(const NodeStep& step, NodeId origin, uint64_t run);
  void Take(const NodeStep& step, const RelayPublish& publish, const RelayRecipient& own);
  // Awaits no message up to `last` any more, and delivers the early ones that are then in order.
  void Pass(const NodeStep& step, uint64_t last, Inbox* inbox);
  void PassGaps(const NodeStep& step, Inbox* inbox);

  NodeContext* context_;
  std::map<std::pair<NodeId, uint64_t>, Inbox> inboxes_;  // by origin and run
  size_t early_bytes_ = 0;                                // of all inboxes
  int64_t next_us_ = INT64_MAX;
};

}  // namespace cartwheel
