// RingClock: the ring's time. Expiries depend on the wall clock, which may be wrong by hours. So
// every node asks its peers for their time. If its own clock is over a second from the median, it
// uses the median.
//
// A few wrong or lying clocks do not move the median. With an even number of clocks, the earlier
// middle one counts. So two nodes use the earlier clock: neither can know which is wrong.
//
// If the machine's clock jumps, the ring's time goes on as before until the peers have answered.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/clock.h"
#include "cluster/api/types.h"

namespace cartwheel {

class RingClock {
 public:
  // The correction begins at this skew. It ends at half of it, so that it does not flap.
  static constexpr int64_t kTolerableMs = 1000;
  // Slower answers are ignored: an answer is wrong by up to half of its round trip.
  static constexpr int64_t kMostWayUs = 500'000;
  // This many clocks are enough for a median.
  static constexpr size_t kEnoughClocks = 15;

  // Converts this machine's time to the ring's.
  Now Correct(const Now& own) const;

  // This node asked at `asked_us`. The peer has answered that its clock shows `wall_ms`.
  void Heard(NodeId peer, int64_t wall_ms, int64_t asked_us, const Now& now);
  // Whether this machine's clock has jumped since the last NoticeJump.
  bool Jumped(const Now& own) const;
  // Call it a few times a second. Returns true if this machine's clock has jumped. Earlier answers
  // are then void, and the caller must ask all peers again.
  bool NoticeJump(const Now& now);
  // How much each clock counts in the median.
  struct Weights {
    double own;
    std::vector<double> members;  // in their order; empty: each counts as the own
  };
  // Computes the median once enough of the `live` peers have answered. Returns true if the
  // correction changed.
  bool Judge(std::span<const NodeId> members, size_t live, const Weights& weights = {1, {}});

  // Whether this machine's clock may be hours ahead, and no peer has told this node yet.
  bool may_be_ahead() const { return !is_alone_ && !follows_peers_ && !is_early_; }
  // Whether Correct goes by the median.
  bool corrects() const { return correction_ms_ != 0; }
  // How far a peer's clock is ahead of the median. Returns nothing until the peer has answered.
  std::optional<int64_t> SkewOf(NodeId peer) const;
  // The same for this machine's clock.
  int64_t OwnSkew() const { return -median_ms_; }

 private:
  // Relative to this machine's wall clock.
  struct Clock {
    NodeId node;
    int64_t ahead_ms;
  };

  static int64_t OffsetOf(const Now& own) { return own.own_wall_ms() - own.mono_ms(); }
  int64_t Median(std::span<const NodeId> members, const Weights& weights) const;

  std::vector<Clock> clocks_;      // by node
  std::optional<int64_t> offset_;  // this machine's wall clock minus its monotonic clock
  bool is_set_ = true;             // this machine's wall clock shows a plausible date
  int64_t median_ms_ = 0;          // ahead of this machine's clock
  int64_t correction_ms_ = 0;      // Correct adds this
  int64_t judged_ms_ = 0;          // the correction after the last Judge
  int64_t asked_us_ = 0;           // the start, or the last jump
  bool awaits_all_ = true;         // asked_us_ was only moments ago
  bool is_early_ = false;          // this machine's wall clock shows a date long past
  bool is_alone_ = false;          // the ring has no other member
  bool follows_peers_ = false;     // the peers' clocks have counted in a median
};

}  // namespace cartwheel
