// HomeReturn times a home's hand-over to the wanted replica (cluster/strict/home_spread.h). It asks
// that replica, and then names it as the leadership's successor. An ordinary election does the
// rest, so a try that fails at any point loses nothing.
//
// A try is under way only at a home. It stops the calls for Group::StallUs at most.
#pragma once

#include <cstdint>

#include "cluster/strict/election.h"
#include "cluster/strict/home/leadership.h"

namespace cartwheel::strict {

class HomeReturn {
 public:
  HomeReturn(const Group* group, Election* election) : group_(group), election_(election) {}

  // Call it at each tick. Returns whether a try may begin. Only a home has a `leadership`.
  bool IsDue(Leadership* leadership);
  void Begin();
  // Ends the try, if any, and begins the wait anew.
  void Postpone() { Enter(Stage::kWaits); }
  // At the home. Returns the successor for which the calls wait, or 0.
  NodeId Work(const NodeStep& step, Leadership* leadership);

  bool is_under_way() const { return stage_ != Stage::kWaits; }
  // Whether the home should stay for now, even if the successor has all batches.
  bool Lingers() const;

 private:
  // Each stage follows the one before it. kWaits may follow any.
  enum class Stage : uint8_t { kWaits, kAsks, kDrains };

  void Enter(Stage stage);
  bool IsCalm(Leadership* leadership) const;
  void Ask(const NodeStep& step, Leadership* leadership);

  const Group* const group_;
  Election* const election_;
  Stage stage_ = Stage::kWaits;
  // The recent tries that have stopped the calls. If this node is the home again, they have failed.
  int tries_ = 0;
  // By Group::now_us.
  int64_t stage_us_ = group_->now_us();
  int64_t tried_us_ = 0;
};

}  // namespace cartwheel::strict
