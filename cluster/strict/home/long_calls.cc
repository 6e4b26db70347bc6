#include "cluster/strict/home/long_calls.h"

#include <algorithm>

#include "cluster/links/long_turns.h"
#include "commands/keys/value_use.h"
#include "commands/string_parts.h"

namespace cartwheel::strict {

namespace {

constexpr ptrdiff_t kMostLeadershipsOfCall = 4;
// One step of a call may take this many times as long as all its slices before.
constexpr int64_t kStepPerSlices = 8;

}  // namespace

LongCalls::LongCalls(const Group* group, Copy* copy, Feed* feed, Executor* executor)
    : group_(group),
      context_(group->context()),
      copy_(copy),
      feed_(feed),
      executor_(executor),
      forget_us_(group->now_us() + 100 * group->NodeTimeoutUs()) {
  for (const BegunCall& begun : group->common()->long_calls) {
    const bool is_ours = begun.db == group->db() && begun.life == group->name().life;
    if (is_ours && begun.ballot.placement == feed->ballot().placement)
      earlier_.push_back(begun.name);
  }
}

void LongCalls::NoteBegun(const CallName& name) {
  constexpr size_t kMostRemembered = 64;
  std::deque<BegunCall>& calls = group_->common()->long_calls;
  const BegunCall begun{group_->name().life, group_->db(), feed_->ballot(), name};
  if (std::ranges::find(calls, begun) != calls.end()) return;
  if (calls.size() == kMostRemembered) calls.pop_front();
  calls.push_back(begun);
}

bool LongCalls::IsHopeless(const CallName& name) {
  if (group_->now_us() > forget_us_) earlier_.clear();
  return std::ranges::count(earlier_, name) >= kMostLeadershipsOfCall;
}

bool LongCalls::Announce(const CallName& name, int64_t allowance_us) {
  const int64_t least_us = context_->long_turns.LeastUs();
  const ptrdiff_t leaderships = std::ranges::count(earlier_, name);
  CHECK(leaderships < kMostLeadershipsOfCall);
  if (leaderships > 0) allowance_us = std::max(allowance_us, least_us) << (2 * leaderships);
  if (allowance_us < least_us) return true;
  NoteBegun(name);
  return context_->long_turns.Announce(executor_->step(), allowance_us);
}

// --- estimates ---

TurnWork LongCalls::WorkToBegin(const ProgramCall& program, size_t call_bytes) const {
  TurnWork work{program.commands.size(), 0, call_bytes + context_->MadeBytes(program)};
  for (const ProgramCall::Command& command : program.commands)
    work.elements += command.words.size();
  const CommandRow* const only = program.transaction ? nullptr : program.commands[0].row;
  if (only == nullptr || (only->flags & kRunsScript) != 0 || ReadsAPart(*only) ||
      IgnoresValues(*only))
    return work;
  program.ForEachKey([&](const KeyName& name) {
    const KeyRef key = copy_->records()->Locate(name.bytes);
    if (!context_->replica.IsCold(key.position, Reach::kOutline))
      work.bytes += context_->replica.Head(key).value_or(VersionHead{}).record_bytes;
  });
  return work;
}

// A short call on a large collection gets little time. A script on few keys may have a large state
// of its own, but may also never end. So its time stops growing.
int64_t LongCalls::SliceAllowanceUs() const {
  constexpr size_t kMostLookedAt = 64;
  if (!executor_->sliced()->has_worked_long()) return 0;
  const auto& entries = executor_->sliced()->workspace()->entries();
  TurnWork loaded{entries.size()};
  for (const Workspace::Entry& entry : entries) {
    if (entry.number == kMostLookedAt) break;
    if (entry.object.elements) loaded.elements += entry.object.elements->size();
  }
  const int64_t ran_us = executor_->step().now.mono_us - sliced_us_;
  const int64_t least_us = context_->long_turns.LeastUs();
  return std::max(std::min(loaded.AllowanceUs(), least_us + kStepPerSlices * ran_us),
                  kStepPerSlices * std::min(2 * ran_us, least_us));
}

// --- the steps of a call ---

bool LongCalls::HasWarned(const CallName& name, size_t bytes) {
  if (TransferUs(bytes) < group_->TimeoutUs() / 2) return true;
  auto& [warned, at_us] = warned_[name.node];
  if (std::exchange(warned, name) == name) return group_->now_us() > at_us;
  at_us = group_->now_us();
  NoteBegun(name);
  feed_->Allow(bytes);
  return false;
}

bool LongCalls::MayRun(const CallName& name, const ProgramCall& program, size_t call_bytes) {
  SlicedCall* const sliced = executor_->sliced();
  if (sliced != nullptr && !sliced->done()) return true;  // it was killed, and stores nothing
  TurnWork work = sliced != nullptr ? TurnWork::OfResults(*sliced->workspace())
                                    : WorkToBegin(program, call_bytes);
  if (sliced != nullptr) work.bytes += sliced->outcome()->reply.size();
  int64_t allowance_us = work.AllowanceUs();
  if (sliced != nullptr) {
    // The time of the slices shows how slow this machine is now.
    if (allowance_us >= context_->long_turns.LeastUs())
      allowance_us += kStepPerSlices * (executor_->step().now.mono_us - sliced_us_);
    allowance_us = std::max(allowance_us, SliceAllowanceUs());
  }
  const bool has_warned = HasWarned(name, work.bytes);
  if (Announce(name, allowance_us) && has_warned) return true;
  group_->TickSoon(executor_->step());
  return false;
}

void LongCalls::OnSliced(const CallName& name) {
  sliced_us_ = executor_->step().now.mono_us;
  warned_.erase(name.node);  // its results need a warning of their own
  NoteBegun(name);
}

void LongCalls::AnnounceSlices(const CallName& name) { Announce(name, SliceAllowanceUs()); }

}  // namespace cartwheel::strict
