// SentBack remembers for which senders and slots this node has just sent a program back. The
// sender's later programs of that slot must go back too, or they would run before it
// (docs/internals/programs.md). It only keeps times.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "cluster/programs/shared/program_head.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class SentBack {
 public:
  explicit SentBack(const NodeContext* context) : context_(context) {}

  // A coordinator pauses for `hedge-delay` after its first refusal. So whatever arrives within that
  // time was already on its way. A further refusal extends the time only a little: it should not
  // catch the second try, but must not end among programs that were sent together.
  void Note(NodeId sender, uint16_t slot, int64_t now_us) {
    if (!HasAny(now_us)) windows_.clear();
    const int64_t pause_us = std::min(context_->timeouts.HedgeUs(), kMostUs);
    Window& window = windows_[{sender, slot}];
    if (window.until_us <= now_us) window = {now_us + pause_us, now_us + 4 * pause_us};
    window.until_us = std::clamp(now_us + pause_us / 4, window.until_us, window.latest_us);
    forget_us_ = std::max(forget_us_, window.until_us + 2 * context_->timeouts.ReplicaUs());
  }
  bool HasAny(int64_t now_us) const { return now_us < forget_us_; }
  // Whether the program must go back. A client that may wait has no other command under way.
  bool Includes(const ProgramHead& program, int64_t arrived_us) const {
    if (!HasAny(arrived_us) || program.may_wait()) return false;
    const auto found = windows_.find(std::pair(program.from, program.slot));
    return found != windows_.end() && arrived_us < found->second.until_us;
  }

 private:
  static constexpr int64_t kMostUs = 100'000;  // for a very long `hedge-delay`

  struct Window {
    int64_t until_us = INT64_MIN;
    int64_t latest_us = INT64_MIN;  // no refusal extends it further
  };

  const NodeContext* context_;
  absl::flat_hash_map<std::pair<NodeId, uint16_t>, Window> windows_;
  int64_t forget_us_ = INT64_MIN;  // by then, those programs are past their deadlines
};

}  // namespace cartwheel
