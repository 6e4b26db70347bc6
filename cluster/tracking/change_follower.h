// ChangeFollower: learns which keys change anywhere in the ring, and announces them in
// Effects::changed. Every replica reports each version that it stores. The follower announces a
// version once N - R + 1 replicas have it, because from then on every read finds it. If a report
// may be lost, the follower announces that all keys have changed. Not in the Dynamo paper: see
// docs/internals/server.md.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <deque>
#include <map>

#include "cluster/shared/node_context.h"

namespace cartwheel {

class ChangeFollower {
 public:
  // After this time the follower announces and forgets a version, however few replicas reported it.
  static constexpr int64_t kGatherUs = 500'000;
  // If a peer sends no report for this long, its changes count as missed.
  static constexpr int64_t kSilenceUs = 3'000'000;

  explicit ChangeFollower(NodeContext* context) : context_(context) {}

  bool active() const { return active_; }
  void SetActive(bool active);
  // Whether all live peers report, and know the flushes that this node knows.
  bool FollowsAll() const;

  void OnReport(const NodeStep& step, NodeId from, const ChangeReport& report);
  // The node `from`, which may be this one, has stored the version.
  void Note(const NodeStep& step, NodeId from, KeyChange change);
  void AnnounceAll(const NodeStep& step);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;

 private:
  struct Reporter {
    uint64_t number = 0;  // of its last report
    uint64_t epoch = 0;
    int64_t heard_us = 0;
  };
  struct Version {
    Key key;
    NodeList replicas;       // the replicas that have reported it
    bool announced = false;  // since the last report that counted
  };
  struct Due {
    int64_t at_us;
    uint64_t version;
  };

  void ForgetOldest(const NodeStep& step);
  void ForgetVersions();

  NodeContext* context_;
  bool active_ = false;
  int64_t ask_us_ = 0;
  int64_t complete_us_ = 0;  // when all live peers last reported, or all keys were announced
  std::map<NodeId, Reporter> reporters_;
  absl::flat_hash_map<uint64_t, Version> gathered_;  // by VersionHash, which covers the key
  std::deque<Due> due_;  // one for each gathered version, the oldest first
  size_t gathered_bytes_ = 0;
};

}  // namespace cartwheel
