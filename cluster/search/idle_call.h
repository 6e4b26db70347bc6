// IdleCall: asks a member for how long it has seen no use of a temporary index. It travels as the
// question of a MatchesRequest, and the reply comes back as its matches.
//
//   call  := 0xff 0xff 0x7e db:varint name:bytes definition:fixed64 count { silent:fixed64 }
//   reply := microseconds:varint
//
// A Question begins with its database, and no database has the number of those first three bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/types.h"

namespace cartwheel::searching {

struct IdleCall {
  Key index;
  uint64_t definition = 0;  // IndexDefinition::hash
  // The members that the caller cannot ask. The last message from one of them counts as a use.
  std::vector<NodeId> silent = {};

  std::string Encode() const;
  static std::optional<IdleCall> Decode(std::string_view bytes);
};

std::string EncodeIdleReply(int64_t idle_us);
// Returns 0 for bytes that are no reply.
int64_t DecodeIdleReply(std::string_view bytes);

}  // namespace cartwheel::searching
