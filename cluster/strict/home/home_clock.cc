#include "cluster/strict/home/home_clock.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "cluster/strict/shared/calls.h"
#include "storage/collection/deadlines.h"
#include "storage/collection/liveness.h"

namespace cartwheel::strict {
namespace {

// The times of two nodes may differ by this much. Such a gap needs no adjustment.
constexpr int64_t kSmallGapMs = 250;

std::string Postponed(int64_t at_ms, int64_t step_ms) {
  return std::to_string(at_ms < kLatestDueMs - step_ms ? at_ms + step_ms : at_ms);
}

}  // namespace

HomeClock::HomeClock(const Group* group, Copy* copy, Executor* executor, Chores* chores,
                     Progress* progress)
    : group_(group),
      copy_(copy),
      executor_(executor),
      chores_(chores),
      progress_(progress),
      since_us_(group->now_us()),
      time_us_(progress->time_ms * 1000),
      follows_ring_(!progress->may_lag) {
  CODE_PROBE_IF(group_, "strict/new-home-inherits-lag", progress->may_lag);
}

bool HomeClock::IsReady(const Now& now) const {
  const NodeContext& context = *group_->context();
  if (context.whole().members.size() == 1) return true;
  // The voters that have elected this node also answer its pings.
  if (context.ring_clock.may_be_ahead() && group_->voters().size() > 1) return false;
  return group_->now_us() > since_us_ + 2 * group_->TimeoutUs() ||
         (context.replica.knows_time() && !context.ring_clock.MayHaveMissedStep(now));
}

void HomeClock::Advance(const Now& ring) {
  // The time closes a small gap by running slower than the ring's time can slew.
  constexpr int64_t kSlowerByOneIn = 64;
  const int64_t passed_us = std::max<int64_t>(ring.mono_us - mono_us_.value_or(ring.mono_us), 0);
  mono_us_ = ring.mono_us;
  time_us_ += passed_us;
  if (adjustment_) return;
  const int64_t gap_ms = ring.wall_ms - time_ms();
  is_apart_ = gap_ms < -kSmallGapMs || (gap_ms > kSmallGapMs && !follows_ring_);
  if (is_apart_) return;
  const int64_t slower_us = (passed_us + kSlowerByOneIn - 1) / kSlowerByOneIn;
  time_us_ = std::max(time_us_ - slower_us, ring.wall_ms * 1000);
}

void HomeClock::BeginRound(const NodeStep& step, bool has_room, bool is_occupied) {
  const NodeContext& context = *group_->context();
  // The ring's time may have stepped within this turn.
  const Now ring = context.ring_clock.Correct(step.now);
  Advance(ring);
  CHECK(time_ms() >= progress_->time_ms);
  if (!adjustment_) progress_->time_ms = time_ms();
  executor_->BeginRound(step, progress_->time_ms, has_room);
  if (adjustment_ || (is_apart_ && !is_occupied)) {
    Adjust(ring, has_room);
    executor_->BeginRound(step, progress_->time_ms, has_room);
  }
  const bool lags = is_apart_ && !follows_ring_ && time_ms() < ring.wall_ms;
  follows_ring_ = !lags && (context.ring_clock.is_sure() || context.whole().members.size() == 1);
  progress_->may_lag = lags || context.ring_clock.is_disputed();
}

bool HomeClock::NeedsBatch() const {
  // A home that goes on from the last batch prolongs all expiries by that batch's age.
  constexpr int64_t kOldestMs = 1000;
  const Progress& stored = copy_->ledger().progress;
  const int64_t age_ms = progress_->time_ms - stored.time_ms;
  const bool is_due = age_ms < 0 || progress_->may_lag != stored.may_lag ||
                      ((is_apart_ || progress_->may_lag) && age_ms >= kOldestMs);
  // The replicas of a switch compare their serials.
  return is_due && group_->entry().mode == StrictMode::kOn &&
         !group_->context()->replica.disk().TakesNothing();
}

// --- adjustments ---

bool HomeClock::MayAdjust(int64_t step_ms, bool has_room) const {
  const NodeContext& context = *group_->context();
  // A hole may hide a key that needs the adjustment.
  if (progress_->chore != Chore::kNone || !copy_->holes().empty()) return false;
  if (group_->entry().mode != StrictMode::kOn || context.replica.disk().TakesNothing())
    return false;
  return step_ms > 0 ? has_room : context.ring_clock.is_sure();
}

void HomeClock::Adjust(const Now& ring, bool has_room) {
  const NodeStep& step = executor_->step();
  const int64_t step_ms = adjustment_ ? adjustment_->step_ms : ring.wall_ms - time_ms();
  CHECK(std::abs(step_ms) > kSmallGapMs && executor_->sliced() == nullptr);
  if (!MayAdjust(step_ms, has_room)) return adjustment_.reset();
  if (!adjustment_) {
    adjustment_ = Adjustment{step_ms};
    for (const DueKind kind : {DueKind::kExpiry, DueKind::kFields})
      adjustment_->walks.push_back(group_->context()->replica.WalkOf(kind));
  }
  if (WorkOn(&*adjustment_) || !copy_->holes().empty()) return group_->TickSoon(step);
  adjustment_.reset();
  time_us_ += step_ms * 1000;
  progress_->time_ms = time_ms();
  is_apart_ = std::abs(ring.wall_ms - time_ms()) > kSmallGapMs;
  CODE_PROBE_IF(group_, "strict/time-steps-back", step_ms < 0);
  CODE_PROBE_IF(group_, "strict/expiries-postponed", step_ms > 0);
  group_->Log(
      step, LogLevel::kNotice,
      fmt::format("its time steps {:.1f} s {}", static_cast<double>(std::abs(step_ms)) / 1000,
                  step_ms < 0 ? "back, and all expired keys are deleted"
                              : "ahead, and so do all its expiries"));
}

bool HomeClock::WorkOn(Adjustment* adjustment) {
  constexpr int kMostSteps = 2048;
  constexpr size_t kMostBytes = 512 << 10;
  const SliceTimer timer(group_->context()->options.stopwatch);
  if (Collect(adjustment, timer)) return true;
  for (int steps = 0; !adjustment->fields.empty() || !adjustment->records.empty(); ++steps) {
    const bool is_full = steps == kMostSteps || executor_->writes()->size() >= kMostBytes;
    if (steps > 0 && (is_full || timer.IsOver())) return true;
    if (adjustment->fields.empty()) {
      Visit(adjustment);
      continue;
    }
    const auto& [field, at_ms] = adjustment->fields.back();
    const std::string later = Postponed(at_ms, adjustment->step_ms);
    ProgramOutcome outcome;
    executor_->RunNow(
        EncodeCommand(group_->db(), {"hpexpireat", adjustment->key, later, "fields", "1", field}),
        &outcome);
    adjustment->fields.pop_back();
  }
  return false;
}

// Returns false if it has all records.
bool HomeClock::Collect(Adjustment* adjustment, const SliceTimer& timer) {
  const auto note = [&](const Due& due) {
    if (due.position.slot == group_->slot()) adjustment->records.insert(due.position);
    return false;
  };
  const int64_t until_ms = adjustment->step_ms > 0 ? kLatestDueMs : progress_->time_ms + kDueStepMs;
  const DueWalk::Work work{Due::LastAt(until_ms), nullptr, note};
  while (!adjustment->walks.empty()) {
    if (!adjustment->walks.back().Slice(executor_->step().now.mono_us, timer, work)) {
      adjustment->walks.pop_back();
    } else if (timer.IsOver()) {
      return true;
    }
  }
  return false;
}

void HomeClock::Visit(Adjustment* adjustment) {
  const Position position = *adjustment->records.begin();
  bool is_ours = false;  // Other databases may share the slot.
  WalkBudget budget;
  (void)copy_->records()->Walk(position, position, &budget,
                               [&](const Position& /*at*/, ScannedRecord& met) {
                                 adjustment->key = met.Head()->key;
                                 is_ours = true;
                                 return true;
                               });
  if (is_ours && adjustment->step_ms > 0) {
    Postpone(adjustment);
  } else if (is_ours) {
    // One sweep removes only some fields of a large hash.
    const size_t written = executor_->writes()->size();
    chores_->Sweep(copy_->records()->Locate(adjustment->key));
    if (executor_->writes()->size() != written) return;
  }
  adjustment->records.erase(position);
}

// The commands find no key or field that has expired.
void HomeClock::Postpone(Adjustment* adjustment) {
  StoredVersion version;
  if (!executor_->Load(copy_->records()->Locate(adjustment->key), &version, false)) return;
  const int64_t at_ms = KeyExpiryOf(version.object);
  if (version.object.elements && version.object.elements->FirstDeadline() != 0) {
    version.object.elements->ForEachWhileReadable(
        [adjustment](ElementKind kind, const ElementKey& name, const Element& field) {
          if (kind == ElementKind::kHash && DeadlineOf(field) != 0)
            adjustment->fields.emplace_back(name.rest, DeadlineOf(field));
        });
  }
  if (at_ms == 0) return;
  version = {};  // so that the command runs in place
  const std::string later = Postponed(at_ms, adjustment->step_ms);
  ProgramOutcome outcome;
  executor_->RunNow(EncodeCommand(group_->db(), {"pexpireat", adjustment->key, later}), &outcome);
}

}  // namespace cartwheel::strict
