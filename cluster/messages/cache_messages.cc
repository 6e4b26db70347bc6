#include "cluster/messages/cache_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {

void Encode(const MissesRequest& m, std::string* out) {
  coding::Head head(m.kType);
  head.Number(m.epoch).Number(m.stamp.run).Number(coding::Unsigned(m.stamp.sent_us));
  AppendFrame(head.Number(m.taken), {m.notes}, out);
}
void Encode(const MissesResponse& m, std::string* out) {
  coding::Head head(m.kType);
  head.Number(m.asked.run).Number(coding::Unsigned(m.asked.sent_us));
  head.Number(m.number).Number(coding::Unsigned(m.informed_ago_us)).Number(m.given_up);
  AppendFrame(head, {m.notes, m.lapses, m.key_notes}, out);
}

bool Decode(Fields fields, MissesRequest* m) {
  coding::FrameReader in(fields);
  m->epoch = in.Number();
  m->stamp = in.ReadStamp();
  m->taken = in.Number();
  m->notes = in.Field();
  return in.ok();
}
bool Decode(Fields fields, MissesResponse* m) {
  coding::FrameReader in(fields);
  m->asked = in.ReadStamp();
  m->number = in.Number();
  m->informed_ago_us = in.Small<int64_t>(coding::kLongestRunUs);
  m->given_up = in.Number();
  m->notes = in.Field();
  m->lapses = in.Field();
  m->key_notes = in.Field();
  return in.ok();
}

}  // namespace cartwheel
