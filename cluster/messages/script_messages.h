// The messages of SCRIPT KILL, FUNCTION KILL and FUNCTION STATS (cluster/requests/script_survey.h).
// They are data messages, as those of cluster/messages/messages.h.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "commands/running_script.h"

namespace cartwheel {

// "Kill your busy scripts of this kind. Which is your oldest script after that?"
struct ScriptsRequest {
  static constexpr uint8_t kType = 94;
  uint64_t request = 0;
  uint64_t epoch = 0;
  ScriptKind kill = ScriptKind::kNone;
};
struct ScriptsResponse {
  static constexpr uint8_t kType = 95;
  uint64_t request = 0;
  bool killed = false;
  RunningScript oldest;
};

void Encode(const ScriptsRequest& message, std::string* out);
void Encode(const ScriptsResponse& message, std::string* out);
bool Decode(std::span<const std::string_view> fields, ScriptsRequest* message);
bool Decode(std::span<const std::string_view> fields, ScriptsResponse* message);

}  // namespace cartwheel
