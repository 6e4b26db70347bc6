// SegmentSender cuts the long messages of transfers into segments (docs/internals/transfers.md).
// It keeps a line for each peer, and sends no more than the link's window. So pings and clients'
// requests pass between the segments. Like a link, it may lose a message. If the owner then sends
// the same content again, only the missing segments cross.
//
// Invariants of a line:
//   - `flight_bytes` is the sum over its flights.
//   - The messages before `next` have sent their last segment.
//   - A message's `hash` is that of its content before `offset`, which is at most its size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "base/rope.h"
#include "cluster/shared/node_step.h"

namespace cartwheel {

struct NodeContext;

class SegmentSender {
 public:
  explicit SegmentSender(NodeContext* context);

  enum class Traffic : uint8_t {
    kBulk,     // later messages may overtake it
    kOrdered,  // bulk that must not overtake the line
    kCall,     // a client waits, so it joins the line only if it is long
  };
  // Whether a frame of that size travels in segments, even on an idle link.
  bool IsLong(NodeId peer, size_t bytes, Traffic traffic) const;
  // Takes the step's latest message out of the outbox if it needs segments, and returns a ticket
  // for it. Otherwise returns 0.
  uint64_t Carry(const NodeStep& step, Traffic traffic = Traffic::kBulk);
  // Whether that message is neither delivered nor lost.
  bool Carries(NodeId peer, uint64_t ticket) const;
  void Cancel(NodeId peer, uint64_t ticket);

  void OnHeard(const NodeStep& step, NodeId from, const SegmentHeard& heard);
  void OnPeerLost(NodeId peer) { lines_.erase(peer); }
  // Gives up the messages whose segments are lost. Call it regularly.
  void Expire(const NodeStep& step);

 private:
  struct Message {
    Rope frame;
    std::string head;
    size_t size = 0;  // of the content, which ends the frame
    size_t segment_bytes = 0;
    uint64_t name = 0;
    uint64_t after = 0;
    int64_t queued_us = 0;
    size_t offset = 0;  // of the next segment
    uint64_t hash = 0;
    bool is_sent = false;
    // After a leap of `offset`, the answers to requests before this one are outdated. That request
    // travels alone, until its answer confirms the new offset.
    uint64_t leap_request = 0;
    bool awaits_leap = false;
  };
  // An unanswered segment.
  struct Flight {
    uint64_t ticket = 0;
    size_t bytes = 0;
    size_t end = 0;     // the offset behind it
    uint64_t hash = 0;  // up to there
    int64_t sent_us = 0;
  };
  struct Line {
    std::map<uint64_t, Message> messages;  // by ticket
    std::map<uint64_t, Flight> flights;    // by request
    size_t flight_bytes = 0;
    uint64_t next = 0;  // a ticket
  };

  bool MaySegment(NodeId peer) const;
  bool NeedsSegments(const Send& send, Traffic traffic, int64_t now_us) const;
  Message TakeLatest(const NodeStep& step) const;
  static std::string SegmentAt(const Message& message, size_t offset);
  void Pump(const NodeStep& step, NodeId to, Line* line);
  void SendNext(const NodeStep& step, NodeId to, uint64_t ticket, Line* line);
  void Leap(const SegmentHeard& heard, Message* message);

  NodeContext* context_;
  std::map<NodeId, Line> lines_;
  uint64_t last_ticket_ = 0;
  uint64_t last_request_;  // starts at random, so that answers to an earlier run match nothing
};

}  // namespace cartwheel
