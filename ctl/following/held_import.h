// Ends a *held* import: one that began below level 2, where the follower kept keys from expiring by
// held deadlines (migration/held_deadline.h). A ring or a backup may still have those. No follower
// of this release makes or continues such an import. The main thread.
//
// Its record is a hash in the ring's last database, under FollowerName. It has the fields of
// ctl/following/record.h, and these:
//
//   owner   the follower that may write; it ends when it finds another name here
//   first   "yes" until the first copy is complete
//   held    "keys" and "fields", if it has written such held deadlines
//
// A second hash, under kRecordPrefix, has a field with the key of each such record.
#pragma once

#include "base/status.h"
#include "ctl/copying/job.h"

namespace cartwheel::ctl {

// Whether the ring has such a record for this source.
Result<bool> HasHeldImport(const ImportJob& job);
// Ends its follower, gives the keys their true deadlines, and removes the record. It may run twice.
Result<void> EndHeldImport(const ImportJob& job);
// Gives the keys of all databases their true deadlines, as a restored backup may have held ones
// without a record. It fails if the ring has the record of another held import.
Result<void> ReleaseAllDeadlines(const ImportJob& job);

}  // namespace cartwheel::ctl
