#include "cluster/messages/audience_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {
namespace {

std::string PackSubscribers(const std::vector<SubscriberCount>& counts) {
  std::string bytes;
  for (const SubscriberCount& count : counts) {
    bytes.push_back(static_cast<char>(count.kind));
    PutBytes(&bytes, count.name);
    PutVarint(&bytes, count.clients);
  }
  return bytes;
}

bool UnpackSubscribers(std::string_view bytes, std::vector<SubscriberCount>* counts) {
  Reader in(bytes);
  while (in.ok() && !in.done()) {
    counts->push_back({static_cast<Subscription>(in.Byte()), std::string(in.Bytes()), in.Varint()});
    if (counts->back().kind > Subscription::kShard || counts->back().clients > UINT32_MAX)
      return false;
  }
  return in.ok();
}

}  // namespace

bool Layout(auto& frame, Is<AudienceUpdate> auto& m) {
  frame.Fixed(m.request).Number(m.epoch).Fixed(m.follows).Flags(m.standalone);
  frame.Number(m.setting.time, INT64_MAX).Number(m.setting.flags);
  if (frame.GoesOn(m.drains)) frame.Flags(m.drains);
  return frame.End(Packed(m.counts, PackSubscribers, UnpackSubscribers));
}

bool Layout(auto& frame, Is<AudienceHeard> auto& m) {
  frame.Fixed(m.request).Flags(m.taken);
  if (frame.GoesOn(m.last_large != 0)) frame.Number(m.last_large);
  return frame.End();
}

bool Layout(auto& frame, Is<ExpiredNotice> auto& m) {
  return frame.Number(m.epoch).Db(m.db).Number(m.at_ms, INT64_MAX).Flags(m.met).End(m.key) &&
         IsKey(m.key);
}

}  // namespace coding

template struct Codec<AudienceUpdate>;
template struct Codec<AudienceHeard>;
template struct Codec<ExpiredNotice>;

}  // namespace cartwheel
