// `cartwheelctl import --follow`: copies a source, and then applies its writes until a stop signal
// (docs/internals/following.md). The main thread.
#pragma once

#include "base/status.h"
#include "ctl/copying/job.h"

namespace cartwheel::ctl {

// If the ring has the record of an earlier follower, this one goes on from there, and waits for a
// source that is away.
Result<void> Follow(const ImportJob& job);
// Ends an import without its source. If the record is gone, it looks at all databases.
Result<void> Detach(const ImportJob& job);

}  // namespace cartwheel::ctl
