// Copies a source once: from its snapshot, or by SCAN and DUMP where PSYNC is forbidden. The main
// thread.
#pragma once

#include <cstdint>
#include <set>

#include "base/status.h"
#include "ctl/copying/job.h"

namespace cartwheel::ctl {

Result<void> CopyOnce(const ImportJob& job, const Source& source);

// Writes the source's libraries into the ring.
Result<LoadCounts> CopyLibraries(const ImportJob& job, const Endpoint& server, bool replaces);
// Tells the user of keys whose earlier write may still lie on a node that is down.
void WarnOfDoubts(const std::set<DbKey>& keys, Console* console);

}  // namespace cartwheel::ctl
