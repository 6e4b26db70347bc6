#include "cluster/programs/in_place/script_output.h"

#include "cluster/pubsub/ring_subscriptions.h"

namespace cartwheel {

void SpreadScriptMessages(NodeContext* context, const NodeStep& step, ProgramOutcome* outcome) {
  for (auto& [sharded, channel, text] : std::exchange(outcome->messages, {})) {
    context->audience.Spread(step, sharded, channel, text);
    step.effects->published.push_back({sharded, std::move(channel), std::move(text)});
  }
}

}  // namespace cartwheel
