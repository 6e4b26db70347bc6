// What a script leaves beside its reply. The node that has run it passes that on.
#pragma once

#include <utility>

#include "cluster/context/node_context.h"
#include "cluster/context/node_step.h"
#include "commands/execution.h"

namespace cartwheel {

inline void LogScripts(const NodeStep& step, ProgramOutcome* outcome) {
  for (auto& [level, text] : std::exchange(outcome->logged, {})) {
    step.effects->log.push_back({static_cast<LogLevel>(level), "script: " + std::move(text)});
  }
}

inline void SendMessages(NodeContext* context, const NodeStep& step, ProgramOutcome* outcome) {
  for (auto& [sharded, channel, text] : std::exchange(outcome->messages, {})) {
    context->audience.Spread(step, sharded, channel, text);
    step.effects->published.push_back({sharded, std::move(channel), std::move(text)});
  }
}

}  // namespace cartwheel
