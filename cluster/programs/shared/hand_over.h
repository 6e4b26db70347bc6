// HandOver knows what this home must finish before another node may take its slots. That matters
// when a node stops or returns (home_duty.h), and when reads switch (cluster/rebalance/motion.h).
// It only looks at the rounds.
#pragma once

#include <cstdint>

#include "cluster/programs/shared/round_lines.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class HandOver {
 public:
  HandOver(const NodeContext* context, const OperationTable* operations, const RoundLines* lines)
      : context_(context), operations_(operations), lines_(lines) {}

  // While this is set, no round takes programs here, so new programs wait.
  bool holds() const { return holds_; }
  void set_holds(bool holds) { holds_ = holds; }

  // The number of the latest round. They count up.
  uint64_t last_round() const { return lines_->last_round(); }
  // Whether a round numbered up to `last` is under way in a slot whose home is now `home`.
  bool HasRoundFor(NodeId home, uint64_t last) const;

  void OnPlacementChanged() { last_before_switch_ = last_round(); }
  bool BeganBeforeSwitch(const Round& round) const { return round.number <= last_before_switch_; }
  // While reads switch: whether all rounds that began here before the switch have ended.
  bool HasHandedOver() const;
  // Whether such a round of the slot is still under way.
  bool IsHandingOver(uint16_t slot) const;
  // Whether the operation is a round that has written nothing yet, and its slot has another home.
  bool IsForAnother(const Operation& op) const;

 private:
  template <typename Is>
  bool HasRoundUpTo(uint64_t last, const Is& is) const;

  const NodeContext* context_;
  const OperationTable* operations_;
  const RoundLines* lines_;
  bool holds_ = false;
  uint64_t last_before_switch_ = 0;  // a round's number
};

}  // namespace cartwheel
