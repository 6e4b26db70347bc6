// Writes the keys of an RDB file into the ring, for `import FILE` and `restore`. The main thread.
#pragma once

#include <string>

#include "base/status.h"
#include "ctl/copying/job.h"
#include "migration/load_commands.h"

namespace cartwheel::ctl {

// It checks the whole file first, so a refused one has written nothing. `path` may name a
// pipe, or be "-" for standard input.
Result<void> LoadFile(const ImportJob& job, const std::string& path, LoadOptions options);

}  // namespace cartwheel::ctl
