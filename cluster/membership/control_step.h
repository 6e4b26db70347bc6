// ControlStep: one step of the node, as the parts of Membership see it. It has the step's time, and
// adds to the step's effects. RareWarning and PeerLimit bound how often a part logs or sends.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/clock.h"
#include "cluster/api/effects.h"
#include "cluster/membership/control_messages.h"

namespace cartwheel {

struct ControlStep {
  Now now;
  Effects* effects;

  int64_t in_ms(int64_t ms) const { return now.mono_us + ms * 1000; }

  // A response goes back on the connection that its request came from.
  void Say(NodeId to, bool response, const ControlMessage& message) const {
    effects->outbox.Add(to, response, 0, EncodeControl(message));
  }
  void SayTo(const Address& address, const ControlMessage& message) const {
    effects->sends_to_address.push_back({address, EncodeControl(message)});
  }
  void Reply(uint64_t client_op_id, decltype(Answer::result) result) const {
    effects->answers.push_back({client_op_id, 0, std::move(result)});
  }
  void Log(LogLevel level, std::string text) const {
    effects->log.push_back({level, std::move(text)});
  }
};

// One kind of warning. The log gets at most one of them in each interval.
class RareWarning {
 public:
  explicit RareWarning(int64_t interval_ms) : interval_ms_(interval_ms) {}

  // With a `peer`, the line also shows the address from which that peer speaks.
  void Log(ControlStep step, std::string text, NodeId peer = 0) {
    if (step.now.mono_us < next_us_) return;
    next_us_ = step.in_ms(interval_ms_);
    step.effects->log.push_back({LogLevel::kWarning, std::move(text), peer});
  }

 private:
  const int64_t interval_ms_;
  int64_t next_us_ = 0;
};

// One kind of message. Each peer gets at most one of them in an interval.
class PeerLimit {
 public:
  static constexpr int64_t kIntervalMs = 100;

  bool Allow(ControlStep step, NodeId peer, int64_t interval_ms = kIntervalMs) {
    if (next_us_.size() > kMaxMembers) next_us_.clear();
    int64_t& at = next_us_.try_emplace(peer, INT64_MIN).first->second;
    if (step.now.mono_us < at) return false;
    at = step.in_ms(interval_ms);
    return true;
  }

 private:
  std::map<NodeId, int64_t> next_us_;
};

}  // namespace cartwheel
