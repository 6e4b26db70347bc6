// Handoff delivers the copies that this node keeps for others (Dynamo, section 4.6). These are
// hints, and left-overs: its own copies of slots that the ring has since given to other nodes.
//
// A node drops a copy only after W of the key's N replicas have synced it, or a version that covers
// it. A hint's target must be among those W, as long as it is a replica. Past hints-max-age or
// hints-max-bytes, any W replicas are enough. A replica that has not seen the copy gets it. So a
// write spreads even if most replicas were away when it was made.
//
// Handoff walks target by target and slot by slot. It bounds the copies in flight, and obeys
// repair-rate. While copies remain, it starts again after a pause. Like all of the core, it is a
// state machine.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/rate_limit.h"
#include "cluster/messages/messages.h"
#include "cluster/repair/left_overs.h"
#include "cluster/shared/node_context.h"
#include "storage/collection/parts.h"

namespace cartwheel {

class Handoff {
 public:
  explicit Handoff(NodeContext* context)
      : context_(context),
        limit_(context->options.repair_rate_bytes),
        left_overs_(context),
        last_id_(kFirstId + context->random.Below(uint64_t{1} << 62)) {}

  void SetRate(uint64_t bytes_per_second) { limit_.SetRate(bytes_per_second); }

  // Returns false if the response belongs to no request of Handoff.
  bool OnMergeResponse(NodeId from, const MergeResponse& response);
  void OnHoldsResponse(const NodeStep& step, NodeId from, const HoldsResponse& response);
  void OnLeavesResponse(NodeId from, const LeavesResponse& response) {
    left_overs_.OnResponse(from, response);
  }

  // A node has returned. Its hints go out at once. So do the copies for other nodes, which may need
  // this node for their W.
  void OnAlive(NodeId node, const Now& now);
  // After a change of placement there may be left-overs.
  void OnPlacementChanged(const Now& now);
  // This node has written a copy in a slot that it does not hold.
  void NoteLeftOver(const Now& now);

  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;  // mono_us
  // Whether this node may still have copies in slots that it does not hold.
  bool HasLeftOvers() const { return has_left_overs_; }
  size_t LeftOverSlots() const { return has_left_overs_ ? left_overs_.CountSlots() : 0; }

 private:
  static constexpr NodeId kLeftOvers = 0;  // the target that stands for left-overs

  // A copy that is on its way out.
  struct Copy {
    NodeId target = kLeftOvers;
    Key key;
    Position position;
    uint64_t hash = 0;  // of the offered version; a changed copy is offered again later
    bool needs_target = false;
    bool gives_up = false;   // the hint is too old or lacks room, so it needs no target
    uint64_t own_after = 0;  // if this node is now a replica: the sequence of its own copy
    int64_t sent_us = 0;
    int64_t deadline_us = 0;
    size_t bytes = 0;
    absl::InlinedVector<NodeId, 4> confirmed;
  };
  // One walk over the copies for one target.
  struct Walk {
    Position from;  // the first copy that the walk has not seen
    size_t in_flight = 0;
    bool released = false;  // this walk has dropped a copy
    int64_t due_us = 0;
    int64_t pause_us = kMinPauseUs;
  };
  using Found = LeftOvers::Found;

  bool IsIdle() const;
  bool IsUnderWay(const Copy& copy, int64_t mono_us) const;
  void ConfirmOwn();
  void Go(const NodeStep& step, NodeId target, Walk* walk);
  // These find the next copies of a walk, and return true at its end.
  bool NextHints(NodeId target, Walk* walk, std::vector<Found>* found) const;
  bool NextLeftOvers(const NodeStep& step, Walk* walk, std::vector<Found>* found);
  void Offer(const NodeStep& step, NodeId target, const Found& found);
  // Returns the size of the message.
  size_t SendCopy(const NodeStep& step, uint64_t id, const Copy& copy, NodeId to);
  void Confirm(uint64_t id, NodeId node);
  void Forget(uint64_t id);
  bool IsOverCap(const Object& object, const Now& now) const;
  KeyRef Ref(const Copy& copy) const {
    return {copy.position, copy.key.db, copy.key.bytes, copy.target};
  }

  static constexpr uint64_t kFirstId = uint64_t{1} << 63;  // the coordinator's ids are below
  static constexpr size_t kMaxCopies = 2048;
  static constexpr uint64_t kMaxBytes = 4 << 20;
  static constexpr size_t kSliceRecords = 256;
  static constexpr uint64_t kDropBytes = 256;  // a dropped record's cost in the rate
  static constexpr int64_t kSliceUs = 10'000;
  static constexpr int64_t kLongestRestUs = 100'000;
  static constexpr int64_t kMinPauseUs = 500'000;
  static constexpr int64_t kMaxPauseUs = 30'000'000;

  NodeContext* context_;
  RateLimit limit_;
  std::map<uint64_t, Copy> copies_;  // by request id: in the order of their deadlines
  std::map<NodeId, Walk> walks_;     // by target
  LeftOvers left_overs_;
  bool has_left_overs_ = false;
  uint64_t bytes_ = 0;  // of the copies in flight
  // Starts at random, so that answers to an earlier run of this node match no request.
  uint64_t last_id_;
  int64_t next_us_ = 0;  // the next Tick, while any copy remains
};

}  // namespace cartwheel
