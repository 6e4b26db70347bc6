#include "cluster/sites/planned_stop.h"

#include <algorithm>

namespace cartwheel::sites {

PlannedStop::PlannedStop(NodeContext* context, const Links* links, const HeldAnswers* held,
                         int64_t mono_us)
    : context_(context),
      links_(links),
      held_(held),
      request_(context->NewOperation()),
      until_us_(mono_us + 4 * context->timeouts.ReplicaUs()) {}

void PlannedStop::Tell(const NodeStep& step) {
  is_late_ = step.now.mono_us >= until_us_;
  for (const auto& [number, link] : *links_) {
    for (const NodeId member : link.site.members()) {
      if (context_->liveness.IsAlive(member)) {
        step.Request(member, StopNotice{request_, context_->epoch()});
      }
    }
  }
}

void PlannedStop::OnHeard(NodeId from, const StopHeard& heard) {
  if (heard.request == request_) answered_.insert(from);
}

bool PlannedStop::IsOver() const {
  const auto may_call = [this](NodeId member) {
    return context_->liveness.IsAlive(member) && !answered_.contains(member);
  };
  const auto is_in_use = [&may_call](const auto& entry) {
    return entry.second.queue.IsSending() ||
           std::ranges::any_of(entry.second.site.members(), may_call);
  };
  return is_late_ || (!held_->OwesReports() && std::ranges::none_of(*links_, is_in_use));
}

}  // namespace cartwheel::sites
