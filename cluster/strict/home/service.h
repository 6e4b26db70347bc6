// Service gives each kind of call its meaning (cluster/strict/shared/calls.h). It runs a lane's
// next calls within a round, and writes their replies. After each write it serves the clients that
// have waited for it.
//
// Invariants:
//   - A lane's calls run in their order. Its mark moves by one for each call that gets its reply.
//   - At most one call is in slices. No other call uses a key meanwhile, and no wipe is under way.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "cluster/shared/alarms.h"
#include "cluster/strict/home/chores.h"
#include "cluster/strict/home/lane_receiver.h"
#include "cluster/strict/home/long_calls.h"

namespace cartwheel::strict {

using LaneReceivers = std::map<NodeId, LaneReceiver>;

class Service {
 public:
  Service(const Group* group, Copy* copy, Feed* feed, LaneReceivers* receivers, Progress* progress)
      : group_(group),
        copy_(copy),
        receivers_(receivers),
        progress_(progress),
        since_us_(group->now_us()),
        long_calls_(group, copy, feed, &executor_) {}

  Executor* executor() { return &executor_; }
  Chores* chores() { return &chores_; }
  // The scripts' messages since the last call.
  std::vector<ScriptMessage> TakeMessages() { return std::exchange(messages_, {}); }
  // Whether calls wait for long work.
  bool IsOccupied();
  // kNone, unless a script has run past busy-reply-threshold.
  ScriptKind Busy() const;

  // Finishes a sliced call if it is done, and does some chores.
  void BeginRound();
  // Returns how many calls have got their replies. 0: the lane must wait for another round.
  size_t RunNext(LaneReceiver* receiver);
  // Cancels the lane's tickets, and tells its coordinator.
  void Reset(LaneReceiver* receiver);
  // LaneReceiver::Close. The service must not be occupied, unless the lane has no pops.
  void Close(LaneReceiver* receiver, uint64_t next_run);

 private:
  static CallName NextOf(const LaneReceiver& receiver) {
    return {receiver.node(), receiver.marks().run, receiver.marks().call};
  }
  bool AwaitsMend();
  size_t RunCommands(LaneReceiver* receiver, std::string_view calls);
  // These return false if the call must come again.
  bool RunFirst(LaneReceiver* receiver, std::string_view calls);
  bool Run(LaneReceiver* receiver, const LaneCall& call);
  bool RunProgram(LaneReceiver* receiver, const LaneCall& call);
  bool RunOnKey(LaneReceiver* receiver, const LaneCall& call);
  bool RunScan(LaneReceiver* receiver, const LaneCall& call);
  bool RefuseDamaged(LaneReceiver* receiver);
  void LetWait(LaneReceiver* receiver, const LaneCall& call, const ProgramCall& program);
  void Reply(LaneReceiver* receiver, ReplyKind kind, uint64_t number, ProgramOutcome* outcome);
  void ReplyServed(LaneReceiver* receiver, uint64_t ticket, std::string_view call);
  void ServeTickets();
  void RetryLater(const Waiting& waiting);

  const Group* const group_;
  Copy* const copy_;
  LaneReceivers* const receivers_;
  Progress* const progress_;
  const int64_t since_us_;
  Tickets tickets_;
  Executor executor_{group_, copy_, &tickets_};
  Chores chores_{group_, copy_, &executor_, &tickets_};
  LongCalls long_calls_;
  Alarms<std::string> retries_;       // keys, by Waiting::retry_ms
  bool has_skipped_tickets_ = false;  // their keys were damaged
  CallName sliced_;                   // valid while the executor has a sliced call
  int64_t sliced_us_ = 0;             // by Group::now_us: when its slices began
  std::vector<ScriptMessage> messages_;
  CommandRun run_;
  size_t window_ = CommandRun::kMostCommands;
  std::vector<size_t> ends_;  // of the commands of `run_`, among the calls
  ProgramOutcome outcome_;
};

}  // namespace cartwheel::strict
