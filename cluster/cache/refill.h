// Refill gets a cache's keys back when this node starts, gains partitions, or has taken many miss
// notes. Repair and transfer do not bring keys that may be evicted (docs/internals/cache.md).
//
// A *pass* lists the keys of each live replica in turn, and reads those that this node lacks. A
// partition is done after a pass in which all its reads came to a result. Otherwise another pass
// follows. The refill ends early if the node has no room, or if its passes bring nothing.
//
// CatchUp::refills tells the other parts. A partition with fewer than R other live replicas rests
// until they return. It then counts only if this node is gaining it: the motion waits for them.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "cluster/api/rate_limit.h"
#include "cluster/cache/key_fetcher.h"
#include "cluster/cache/key_listing.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Refill {
 public:
  explicit Refill(NodeContext* context)
      : context_(context), fetcher_(context), limit_(context->options.transfer_rate_bytes) {}

  void SetRate(uint64_t bytes_per_second) { limit_.SetRate(bytes_per_second); }
  // This node may lack the keys of the `missed` partitions.
  void OnPlacementChanged(const Now& now, std::span<const uint32_t> missed);

  // These return false if the message answers a request of another part.
  bool OnResponse(const NodeStep& step, NodeId from, const ReadResponse& response) {
    return !fetcher_.empty() && GoOnIf(step, fetcher_.OnResponse(step, from, response));
  }
  bool OnResponse(const NodeStep&, NodeId from, const LargeAnswer& answer) {
    return fetcher_.OnResponse(from, answer);
  }
  template <typename Response>
  bool OnResponse(const NodeStep& step, NodeId from, const Response& response) {
    return listing_ && GoOnIf(step, listing_->OnResponse(from, response));
  }

  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return next_us_; }  // in mono_us
  // The replicas that are down, and without which this node cannot fill a partition that it gains.
  std::vector<NodeId> WaitsFor() const;

 private:
  struct Pass {
    std::vector<uint32_t> partitions;  // ascending
    std::vector<NodeId> peers;         // left to list
    uint64_t misses = 0;               // Floors::misses at its beginning
    uint64_t stored = 0;
    bool has_listed_all = true;
    std::set<uint32_t> unfinished;
  };
  // What has happened since the refill began, or last rested.
  struct Progress {
    bool is_announced = false;
    uint64_t stored = 0;
    uint64_t misfits = 0;
    size_t given_up = 0;  // partitions
    int passes = 0;
    int futile_passes = 0;  // in a row
  };

  static constexpr int64_t kNever = INT64_MAX;
  static constexpr int64_t kPollUs = 20'000;
  // How long a pass waits for the sweep of stale versions.
  static constexpr int64_t kMostDelayUs = 60'000'000;
  static constexpr int kMostPasses = 30;
  static constexpr int kMostFutilePasses = 5;
  static constexpr uint64_t kMostMisfits = 16;
  // Each miss note empties a cell. Fewer notes are not worth a list of all keys.
  static constexpr uint64_t kManyNotes = Floors::kCells / 64;

  int64_t SettleUs() const { return (context_->timeouts.SettleMs() + 1) * 1000; }
  bool Wants(uint32_t partition) const;
  void AddAllAfterNotes(const Now& now);
  // Whether R other replicas of the partition exist, or live.
  bool HasSources(uint32_t partition, bool live) const;
  NodeId SumOfLiveMembers() const;
  bool MayBegin(const Now& now) const;
  void BeginPass(const NodeStep& step);
  bool GoOnIf(const NodeStep& step, bool is_answered);
  void GoOn(const NodeStep& step);
  void Count(const Now& now, Pass* pass);
  // Returns false if no peer is left.
  bool ListNextPeer(Pass* pass);
  // Returns false if it has put the pass off.
  bool StartReads(const NodeStep& step, KeyListing* listing);
  void EndPass(const NodeStep& step, const Pass& pass);
  void End(const NodeStep& step);
  void DropPass(int64_t next_pass_us);
  void Rest(const NodeStep& step, LogLevel level, std::string_view rest);

  NodeContext* context_;
  KeyFetcher fetcher_;
  RateLimit limit_;
  std::set<uint32_t> pending_;  // partitions
  std::optional<Pass> pass_;
  std::optional<KeyListing> listing_;
  Progress progress_;
  int64_t settled_us_ = 0;  // an earlier read could miss a write that is under way
  int64_t pass_us_ = 0;     // the next pass begins then
  int64_t next_us_ = kNever;
  uint64_t notes_taken_ = 0;  // the counter of miss notes at the last AddAllAfterNotes
  NodeId resting_with_ = 0;   // SumOfLiveMembers when the refill began to rest
};

}  // namespace cartwheel
