#include "cluster/programs/forwarding/program_table.h"

#include <utility>

#include "base/check.h"
#include "base/sort.h"

namespace cartwheel {

ForwardedProgram* ProgramTable::Add(const NodeStep& step, const ProgramHead& head, Bytes&& call) {
  ForwardedProgram* const program = Take();
  SetStage(program, ProgramStage::kNew);
  program->serial = ++last_serial_;
  program->head = head;
  program->call = std::move(call);
  program->final_us = FinalUs(step, *program);
  Schedule(*program);
  return program;
}

void ProgramTable::Free(ForwardedProgram* program) {
  are_followers_due_ |= program->is_followed;
  SetStage(program, ProgramStage::kFree);
  timetable_->Release(program->id);
  *program = {};
}

void ProgramTable::SetStage(ForwardedProgram* program, ProgramStage stage) {
  CHECK(MayChange(program->stage, stage));
  program->stage = stage;
  program->resume_us = program->doubt_us = program->inquire_us = kNoDeadline;
  program->home = 0;
  program->is_lost = program->takes_long = false;
}

void ProgramTable::SortOldestFirst(std::vector<uint64_t>* ids) const {
  std::erase_if(*ids, [this](uint64_t id) { return Find(id) == nullptr; });
  Sort(ids, {}, [this](uint64_t id) { return Find(id)->serial; });
}

void ProgramTable::AllowTransfer(ForwardedProgram* program, size_t bytes) {
  const int64_t more_us = TransferUs(bytes) - program->transfer_us;
  if (more_us <= 0) return;
  program->transfer_us += more_us;
  program->final_us += 2 * more_us;
  Postpone({&program->inquire_us}, more_us);
  Schedule(*program);
}

void ProgramTable::Prolong(const NodeStep& step, ForwardedProgram* program) {
  program->inquire_us = std::max(program->inquire_us, step.now.mono_us + StageUs(*program));
  program->final_us = std::max(program->final_us, FinalUs(step, *program));
  Schedule(*program);
}

bool ProgramTable::Widen(const NodeStep& step, ForwardedProgram* program, int64_t late_us) {
  const bool has_moved = timetable_->Widen(step.now.mono_us, late_us,
                                           {.final_us = program->final_us,
                                            .timeout_us = &program->inquire_us,
                                            .widened = &program->widened,
                                            .others = {&program->resume_us, &program->doubt_us}});
  if (has_moved) Schedule(*program);
  return has_moved;
}

void ProgramTable::Forgive(int64_t us) {
  ForEach([&](ForwardedProgram* program) {
    Postpone({&program->resume_us, &program->doubt_us, &program->inquire_us, &program->final_us},
             us);
    Schedule(*program);
  });
}

}  // namespace cartwheel
