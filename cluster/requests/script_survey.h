// ScriptSurvey: asks every live member for its long scripts, and tells it to kill them. A script
// runs at the home of its keys, so SCRIPT KILL cannot know where. A member that stays silent for
// replica-timeout counts as having no script. The question may also tell of changed libraries.
#pragma once

#include <cstdint>

#include "cluster/api/survey.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class ScriptSurvey {
 public:
  explicit ScriptSurvey(NodeContext* context) : context_(context) {}

  void Start(const NodeStep& step, uint64_t client, const ScriptsOperation& operation);
  void OnRequest(const NodeStep& step, NodeId from, const ScriptsRequest& request);
  void OnResponse(const NodeStep& step, NodeId from, const ScriptsResponse& response);
  // Answers the surveys that are complete, or whose time is over.
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return surveys_.NextDeadline(); }

 private:
  struct Tally {
    uint64_t client = 0;
    ScriptsAnswer answer;
  };

  ScriptsAnswer AskHere(const NodeStep& step, ScriptKind kill);

  NodeContext* context_;
  Surveys<Tally> surveys_;
};

}  // namespace cartwheel
