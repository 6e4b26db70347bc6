// The options of DYN.GET, DYN.PUT and DYN.DEL. A failure's message is the whole error line.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "base/status.h"

namespace cartwheel {

// The highest quorums that a command may ask for.
struct DynLimits {
  uint8_t n = 1;
  uint8_t sites = 1;
};

// A quorum of 0 is not given.
struct DynOptions {
  uint8_t r = 0;
  uint8_t w = 0;
  uint8_t sites = 0;
  int64_t expires_at_ms = 0;
  bool keeps_ttl = false;
  bool if_current = false;
};

// `words` are all those of the command with this name, in lower case.
Result<DynOptions> ParseDynOptions(std::string_view name, std::span<const std::string_view> words,
                                   const DynLimits& limits, int64_t wall_ms);
// Reads "R n", "W n" or "SITES n".
Result<void> ParseQuorum(std::string_view name, std::string_view number, const DynLimits& limits,
                         DynOptions* options);

}  // namespace cartwheel
