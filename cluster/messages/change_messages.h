// The messages by which a node follows the changes of all keys, for its clients that cache
// (docs/internals/server.md). Frames are as in cluster/messages/frame.h.
//
//   changes := { version:fixed64 db:varint key:bytes }*
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/messages/frame.h"

namespace cartwheel {

// Asks a node to report its changes for the next seconds. It answers with a report at once.
struct FollowRequest {
  static constexpr uint8_t kType = 90;
  uint64_t epoch = 0;
};
// Travels as a response, so it arrives together with the acknowledgements of its writes.
struct ChangeReport {
  static constexpr uint8_t kType = 91;
  uint64_t number = 0;       // one more than that of the last report to this follower
  uint64_t known_epoch = 0;  // the sender's
  std::string_view changes;  // encoded
};

void AppendKeyChange(const KeyChange& change, std::string* changes);
// Nothing if the bytes are malformed.
std::optional<std::vector<KeyChange>> DecodeKeyChanges(std::string_view changes);

}  // namespace cartwheel
