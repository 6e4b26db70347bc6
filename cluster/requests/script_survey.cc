#include "cluster/requests/script_survey.h"

#include <utility>

#include "cluster/shared/ask_live_peers.h"

namespace cartwheel {

ScriptsAnswer ScriptSurvey::AskHere(const NodeStep& step, ScriptKind kill) {
  const bool killed = context_->slicer.KillBusy(kill, step.now.mono_us);
  return {killed, context_->slicer.OldestScript(step.now.mono_us)};
}

void ScriptSurvey::Start(const NodeStep& step, uint64_t client, const ScriptsOperation& operation) {
  const ScriptsRequest request{context_->NewOperation(), context_->epoch(), operation.kill,
                               operation.libraries_changed};
  Survey survey = AskLivePeers(*context_, step, context_->state->MemberIds(), request,
                               context_->timeouts.ReplicaUs());
  surveys_.Add(request.request, std::move(survey), {client, AskHere(step, operation.kill)});
  Tick(step);
}

void ScriptSurvey::OnRequest(const NodeStep& step, NodeId from, const ScriptsRequest& request) {
  if (request.libraries_changed) step.effects->libraries_changed = true;
  ScriptsAnswer here = AskHere(step, request.kill);
  step.Respond(from, ScriptsResponse{request.request, here.killed, std::move(here.oldest)});
}

void ScriptSurvey::OnResponse(const NodeStep& step, NodeId from, const ScriptsResponse& response) {
  Tally* const tally = surveys_.StrikeOff(response.request, from);
  if (tally == nullptr) return;
  ScriptsAnswer& answer = tally->answer;
  ++answer.peers;
  answer.killed = answer.killed || response.killed;
  if (response.oldest.duration_us > answer.oldest.duration_us) answer.oldest = response.oldest;
  Tick(step);
}

void ScriptSurvey::Tick(const NodeStep& step) {
  for (Tally& tally : surveys_.TakeEnded(step.now.mono_us)) {
    step.effects->answers.push_back({tally.client, 0, std::move(tally.answer)});
  }
}

}  // namespace cartwheel
