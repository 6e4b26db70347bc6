// Compares a source with the ring, key by key and in both directions. It writes nothing. The main
// thread.
#pragma once

#include "base/status.h"
#include "ctl/copying/job.h"

namespace cartwheel::ctl {

// Fails if they differ. It looks only at the databases in which the source has keys.
Result<void> Verify(const ImportJob& job);

}  // namespace cartwheel::ctl
