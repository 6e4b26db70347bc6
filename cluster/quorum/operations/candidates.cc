#include "cluster/quorum/operations/candidates.h"

namespace cartwheel {

NodeId NextCandidate(const NodeContext& context, const Operation& op, bool self_first,
                     NodeId except) {
  const auto list = context.ring->PreferenceList(op.slot());
  const size_t replicas = context.ring->Replicas(op.slot()).size();
  NodeId down = 0;
  NodeId live = 0;
  NodeId prompt = 0;
  for (size_t i = 0; i < list.size(); ++i) {
    if (i >= replicas && live != 0) break;
    const NodeId node = list[i];
    if (node == except || op.WasAsked(node)) continue;
    if (self_first && i < replicas && node == context.self()) return node;
    if (prompt == 0 && context.liveness.IsPrompt(node)) {
      prompt = node;
      live = live != 0 ? live : node;
    } else if (live == 0 && context.liveness.IsAlive(node)) {
      live = node;
    }
    if (down == 0 && i < replicas) down = node;
  }
  if (prompt != 0) return prompt;
  return live != 0 ? live : down;
}

void Doubt(NodeContext* context, const NodeStep& step, NodeId node) {
  const int64_t patience_us = context->PatienceUs(node);
  switch (context->liveness.Doubt(node, patience_us, step.now.mono_us)) {
    case Liveness::Doubted::kPing: step.Request(node, context->MakePing(step.now)); break;
    case Liveness::Doubted::kStalls: ++context->counters.stalls; break;
    case Liveness::Doubted::kWait: break;
  }
}

void DoubtSilent(NodeContext* context, const NodeStep& step, const Operation& op) {
  const bool reads = op.stage == Stage::kReading;
  for (const Asked& asked : op.asked) {
    if (asked.hash == Asked::Hash::kTold) continue;
    const bool owes = !op.HasFailed(asked.node) && !(reads && op.read.HasReplied(asked.node));
    if (owes && asked.node != context->self()) Doubt(context, step, asked.node);
  }
}

}  // namespace cartwheel
