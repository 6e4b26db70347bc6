#include "cluster/programs/in_place/script_output.h"

#include "cluster/pubsub/ring_subscriptions.h"
#include "commands/node_programs.h"
#include "commands/program_call.h"

namespace cartwheel {

void SpreadScriptMessages(NodeContext* context, const NodeStep& step, ProgramOutcome* outcome) {
  for (auto& [sharded, channel, text] : std::exchange(outcome->messages, {})) {
    context->audience.Spread(step, sharded, channel, text);
    step.effects->published.push_back({sharded, std::move(channel), std::move(text)});
  }
}

void RepeatMessages(NodeContext* context, const NodeStep& step, std::string_view call) {
  ProgramCall decoded;
  if (!DecodeCall(call, &decoded)) return;
  ProgramOutcome outcome;
  for (const auto& [db, row, words] : decoded.commands) {
    if (row->action.program == PublishAtHome) outcome.messages.push_back(MessageOf(*row, words));
  }
  SendMessages(context, step, &outcome);
}

}  // namespace cartwheel
