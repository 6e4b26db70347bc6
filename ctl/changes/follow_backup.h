// `cartwheelctl backup --follow DIR`: writes the stream of changes into a folder. The main thread.
#pragma once

#include "base/status.h"
#include "ctl/frame/subcommand.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel::ctl {

// It runs until a stop signal.
Result<void> FollowIntoFolder(const Invocation& invocation, RdbFamily family, Console* console);

}  // namespace cartwheel::ctl
