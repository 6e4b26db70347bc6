// ImportJob: what the user wants of an import from a running server.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ctl/copying/ring.h"
#include "ctl/copying/source.h"
#include "ctl/frame/console.h"

namespace cartwheel::ctl {

// The key of a follower's record begins so (ctl/following/record.h).
inline constexpr std::string_view kRecordPrefix = "cartwheelctl:following:";

struct ImportJob {
  Endpoint source;
  DatabaseChoice choice;
  std::string spool_directory;
  int64_t patience_ms = 0;
  bool replaces = false;
  bool mirrors = false;
  bool scans = false;
  Ring* ring = nullptr;
  Console* console = nullptr;
};

}  // namespace cartwheel::ctl
