#include "cluster/messages/part_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<PartsRequest> auto& m) {
  return frame.Fixed(m.request).Number(m.epoch).Fixed(m.offer).End(m.question);
}

bool Layout(auto& frame, Is<PartsResponse> auto& m) {
  return frame.Fixed(m.request).Sent(m.stamp).End(m.answer);
}

}  // namespace coding

template struct Codec<PartsRequest>;
template struct Codec<PartsResponse>;

}  // namespace cartwheel
