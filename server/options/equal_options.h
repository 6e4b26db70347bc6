// The one list of options that the members should have in common, and what each member has told of
// them. DYN.HEALTH names those that differ. server/process/option_exchange.h carries the values.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/types.h"
#include "server/options/options.h"

namespace cartwheel {

// By name. A digest stands for a secret. It is only for members, never for a client.
using EqualOptions = std::map<std::string, std::string, std::less<>>;

EqualOptions EqualOptionsOf(const Options& options);

struct MemberOptions {
  NodeId id = 0;
  uint8_t site = 0;
  const EqualOptions* values = nullptr;
};

struct OptionDifference {
  struct Group {
    std::string_view value;  // kRedacted for a secret
    std::vector<NodeId> members;
  };

  std::string_view name;
  std::vector<Group> groups;  // at least two, and the largest first
};

// A member of another release may not tell an option, and then does not count for it. The result
// points into the members' values.
std::vector<OptionDifference> DifferencesAmong(std::span<const MemberOptions> members);

}  // namespace cartwheel
