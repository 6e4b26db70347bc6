// The messages of WAIT and WAITAOF (cluster/requests/sync_survey.h). They are
// data messages, as those of cluster/messages/messages.h.
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/messages/frame.h"

namespace cartwheel {

// "What do you hold of these keys and slots? Answer once that is on your disk."
struct SyncRequest {
  static constexpr uint8_t kType = 130;
  uint64_t request = 0;
  uint64_t epoch = 0;
  std::string_view keys;    // { db:varint key:bytes }
  std::string_view slots;   // varints
  bool skips_sync = false;  // answer without a sync; Feature::kUnsyncedReports
};
// A SyncReport (cluster/api/client_op.h).
struct SyncResponse {
  static constexpr uint8_t kType = 131;
  uint64_t request = 0;
  bool has_disk = false;
  std::string_view contexts;  // { encoded:bytes }
  std::string_view sums;      // { fixed64 }
};

}  // namespace cartwheel
