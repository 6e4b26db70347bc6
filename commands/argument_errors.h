// Errors for arguments that a command does not understand. A message is the whole error line.
#pragma once

#include <string>
#include <utility>

#include "base/status.h"
#include "commands/programs.h"

namespace cartwheel {

// For INT64_MIN, where a negative number has a meaning of its own.
inline constexpr std::string_view kNoNegation =
    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";

inline std::unexpected<Status> ErrorLine(std::string line) {
  return Error(ErrorCode::kInvalid, std::move(line));
}
inline std::unexpected<Status> SyntaxError() { return ErrorLine("ERR syntax error"); }
inline std::unexpected<Status> NotAnInteger() { return ErrorLine(std::string(kNotAnInteger)); }

}  // namespace cartwheel
