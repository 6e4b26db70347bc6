// How the parts of a transaction across slots send their messages. One node may have several roles,
// so it may also send to itself.
#pragma once

#include <cstdint>
#include <span>

#include "cluster/links/long_turns.h"
#include "cluster/messages/across_messages.h"
#include "cluster/quorum/operations/candidates.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

inline void Say(NodeContext* context, const NodeStep& step, std::span<const NodeId> nodes,
                TransactionWord word) {
  word.epoch = context->epoch();
  word.stamp = context->StampOf(step.now);
  for (const NodeId node : nodes) {
    if (node == context->self()) {
      context->waits.Post(node, word);
    } else if (context->state->Find(node) != nullptr) {
      step.Request(node, word);
    }
  }
}

// The response leaves once the engine has stored `after`.
template <typename Response>
void Reply(NodeContext* context, const NodeStep& step, NodeId to, Response response,
           uint64_t after = 0) {
  if (to != context->self()) return step.Respond(to, response, after);
  response.sequence = after;
  context->waits.Post(to, response);
}

// Whether the transaction should no longer count on the node. A large one may stall a good node.
inline bool HasLost(const NodeContext& context, const Now& now, const TransactionHead& head,
                    NodeId node) {
  if (head.allowance_us == 0) return !context.liveness.IsPrompt(node);
  return !context.liveness.IsAlive(node) && !context.long_turns.HasAnnounced(node, now);
}

// The transaction has waited for the node for a while.
inline void DoubtFor(NodeContext* context, const NodeStep& step, const TransactionHead& head,
                     NodeId node) {
  if (head.allowance_us == 0 && node != context->self() && context->state->Find(node) != nullptr)
    Doubt(context, step, node);
}

// Whether all judges are among those that have said "abort".
inline bool HaveAllAborted(const TransactionHead& head, const NodeList& aborting) {
  return std::ranges::all_of(head.judges,
                             [&](NodeId judge) { return judge == 0 || Contains(aborting, judge); });
}

}  // namespace cartwheel
