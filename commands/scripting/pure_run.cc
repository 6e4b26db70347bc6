#include "commands/scripting/pure_run.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "base/memory_budgets.h"

namespace cartwheel {
namespace {

constexpr int64_t kPureRunUs = 100'000;
constexpr size_t kPureBytesPerUs = 100;
// The arguments, their pieces, Lua's buffer, and the result.
constexpr size_t kPureCopies = 4;
// A state of this size waits for no other.
constexpr size_t kSmallPureBytes = 512 << 10;
constexpr uint64_t kPurePortionWork = 100'000;

}  // namespace

PureRun::PureRun(WorkMeter* meter, CpuClock clock, LuaMemory* memory, size_t value_bytes)
    : meter_(meter),
      clock_(clock),
      memory_(memory),
      most_us_(kPureRunUs + static_cast<int64_t>(value_bytes / kPureBytesPerUs)),
      most_bytes_(kPureRunBytes + kPureCopies * value_bytes) {}

PureRun::~PureRun() {
  if (is_queued_) std::erase(memory_->large_runs, this);
  meter_->Spend(unpaid_work_);
}

void PureRun::StopClock() {
  if (since_us_) used_us_ += clock_() - *since_us_;
}

void PureRun::StartClock() {
  if (clock_ != nullptr) since_us_ = clock_();
}

void PureRun::Spend(uint64_t work) {
  unpaid_work_ += work;
  if (unpaid_work_ < kPurePortionWork) return;
  StopClock();
  meter_->Spend(std::exchange(unpaid_work_, 0));
  StartClock();
}

bool PureRun::MayHold(size_t bytes) {
  if (bytes > most_bytes_) {
    has_lacked_memory_ = true;
    return false;
  }
  if (bytes <= kSmallPureBytes || !meter_->takes_turns()) return true;
  if (!std::exchange(is_queued_, true)) {
    memory_->large_runs.push_back(this);
    StopClock();
    while (memory_->large_runs.front() != this && !meter_->stopped()) meter_->Yield();
    StartClock();
  }
  return !meter_->stopped();
}

std::optional<std::string> PureRun::Excess() const {
  if (is_late()) return fmt::format("it ran too long: it has {} ms of CPU time", most_us_ / 1000);
  if (!has_lacked_memory_) return std::nullopt;
  return fmt::format("not enough memory: it may hold {} MiB", most_bytes_ >> 20);
}

}  // namespace cartwheel
