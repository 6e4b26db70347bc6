// The one place where cartwheelctl looks at a ring's feature level. All other code may assume the
// commands and replies of release 0.5.0. Any thread.
#pragma once

#include "base/status.h"
#include "ctl/frame/connection.h"

namespace cartwheel::ctl {

// No other failure of Connection::Open has this code.
inline constexpr ErrorCode kRingIsTooOld = ErrorCode::kBadContext;

// Fails if the node is in a ring below level 4. A node without a ring passes, and so does a server
// that refuses the question: a user who may only take backups cannot ask it.
Result<void> CheckRingLevel(Connection* node);

}  // namespace cartwheel::ctl
