// HyperLogLog union: what PFADD, PFCOUNT and PFMERGE take a key for. Two sides of a cut that both
// added elements leave versions; since the union of their registers is what one side would have
// made of all, these commands take the versions together instead of the newest alone.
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
  bool dense = false;  // one of those that came together was
};

struct HyperLogLogRead {
  std::optional<Execution::Value> newest;
  bool several = false;    // others were taken together with it
  std::string_view error;  // the line, when the newest is none; empty otherwise
};

// Adds the live versions of a key. Those beside the newest that are no HyperLogLogs, or damaged
// ones, are left out.
HyperLogLogRead AddVersions(const std::vector<Execution::Value>& versions, HyperLogLogUnion* into);

}  // namespace cartwheel
