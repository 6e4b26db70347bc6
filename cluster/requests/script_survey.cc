#include "cluster/requests/script_survey.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

ScriptsAnswer ScriptSurvey::AskHere(const NodeStep& step, ScriptKind kill) {
  const bool killed = context_->slicer.KillBusy(kill, step.now.mono_us);
  return {killed, context_->slicer.OldestScript(step.now.mono_us)};
}

void ScriptSurvey::Start(const NodeStep& step, uint64_t client, const ScriptsOperation& operation) {
  const uint64_t request = context_->NewOperation();
  Survey& survey = surveys_[request];
  survey = {client, step.now.mono_us + context_->timeouts.ReplicaUs(),
            AskHere(step, operation.kill)};
  for (const Member& member : context_->state->members) {
    if (member.id == context_->self() || !context_->liveness.IsAlive(member.id)) continue;
    survey.awaited.push_back(member.id);
    step.Request(member.id, ScriptsRequest{request, context_->epoch(), operation.kill});
  }
  Tick(step);
}

void ScriptSurvey::OnRequest(const NodeStep& step, NodeId from, const ScriptsRequest& request) {
  ScriptsAnswer here = AskHere(step, request.kill);
  step.Respond(from, ScriptsResponse{request.request, here.killed, std::move(here.oldest)});
}

void ScriptSurvey::OnResponse(const NodeStep& step, NodeId from, const ScriptsResponse& response) {
  const auto found = surveys_.find(response.request);
  if (found == surveys_.end() || std::erase(found->second.awaited, from) == 0) return;
  ScriptsAnswer& answer = found->second.answer;
  answer.killed = answer.killed || response.killed;
  if (response.oldest.duration_us > answer.oldest.duration_us) answer.oldest = response.oldest;
  Tick(step);
}

void ScriptSurvey::Tick(const NodeStep& step) {
  std::erase_if(surveys_, [&](const auto& entry) {
    const Survey& survey = entry.second;
    if (!survey.awaited.empty() && step.now.mono_us < survey.until_us) return false;
    step.effects->answers.push_back({survey.client, 0, survey.answer});
    return true;
  });
}

int64_t ScriptSurvey::NextDeadline() const {
  int64_t next_us = INT64_MAX;
  for (const auto& [request, survey] : surveys_) next_us = std::min(next_us, survey.until_us);
  return next_us;
}

}  // namespace cartwheel
