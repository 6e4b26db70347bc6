// Compares the memory that the options allow with the memory that the process can get. The call
// blocks. Any thread.
#pragma once

#include "server/options/options.h"

namespace cartwheel {

// Logs a warning if `maxmemory` or the caches of lmdb exceed the control group's limit, or the
// machine's memory.
void WarnOfMemoryLimit(const Options& options);

}  // namespace cartwheel
