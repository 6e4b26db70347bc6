#include "cluster/messages/segment_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<FrameSegment> auto& m) {
  frame.Number(m.request).Number(m.epoch).Sent(m.stamp).Micros(m.waited_us);
  return frame.Fixed(m.name).Number(m.size).Number(m.offset).Fixed(m.hash).End(m.head, m.bytes);
}

bool Layout(auto& frame, Is<SegmentHeard> auto& m) {
  return frame.Number(m.request).Number(m.offset).Fixed(m.hash).Flags(m.is_delivered).End();
}

}  // namespace coding

template struct Codec<FrameSegment>;
template struct Codec<SegmentHeard>;

}  // namespace cartwheel
