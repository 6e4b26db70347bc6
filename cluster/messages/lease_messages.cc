// The messages of read leases: how they are written and read.
#include "cluster/messages/lease_messages.h"

#include "cluster/api/read_lease.h"
#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<LeaseRequest> auto& m) {
  return frame.Number(m.epoch).Sent(m.stamp).Flags(m.of_cache).End(m.sums);
}

bool Layout(auto& frame, Is<LeaseResponse> auto& m) {
  return frame.Sent(m.asked).Fixed(m.term).Number(m.began_time).End(m.proven) && m.term != 0;
}

bool Layout(auto& frame, Is<LeaseReturn> auto& m) {
  return frame.Number(m.epoch).Fixed(m.term).End();
}

bool Layout(auto& frame, Is<RevokeRequest> auto& m) {
  return frame.Number(m.request).Number(m.epoch).Fixed(m.holder).End();
}

bool Layout(auto& frame, Is<RevokeResponse> auto& m) {
  return frame.Number(m.request).Fixed(m.holder).Number(m.left_us, kLongestGrantUs).End();
}

bool Layout(auto& frame, Is<UsesNotice> auto& m) {
  return frame.Number(m.epoch).End(m.positions) && m.positions.size() % kPositionBytes == 0;
}

}  // namespace coding

template struct Codec<LeaseRequest>;
template struct Codec<LeaseResponse>;
template struct Codec<LeaseReturn>;
template struct Codec<RevokeRequest>;
template struct Codec<RevokeResponse>;
template struct Codec<UsesNotice>;

}  // namespace cartwheel
