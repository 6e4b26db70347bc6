#include "storage/lmdb/tree/cold_spell.h"

#include <sys/resource.h>

#include <ctime>
#include <utility>

namespace cartwheel {
namespace {

// This clock moves once in a tick, and takes a few nanoseconds to read.
int64_t CoarseMs() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
}

}  // namespace

bool DiskWaits::HasWaited() {
  rusage usage{};
  if (getrusage(RUSAGE_THREAD, &usage) != 0) return false;
  return std::exchange(faults_, usage.ru_majflt) != usage.ru_majflt;
}

void ColdSpell::Begin() {
  lasts_ = true;
  ends_ms_ = CoarseMs() + kLengthMs;
}

void ColdSpell::NoteRead() {
  const int64_t now_ms = CoarseMs();
  if (std::exchange(looked_ms_, now_ms) != now_ms && waits_.HasWaited()) Begin();
}

void ColdSpell::EndTurn(bool met_cold) {
  if (met_cold) Begin();
  lasts_ = lasts_ && CoarseMs() < ends_ms_;
}

}  // namespace cartwheel
