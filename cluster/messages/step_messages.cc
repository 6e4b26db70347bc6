#include "cluster/messages/step_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<StepRequest> auto& m) {
  frame.Fixed(m.stream).Fixed(m.cut).Number(m.number).Number(m.epoch);
  frame.Number(m.phase, StepPhase::kEnd).Fixed(m.after);
  frame.Micros(m.after_ms).Micros(m.settled_ms).Micros(m.deletions_ms).Number(m.flushed);
  return frame.Flags(m.for_valkey, m.is_sure, m.wants_whole).End(m.name, m.partitions) &&
         m.name.size() <= kMostFollowerNameBytes;
}

bool Layout(auto& frame, Is<StepResponse> auto& m) {
  frame.Fixed(m.cut).Number(m.number).Number(m.status, StepStatus::kRefused);
  frame.Flags(m.scans, m.keeps_deletions, m.lacks_deletions, m.is_behind);
  return frame.Micros(m.settled_ms).End(m.bytes);
}

}  // namespace coding

template struct Codec<StepRequest>;
template struct Codec<StepResponse>;

}  // namespace cartwheel
