#include "cluster/quorum/ranges/count_answers.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "cluster/quorum/ranges/local_keys.h"
#include "cluster/shared/ask_live_peers.h"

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

// The replicas of this node's partitions.
std::vector<NodeId> FellowReplicas(const NodeContext& context) {
  const Ring& ring = *context.ring;
  std::vector<NodeId> fellows;
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    const auto replicas = ring.Replicas(ring.FirstSlot(partition));
    if (!Contains(replicas, context.self())) continue;
    for (const NodeId node : replicas) {
      if (!Contains(fellows, node)) fellows.push_back(node);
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
  if (applied != delivered_ && !request.partitions.empty()) {
    // A peer may hang. The coordinator must still get this answer in time, and INFO's is soon.
    const int64_t most_us = context_->timeouts.ReplicaUs() / (request.expiring ? 20 : 4);
    Survey pings = AskLivePeers(*context_, step, FellowReplicas(*context_),
                                context_->MakePing(step.now), most_us);
    if (!pings.IsComplete()) {
      return held_.Add(next_id_++, std::move(pings),
                       {.to = from,
                        .request = request.request,
                        .placement = context_->placement(),
                        .counts = *std::move(counts),
                        .applied = applied,
                        .pinged_us = now_us});
    }
  }
  step.Respond(from, CountResponse{.request = request.request,
                                   .placement = context_->placement(),
                                   .counts = *counts,
                                   .was_early = now_us < recounts_until_us_});
}

void CountAnswers::OnPong(const NodeStep& step, NodeId from, const Pong& pong) {
  if (std::cmp_greater(pong.request, step.now.mono_us)) return;  // the ping was not of this run
  held_.StrikeOffIf(from, [&pong](const Held& held) {
    return std::cmp_greater_equal(pong.request, held.pinged_us);
  });
  Tick(step);
}

void CountAnswers::Tick(const NodeStep& step) {
  for (const Held& held : held_.TakeEnded(step.now.mono_us)) {
    delivered_ = std::max(delivered_, held.applied);
    recounts_until_us_ = step.now.mono_us + context_->timeouts.ReplicaUs();
    step.Respond(held.to, CountResponse{.request = held.request,
                                        .placement = held.placement,
                                        .counts = held.counts,
                                        .was_early = true});
  }
}

}  // namespace cartwheel
