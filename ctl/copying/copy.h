// Copies a source once: from its snapshot, or by SCAN and DUMP where PSYNC is forbidden. Files and
// followers use the same steps. The main thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "base/status.h"
#include "ctl/copying/job.h"
#include "ctl/frame/progress.h"
#include "migration/rdb_contents.h"

namespace cartwheel::ctl {

Result<void> CopyOnce(const ImportJob& job, const Source& source);

// Fails if the ring lacks a database that these keys need.
Result<void> CheckFit(const ImportJob& job, const RdbContents& contents);
// For a single Redis with this many keys in each database. It fails if the user then says no.
Result<void> WarnIfSpread(const ImportJob& job, const std::map<uint32_t, uint64_t>& keys);

struct Copied {
  LoadCounts counts;
  std::set<DbKey> doubted;
};
// Adds to `copied`. The job gives `replace` and `only_db`. A stop signal ends it between two keys.
// `progress` may be null.
Result<void> WriteRdb(const ImportJob& job, RdbSource rdb, LoadOptions options, Progress* progress,
                      Copied* copied);
void ReportCopy(const Copied& copied, int64_t elapsed_ms, Console* console);

// Writes the source's libraries into the ring.
Result<LoadCounts> CopyLibraries(const ImportJob& job, const Endpoint& server, bool replaces);
// Names the search indexes that the source lists. A source that refuses FT._LIST names none.
void NameIndexesOf(const ImportJob& job, const Source& source);
// Tells the user of keys whose earlier write may still lie on a node that is down.
void WarnOfDoubts(const std::set<DbKey>& keys, Console* console);
// After a copy: fails if a write with an unknown outcome may yet change one of these keys.
Result<void> CheckDoubts(const ImportJob& job, const std::set<DbKey>& keys);

}  // namespace cartwheel::ctl
