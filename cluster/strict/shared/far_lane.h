// A lane between two sites sends its long calls and receipts in segments
// (docs/internals/transfers.md).
#pragma once

#include "cluster/links/link_gauge.h"
#include "cluster/links/segment_sender.h"
#include "cluster/strict/shared/group.h"

namespace cartwheel::strict {

// For the step's latest message.
inline void CarryIfFar(const NodeStep& step, const Group& group, NodeId way) {
  NodeContext& context = *group.context();
  if (context.links.IsFar(way)) context.segments.Carry(step, SegmentSender::Traffic::kCall);
}

// Whether a message of that size may still be crossing. It left by `sent_us`, of Group::now_us.
inline bool IsCrossing(const Group& group, NodeId way, size_t bytes, int64_t sent_us) {
  const NodeContext& context = *group.context();
  if (!context.segments.IsLong(way, bytes, SegmentSender::Traffic::kCall)) return false;
  if (!context.links.IsFar(way) || !context.liveness.IsAlive(way)) return false;
  // The gauge needs a moment to see a slow transfer.
  if (group.now_us() < sent_us + group.TimeoutUs()) return true;
  // Each segment has an answer, so this is about the present, in mono_us.
  const int64_t heard_us = context.liveness.HeardUs(way);
  return context.links.IsUnderWay(way, heard_us - (group.now_us() - sent_us), heard_us);
}

}  // namespace cartwheel::strict
