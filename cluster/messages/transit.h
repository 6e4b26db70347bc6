// Transit measures how long a peer's request was delayed, without clocks that agree. Every sender
// stamps its own monotonic time. The least recent difference from this node's time is the clocks'
// offset plus the fastest trip. Any time beyond that is delay: in a queue, in a cut link, or while
// this process stood still.
//
// A link that stays slow for longer than Transit remembers looks fast again. So the memory is long,
// and it allows for clocks that drift apart. When a virtual machine moves, its clock may stand
// still. All its messages then look late, until it answers a ping.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <compare>
#include <cstdint>

#include "cluster/api/types.h"

namespace cartwheel {

// The time at which a request was sent.
struct Stamp {
  // The run of a request that has not travelled, and so is never late.
  static constexpr uint64_t kUntravelled = UINT64_MAX;

  uint64_t run = 0;     // the sender's run: grows from start to start
  int64_t sent_us = 0;  // by the sender's monotonic clock

  auto operator<=>(const Stamp&) const = default;
};

class Transit {
 public:
  // Waited returns how many microseconds longer the message took than the fastest one. For a
  // message from an earlier run of the sender, it returns kTooOld. The first message of a run sets
  // the fastest time. That is a quick pong, or the message that opens a connection (Node::Opening).
  static constexpr int64_t kTooOld = INT64_MAX;
  int64_t Waited(NodeId from, const Stamp& stamp, int64_t now_us) {
    Sender& sender = senders_[from];
    // A peer may be set up again, with a clock that is behind. Transit accepts its new run after
    // kQuietUs.
    const int64_t silent_us = now_us - sender.heard_us;
    if (stamp.run < sender.run && silent_us < kQuietUs) return kTooOld;
    const int64_t took = now_us - stamp.sent_us;
    if (stamp.run != sender.run)
      sender = {stamp.run, now_us, now_us, now_us, took, now_us, took, now_us};
    sender.heard_us = now_us;
    if (now_us - sender.window_us >= kWindowUs) {
      sender.window_us = now_us;
      sender.least_before = sender.least;
      sender.least_before_us = sender.least_us;
      sender.least = took;
      sender.least_us = now_us;
    }
    const auto by_now = [now_us](int64_t least, int64_t at_us) {
      return least + (now_us - at_us) * kDriftUsPerSecond / 1'000'000;
    };
    if (took <= by_now(sender.least, sender.least_us)) {
      sender.least = took;
      sender.least_us = now_us;
    }
    return took - std::min({took, by_now(sender.least, sender.least_us),
                            by_now(sender.least_before, sender.least_before_us)});
  }

  // A connection's first message was due at `due_us`, and has come later. It may have waited here,
  // so a new run counts from that time. If the sender was the slow one, Correct finds that out.
  void OpenLate(NodeId from, const Stamp& stamp, int64_t due_us) {
    const auto known = senders_.find(from);
    if (known == senders_.end() || known->second.run != stamp.run) Waited(from, stamp, due_us);
  }

  // The sender has answered a ping after `round_trip_us`, so the answer cannot have taken longer.
  // If the remembered offset says that it did, the sender's clock stood still. An earlier run may
  // also answer a ping that left after the later run's last message. The later run was then a copy
  // of the node, and has stopped. In both cases, Correct resets the offset.
  void Correct(NodeId from, const Stamp& stamp, int64_t round_trip_us, int64_t now_us) {
    const auto known = senders_.find(from);
    if (known == senders_.end() || stamp.run > known->second.run) return;
    if (stamp.run < known->second.run ? now_us - round_trip_us <= known->second.heard_us
                                      : Waited(from, stamp, now_us) <= round_trip_us) {
      return;
    }
    const int64_t took = now_us - stamp.sent_us;
    const int64_t began_us = stamp.run == known->second.run ? known->second.began_us : now_us;
    known->second = {stamp.run, began_us, now_us, now_us, took, now_us, took, now_us};
  }

  // When the first and the last stamp of the sender's latest run arrived. 0: none has.
  struct Latest {
    int64_t began_us = 0;
    int64_t heard_us = 0;
  };
  Latest LatestOf(NodeId from) const {
    const auto known = senders_.find(from);
    return known == senders_.end() ? Latest{}
                                   : Latest{known->second.began_us, known->second.heard_us};
  }

 private:
  // The least difference is forgotten after two windows: a sender's clock stops with its machine.
  static constexpr int64_t kWindowUs = 60'000'000;
  static constexpr int64_t kQuietUs = 10'000'000;
  // Clocks drift apart by half a millisecond a second at most. No system slews them faster.
  static constexpr int64_t kDriftUsPerSecond = 500;

  struct Sender {
    uint64_t run = 0;
    int64_t began_us = 0;
    int64_t heard_us = 0;
    int64_t window_us = 0;  // when the current window began
    int64_t least = 0;
    int64_t least_us = 0;      // when `least` was seen
    int64_t least_before = 0;  // of the window before
    int64_t least_before_us = 0;
  };
  absl::flat_hash_map<NodeId, Sender> senders_;
};

}  // namespace cartwheel
