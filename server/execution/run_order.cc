// RunInFlight: how the pushes of one run wait for the earlier runs of their connection.
#include <span>
#include <vector>

#include "server/execution/run_in_flight.h"

namespace cartwheel {
namespace {

// The kind of all these commands, if each is a write of one key at its home. Otherwise kData.
WriteKind CommonKind(std::span<const CommandRun::Command> commands, bool skips_others) {
  WriteKind common = WriteKind::kData;
  for (const CommandRun::Command& command : commands) {
    const WriteKind kind = command.only_reads
                               ? WriteKind::kData
                               : WriteKindOf(*command.row, command.Has(CommandRun::kTransaction));
    if (kind == WriteKind::kData && skips_others) continue;
    if (kind == WriteKind::kData || command.keys.count != 1 || !command.GoesHome() ||
        (common != WriteKind::kData && common != kind))
      return WriteKind::kData;
    common = kind;
  }
  return common;
}

}  // namespace

void RunInFlight::NoteWaitingKind(size_t first_waiting) {
  waiting_kind_ = CommonKind(std::span(run_.commands).subspan(first_waiting), true);
}

void RunInFlight::WaitFor(RunInFlight* earlier) {
  if (waiting_kind_ != WriteKind::kData && !earlier->plan_.HasNextWave() &&
      CommonKind(earlier->wave_.commands, false) == waiting_kind_)
    return;
  ++awaited_;
  earlier->followers_.push_back(this);
}

void RunInFlight::LetFollow(bool has_finished) {
  const WriteKind open =
      has_finished || plan_.HasNextWave() ? WriteKind::kData : CommonKind(wave_.commands, false);
  std::erase_if(followers_, [&](RunInFlight* follower) {
    if (!has_finished && (open == WriteKind::kData || open != follower->waiting_kind_))
      return false;
    if (--follower->awaited_ == 0 && follower->is_held_) pool_->NoteDue(follower);
    return true;
  });
}

}  // namespace cartwheel
