#include "cluster/messages/sync_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<SyncRequest> auto& m) {
  frame.Number(m.request).Number(m.epoch);
  if (frame.GoesOn(m.skips_sync)) frame.Flags(m.skips_sync);
  return frame.End(m.keys, m.slots);
}

bool Layout(auto& frame, Is<SyncResponse> auto& m) {
  return frame.Number(m.request).Flags(m.has_disk).End(m.contexts, m.sums);
}

}  // namespace coding

template struct Codec<SyncRequest>;
template struct Codec<SyncResponse>;

}  // namespace cartwheel
