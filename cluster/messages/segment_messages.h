// The messages that carry a long message in segments (cluster/links/segment_sender.h).
// A frame's *content* is all that follows its head field, as RESP.
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/messages/transit.h"

namespace cartwheel {

struct FrameSegment {
  static constexpr uint8_t kType = 224;
  uint64_t request = 0;
  uint64_t epoch = 0;
  Stamp stamp;
  int64_t waited_us = 0;  // since the sender has queued the message
  uint64_t name = 0;      // usually the same for the same content
  uint32_t size = 0;      // of the content
  uint32_t offset = 0;
  uint64_t hash = 0;           // of the segments before; each one's hash seeds that of the next
  std::string_view head = {};  // only in the last segment
  std::string_view bytes = {};
};
struct SegmentHeard {
  static constexpr uint8_t kType = 225;
  uint64_t request = 0;
  uint32_t offset = 0;  // the receiver has the content up to here
  uint64_t hash = 0;    // of that
  bool is_delivered = false;
};

}  // namespace cartwheel
