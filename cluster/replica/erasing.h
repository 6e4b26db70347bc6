// Erasing says when a deleted or expired key may go at once, without a tombstone
// (docs/internals/repair.md). Only a ring's single member does that: no other copy can come back.
// Plain data of the Replica.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

namespace cartwheel {

class Erasing {
 public:
  // A node that has had peers in this run erases nothing before `quiet_us`.
  void SetAlone(bool is_alone, int64_t quiet_us) {
    if (is_alone && is_alone_ == false) PauseUntil(quiet_us);
    // NoteRestart was only a guess.
    if (!is_alone && !is_alone_.has_value()) latest_ms_ = 0;
    is_alone_ = is_alone;
  }
  void PauseUntil(int64_t mono_us) { from_us_ = std::max(from_us_, mono_us); }
  bool IsOn(int64_t mono_us) const { return is_alone_ == true && mono_us >= from_us_; }

  void Note(uint64_t sequence, int64_t wall_ms) {
    sequence_ = sequence;
    latest_ms_ = std::max(latest_ms_, wall_ms);
  }
  // If the node is alone, its earlier run may have erased keys until now.
  void NoteRestart(int64_t wall_ms) { latest_ms_ = wall_ms; }
  // The time of the latest erasure since the last call, or 0.
  int64_t TakeLatestMs() { return std::exchange(latest_ms_, 0); }
  // Of the latest erasure. An answer that finds no record may rest on it.
  uint64_t sequence() const { return sequence_; }

 private:
  std::optional<bool> is_alone_;  // nothing: the node knows no ring yet
  int64_t from_us_ = INT64_MIN;
  uint64_t sequence_ = 0;
  int64_t latest_ms_ = 0;
};

}  // namespace cartwheel
