#include "cluster/programs/shared/hand_over.h"

#include <algorithm>

#include "cluster/programs/shared/round.h"

namespace cartwheel {

template <typename Is>
bool HandOver::HasRoundUpTo(uint64_t last, const Is& is) const {
  return operations_->HasAny([&](const Operation& op) {
    return op.is_round() && !op.answered && RoundOf(op).number <= last &&
           std::ranges::any_of(RoundOf(op).slots, is);
  });
}

bool HandOver::HasRoundFor(NodeId home, uint64_t last) const {
  return HasRoundUpTo(last, [&](uint16_t slot) { return context_->homes.Of(slot) == home; });
}

bool HandOver::HasHandedOver() const {
  return !HasRoundUpTo(last_before_switch_, [](uint16_t) { return true; });
}

bool HandOver::IsHandingOver(uint16_t slot) const {
  return lines_->Has(slot) &&
         HasRoundUpTo(last_before_switch_, [slot](uint16_t other) { return other == slot; });
}

bool HandOver::IsForAnother(const Operation& op) const {
  if (!op.is_round() || !op.HasNotRun() || context_->ring->in_motion()) return false;
  return context_->homes.Of(op.slot()) != context_->self() && op.hint_for == 0;
}

}  // namespace cartwheel
