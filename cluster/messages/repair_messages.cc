// The messages that repair and move copies: handoff, reaping, anti-entropy and transfer.
#include "cluster/messages/message_coding.h"
#include "cluster/messages/messages.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<HoldsRequest> auto& m) {
  return frame.Slot(m.slot).Number(m.request).Number(m.epoch).Db(m.db).End(m.key, m.context) &&
         IsKey(m.key);
}

bool Layout(auto& frame, Is<HoldsResponse> auto& m) {
  return frame.Slot(m.slot).Number(m.request).Flags(m.holds).Number(m.placement).End();
}

bool Layout(auto& frame, Is<LeavesRequest> auto& m) {
  return frame.Number(m.request).Number(m.epoch).End(m.leaves);
}

bool Layout(auto& frame, Is<LeavesResponse> auto& m) {
  return frame.Number(m.request).Number(m.placement).End(m.same);
}

bool Layout(auto& frame, Is<ReapRequest> auto& m) {
  if (!frame.Number(m.request).Number(m.epoch).GoesOn(m.ring != 0 || m.latest_ms != 0))
    return frame.End(m.entries);
  if (frame.Fixed(m.ring).Number(m.absent).GoesOn(m.latest_ms != 0))
    frame.Number(m.latest_ms, INT64_MAX);
  return frame.End(m.entries, m.actors);
}

bool Layout(auto& frame, Is<ReapResponse> auto& m) { return frame.Number(m.request).End(m.votes); }

bool Layout(auto& frame, Is<ReapCommit> auto& m) {
  if (frame.Number(m.epoch).Sent(m.stamp).GoesOn(m.latest_ms != 0))
    frame.Number(m.latest_ms, INT64_MAX);
  return frame.End(m.entries);
}

bool Layout(auto& frame, Is<TreeRequest> auto& m) {
  return frame.Number(m.request)
      .Number(m.epoch)
      .Number(m.level, TreeLevel::kMissed)
      .Flags(m.catching_up, m.brief)
      .Place(m.from)
      .Number(m.placement)
      .End(m.entries);
}

bool Layout(auto& frame, Is<TreeResponse> auto& m) {
  return frame.Number(m.request)
      .Number(m.status, TreeStatus::kBusy)
      .Flags(m.more, m.may_have_lost)
      .Place(m.next)
      .End(m.groups);
}

bool Layout(auto& frame, Is<FetchRequest> auto& m) {
  return frame.Number(m.request).Number(m.epoch).Number(m.placement).End(m.positions);
}

bool Layout(auto& frame, Is<TransferRequest> auto& m) {
  return frame.Number(m.request)
      .Number(m.epoch)
      .Number(m.placement)
      .Place(m.from)
      .Number(m.most_bytes)
      .End(m.slots);
}

bool Layout(auto& frame, Is<TransferResponse> auto& m) {
  return frame.Number(m.request)
      .Number(m.status, TransferStatus::kLater)
      .Flags(m.behind, m.more)
      .Place(m.next)
      .End(m.objects);
}

bool Layout(auto& frame, Is<MotionReport> auto& m) {
  return frame.Number(m.epoch).Number(m.placement).End();
}

}  // namespace coding

template struct Codec<HoldsRequest>;
template struct Codec<HoldsResponse>;
template struct Codec<LeavesRequest>;
template struct Codec<LeavesResponse>;
template struct Codec<ReapRequest>;
template struct Codec<ReapResponse>;
template struct Codec<ReapCommit>;
template struct Codec<TreeRequest>;
template struct Codec<TreeResponse>;
template struct Codec<FetchRequest>;
template struct Codec<TransferRequest>;
template struct Codec<TransferResponse>;
template struct Codec<MotionReport>;

}  // namespace cartwheel
