// ProgramTable owns the forwarded programs, changes their stages, and keeps their deadlines. It
// sends no message.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/programs/shared/forwarded_program.h"
#include "cluster/quorum/operations/in_flight.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class ProgramTable : public InFlight<ForwardedProgram> {
 public:
  using InFlight::InFlight;

  // Returns a program in ProgramStage::kNew. Its final deadline counts from the step's time.
  ForwardedProgram* Add(const NodeStep& step, const ProgramHead& head, Bytes&& call);
  void Free(ForwardedProgram* program);
  // Every change of stage goes through here. The caller then sets the new stage's deadlines.
  static void SetStage(ForwardedProgram* program, ProgramStage stage);
  // Also removes the ids of programs that are gone.
  void SortOldestFirst(std::vector<uint64_t>* ids) const;
  // For a command of a batch, which may become a program later.
  uint64_t NextSerial() { return ++last_serial_; }
  // Counts the operations, too.
  size_t all_in_flight() const { return timetable_->in_flight(); }
  // Whether a followed program has ended since the last TakeFollowersDue.
  bool are_followers_due() const { return are_followers_due_; }
  bool TakeFollowersDue() { return std::exchange(are_followers_due_, false); }

  // Call this after the program's deadlines have changed.
  void Schedule(const ForwardedProgram& program) {
    timetable_->SetDue(program.id, std::min({program.resume_us, program.doubt_us,
                                             program.inquire_us, program.final_us}));
  }
  // The final deadline of a program that begins in this step.
  int64_t FinalUs(const NodeStep& step, const ForwardedProgram& program) const {
    return step.now.mono_us + 2 * StageUs(program);
  }
  // Extends the deadlines for a large value.
  void AllowTransfer(ForwardedProgram* program, size_t bytes);
  // The program's home is at work: the deadlines count from now.
  void Prolong(const NodeStep& step, ForwardedProgram* program);
  // Timetable::Widen.
  bool Widen(const NodeStep& step, ForwardedProgram* program, int64_t late_us);
  // This node was paused for `us`. Every program keeps the time that it had left.
  void Forgive(int64_t us);

 private:
  uint64_t last_serial_ = 0;
  bool are_followers_due_ = false;
};

}  // namespace cartwheel
