// Slicer: runs the long calls of a node. Each tick runs one slice of one call, in turn. The owner
// of a call checks every kPauseUs whether it is done. If the owner drops its pointer, the call is
// killed. The loop's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "commands/execution.h"
#include "commands/running_script.h"

namespace cartwheel {

class SlicedCall;

class Slicer {
 public:
  // From the start of one slice to the next. A real slice takes longer, so the node never sleeps.
  static constexpr int64_t kPauseUs = 200;
  // A write that waits for a slot tries again at this interval.
  static constexpr int64_t kRetryUs = 5'000;

  struct Job {
    std::shared_ptr<SlicedCall> call;
    int64_t since_us = 0;               // when the first run of the call began
    std::optional<uint16_t> slot = {};  // if the call runs at the home of its keys
    int64_t holds_from_us = 0;          // from then on the slot's writes wait
    uint64_t transaction = 0;  // its calls run one by one, so that their results can be bounded
  };
  // How a slot treats a write.
  struct Hold {
    bool waits = false;
    ScriptKind busy = ScriptKind::kNone;  // unless kNone, the write is refused
  };

  explicit Slicer(const ProgramSettings* settings);
  ~Slicer();

  void Add(Job job) { jobs_.push_back(std::move(job)); }
  bool empty() const { return jobs_.empty(); }
  void Tick(int64_t now_us);
  int64_t NextDeadline() const;

  Hold HoldOf(uint16_t slot, int64_t now_us) const;
  // The script that has run for the longest time.
  RunningScript OldestScript(int64_t now_us) const;
  // Kills the scripts of that kind that are past busy-reply-threshold. False if there is none.
  bool KillBusy(ScriptKind kind, int64_t now_us);
  // The node stops: from now on every script is killed at that threshold.
  void End() { ends_ = true; }

 private:
  // At most this many scripts run, and as many commands. Each has a stack. Further calls wait.
  static constexpr size_t kMostAtOnce = 64;

  bool IsBusy(const Job& job, int64_t now_us) const;

  const ProgramSettings* settings_;
  std::vector<Job> jobs_;
  size_t turn_ = 0;
  int64_t next_us_ = 0;
  bool ends_ = false;
  std::unique_ptr<ScriptEngine> spare_engine_;
};

}  // namespace cartwheel
