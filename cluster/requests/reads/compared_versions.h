// ComparedVersions remembers the versions that reads have recently compared with unasked replicas.
// A comparison after every read of an unchanged key would cost as much as the reads. The table is
// approximate on purpose: it may forget, and it confuses two versions once in 250,000 times.
// After kFreshUs, a read makes up for a skipped comparison.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <vector>

#include "base/prefetch.h"

namespace cartwheel {

class ComparedVersions {
 public:
  static constexpr int64_t kFreshUs = 10'000'000;

  // Returns true if this VersionHash was noted in the last kFreshUs. Otherwise notes it.
  bool Noted(uint64_t version_hash, int64_t mono_us) {
    if (buckets_.empty()) buckets_.resize(kBuckets);
    const auto second = static_cast<uint32_t>(mono_us / 1'000'000) & kSecondMask;
    const uint32_t tag = static_cast<uint32_t>(version_hash >> 32) & ~kSecondMask;
    const auto age = [second](uint32_t entry) {
      return entry == 0 ? kSecondMask : (second - entry) & kSecondMask;
    };
    Bucket& bucket = buckets_[version_hash % kBuckets];
    for (const uint32_t entry : bucket) {
      if ((entry & ~kSecondMask) == tag && age(entry) < kFreshUs / 1'000'000) return true;
    }
    *std::ranges::max_element(bucket, {}, age) = tag | second;
    return false;
  }
  // Noted will be asked about this VersionHash soon.
  void Prefetch(uint64_t version_hash) const {
    if (!buckets_.empty()) PrefetchLine(&buckets_[version_hash % kBuckets]);
  }

  // Call this when a replica may have lost a version or missed a comparison.
  void Forget() { buckets_.clear(); }

 private:
  // An entry: the hash's top 20 bits, and the second, modulo 4096.
  static constexpr uint32_t kSecondMask = 0xfff;
  using Bucket = std::array<uint32_t, 4>;
  static constexpr uint64_t kBuckets = uint64_t{1} << 16;  // 1 MiB, once it is used

  std::vector<Bucket> buckets_;
};

}  // namespace cartwheel
