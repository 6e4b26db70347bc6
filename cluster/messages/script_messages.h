// The messages of SCRIPT KILL, FUNCTION KILL and FUNCTION STATS, and the notice of changed
// libraries (cluster/requests/script_survey.h). They are data messages, as those of
// cluster/messages/messages.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/messages/frame.h"
#include "commands/running_script.h"

namespace cartwheel {

// "Kill your busy scripts of this kind. Which is your oldest script after that?"
struct ScriptsRequest {
  static constexpr uint8_t kType = 94;
  uint64_t request = 0;
  uint64_t epoch = 0;
  ScriptKind kill = ScriptKind::kNone;
  bool libraries_changed = false;  // Feature::kEndedLeases
};
struct ScriptsResponse {
  static constexpr uint8_t kType = 95;
  uint64_t request = 0;
  bool killed = false;
  RunningScript oldest;
};

}  // namespace cartwheel
