// The one line with which a node refuses a file that a later release has written.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string_view>

#include "base/status.h"

namespace cartwheel {

// `what` names the format, such as "log format".
inline std::unexpected<Status> LaterRelease(std::string_view path, std::string_view what,
                                            uint64_t found, uint64_t known) {
  return Error(ErrorCode::kInvalid,
               fmt::format("{}: has {} {}, this version of Cartwheel knows {} {}: start the node "
                           "with the later version that wrote it",
                           path, what, found, what, known));
}

}  // namespace cartwheel
