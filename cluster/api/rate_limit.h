// RateLimit: bounds the bytes per second of anti-entropy, handoff and transfer. When it is Ready, a
// caller may take any amount. All callers then wait for the time that this amount costs. So a large
// object is late, but never stuck. The limit saves up to kBurstUs of unused time. This is virtual
// scheduling, the leaky bucket of ITU-T I.371.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cartwheel {

class RateLimit {
 public:
  static constexpr int64_t kBurstUs = 100'000;

  explicit RateLimit(uint64_t bytes_per_second) : rate_(bytes_per_second) {}

  // 0: no limit.
  void SetRate(uint64_t bytes_per_second) {
    rate_ = bytes_per_second;
    ready_us_ = 0;
  }
  uint64_t rate() const { return rate_; }

  bool Ready(int64_t mono_us) const { return rate_ == 0 || ready_us_ <= mono_us; }
  // The mono_us at which Ready becomes true, unless a caller takes more.
  int64_t ready_us() const { return rate_ == 0 ? 0 : ready_us_; }
  void Take(uint64_t bytes, int64_t mono_us) {
    if (rate_ != 0) ready_us_ = std::max(ready_us_, mono_us - kBurstUs) + CostUs(bytes);
  }
  // For bytes that cost extra while the node serves clients. The extra time is one second at most:
  // a large object must not stop all work for minutes.
  void TakeAs(uint64_t bytes, uint64_t counted, int64_t mono_us) {
    Take(std::min(counted, bytes + rate_), mono_us);
  }
  // How long so many bytes take.
  int64_t CostUs(uint64_t bytes) const {
    if (rate_ == 0) return 0;
    return static_cast<int64_t>(std::min(bytes, kMostBytes) * 1'000'000 / rate_);
  }

 private:
  static constexpr uint64_t kMostBytes = uint64_t{1} << 40;  // so that the product fits

  uint64_t rate_;
  int64_t ready_us_ = 0;
};

}  // namespace cartwheel
