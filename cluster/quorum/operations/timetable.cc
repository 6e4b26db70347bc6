#include "cluster/quorum/operations/timetable.h"

#include <utility>

#include "base/check.h"

namespace cartwheel {

uint64_t Timetable::Take() {
  const size_t index = NextIndex();
  if (free_.empty()) {
    CHECK(index < kGeneration);
    // The generation starts at random. So an answer to an earlier run of this node matches no
    // request.
    ids_.push_back(context_->random.Below(uint64_t{1} << 32) * kGeneration + index);
    due_us_.push_back(kNoDeadline);
  } else {
    free_.pop_back();
  }
  Count(1);
  return Renumber(ids_[index]);
}

void Timetable::Release(uint64_t id) {
  due_us_[IndexOf(id)] = kNoDeadline;
  free_.push_back(static_cast<uint32_t>(IndexOf(id)));
  Count(-1);
}

void Timetable::FindNextDeadline() {
  next_due_us_ = due_us_.empty() ? kNoDeadline : std::ranges::min(due_us_);
}

bool Timetable::Widen(int64_t now_us, int64_t late_us, const Deadlines& deadlines) {
  // If a tick is later than this, this node is slow, not its peers.
  constexpr int64_t kLateUs = 20'000;
  if (late_us < kLateUs || deadlines.final_us <= now_us) return false;
  const int64_t until_us = now_us + std::min(late_us, context_->timeouts.ReplicaUs());
  if (*deadlines.timeout_us <= now_us) {
    if (std::exchange(*deadlines.widened, true)) return false;
    *deadlines.timeout_us = until_us;
    ++context_->counters.timeouts_widened;
  }
  for (int64_t* const deadline_us : deadlines.others) {
    if (*deadline_us <= now_us) *deadline_us = until_us;
  }
  return true;
}

}  // namespace cartwheel
