// ComparedVersions remembers the versions that reads have recently compared with unasked replicas.
// A comparison after every read of an unchanged key would cost as much as the reads. The table is
// approximate on purpose: it may forget, and it confuses two versions once in a million times.
// After kFreshUs, a read makes up for a skipped comparison.
#pragma once

#include <cstdint>
#include <vector>

namespace cartwheel {

class ComparedVersions {
 public:
  static constexpr int64_t kFreshUs = 10'000'000;

  // Returns true if this VersionHash was noted in the last kFreshUs. Otherwise notes it.
  bool Noted(uint64_t version_hash, int64_t mono_us) {
    if (entries_.empty()) entries_.resize(kEntries);
    const auto second = static_cast<uint32_t>(mono_us / 1'000'000) & kSecondMask;
    const uint32_t tag = static_cast<uint32_t>(version_hash >> 32) & ~kSecondMask;
    uint32_t& entry = entries_[version_hash & (kEntries - 1)];
    const uint32_t age = (second - entry) & kSecondMask;
    if ((entry & ~kSecondMask) == tag && age < kFreshUs / 1'000'000) return true;
    entry = tag | second;
    return false;
  }

  // Call this when a replica may have lost a version or missed a comparison.
  void Forget() { entries_.clear(); }

 private:
  // An entry: the hash's top 20 bits, and the second, modulo 4096.
  static constexpr uint32_t kSecondMask = 0xfff;
  static constexpr uint64_t kEntries = uint64_t{1} << 18;  // 1 MiB, once it is used

  std::vector<uint32_t> entries_;
};

}  // namespace cartwheel
