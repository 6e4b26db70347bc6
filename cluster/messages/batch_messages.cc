// The messages of batches: how they are written and read.
#include "cluster/messages/batch_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<BatchRequest> auto& m) {
  return frame.Fixed(m.request)
      .Number(m.epoch)
      .Number(m.r)
      .Number(m.w)
      .Sent(m.stamp)
      .Number(m.placement)
      .End(m.commands);
}

bool Layout(auto& frame, Is<BatchResponse> auto& m) {
  return frame.Fixed(m.request).Flags(m.sloppy).End(m.replies);
}

bool Layout(auto& frame, Is<MintsRequest> auto& m) {
  return frame.Fixed(m.request)
             .Number(m.epoch)
             .Flags(m.may_pass, m.spreads, m.deletes)
             .Micros(m.patience_us)
             .Sent(m.stamp)
             .End(m.puts) &&
         m.request != 0 && m.request <= MintsRequest::kLastRequest;
}

bool Layout(auto& frame, Is<MintsResponse> auto& m) {
  frame.Fixed(m.request).Number(m.placement);
  bool has_holders = !m.holders.empty();
  if (frame.GoesOn(m.has_spread || has_holders)) frame.Flags(m.has_spread, has_holders);
  return has_holders ? frame.End(m.heads, m.holders) : frame.End(m.heads);
}

bool Layout(auto& frame, Is<ValuesRequest> auto& m) {
  frame.Fixed(m.request).Number(m.epoch);
  if (frame.GoesOn(m.bound.bits != 0)) frame.Number(m.bound.bits, ReplyBound::kMostBits);
  return frame.End(m.keys);
}

bool Layout(auto& frame, Is<ValuesResponse> auto& m) {
  return frame.Fixed(m.request).Number(m.placement).End(m.versions);
}

}  // namespace coding

template struct Codec<BatchRequest>;
template struct Codec<BatchResponse>;
template struct Codec<MintsRequest>;
template struct Codec<MintsResponse>;
template struct Codec<ValuesRequest>;
template struct Codec<ValuesResponse>;

}  // namespace cartwheel
