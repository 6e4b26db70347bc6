// Replies with strings that may have any size.
#pragma once

#include <string_view>

#include "commands/execution.h"

namespace cartwheel {

// It asks Execution::Affords by itself, and pauses between pieces when its program runs in slices.
inline void ReplyString(Execution& x, std::string_view value) {
  if (x.AffordsCopy(value.size())) x.reply().Bulk(value, x.meter());
}

}  // namespace cartwheel
