#include "cluster/messages/cache_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<MissesRequest> auto& m) {
  frame.Number(m.epoch).Sent(m.stamp).Number(m.taken);
  if (frame.GoesOn(m.wants_relay || m.wants_request || m.returns_leases))
    frame.Flags(m.wants_relay, m.wants_request, m.returns_leases);
  return frame.End(m.notes);
}

bool Layout(auto& frame, Is<MissesResponse> auto& m) {
  frame.Sent(m.asked).Number(m.number).Micros(m.informed_ago_us).Number(m.given_up);
  if (frame.GoesOn(m.is_relay)) frame.Flags(m.is_relay);
  return m.is_relay ? frame.End(m.notes, m.lapses, m.key_notes, m.relayed)
                    : frame.End(m.notes, m.lapses, m.key_notes);
}

}  // namespace coding

template struct Codec<MissesRequest>;
template struct Codec<MissesResponse>;

}  // namespace cartwheel
