// ChangeReporter tells followers (cluster/tracking/change_follower.h) of every version that this
// replica stores. A write, a repair or an expiry may cause that version. It numbers its reports and
// never sends one again. Not in the Dynamo paper.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/shared/node_context.h"

namespace cartwheel {

class ChangeReporter {
 public:
  // How long a FollowRequest stays valid.
  static constexpr int64_t kLeaseUs = 5'000'000;

  explicit ChangeReporter(NodeContext* context) : context_(context) {}

  bool has_followers() const { return !followers_.empty(); }
  void OnRequest(const NodeStep& step, NodeId from);
  // Keeps the change for the next report.
  void Note(const NodeStep& step, const KeyChange& change);
  // Any key may have changed. The followers see a gap in the reports.
  void NoteAll(const NodeStep& step);
  // Sends a report if there are changes, or if the epoch has changed.
  void Flush(const NodeStep& step);

 private:
  struct Follower {
    uint64_t number = 0;  // of its last report
    int64_t until_us = 0;
  };

  NodeContext* context_;
  std::map<NodeId, Follower> followers_;
  std::string changes_;  // encoded, not yet reported
  uint64_t reported_epoch_ = 0;
};

}  // namespace cartwheel
