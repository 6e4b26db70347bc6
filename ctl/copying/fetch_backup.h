// Reads a backup from a node (DYN.BACKUP). The main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "ctl/frame/connection.h"
#include "ctl/frame/progress.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel::ctl {

struct Fetched {
  uint64_t keys = 0;
  uint64_t partitions_behind = 0;
  bool has_unresolved = false;
};

// Only the last bytes come with a signature, which replaces the file's first bytes.
using OnBackupBytes = std::function<Result<void>(std::string bytes, std::string_view signature)>;

// A stop signal ends it with an error.
Result<Fetched> FetchBackup(Connection* node, RdbFamily family, bool forces,
                            const OnBackupBytes& take, Progress* progress);

}  // namespace cartwheel::ctl
