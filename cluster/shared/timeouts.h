// Timeouts: the times that follow from a node's options, its ring, and the size of a value. It
// keeps no copy of an option, so it follows CONFIG SET.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "cluster/ring/node_options.h"

namespace cartwheel {

inline constexpr int64_t kSyncUs = 1'000'000;  // the time allowed for a sync
inline constexpr size_t kSlowBytes = 1 << 20;  // a value of this size needs extra time
// From about this size, the bus carries a frame on a link of its own (Bus::kLargeFrame). So it may
// overtake other frames, and they may overtake it.
inline constexpr size_t kLargeMessageBytes = (4 << 20) - 128;
// How often a round or a read looks whether a second version has come.
inline constexpr int64_t kLookAgainUs = 2'000;
inline constexpr int64_t kQuestionsPerLease = 5;
// A receiver keeps what it has of a broken transfer for this long.
inline constexpr int64_t kBrokenTransferUs = 300'000'000;

// Extra time to send and log a large value: 64 ms for each MiB.
inline int64_t TransferUs(size_t bytes) {
  return bytes < kSlowBytes ? 0 : static_cast<int64_t>(bytes / 16);
}

class Timeouts {
 public:
  explicit Timeouts(const NodeOptions* options) : options_(options) {}

  int64_t ReplicaUs() const { return options_->replica_timeout_ms * 1000; }
  int64_t HedgeUs() const { return options_->hedge_delay_ms * 1000; }
  // A disk that stores nothing for this long stalls. Two thirds of node-timeout remain to replace
  // its node.
  int64_t StallUs() const { return std::max(options_->node_timeout_ms * 1000 / 3, ReplicaUs()); }
  // The longest way of a call to its home site, or of its answer.
  int64_t FarTransitUs(size_t bytes) const { return 2 * ReplicaUs() + TransferUs(bytes); }

  // `reaps_early`: the ring has one site, and all members know the shorter default age.
  void FollowRing(bool reaps_early, int64_t mono_us) {
    if (std::exchange(reaps_early_, reaps_early) && !reaps_early) early_until_us_ = mono_us;
  }
  int64_t TombstoneAgeMs() const {
    if (options_->tombstone_min_age_ms != 0) return options_->tombstone_min_age_ms;
    return reaps_early_ ? kEarlyAgeMs : kLateAgeMs;
  }
  // No data travels for longer. Tombstones outlive this time.
  int64_t OldestDataUs() const { return std::min<int64_t>(60'000, TombstoneAgeMs() / 2) * 1000; }
  // The ring still has the tombstone of each key that has died within this time.
  int64_t RememberedUs(int64_t mono_us) const {
    return Grown(kEarlyAgeMs * 1000, TombstoneAgeMs() * 1000, mono_us);
  }
  // The node refuses data of that size that was delayed for longer.
  int64_t AcceptedUs(int64_t mono_us, size_t bytes = 0) const {
    return Grown(kEarlyAgeMs * 500, OldestDataUs(), mono_us) + LongWayUs(bytes);
  }
  // A frame of a huge value may travel for this much longer. Its sender votes on no drop meanwhile.
  static int64_t LongWayUs(size_t bytes) {
    constexpr int64_t kUsualUs = 5'000'000;
    return std::max<int64_t>(TransferUs(bytes) - kUsualUs, 0);
  }

  // Each MissesResponse gives a lease (cluster/cache/cache_watch.h). The lease lasts this long,
  // counted from the request.
  int64_t LeaseUs() const { return 2 * ReplicaUs(); }
  // After this time, a write has reached its replicas, or they get a miss note.
  int64_t SettleMs() const { return 4 * options_->replica_timeout_ms; }

 private:
  static constexpr int64_t kEarlyAgeMs = 30'000;
  static constexpr int64_t kLateAgeMs = 600'000;

  // A longer age brings back no tombstone. So what rests on it grows only as the time passes.
  int64_t Grown(int64_t from_us, int64_t to_us, int64_t mono_us) const {
    if (!early_until_us_ || options_->tombstone_min_age_ms != 0) return to_us;
    return std::min(to_us, from_us + mono_us - *early_until_us_);
  }

  const NodeOptions* options_;
  bool reaps_early_ = false;
  std::optional<int64_t> early_until_us_;
};

}  // namespace cartwheel
