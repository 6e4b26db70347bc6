// Compares the memory that the options allow with the memory that the process can get. The call
// blocks. Any thread.
#pragma once

#include "server/options/options.h"

namespace cartwheel {

// Logs the budgets under a control group's limit. Warns if `maxmemory` exceeds what that limit
// leaves, or if it or the caches of lmdb exceed the machine's memory.
void WarnOfMemoryLimit(const Options& options);

}  // namespace cartwheel
