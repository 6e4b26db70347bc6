// DiskWatch notices that this node's disk stalls, and finds out whether its peers' disks work
// (docs/internals/progress.md). It writes the verdict into Fitness, and does not act on it.
//
// A strict batch leaves its home only when it is stored there, so the peers may be idle. The watch
// therefore tests them: a SyncRequest without keys and slots makes a peer write and sync.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "cluster/shared/node_context.h"

namespace cartwheel {

class DiskWatch {
 public:
  explicit DiskWatch(NodeContext* context) : context_(context), disk_(&context->replica.disk()) {}

  void Tick(const NodeStep& step);
  // Follows WriteHold::kPeers. Returns true at the end of a long one: this node has missed writes.
  bool FollowHold(const Now& now);
  int64_t NextDeadline() const;
  // Returns whether the request may get an answer. A node whose disk has stalled passes no test.
  bool OnRequest(const SyncRequest& request);
  void OnResponse(NodeId from, const SyncResponse& response);

 private:
  // When a peer has passed a test.
  struct Passed {
    int64_t first_us = 0;  // within the present wait; 0: not yet
    int64_t last_us = 0;
  };

  int64_t WaitedUs() const { return waits_since_us_ == 0 ? 0 : now_us_ - waits_since_us_; }
  int64_t LongHoldUs() const { return context_->timeouts.ReplicaUs() / 2; }
  void Sample();
  void Test(const NodeStep& step);
  void Judge(const NodeStep& step);

  NodeContext* const context_;
  const DiskState* const disk_;
  int64_t last_tick_us_ = 0;              // in mono_us
  int64_t next_us_ = INT64_MAX;           // likewise
  std::optional<int64_t> held_since_us_;  // likewise
  // All other times go by this clock. It stands still while the node does.
  int64_t now_us_ = 1;

  // Since then a write waits, and the engine has stayed at these two counts. 0: no write waits.
  int64_t waits_since_us_ = 0;
  uint64_t stored_ = 0;
  uint64_t syncs_ = 0;
  uint64_t logged_ = 0;      // the log's bytes at the last progress
  int64_t transfer_us_ = 0;  // a sync of the bytes just before the wait may take this much longer
  // From a wait of Timeouts::StallUs, until no wait has been slow for node-timeout. Only then may
  // Fitness name faster disks.
  bool has_stalled_ = false;
  int64_t slow_us_ = 0;

  uint64_t test_ = 0;  // the id of the last one; an answer to an earlier one is too late
  int64_t tested_us_ = 0;
  std::map<NodeId, Passed> passed_;
};

}  // namespace cartwheel
