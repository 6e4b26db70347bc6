// KeyListing asks one peer of a cache for the names of its keys in some runs of slots, page by page
// and database by database. It uses the messages of SCAN, which count as no use of a key. The names
// prove nothing: cluster/cache/key_fetcher.h reads the keys.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/shared/node_context.h"

namespace cartwheel {

class KeyListing {
 public:
  struct Run {
    uint16_t first = 0;
    uint16_t last = 0;
  };

  // `runs` is ascending, and not empty.
  KeyListing(NodeContext* context, NodeId peer, std::vector<Run> runs)
      : context_(context), peer_(peer), runs_(std::move(runs)) {}

  // Asks for the next page if few names are left, and repeats a question that has no answer.
  void Ask(const NodeStep& step);
  // These return false if the response answers another request.
  bool OnResponse(NodeId from, const CountResponse& response);
  bool OnResponse(NodeId from, const ScanResponse& response);

  // The next key that the peer may evict, and that this node lacked when it was listed.
  std::optional<Key> Take();
  NodeId peer() const { return peer_; }
  // The peer has died, or has not answered several questions.
  bool HasFailed() const { return tries_ > kMostTries || !context_->liveness.IsAlive(peer_); }
  bool IsDone() const { return IsListed() && keys_.empty(); }

 private:
  static constexpr uint32_t kPageKeys = 256;
  static constexpr int kMostTries = 3;

  bool IsListed() const { return knows_databases_ && databases_.empty(); }
  bool Awaits(NodeId from, uint64_t request) const {
    return from == peer_ && request_ != 0 && request == request_;
  }
  bool IsWanted(const ScanResponse::Entry& entry) const;
  void GoOnAt(uint64_t cursor);

  NodeContext* context_;
  NodeId peer_;
  std::vector<Run> runs_;
  bool knows_databases_ = false;
  std::deque<uint32_t> databases_;  // the first one is being listed
  size_t run_ = 0;
  uint64_t cursor_ = 0;
  uint64_t request_ = 0;  // 0: no question is open
  int64_t again_us_ = 0;
  int tries_ = 0;
  std::deque<Key> keys_;
};

}  // namespace cartwheel
