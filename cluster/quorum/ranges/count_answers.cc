#include "cluster/quorum/ranges/count_answers.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "cluster/quorum/ranges/local_keys.h"

namespace cartwheel {
namespace {

// CountResponse::counts. Returns nothing if the request is malformed.
std::optional<std::string> CountsFor(NodeContext* context, const CountRequest& request) {
  std::vector<uint32_t> partitions;
  Reader reader(request.partitions);
  while (reader.ok() && !reader.done()) {
    const uint64_t partition = reader.Varint();
    if (partition < context->ring->partition_count()) {
      partitions.push_back(static_cast<uint32_t>(partition));
    }
    // Each partition costs time, and no sound peer asks for more than exist.
    if (partitions.size() > context->ring->partition_count()) break;
  }
  if (!reader.done()) return {};
  std::string counts;
  std::string expiring;
  for (const uint32_t partition : partitions) {
    const KeyCount count = CountLocally(context->replica, *context->ring, request.db, partition);
    PutVarint(&counts, count.keys);
    if (request.expiring) PutVarint(&expiring, count.expiring);
  }
  counts += expiring;
  if (request.partitions.empty()) {
    const std::vector<uint32_t> in_use = DatabasesInUse(*context);
    PutVarint(&counts, in_use.size());
    for (const uint32_t db : in_use) PutVarint(&counts, db);
  }
  return counts;
}

std::vector<NodeId> LiveFellowReplicas(const NodeContext& context) {
  const Ring& ring = *context.ring;
  std::vector<NodeId> fellows;
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    const auto replicas = ring.Replicas(ring.FirstSlot(partition));
    if (!Contains(replicas, context.self())) continue;
    for (const NodeId node : replicas) {
      if (node != context.self() && !Contains(fellows, node) && context.liveness.IsAlive(node))
        fellows.push_back(node);
    }
  }
  return fellows;
}

}  // namespace

void CountAnswers::OnRequest(const NodeStep& step, NodeId from, const CountRequest& request) {
  std::optional<std::string> counts = CountsFor(context_, request);
  if (!counts) {
    ++context_->counters.messages_bad;
    return;
  }
  const int64_t now_us = step.now.mono_us;
  const uint64_t applied = context_->replica.disk().sequences().applied;
  std::vector<NodeId> fellows;
  if (applied != delivered_ && !request.partitions.empty()) fellows = LiveFellowReplicas(*context_);
  if (fellows.empty()) {
    return step.Respond(from, CountResponse{.request = request.request,
                                            .placement = context_->placement(),
                                            .counts = *counts,
                                            .was_early = now_us < recounts_until_us_});
  }
  for (const NodeId node : fellows) step.Request(node, context_->MakePing(step.now));
  // A peer may hang. The coordinator must still get this answer in time, and for INFO that is soon.
  const int64_t most_us = context_->timeouts.ReplicaUs() / (request.expiring ? 20 : 4);
  held_.push_back({.to = from,
                   .request = request.request,
                   .placement = context_->placement(),
                   .counts = *std::move(counts),
                   .applied = applied,
                   .pinged_us = now_us,
                   .final_us = now_us + most_us,
                   .waits_for = std::move(fellows)});
}

void CountAnswers::OnPong(const NodeStep& step, NodeId from, const Pong& pong) {
  if (std::cmp_greater(pong.request, step.now.mono_us)) return;  // the ping was not of this run
  for (Held& held : held_) {
    if (std::cmp_greater_equal(pong.request, held.pinged_us)) std::erase(held.waits_for, from);
  }
  Tick(step);
}

void CountAnswers::Tick(const NodeStep& step) {
  const auto is_due = [&](const Held& held) {
    return held.waits_for.empty() || held.final_us <= step.now.mono_us;
  };
  for (const Held& held : held_) {
    if (!is_due(held)) continue;
    delivered_ = std::max(delivered_, held.applied);
    recounts_until_us_ = step.now.mono_us + context_->timeouts.ReplicaUs();
    step.Respond(held.to, CountResponse{.request = held.request,
                                        .placement = held.placement,
                                        .counts = held.counts,
                                        .was_early = true});
  }
  std::erase_if(held_, is_due);
}

int64_t CountAnswers::NextDeadline() const {
  int64_t next = INT64_MAX;
  for (const Held& held : held_) next = std::min(next, held.final_us);
  return next;
}

}  // namespace cartwheel
