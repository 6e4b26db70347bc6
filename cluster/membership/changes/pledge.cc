#include "cluster/membership/changes/pledge.h"

#include <algorithm>

namespace cartwheel {

// The node withdraws a stored pledge at its first tick. If the rise was accepted, that finishes it.
void Pledge::Restore(uint32_t level) {
  level_ = level;
  state_hash_ = ring_.hash();
}

// A node with a restored directory may have lost its pledge, and still accept the rise.
uint32_t Pledge::NeededLevel() const {
  return std::max(
      {ring_.state().level, Holds() ? level_ : 0, LevelOfState(decider_.acceptor().value)});
}

void Pledge::Give(ControlStep step, uint32_t level) {
  withdraw_at_us_ = step.in_ms(2 * LevelStageMs(options_));
  if (Holds() && level <= level_) return;
  level_ = level;
  state_hash_ = ring_.hash();
  dirty_ = true;
}

void Pledge::Receive(ControlStep step, NodeId from, const LevelAsk& ask) {
  if (!gossip_.IsCurrent(step, from, ask.ring, ask.epoch)) return;
  if (ask.pledge > options_.release.highest_level) return;
  if (ask.pledge > ring_.state().level) Give(step, ask.pledge);
  const int64_t delay_ms = options_.upgrade_delay_ms;
  const bool waits = step.now.mono_us < releases_.RipeAtUs(delay_ms);
  step.Say(from, true, LevelAnswer{ask.request, delay_ms == 0, waits, options_.release});
}

void Pledge::Tick(ControlStep step) {
  if (step.now.mono_us < NextDeadline()) return;
  withdraw_at_us_ = step.in_ms(2 * LevelStageMs(options_));
  decider_.Submit(step, {.kind = Wish::Kind::kLevel,
                         .deadline_us = withdraw_at_us_,
                         .level = ring_.state().level,
                         .state_hash = state_hash_});
}

}  // namespace cartwheel
