// RunPlan keeps the order of a run's commands with few round trips (docs/internals/runs.md). It
// divides them into *waves*. The sender of a run begins a wave when all commands of the wave before
// have their answers. Within a wave, only commands that go to their home depend on each other.
//
//   GET k   INCR k   GET k   INCR k   GET k
//     0       1        1       1        2      the wave
//
// The middle GET runs at the home. If that dies, the GET must not run again, because it could see
// the second INCR. So it has a *spare*: the same read in an earlier wave.
// A push gets a later wave than the data before it (write_kind.h).
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "cluster/api/run.h"

namespace cartwheel {

class RunPlan {
 public:
  struct Setting {
    RunPlace place = RunPlace::kInBatches;
    bool is_followed = false;  // more commands of the connection wait behind the run
    // From this command on, pushes and the like stay out of wave 0: they wait for earlier runs.
    size_t first_waiting = SIZE_MAX;
  };
  // What is sent for a command. The steps are sorted by their waves.
  struct Step {
    uint16_t command = 0;  // its index in the run
    uint16_t wave = 0;
    bool is_spare = false;
  };

  // Changes the ways and flags of the commands. The run must stay while the plan is in use.
  void Make(const Setting& setting, CommandRun* run);

  size_t size() const { return steps_.empty() ? run_->commands.size() : steps_.size(); }
  Step operator[](size_t index) const {
    return steps_.empty() ? Step{static_cast<uint16_t>(index)} : steps_[index];
  }
  bool HasNextWave() const { return sent_ < size(); }
  bool IsAtWaveZero() const { return steps_.empty() || steps_[sent_].wave == 0; }
  // Step i gets the id `id + i`.
  SentRun NextWave(uint64_t id);
  // The same for keys whose slots may have changed. A command with several keys then goes alone,
  // because their home no longer orders it. The rest of the wave becomes the next one.
  SentRun NextPartOfWave(uint64_t id);
  // Whether a wave has taken the command.
  bool IsSent(size_t command) const {
    return !HasNextWave() ||
           (!steps_.empty() && steps_[notes_[command].step].wave < steps_[sent_].wave);
  }
  // For a command with kKeepsOrder that has failed, once its wave has ended. The spare's reply will
  // do, unless the client gets the reply of an earlier command whose effect the spare has missed.
  bool MayUseSpare(size_t command, absl::FunctionRef<bool(size_t command)> has_failed) const;

 private:
  using Indexes = std::span<const uint16_t>;
  // Beside each command.
  struct Note {
    uint16_t wave = 0;            // as its slot has planned it; its step may get a later one
    uint16_t step = 0;            // not that of its spare
    bool follows_write = false;   // of its group, perhaps through another read
    bool precedes_write = false;  // likewise
    uint32_t first_hash = 0;      // its keys, in hashes_
    uint32_t hashes = 0;
    uint64_t mask = 0;  // commands without a common bit have no common key
  };

  bool Reads(size_t command) const { return run_->commands[command].only_reads; }
  bool GoesHome(size_t command) const { return run_->commands[command].GoesHome(); }
  void NoteKeys(Indexes commands);
  bool Conflict(size_t one, size_t other) const;
  template <typename Iterator>
  void MarkDependents(Iterator begin, Iterator end, bool Note::*mark);
  void PlanLane();
  void PlanSlots();
  void PlanKinds();
  void SendChainedWritesHome(Indexes slot);
  size_t FillGroup(Indexes rest);
  void PlanSlot(Indexes slot);
  void ListSteps();

  Setting setting_;
  CommandRun* run_ = nullptr;
  std::vector<Step> steps_;                    // empty if the run is one wave
  std::vector<CommandRun::Command> commands_;  // of the steps
  size_t sent_ = 0;                            // steps
  std::vector<Note> notes_;
  std::vector<uint64_t> hashes_;
  std::vector<uint16_t> indexes_;
  std::vector<uint16_t> group_;
};

}  // namespace cartwheel
