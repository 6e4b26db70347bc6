#include "tests/simulation/pipelines/sent_pipeline.h"

#include <fmt/format.h>

#include <utility>

#include "storage/collection/chunks.h"

namespace cartwheel::sim {

SentPipeline::SentPipeline(World* world, int node, uint32_t db, std::vector<CallWords> calls,
                           uint64_t first_id)
    : world_(world),
      node_(node),
      first_id_(first_id),
      calls_(std::move(calls)),
      replies_(calls_.size()),
      spares_(calls_.size()) {
  const Node& coordinator = world->node(node);
  for (CallWords& call : calls_) {
    NameScriptBySha(coordinator, &call.front());
    CommandRun::Command& command = AddCall(coordinator, db, call, call.size() > 1, &run_);
    command.way = OwnWayOfCall(command);
    command.only_reads = CallOnlyReads(coordinator, run_, command);
  }
  plan_.Make({coordinator.keys().PlaceOfRuns(db)}, &run_);
  CHECK(plan_.size() <= kMostIds);
}

void SentPipeline::Advance() {
  if (!open_.empty() || !plan_.HasNextWave() || !world_->TakesInput(node_)) return;
  const SentRun wave = plan_.NextWave(first_id_);
  for (size_t i = 0; i < wave.commands.size(); ++i) open_.insert(wave.id + i);
  world_->SubmitWave(node_, wave);
}

bool SentPipeline::OnAnswer(const Answer& answer) {
  if (open_.erase(answer.id) == 0) return false;
  const RunPlan::Step step = plan_[answer.id - first_id_];
  (step.is_spare ? spares_ : replies_)[step.command] = ReplyOf(answer);
  was_sloppy_ = was_sloppy_ || answer.sloppy;
  return true;
}

std::optional<std::string> SentPipeline::ReplyOf(const Answer& answer) const {
  if (const auto* program = std::get_if<ProgramAnswer>(&answer.result))
    return program->outcome.reply;
  if (std::holds_alternative<PutAnswer>(answer.result)) return "+OK\r\n";
  const auto* read = std::get_if<ReadAnswer>(&answer.result);
  if (read == nullptr) return std::nullopt;
  Object object = read->object;
  Unchunk(&object);
  const Sibling* const newest = object.Newest({world_->NowOf(node_).wall_ms, 0});
  if (newest == nullptr) return "$-1\r\n";
  return fmt::format("${}\r\n{}\r\n", newest->bytes.size(), std::string(newest->bytes));
}

SentPipeline::Results SentPipeline::Finish() const {
  CHECK(IsDone());
  const auto has_failed = [this](size_t call) { return !replies_[call]; };
  Results results = replies_;
  for (size_t i = 0; i < results.size(); ++i) {
    if (has_failed(i) && spares_[i] && plan_.MayUseSpare(i, has_failed)) results[i] = spares_[i];
  }
  return results;
}

}  // namespace cartwheel::sim
