// ScriptSurvey: asks every live member for its long scripts, and tells it to kill them. A script
// runs at the home of its keys, so SCRIPT KILL cannot know where. A member that stays silent for
// replica-timeout counts as having no script.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "cluster/context/node_context.h"

namespace cartwheel {

class ScriptSurvey {
 public:
  explicit ScriptSurvey(NodeContext* context) : context_(context) {}

  void Start(const NodeStep& step, uint64_t client, const ScriptsOperation& operation);
  void OnRequest(const NodeStep& step, NodeId from, const ScriptsRequest& request);
  void OnResponse(const NodeStep& step, NodeId from, const ScriptsResponse& response);
  // Answers the surveys that are complete, or whose time is over.
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;

 private:
  struct Survey {
    uint64_t client = 0;
    int64_t until_us = 0;
    ScriptsAnswer answer;
    std::vector<NodeId> awaited = {};
  };

  ScriptsAnswer AskHere(const NodeStep& step, ScriptKind kill);

  NodeContext* context_;
  std::map<uint64_t, Survey> surveys_;  // by request
};

}  // namespace cartwheel
