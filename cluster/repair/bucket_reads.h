// BucketReads: the buckets that a step of anti-entropy is about to scan. The step waits until a
// thread has read them from the disk. The thread gets a few buckets at a time, so that other
// background work has its turn.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "cluster/replica/read_ticket.h"
#include "storage/bucket.h"

namespace cartwheel {

class BucketReads {
 public:
  // A comparison has many steps, so it looks sooner than other background work.
  static constexpr int64_t kPollUs = 500;
  // More records than a leaf usually has.
  static constexpr size_t kWholeLeaf = 4096;

  // The step needs at most so many of the bucket's records, and none before `from`.
  void Add(const Bucket& bucket, size_t records, const Position& from = {}) {
    left_.push_back(
        {std::max(bucket.first(), from), bucket.last(), static_cast<uint32_t>(records)});
  }

  // Call it again until it returns true.
  bool AreDone(DiskReads* disk) {
    while (!left_.empty()) {
      const auto end = left_.begin() + static_cast<ptrdiff_t>(std::min(left_.size(), kAtOnce));
      const auto next = [&] { return std::vector<Stretch>(left_.begin(), end); };
      if (!ticket_.IsReady(disk, next)) return false;
      left_.erase(left_.begin(), end);
    }
    return true;
  }

 private:
  static constexpr size_t kAtOnce = 128;

  std::deque<Stretch> left_;
  ReadTicket ticket_;
};

}  // namespace cartwheel
