// The moments that a continuous backup covers. A time is *covered* if the folder has a step from at
// most two seconds before it, or if the next step has no changes. The main thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/status.h"
#include "ctl/changes/folder.h"
#include "ctl/frame/console.h"

namespace cartwheel::ctl {

// One step of a generation.
struct Moment {
  Generation generation;
  int64_t time_ms = 0;
};

// `until` is the text of --until, or nothing for the latest step. With `only_db`, before-flush
// passes over the flushes of other databases.
Result<Moment> FindMoment(const Folder& folder, const std::optional<std::string>& until,
                          std::optional<uint32_t> only_db, Console* console);

// `cartwheelctl backup --list DIR`.
Result<void> ListFolder(const Folder& folder, Console* console);

}  // namespace cartwheel::ctl
