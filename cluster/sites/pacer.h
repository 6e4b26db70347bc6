// Pacer: spreads a burst of parcels over several turns. After a cut, a whole window of compressed
// parcels arrives at once, and each of their deltas may need a merge. Once parcels have taken a
// slice's time, the next ones wait for a tick, as if their link had delayed them.
//
// Invariant: parcels keep their order, except those that wait for a pull. Without a stopwatch, as
// in the simulator, none waits here.
#pragma once

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/memory_budgets.h"
#include "cluster/api/slice_timer.h"
#include "cluster/shared/node_step.h"
#include "commands/slicer.h"

namespace cartwheel::sites {

class Pacer {
 public:
  static constexpr int64_t kSliceUs = 3 * SliceTimer::kSliceUs;

  explicit Pacer(Stopwatch stopwatch) : stopwatch_(stopwatch) {}

  // Calls store(), or keeps the step's parcel for Tick.
  void OnParcel(const NodeStep& step, NodeId from, absl::FunctionRef<void()> store) {
    if (stopwatch_ == nullptr) return store();
    const bool may_wait = !is_ticking_ && step.waited != Waited::kForValue && !step.fields.empty();
    if (may_wait && (spent_us_ >= kSliceUs || !empty())) return Keep(step, from);
    const int64_t began_us = stopwatch_();
    store();
    spent_us_ += stopwatch_() - began_us;
  }

  // Begins a slice. run(step, from) must lead to OnParcel, unless it drops the parcel.
  void Tick(const NodeStep& step, absl::FunctionRef<void(const NodeStep&, NodeId)> run) {
    is_ticking_ = true;
    for (spent_us_ = 0; spent_us_ < kSliceUs && !empty();) {
      const Kept kept = std::move(kept_.front());
      kept_.pop_front();
      for (const Bytes& field : kept.fields) bytes_ -= field.size();
      const FrameFields fields(kept.fields.begin(), kept.fields.end());
      run({step.now, step.effects, kept.source, fields, kept.waited}, kept.from);
    }
    is_ticking_ = false;
    due_us_ = step.now.mono_us + Slicer::kPauseUs;
    CHECK(!empty() || bytes_ == 0);
  }
  bool empty() const { return kept_.empty(); }
  int64_t NextDeadline() const { return empty() ? INT64_MAX : due_us_; }

 private:
  struct Kept {
    NodeId from;
    Waited waited;
    Bytes source;
    std::vector<Bytes> fields = {};
  };

  void Keep(const NodeStep& step, NodeId from) {
    if (bytes_ >= kMostPacedBytes) return;
    if (empty()) due_us_ = step.now.mono_us + Slicer::kPauseUs;
    // A parcel that has waited for the disk is older than all that have not.
    const auto place = step.waited == Waited::kNot
                           ? kept_.end()
                           : std::ranges::find(kept_, Waited::kNot, &Kept::waited);
    Kept& kept = *kept_.insert(place, Kept{from, step.waited, step.source});
    for (const std::string_view field : step.fields) {
      kept.fields.push_back(step.source.Keep(field));
      bytes_ += field.size();
    }
  }

  Stopwatch stopwatch_;
  std::deque<Kept> kept_;
  size_t bytes_ = 0;      // of `kept_`
  int64_t spent_us_ = 0;  // since the last tick
  int64_t due_us_ = 0;
  bool is_ticking_ = false;
};

}  // namespace cartwheel::sites
