// Gives the ring's keys and fields their true deadlines back (ctl/copying/held_deadline.h). It
// needs no source, it may run twice, and clients may write meanwhile. The main thread.
#pragma once

#include "base/status.h"
#include "ctl/copying/job.h"
#include "ctl/following/record.h"

namespace cartwheel::ctl {

Result<void> ReleaseDeadlines(const ImportJob& job, const Record& record);

}  // namespace cartwheel::ctl
