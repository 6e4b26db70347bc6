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
  static constexpr int64_t kSecondUs = 1'000'000;
  static constexpr int64_t kFreshUs = 10 * kSecondUs;

  // Whether this VersionHash was noted, and the note still holds.
  bool Has(uint64_t version_hash, int64_t mono_us) const {
    if (buckets_.empty()) return false;
    return std::ranges::any_of(buckets_[version_hash % kBuckets], [=](uint32_t entry) {
      return (entry & ~kSecondMask) == TagOf(version_hash) &&
             AgeOf(entry, mono_us) < kFreshUs / kSecondUs;
    });
  }
  // The note holds for about `for_us`, in whole seconds.
  void Note(uint64_t version_hash, int64_t mono_us, int64_t for_us = kFreshUs) {
    if (buckets_.empty()) buckets_.resize(kBuckets);
    const auto age = [mono_us](uint32_t entry) { return AgeOf(entry, mono_us); };
    *std::ranges::max_element(buckets_[version_hash % kBuckets], {}, age) =
        TagOf(version_hash) | ((SecondOf(mono_us) - SecondOf(kFreshUs - for_us)) & kSecondMask);
  }
  // Has will be asked about this VersionHash soon.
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

  static uint32_t TagOf(uint64_t hash) { return static_cast<uint32_t>(hash >> 32) & ~kSecondMask; }
  static uint32_t SecondOf(int64_t us) { return static_cast<uint32_t>(us / kSecondUs); }
  static uint32_t AgeOf(uint32_t entry, int64_t mono_us) {
    return entry == 0 ? kSecondMask : (SecondOf(mono_us) - entry) & kSecondMask;
  }

  std::vector<Bucket> buckets_;
};

}  // namespace cartwheel
