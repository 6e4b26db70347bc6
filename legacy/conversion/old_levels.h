// Raises a control image of levels 0 to 3 to level 4, with the cluster states in it. No rise of a
// level has converted data, so nothing else changes. Pure functions.
//
//   image := 4:byte rest | 5:byte level:varint rest       cluster/node/control_image.h has the rest
//   state := 4 body | (5 | 6) level key_is_provisional body         cluster/ring/cluster_state.cc
//
// The forms that begin with 4 are those of level 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"

namespace cartwheel::legacy {

// Nodes may convert with different releases, and must come to the same state. So this never rises.
inline constexpr uint32_t kConvertedLevel = 4;

// Equal states give equal bytes. The epoch and the history stay, because a member that is converted
// later, with an earlier state, must find the others' state a successor of its own.
std::string RaiseState(std::string_view state);

struct RaisedControl {
  std::string image;
  // The level of the node's cluster state, if that has changed. The image's own may be a pledge.
  std::optional<uint32_t> ring_level;
};
// Returns any other image as it is, also one of the first release or of a later one.
Result<RaisedControl> RaiseControl(std::string_view image);

}  // namespace cartwheel::legacy
