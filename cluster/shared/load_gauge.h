// LoadGauge: slows background work when clients suffer (Dynamo, section 6.5). It measures the 99th
// percentile of latency in the last second. It compares that with seconds without such work. Under
// load, the work starts at a small part of its rate. The rate rises while the latency holds, and
// falls at once otherwise. When only a trickle is left, the gauge learns the usual latency again.
// So clients that are slow for other reasons do not block the work for long. The gauge reads no
// clock.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace cartwheel {

class LoadGauge {
 public:
  // An operation of a client was answered.
  void Note(int64_t latency_us, int64_t mono_us) {
    Advance(mono_us);
    ++tenths_[tenth_][BucketOf(latency_us)];
  }
  // Records that background work runs now.
  void Work(int64_t mono_us) {
    last_work_us_ = mono_us;
    if (IsCalm(mono_us)) worked_us_ = mono_us;
  }
  bool IsCalm(int64_t mono_us) {
    Advance(mono_us);
    return last_p99_us_ <= BoundUs();
  }
  // Admits work while the latency is normal. It always admits a trickle, so that the work ends.
  bool Admits(int64_t mono_us) { return IsCalm(mono_us) || mono_us >= last_work_us_ + kTrickleUs; }
  // Whether clients were served in the last second.
  bool IsBusy(int64_t mono_us) {
    Advance(mono_us);
    return last_count_ >= kFewOperations;
  }
  // Returns how many bytes to charge to the rate limit for this work.
  uint64_t CostOf(uint64_t bytes, int64_t mono_us) {
    Advance(mono_us);
    const uint64_t doubled = bytes << (slowness_ / 2);
    return slowness_ % 2 == 0 ? doubled : doubled + doubled / 2;
  }
  int64_t last_p99_us() const { return last_p99_us_; }
  // The usual latency plus a quarter, plus slack for the scheduler.
  int64_t BoundUs() const {
    return usual_p99_us_ == 0 ? kUnknownBoundUs : usual_p99_us_ * 5 / 4 + kSlackUs;
  }

 private:
  static constexpr int64_t kTenthUs = 100'000;
  static constexpr int64_t kSecondUs = 1'000'000;
  static constexpr int64_t kUnknownBoundUs = 5'000;
  static constexpr int64_t kSlackUs = 100;
  static constexpr int64_t kTrickleUs = 200'000;
  static constexpr uint64_t kFewOperations = 20;  // a second with fewer has no percentile
  static constexpr size_t kTenths = 10;
  static constexpr size_t kBuckets = 128;
  static constexpr int kMostSlowness = 12;

  using Counts = std::array<uint32_t, kBuckets>;

  // Four buckets for each power of two.
  static size_t BucketOf(int64_t us) {
    const auto value = static_cast<uint64_t>(std::max<int64_t>(us, 1)) * 4;
    const auto octave = std::max<size_t>(static_cast<size_t>(std::bit_width(value)), 3) - 3;
    return std::min(kBuckets - 1, octave * 4 + ((value >> octave) & 3));
  }
  // The highest latency in the bucket.
  static int64_t TopOf(size_t bucket) {
    return static_cast<int64_t>((((5 + bucket % 4) << (bucket / 4)) - 1) / 4);
  }

  void Advance(int64_t mono_us) {
    if (mono_us < ends_us_) return;
    if (mono_us >= ends_us_ + kSecondUs) {  // a whole second has passed without a call
      for (Counts& tenth : tenths_) tenth.fill(0);
      ends_us_ = mono_us;
    }
    for (; ends_us_ <= mono_us; ends_us_ += kTenthUs) {
      Judge(ends_us_);
      tenth_ = (tenth_ + 1) % kTenths;
      tenths_[tenth_].fill(0);
    }
  }

  // A tenth of a second is over.
  void Judge(int64_t mono_us) {
    const bool was_calm = last_p99_us_ <= BoundUs();
    Counts second{};
    last_count_ = 0;
    for (const Counts& tenth : tenths_) {
      for (size_t i = 0; i < kBuckets; ++i) second[i] += tenth[i];
    }
    for (const uint32_t count : second) last_count_ += count;
    last_p99_us_ = last_count_ < kFewOperations ? 0 : P99(second);
    const bool worked = mono_us < worked_us_ + kSecondUs;
    const bool whole_second = mono_us >= step_us_ + kSecondUs;
    if (last_count_ < kFewOperations) {
      slowness_ = 0;
    } else if (!worked) {
      slowness_ = kMostSlowness;
    } else if (last_p99_us_ > BoundUs()) {
      if (was_calm) slowness_ = std::min(slowness_ + 4, kMostSlowness);
      step_us_ = mono_us;
    } else if (whole_second) {
      slowness_ = std::max(slowness_ - 1, 0);
    }
    if (!whole_second) return;
    step_us_ = mono_us;
    if (last_p99_us_ == 0 || worked) return;
    const int64_t before = usual_p99_us_ == 0 ? last_p99_us_ : usual_p99_us_;
    // Adapt faster if the clients are slow even without background work.
    const int64_t weight = last_p99_us_ > BoundUs() ? 2 : 8;
    usual_p99_us_ = (before * (weight - 1) + last_p99_us_) / weight;
  }
  int64_t P99(const Counts& counts) const {
    uint64_t above = last_count_ / 100;
    size_t bucket = kBuckets - 1;
    while (bucket > 0 && counts[bucket] <= above) above -= counts[bucket--];
    return TopOf(bucket);
  }

  std::array<Counts, kTenths> tenths_{};  // the last second's operations, by latency
  size_t tenth_ = 0;                      // the index of the current tenth
  int64_t ends_us_ = 0;                   // when the current tenth ends
  int64_t step_us_ = 0;                   // when the rate last changed
  int64_t last_work_us_ = INT64_MIN / 2;
  int64_t worked_us_ = INT64_MIN / 2;  // when more than a trickle last ran
  int slowness_ = 0;                   // every two steps halve the rate
  uint64_t last_count_ = 0;
  int64_t last_p99_us_ = 0;
  int64_t usual_p99_us_ = 0;  // 0: never seen
};

}  // namespace cartwheel
