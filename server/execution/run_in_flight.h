// RunInFlight: the commands of a run that go to their replicas (docs/internals/runs.md). It sends
// the waves of its RunPlan, also after its client has gone. One Call holds the run's place in the
// connection's queue. The replies come in any order, and leave together. The loop's thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/api/run_plan.h"
#include "cluster/api/write_kind.h"
#include "commands/program_call.h"
#include "server/execution/client_run.h"
#include "server/session/tracking_state.h"

namespace cartwheel {

class Call;
struct Server;
class RunPool;

class RunInFlight {
 public:
  RunInFlight(RunPool* pool, uint64_t id) : pool_(pool), id_(id) {}

  // Copies the run. The caller then sends the first wave.
  void Begin(Call* place, const ClientRun& run, const RunPlan::Setting& setting, int64_t now_us);
  // For a run with RunPlan::Setting::first_waiting, before its first wave.
  void WaitFor(RunInFlight* earlier);
  void SendWave();
  // Each key of an MGET over several slots is a command of its own here.
  const CommandRun& run() const { return run_; }
  const RunPlan& plan() const { return plan_; }
  size_t word_bytes() const { return bytes_.size(); }

  // Each of these may finish the run. The caller must not use it afterwards.
  void Deliver(const Replies::Reply& reply, std::string_view text, int64_t now_us);
  void Deliver(Answer&& answer);
  // The call that has made the reply of a read has finished.
  void TakeReplyOf(Call* call);
  // Some commands take long, so the replies before them no longer wait.
  void StopWaiting();
  // Whether all open steps wait for their repeat.
  bool is_deferred() const { return open_ == deferred_; }
  // Each of these takes a deferred step. Refuse may finish the run.
  void Repeat(size_t step, ReplyBound bound);
  void Refuse(size_t step, std::string_view line);
  // The client is gone.
  void Abandon();

 private:
  // A part of replies_.
  struct Text {
    size_t begin = 0;
    size_t bytes = 0;
  };
  // Beside each command.
  struct Item {
    Text reply = {};
    Text spare = {};          // empty unless its spare has succeeded
    bool may_pass = false;    // `reply` is what the client gets
    bool has_failed = false;  // the ring has, and not the command
    bool is_repeated = false;
    ReplyBound bound = {};  // of its repeat
    uint16_t spread = 0;    // one more than its index in spreads_, or 0
  };
  // An MGET over several slots.
  struct Spread {
    CommandRun::Command whole;
    size_t first = 0;  // item
    size_t open = 0;
    size_t bytes = 0;  // of its replies
    // By key, or empty. Large elements wait apart, because `replies_` would grow by copying them.
    std::vector<std::string> large = {};
  };
  // What has become of a step.
  struct Result {
    const Replies::Reply& reply;
    std::string_view text;
    int64_t now_us = 0;
    bool has_failed = false;
    std::span<const uint64_t> ends = {};
  };

  void CopyWords(const ClientRun& run);
  void AddSpread(const CommandRun::Command& whole);
  const CommandRun::Command& SentAs(uint64_t id) const { return wave_.commands[id - wave_.id]; }
  bool Defers(uint64_t id, uint64_t refused_bytes);
  void DeliverRead(Answer&& answer);
  // The call makes the reply of the answer's step.
  Call* BeginCall(const Answer& answer, const CommandRun::Command& command);
  void PublishDirectWrite(const Answer& answer) const;
  void Take(const Result& result);
  void SetReply(size_t index, const Result& result);
  void SetPart(size_t index, std::string_view text, int64_t duration_us);
  void JoinSpread(Spread* spread, int64_t duration_us);
  void PassLarge(Spread* spread);
  Text Keep(std::string_view text);
  std::string_view ViewOf(const Text& text) const {
    return {replies_.data() + text.begin, text.bytes};
  }
  void EndStep();
  void NoteWaitingKind(size_t first_waiting);
  void LetFollow(bool has_finished);
  void UseSpares();
  void PassOn();
  void Finish();

  RunPool* const pool_;
  const uint64_t id_;
  Server* server_ = nullptr;
  Call* place_ = nullptr;  // nullptr if the run is free or abandoned
  int64_t begun_us_ = 0;
  CommandRun run_;
  std::string bytes_;  // of its words
  RunPlan plan_;
  SentRun wave_{0, nullptr, {}};  // the open one
  std::vector<Item> items_;
  std::vector<Spread> spreads_;
  std::vector<std::unique_ptr<TrackedCall>> tracked_;  // by item, if the client tracks
  std::vector<std::pair<Call*, uint64_t>> calls_;      // that make replies, with their steps' ids
  std::vector<size_t> failed_reads_;  // the items of this wave that may use their spares
  std::string replies_;
  size_t open_ = 0;      // steps of this wave
  size_t deferred_ = 0;  // of those
  size_t passed_ = 0;    // items whose replies are with `place_`
  // The later waves wait for earlier runs, until those have only writes of `waiting_kind_` open.
  // Their homes keep the order from there. With kData, they wait for the runs' ends.
  WriteKind waiting_kind_ = WriteKind::kData;
  size_t awaited_ = 0;
  bool is_held_ = false;
  std::vector<RunInFlight*> followers_;
  bool is_watched_ = false;
  bool has_waited_ = false;
};

// Reuses the runs in flight, and routes the core's answers to them.
class RunPool {
 public:
  static bool IsOfRun(uint64_t id) { return id >> kTagShift == 1; }
  static size_t StepOf(uint64_t id) { return id % kIdsOfRun; }

  RunInFlight* Take();
  void Return(RunInFlight* run) { free_.push_back(run); }
  void Deliver(const Replies& replies);
  void Deliver(Answer&& answer) { RunOf(answer.id).Deliver(std::move(answer)); }
  // Calls StopWaiting a moment later. The run may be another one by then, which does no harm.
  void Watch(Server* server, RunInFlight* run);

  // The core must not get a wave while its answers are being delivered.
  void NoteDue(RunInFlight* run) { due_.push_back(run); }
  bool HasDueWaves() const { return !due_.empty(); }
  void SendDueWaves();
  bool IsIdle() const { return free_.size() == runs_.size(); }

 private:
  static constexpr uint64_t kIdsOfRun = 2 * ClientRun::kMostParts;  // each may have a spare
  static constexpr int kTagShift = 61;  // above the ids of calls, and below CallPool::Expect's

  RunInFlight& RunOf(uint64_t id) const {
    return *runs_[(id - (uint64_t{1} << kTagShift)) / kIdsOfRun];
  }

  std::vector<std::unique_ptr<RunInFlight>> runs_;
  std::vector<RunInFlight*> free_;
  std::vector<RunInFlight*> watched_;
  std::vector<RunInFlight*> due_;
};

}  // namespace cartwheel
