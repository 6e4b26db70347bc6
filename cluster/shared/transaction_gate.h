// TransactionGate: how a backup or a follower pauses and watches this node's transactions across
// slots (cluster/backup/cut.h). Plain data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "base/clock.h"
#include "base/status.h"

namespace cartwheel {

struct TransactionGate {
  // --- a backup sets these
  int64_t closed_until_us = 0;  // until then this node begins none
  // Runs before this node stores its share of one.
  std::function<void(const Now&)> before_commit;

  // --- the transactions set these
  uint64_t begun = 0;    // by this node
  size_t under_way = 0;  // of those
  size_t undecided = 0;  // in which this node has a share
  bool has_heard_commit = false;
  uint32_t failed_stores = 0;  // of rounds that have won. It may wrap.
};

// This node's part in one cut. All nodes take each of the three steps before any takes the next. A
// step returns false while it must wait. The pause ends by itself, which does no harm while no
// transaction begins.
class TransactionPause {
 public:
  // Waits for the transactions that this node has begun.
  Result<bool> Pause(TransactionGate* gate, int64_t now_us, int64_t pause_us) {
    if (until_us_ == 0) gate->closed_until_us = until_us_ = now_us + pause_us;
    if (gate->under_way == 0) last_begun_ = gate->begun;
    if (!last_begun_ && now_us < until_us_) return false;
    return Holds(*gate);
  }
  // Waits for this node's shares of the others. After true, the node must cut in this step.
  Result<bool> MayCut(const TransactionGate& gate, int64_t now_us) const {
    if (gate.undecided == 0) return Holds(gate);
    if (now_us < until_us_) return false;
    return Refusal();
  }
  // Fails if a transaction may lie between the cuts of two nodes.
  Result<bool> Resume(TransactionGate* gate) {
    Result<bool> has_held = Holds(*gate);
    End(gate);
    return has_held;
  }
  void End(TransactionGate* gate) {
    if (until_us_ != 0 && gate->closed_until_us == until_us_) gate->closed_until_us = 0;
    *this = {};
  }

 private:
  static std::unexpected<Status> Refusal() {
    return Error(ErrorCode::kBusy, "its transactions do not pause");
  }
  Result<bool> Holds(const TransactionGate& gate) const {
    if (last_begun_ != gate.begun) return Refusal();
    return true;
  }

  int64_t until_us_ = 0;
  std::optional<uint64_t> last_begun_;  // TransactionGate::begun when none was left
};

}  // namespace cartwheel
