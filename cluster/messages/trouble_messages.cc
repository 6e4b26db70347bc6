#include "cluster/messages/trouble_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<TroubleRequest> auto& m) {
  frame.Number(m.request);
  if (frame.GoesOn(m.wants_load)) frame.Flags(m.wants_load);
  return frame.End(m.user, m.browser);
}

bool Layout(auto& frame, Is<TroubleResponse> auto& m) {
  return frame.Number(m.request).End(m.replies);
}

}  // namespace coding

template struct Codec<TroubleRequest>;
template struct Codec<TroubleResponse>;

}  // namespace cartwheel
