// Writes the keys of an RDB file into the ring, for `import FILE` and `restore`. The main thread.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "ctl/copying/job.h"
#include "migration/load_commands.h"

namespace cartwheel::ctl {

// It checks the whole file first, so a refused one has written nothing. `path` may name a
// pipe, or be "-" for standard input.
Result<void> LoadFile(const ImportJob& job, const std::string& path, LoadOptions options);

struct LoadedRdb {
  std::string name;
  RdbSource bytes;
  std::function<bool(RdbEntry*)> adjust = {};  // as in LoadOptions
};
// The first runs once all is checked, and the second after the last key.
struct AroundLoad {
  std::function<Result<void>()> before;
  std::function<Result<void>()> after;
};
// The same for several RDBs of a backup, with one report.
Result<void> LoadRdbs(const ImportJob& job, LoadOptions options, std::vector<LoadedRdb> rdbs,
                      const AroundLoad& around);

}  // namespace cartwheel::ctl
