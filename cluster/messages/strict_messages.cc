// The messages of strict databases: how they are written and read.
#include "cluster/messages/strict_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

// These numbers count up, and must not wrap around.
constexpr uint64_t kHighestCount = uint64_t{1} << 62;

void Part(auto& frame, Is<StrictName> auto& name) { frame.Db(name.db).Fixed(name.life); }

void Part(auto& frame, Is<HomeBallot> auto& ballot) {
  frame.Number(ballot.placement).Number(ballot.counter, kHighestCount).Fixed(ballot.node);
}

void Part(auto& frame, Is<Serial> auto& serial) {
  Part(frame, serial.ballot);
  frame.Number(serial.number, kHighestCount);
}

void Part(auto& frame, Is<LaneMarks> auto& marks) {
  frame.Fixed(marks.run)
      .Number(marks.call, kHighestCount)
      .Number(marks.receipt, kHighestCount)
      .Number(marks.settled, kHighestCount);
}

auto& WithParts(auto& frame, auto&... parts) {
  (Part(frame, parts), ...);
  return frame;
}

bool Layout(auto& frame, Is<SerialRequest> auto& m) {
  WithParts(frame, m.name, m.promise)
      .Number(m.epoch)
      .Fixed(m.run)
      .Micros(m.asked_us)
      .Flags(m.stands);
  if (!frame.GoesOn(m.succession.successor != 0)) return frame.End();
  return WithParts(frame, m.succession.ballot).Fixed(m.succession.successor).End();
}

bool Layout(auto& frame, Is<SerialResponse> auto& m) {
  return WithParts(frame, m.name, m.promise, m.serial)
      .Number(m.placement)
      .Fixed(m.run)
      .Micros(m.asked_us)
      .Number(m.chosen_in)
      .Number(m.recovery, Recovery::kAsks)
      .Number(m.counting)
      .Flags(m.hears_home, m.is_unwilling, m.is_doubtful, m.is_wanted, m.is_chosen)
      .Number(m.remains, Remains::kNothing)
      .End();
}

bool Layout(auto& frame, Is<FeedRequest> auto& m) {
  return WithParts(frame, m.name, m.ballot, m.chosen, m.previous, m.serial)
      .Number(m.epoch)
      .Number(m.beat)
      .Micros(m.busy_us)
      .Number(m.needless)
      .Number(m.counting)
      .Number(m.kind, FeedRequest::Kind::kBundle)
      .End(m.batch);
}

bool Layout(auto& frame, Is<FeedResponse> auto& m) {
  return WithParts(frame, m.name, m.promise, m.received)
      .Number(m.placement)
      .Number(m.beat)
      .Number(m.stored)
      .Flags(m.counts, m.lacks_memory)
      .End();
}

bool Layout(auto& frame, Is<CallsRequest> auto& m) {
  return WithParts(frame, m.name, m.ballot, m.marks)
             .Number(m.epoch)
             .Fixed(m.coordinator)
             .Number(m.first, kHighestCount)
             .Number(m.count)
             .End(m.calls) &&
         m.count <= m.calls.size();
}

bool Layout(auto& frame, Is<CallsResponse> auto& m) {
  return WithParts(frame, m.name, m.serial)
      .Fixed(m.coordinator)
      .Fixed(m.run)
      .Number(m.receipt)
      .Number(m.lacks)
      .Number(m.busy, ScriptKind::kFunction)
      .Flags(m.is_early, m.is_under_way)
      .End(m.replies);
}

bool Layout(auto& frame, Is<PieceRequest> auto& m) {
  return WithParts(frame, m.name)
      .Number(m.epoch)
      .Fixed(m.request)
      .Place(m.from)
      .Number(m.depth)
      .Fixed(m.slot_sum)
      .End(m.sums);
}

bool Layout(auto& frame, Is<PieceResponse> auto& m) {
  return WithParts(frame, m.name, m.serial)
      .Fixed(m.request)
      .Place(m.next)
      .Flags(m.is_last)
      .End(m.piece);
}

bool Layout(auto& frame, Is<SwitchRequest> auto& m) {
  return frame.Db(m.db).Number(m.epoch).Fixed(m.request).Number(m.step, SwitchStep::kSeal).End();
}

bool Layout(auto& frame, Is<SwitchResponse> auto& m) {
  return frame.Db(m.db).Fixed(m.request).Number(m.figure).Flags(m.is_done, m.evicts).End();
}

}  // namespace coding

template struct Codec<SerialRequest>;
template struct Codec<SerialResponse>;
template struct Codec<FeedRequest>;
template struct Codec<FeedResponse>;
template struct Codec<CallsRequest>;
template struct Codec<CallsResponse>;
template struct Codec<PieceRequest>;
template struct Codec<PieceResponse>;
template struct Codec<SwitchRequest>;
template struct Codec<SwitchResponse>;

}  // namespace cartwheel
