// MembershipImage: the durable data of Membership. It is part of the node's control image.
//
//   image  := format:varint state:bytes acceptor has_target:varint [target] departing:varint
//   target := ring:8 host:bytes port:varint had_ring:varint
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "cluster/membership/joining/joiner.h"
#include "cluster/membership/register.h"

namespace cartwheel {

struct MembershipImage {
  std::string state;  // encoded; empty: no ring
  AcceptorState acceptor;
  std::optional<JoinTarget> target;
  bool departing = false;
};

std::string EncodeMembershipImage(const MembershipImage& image);
// No bytes are the image of a first start. The states in a result decode.
Result<MembershipImage> DecodeMembershipImage(std::string_view bytes);
// The same, but it leaves the states unchecked.
Result<MembershipImage> ReadMembershipImage(std::string_view bytes);

// A node that has asked to join, or has accepted another member, may have peers already.
bool MayHavePeers(const MembershipImage& image, NodeId id);

}  // namespace cartwheel
