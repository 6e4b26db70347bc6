// Compares a source with the ring, key by key and in both directions. It writes nothing. The main
// thread.
#pragma once

#include <string_view>

#include "base/status.h"
#include "ctl/copying/job.h"

namespace cartwheel::ctl {

// Fails if they differ. It looks only at the databases in which the source has keys. Its messages
// call that server `role`, which is "target" after an export.
Result<void> Verify(const ImportJob& job, std::string_view role = "source");

}  // namespace cartwheel::ctl
