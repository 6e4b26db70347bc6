// QuorumWatch: finds out from the nodes' counters which operations kept the promise of R + W > N.
// The promise is that a read meets every write acknowledged before it. It holds if both quorums
// consisted of the key's N replicas. A fallback in either quorum may break it, and no reply shows
// that.
//
// But the coordinator counts such operations in DYN.STATUS. While its sloppy-reads and
// sloppy-writes stay the same, none of its operations used a fallback. Also, every node may show no
// hints at some time after a write was acknowledged. From then on W replicas hold that write,
// however it began.
//
// One thread for each node adds the polls. Other threads ask for the conclusions.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "redis-tests/chaos/history.h"

namespace cartwheel::chaos {

// An answered DYN.STATUS.
struct StatusPoll {
  int64_t began_us = 0;
  int64_t ended_us = 0;
  uint64_t connection = 0;  // if it changes, the node may be another process
  uint64_t sloppy_reads = 0;
  uint64_t sloppy_writes = 0;
  uint64_t hints_pending = 0;
};

class QuorumWatch {
 public:
  explicit QuorumWatch(size_t nodes) : nodes_(nodes) {}

  void Add(size_t node, const StatusPoll& poll);

  // Returns the time from which no node keeps a hint that existed at `us`. Returns nothing if that
  // is not known yet.
  std::optional<int64_t> DrainedAfter(int64_t us) const;
  // Sets the facts about quorums that the checker needs in each read and write.
  void Judge(KeyHistory* history) const;

 private:
  // From the end of one poll to the beginning of another that showed the same count.
  struct Span {
    int64_t from_us;
    int64_t until_us;
  };
  struct Node {
    std::optional<StatusPoll> last;
    std::vector<Span> strict_reads;
    std::vector<Span> strict_writes;
    std::vector<Span> drained;  // polls that showed no hints, from begin to end
  };

  static bool Within(const std::vector<Span>& spans, int64_t began_us, int64_t ended_us);
  std::optional<int64_t> DrainedLocked(int64_t us) const;

  mutable std::mutex mutex_;
  std::vector<Node> nodes_;
};

}  // namespace cartwheel::chaos
