// What a script leaves beside its reply. The node that has run it passes that on.
#pragma once

#include <string_view>
#include <utility>

#include "cluster/shared/node_context.h"
#include "cluster/shared/node_step.h"
#include "commands/execution.h"

namespace cartwheel {

inline void LogScripts(const NodeStep& step, ProgramOutcome* outcome) {
  for (auto& [level, text] : std::exchange(outcome->logged, {})) {
    step.effects->log.push_back({static_cast<LogLevel>(level), "script: " + std::move(text)});
  }
}

void SpreadScriptMessages(NodeContext* context, const NodeStep& step, ProgramOutcome* outcome);

// For an EXEC whose home has gone silent: sends the messages of its PUBLISH commands, perhaps
// again.
void RepeatMessages(NodeContext* context, const NodeStep& step, std::string_view call);

inline void SendMessages(NodeContext* context, const NodeStep& step, ProgramOutcome* outcome) {
  if (!outcome->messages.empty()) SpreadScriptMessages(context, step, outcome);
}

}  // namespace cartwheel
