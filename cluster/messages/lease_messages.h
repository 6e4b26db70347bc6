// The messages of read leases (docs/internals/leases.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "cluster/api/types.h"
#include "cluster/messages/transit.h"

namespace cartwheel {

// Asks for a lease, or renews it.
struct LeaseRequest {
  static constexpr uint8_t kType = 115;
  static constexpr size_t kMostSums = 256;
  uint64_t epoch = 0;
  Stamp stamp;
  bool of_cache = false;
  std::string_view sums = {};  // { partition:varint sum:fixed64 }: those that are not proven yet
};
// A node that refuses sends nothing.
struct LeaseResponse {
  static constexpr uint8_t kType = 116;
  Stamp asked;  // LeaseRequest::stamp
  uint64_t term = 0;
  // In a cache: the sender has acknowledged no later version before this term.
  uint64_t began_time = 0;
  std::string_view proven = {};  // { partition:varint }: the sender has the same sum
};
// The holder stops, and uses this term no more.
struct LeaseReturn {
  static constexpr uint8_t kType = 117;
  uint64_t epoch = 0;
  uint64_t term = 0;
};

// A holder has not stored a write. Asks a replica that has stored it to end that holder's lease.
struct RevokeRequest {
  static constexpr uint8_t kType = 118;
  uint64_t request = 0;
  uint64_t epoch = 0;
  NodeId holder = 0;
};
struct RevokeResponse {
  static constexpr uint8_t kType = 119;
  uint64_t request = 0;
  NodeId holder = 0;
  int64_t left_us = 0;  // of the sender's last grant
};

// Clients of a cache have read these keys at the sender alone, so the receiver should keep them.
struct UsesNotice {
  static constexpr uint8_t kType = 128;
  uint64_t epoch = 0;
  std::string_view positions;  // kPositionBytes each
};

// The holders that an answer to a write names. They read with this R.
//
//   holders := empty | r:byte { node:fixed64 }
inline void AddHolder(uint8_t r, NodeId holder, std::string* holders) {
  if (holders->empty()) holders->push_back(static_cast<char>(r));
  PutFixed64(holders, holder);
}
// Calls visit(r, holder).
template <typename Visit>
void ForEachHolder(std::string_view holders, const Visit& visit) {
  if (holders.empty()) return;
  Reader in(holders);
  const uint8_t r = in.Byte();
  while (in.rest().size() >= sizeof(NodeId)) visit(r, NodeId{in.Fixed64()});
}

}  // namespace cartwheel
