// Standing: a peer's relation to this node's ring, which decides the messages that it may send. The
// cluster secret only lets a node ask to join. So two rings with one secret never mix their data.
// Node applies this pure function to every message.
#pragma once

#include <cstdint>

namespace cartwheel {

// A node that has left or was removed still counts as a member for this long.
inline constexpr int64_t kFarewellUs = 10'000'000;

enum class Standing : uint8_t {
  kMember,
  kFormer,    // it left or was removed, and may not know
  kStranger,  // it looks for a ring, is of another one, or joined while this node was away
};

// Whether a peer of that standing may send a message of that type.
bool MaySay(Standing standing, uint8_t type);

}  // namespace cartwheel
