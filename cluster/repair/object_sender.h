// ObjectSender sends this node's copies to peers by MergeRequest. Anti-entropy uses it on both
// sides of a comparison. It obeys a rate, and bounds the objects in flight to each peer. It works
// in slices of kSliceUs, because waking for every object would cost more than the objects do. It
// reads each record just before sending it, and skips records that are gone or unreadable.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "cluster/api/rate_limit.h"
#include "cluster/messages/messages.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class ObjectSender {
 public:
  explicit ObjectSender(NodeContext* context)
      : context_(context),
        limit_(context->options.repair_rate_bytes),
        last_request_(kFirstRequest + context->random.Below(uint64_t{1} << 48)) {}

  // Begins to send the objects at these positions. Returns the job's number.
  uint64_t Begin(const NodeStep& step, NodeId to, std::vector<Position> positions);
  void Cancel(uint64_t job);

  // A finished job. The peer has answered for every object, or has stopped answering.
  struct Ended {
    uint64_t job = 0;
    NodeId to = 0;
    uint64_t stored = 0;  // how many the peer merged
    bool failed = false;
  };
  std::vector<Ended> TakeEnded();

  // Returns false if the response belongs to no request of this sender.
  bool OnMergeResponse(const NodeStep& step, const MergeResponse& response);
  void OnPeerLost(NodeId peer);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;  // in mono_us

  // In bytes a second; 0: no limit.
  void SetRate(uint64_t rate) {
    limit_.SetRate(rate);
    slice_us_ = 0;
  }
  const RateLimit& limit() const { return limit_; }
  // Counts bytes that were sent in another way against the rate.
  void Charge(uint64_t bytes, int64_t mono_us) { limit_.Take(bytes, mono_us); }

 private:
  struct Job {
    NodeId to = 0;
    std::vector<Position> positions;
    size_t next = 0;  // an index into `positions`
    size_t in_flight = 0;
    uint64_t bytes_in_flight = 0;
    uint64_t stored = 0;
    int64_t answered_us = 0;
  };
  struct Flight {
    uint64_t job = 0;
    uint64_t bytes = 0;
    int64_t sent_us = 0;
    int64_t deadline_us = 0;
  };

  // The coordinator's request ids are below this range, and those of Handoff are above it.
  static constexpr uint64_t kFirstRequest = uint64_t{1} << 62;
  static constexpr int64_t kSliceUs = 2'000;
  static constexpr size_t kMaxInFlight = 64;
  static constexpr uint64_t kMaxBytesInFlight = 1 << 20;

  static bool CanSend(const Job& job) {
    return job.next < job.positions.size() && job.in_flight < kMaxInFlight &&
           job.bytes_in_flight < kMaxBytesInFlight;
  }
  void Pump(const NodeStep& step);
  void SendNext(const NodeStep& step, uint64_t number, Job* job);
  void Land(const Flight& flight);
  void End(uint64_t number, bool failed);

  NodeContext* context_;
  RateLimit limit_;
  int64_t slice_us_ = 0;  // when the next slice begins
  // Starts at random, so that answers to an earlier run of this node match no request.
  uint64_t last_request_;
  uint64_t last_job_ = 0;
  uint64_t last_served_ = 0;
  std::map<uint64_t, Job> jobs_;
  std::map<uint64_t, Flight> flights_;  // by request, in the order of sending
  std::vector<Ended> ended_;
};

}  // namespace cartwheel
