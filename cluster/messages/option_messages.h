// The message by which members compare their options. The core knows few options, so the driver
// handles it (server/process/option_exchange.h).
#pragma once

#include <cstdint>
#include <string_view>

#include "base/feature.h"
#include "cluster/messages/frame.h"

namespace cartwheel {

// "These are my options." A member answers a request with its own.
struct OptionsTold {
  static constexpr uint8_t kType = 245;
  static constexpr Feature kFeature = Feature::kToldOptions;
  uint64_t run = 0;     // new at each start of the sender
  uint64_t serial = 0;  // from 1; it rises with each change in that run
  // In a response, the request's two numbers. In a request, 0.
  uint64_t heard_run = 0;
  uint64_t heard_serial = 0;
  // { name value }, each with its length before it.
  std::string_view values;
};

}  // namespace cartwheel
