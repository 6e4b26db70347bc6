// Replayer: runs the steps of the stream in the ring, in pipelines. It never sends a step twice.
// If a step fails, has no effect or has an unknown outcome, it leaves the step's keys to the
// Mender. The main thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "ctl/copying/job.h"
#include "ctl/following/mender.h"
#include "migration/replay_plan.h"

namespace cartwheel::ctl {

class Replayer {
 public:
  Replayer(const ImportJob& job, Mender* mender) : job_(job), mender_(mender) {}

  // Afterwards the ring has the effect of every step. An earlier follower may have run those that
  // end at `doubt_until` or before.
  Result<void> Replay(std::vector<PlannedStep> steps, uint64_t doubt_until);

 private:
  bool MayRun(const PlannedStep& step, uint64_t doubt_until);
  bool Awaits(const PlannedStep& step) const;
  std::span<const DbKey> KeysToProbe(const PlannedStep& step) const;
  void Send(PlannedStep step);
  void Collect();
  void Judge(const PlannedStep& step, const Reply& reply, std::vector<PlannedStep>* pushes);
  void WarnOnce(const PlannedStep& step, std::string_view what, std::string_view why);
  void Doubt(const PlannedStep& step, std::string_view why);

  const ImportJob& job_;
  Mender* mender_;
  std::map<uint32_t, Connection*> nodes_;  // by the source's database
  std::deque<PlannedStep> sent_;
  std::set<DbKey> awaiting_;  // keys whose push waits for the element of a pop
  std::string trouble_;       // why an outcome is unknown
  std::set<std::string> warned_;
};

}  // namespace cartwheel::ctl
