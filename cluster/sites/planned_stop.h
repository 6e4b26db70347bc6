// PlannedStop keeps a stopping node until the other sites need it no more. It tells their nodes,
// and each answers when its calls have gone to another gateway. The queues must be empty, too.
#pragma once

#include <cstdint>
#include <set>

#include "cluster/sites/held_answers.h"
#include "cluster/sites/link/link.h"

namespace cartwheel::sites {

class PlannedStop {
 public:
  PlannedStop(NodeContext* context, const Links* links, const HeldAnswers* held, int64_t mono_us);

  // Repeats the notice, since its receivers soon forget it. Call it regularly.
  void Tell(const NodeStep& step);
  void OnHeard(NodeId from, const StopHeard& heard);
  bool IsOver() const;

 private:
  const NodeContext* context_;
  const Links* links_;
  const HeldAnswers* held_;
  uint64_t request_;
  int64_t until_us_;  // a slow or half-dead site holds the node no longer
  bool is_late_ = false;
  std::set<NodeId> answered_;
};

}  // namespace cartwheel::sites
