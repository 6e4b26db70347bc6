// Checks at its start that a follower may run the commands that it needs only later, such as those
// of a new copy or of the stop. It queues them in a MULTI, which it never runs. The main thread.
#pragma once

#include "base/status.h"
#include "ctl/copying/job.h"

namespace cartwheel::ctl {

// Both fail if a command is renamed or forbidden. They only warn of one that a follower may never
// need.
Result<void> CheckRightsInRing(const ImportJob& job);
Result<void> CheckRightsAtSource(const ImportJob& job, const Source& source);

}  // namespace cartwheel::ctl
