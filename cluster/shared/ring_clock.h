// RingClock: the ring's time at this node (docs/internals/time.md). It is the monotonic clock plus
// an offset, so a jump of the machine's wall clock does not move it.
//
// The members' wall clocks vote. The time moves if a majority of all members, heard or not, is on
// one side of it. Where the clocks leave a choice, the node keeps the time that the ring has.
//
// Each time in this class is an offset from this node's monotonic clock, in milliseconds.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/clock.h"
#include "cluster/api/told_time.h"
#include "cluster/api/types.h"

namespace cartwheel {

class RingClock {
 public:
  // A clock that is further off is wrong. The time slews over smaller distances, and steps over
  // larger ones.
  static constexpr int64_t kTolerableMs = 1000;

  // Converts this machine's time to the ring's. It ignores an earlier correction of `own`.
  Now Correct(const Now& own) const;
  ToldTime Tell(const Now& now) const;

  // This node asked at `asked_us`. The peer has answered that its clock shows `wall_ms`.
  void Heard(NodeId peer, int64_t wall_ms, const ToldTime& told, int64_t asked_us, const Now& now);
  // Whether this machine's clock has jumped since the last NoticeJump.
  bool Jumped(const Now& own) const;
  // Call it a few times a second. Returns true at first, and if this machine's clock has jumped.
  // The caller should then ask all peers.
  bool NoticeJump(const Now& now);

  struct Voter {
    NodeId node = 0;
    double weight = 1;
  };
  struct Electorate {
    std::span<const Voter> members;  // by node
    NodeId self = 0;
    size_t live_peers = 0;
    int64_t answer_life_us = 0;  // Older answers do not vote.
    bool has_strict = false;     // Homes need a while to store that the time is disputed.
  };
  struct Verdict {
    bool asks_all = false;   // A step needs new answers.
    int64_t stepped_ms = 0;  // positive: ahead
  };
  // Call it after each answer, and a few times a second.
  Verdict Judge(const Electorate& electorate, const Now& now);

  // Whether this machine's clock may be hours ahead, and no peer has told this node yet.
  bool may_be_ahead() const { return size_ != 1 && !follows_peers_ && !is_early_; }
  // Whether a majority of a ring of this size has agreed with the time, now or earlier.
  bool is_sure() const { return size_ != 0 && backed_size_ >= size_; }
  // Whether the time is not sure, and a clock has been ahead of it. So a step ahead may follow,
  // although no clock jumps.
  bool is_disputed() const { return is_disputed_; }
  // Whether the ring may have stepped back without this node.
  bool MayHaveMissedStep(const Now& now) const;
  // How far a peer's clock is ahead of the ring's time. Returns nothing until it has answered.
  std::optional<int64_t> SkewOf(NodeId peer) const;
  // The same for this machine's clock.
  int64_t OwnSkew() const { return own_skew_ms_; }

 private:
  // A peer's latest answer.
  struct Clock {
    NodeId node = 0;
    int64_t asked_us = 0;
    int64_t error_ms = 0;  // The answer is wrong by at most this: half of its round trip.
    int64_t clock_ms = 0;
    bool is_set = false;  // It shows a plausible date.
    ToldTime told = {};
  };
  class Poll;

  static int64_t OffsetOf(const Now& own) { return own.own_wall_ms() - own.mono_ms(); }
  const Clock* Find(NodeId peer) const;
  bool IsPatient(const Now& now) const;
  void Begin(const Poll& poll, const Electorate& electorate, const Now& now);
  Verdict Move(const Poll& poll, const Electorate& electorate, const Now& now);
  void NoteBacking(const Poll& poll);

  std::vector<Clock> clocks_;  // by node
  uint32_t size_ = 0;          // of the ring; 0: this node has none

  // Without a time, and in a ring of one, the node goes by its machine's clock.
  std::optional<int64_t> time_ms_;
  // As in ToldTime. A backed time is sure, and a sure one is not disputed.
  bool is_backed_ = false;
  uint32_t backed_size_ = 0;
  bool is_disputed_ = false;
  bool follows_peers_ = false;  // The time has been compared with the clocks of peers.
  // Since when the answers call for a step. Only answers to later pings can confirm it.
  std::optional<int64_t> doubted_us_;
  int64_t judged_us_ = 0;
  int64_t informed_until_us_ = 0;  // The newest answer votes until then.

  // Of this machine's wall clock:
  std::optional<int64_t> offset_;  // at the last NoticeJump
  int64_t asked_us_ = 0;           // the first NoticeJump
  int64_t own_skew_ms_ = 0;
  bool is_early_ = false;  // It shows a date long past.
};

}  // namespace cartwheel
