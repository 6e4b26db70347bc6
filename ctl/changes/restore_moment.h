// Writes the keys of one moment of a continuous backup into the ring. The main thread.
//
// It replays no history, which would overwrite or flush the ring's own keys. It loads the last
// whole version of each key, as from any backup, and then runs the edits that follow that version.
// The names of the keys that have changed since the snapshot are in memory meanwhile.
#pragma once

#include "base/status.h"
#include "ctl/changes/timeline.h"
#include "ctl/copying/job.h"

namespace cartwheel::ctl {

Result<void> RestoreMoment(const ImportJob& job, const Folder& folder, const Moment& moment,
                           LoadOptions options);

}  // namespace cartwheel::ctl
