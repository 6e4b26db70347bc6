// KeyFetcher reads keys that this node of a cache lacks, and stores them. It obeys the rules of a
// client's read (cluster/cache/cache_op.h), so it brings back no version that a write has replaced.
// It differs from such a read in three ways:
// - It counts as no use. The new copy gets the uses that the other replicas have noted.
// - It stores nothing that would evict a key.
// - It also stores in a slot that this node is still gaining. So only the replicas that know this
//   node's placement vouch: they tell the coordinator of any later write about this node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "cluster/cache/cache_op.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class KeyFetcher {
 public:
  struct Tally {
    uint64_t stored = 0;
    uint64_t bytes = 0;             // received
    uint64_t misfits = 0;           // values for which this node had no room
    std::set<uint32_t> unfinished;  // partitions with a key that a later read may bring
  };

  explicit KeyFetcher(NodeContext* context) : context_(context) {}

  bool HasRoomFor(size_t bytes) const { return context_->replica.HasRoomFor(bytes + kWindowBytes); }
  bool TakesMore() const;
  // `holder` has listed the key.
  void Start(const NodeStep& step, Key&& key, NodeId holder);
  // These return false if the message answers another request.
  bool OnResponse(const NodeStep& step, NodeId from, const ReadResponse& response);
  bool OnResponse(NodeId from, const LargeAnswer& answer);
  // Gives up the reads whose peer is down or late.
  void EndOverdue(const Now& now);
  void Cancel() { fetches_.clear(); }

  bool empty() const { return fetches_.empty(); }
  // What has happened since the last call.
  Tally TakeTally() { return std::exchange(tally_, {}); }

 private:
  struct Fetch {
    Key key;
    Position position;
    CacheOp rules;
    NodeList asked = {};  // the last one has yet to answer
    Object latest = {};
    uint64_t hash = 0;  // of `latest`
    KeyUse use = {.idle_s = UINT32_MAX};
    bool is_unsure = false;  // a replica that is down or has no leases might vouch later
    int64_t due_us = 0;

    KeyRef Ref() const { return {position, key.db, key.bytes}; }
  };
  enum class Taken : uint8_t { kDone, kWaits, kFailed, kTooLarge };

  // Values on their way take memory at both ends, and a full peer evicts keys for that.
  static constexpr size_t kWindowBytes = 256 << 10;
  static constexpr size_t kMostFetches = 128;

  Fetch* Awaiting(NodeId from, uint64_t request);
  int64_t PatienceUs() const { return 4 * context_->timeouts.ReplicaUs(); }
  void Ask(const NodeStep& step, uint64_t id, Fetch* fetch, NodeId replica);
  Taken Take(const NodeStep& step, Fetch* fetch, const ReadResponse& response);
  // Returns false if the read has ended.
  bool GoOn(const NodeStep& step, uint64_t id, Fetch* fetch);
  void Store(const Fetch& fetch, const Now& now);
  void Defer(const Fetch& fetch);

  NodeContext* context_;
  std::map<uint64_t, Fetch> fetches_;  // by request
  size_t large_bytes_ = kWindowBytes;  // about the largest of the recent values
  Tally tally_;
};

}  // namespace cartwheel
