// The two ways in which a follower gets to its links: it continues where its record says, or it
// copies the source anew. The main thread.
#pragma once

#include <memory>
#include <vector>

#include "base/status.h"
#include "ctl/copying/job.h"
#include "ctl/following/link.h"
#include "ctl/following/record.h"

namespace cartwheel::ctl {

// One for each shard. A Result of a vector needs elements that it can copy.
using Links = std::vector<std::shared_ptr<Link>>;

// Returns no links, and warns, if a shard cannot continue.
Result<Links> ContinueLinks(const ImportJob& job, const Source& source, const Record& record);

// Receives and checks all snapshots before it changes the ring. It then empties the databases that
// hold nothing but an earlier copy, and loads.
Result<Links> CopyAnew(const ImportJob& job, const Source& source, Record* record);

}  // namespace cartwheel::ctl
