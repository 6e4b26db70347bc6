// HyperLogLog union: how PFADD, PFCOUNT and PFMERGE read a key. If both sides of a network
// partition add elements, the key has several versions. The union of their registers equals the
// result of adding all elements on one side. So these commands merge all versions instead of using
// the newest.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "commands/execution.h"
#include "values/hyperloglog_coding.h"

namespace cartwheel {

struct HyperLogLogUnion {
  HllRegisters registers{};
  bool dense = false;  // at least one merged version was dense
};

struct HyperLogLogRead {
  std::optional<Execution::Value> newest;
  bool several = false;    // other versions were merged with the newest
  std::string_view error;  // the error line if the newest is no valid HyperLogLog; else empty
};

// Adds the live versions of a key. Skips older versions that are damaged or are not HyperLogLogs.
HyperLogLogRead AddVersions(const std::vector<Execution::Value>& versions, HyperLogLogUnion* into);

}  // namespace cartwheel
