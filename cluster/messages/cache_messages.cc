#include "cluster/messages/cache_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<MissesRequest> auto& m) {
  return frame.Number(m.epoch).Sent(m.stamp).Number(m.taken).End(m.notes);
}

bool Layout(auto& frame, Is<MissesResponse> auto& m) {
  return frame.Sent(m.asked)
      .Number(m.number)
      .Micros(m.informed_ago_us)
      .Number(m.given_up)
      .End(m.notes, m.lapses, m.key_notes);
}

}  // namespace coding

template struct Codec<MissesRequest>;
template struct Codec<MissesResponse>;

}  // namespace cartwheel
