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

std::string PackRecipients(const std::vector<RelayRecipient>& recipients) {
  std::string bytes;
  for (const RelayRecipient& recipient : recipients) {
    PutFixed64(&bytes, recipient.node);
    PutVarint(&bytes, recipient.number);
    PutVarint(&bytes, recipient.number - recipient.settled);
  }
  return bytes;
}

bool UnpackRecipients(std::string_view bytes, std::vector<RelayRecipient>* recipients) {
  Reader in(bytes);
  while (in.ok() && !in.done()) {
    const NodeId node = in.Fixed64();
    const uint64_t number = in.Varint();
    const uint64_t open = in.Varint();
    if (number > INT64_MAX || open == 0 || open > number) return false;
    if (!recipients->empty() && node <= recipients->back().node) return false;
    recipients->push_back({node, number, number - open});
  }
  return in.ok();
}

}  // namespace

bool Layout(auto& frame, Is<AudienceUpdate> auto& m) {
  frame.Fixed(m.request).Number(m.epoch).Fixed(m.follows).Flags(m.covers_ring, m.wants_lease);
  frame.Number(m.setting.time, INT64_MAX).Number(m.setting.flags);
  if (frame.GoesOn(m.drains)) frame.Flags(m.drains);
  return frame.End(Packed(m.counts, PackSubscribers, UnpackSubscribers));
}

bool Layout(auto& frame, Is<AudienceHeard> auto& m) {
  frame.Fixed(m.request).Flags(m.taken);
  const bool has_relayed = m.last_relayed.number != 0;
  const bool has_more = m.leased_table != 0 || has_relayed;
  if (frame.GoesOn(m.last_large != 0 || has_more)) frame.Number(m.last_large);
  if (frame.GoesOn(has_more)) frame.Fixed(m.leased_table);
  if (frame.GoesOn(has_relayed)) frame.Fixed(m.last_relayed.run).Number(m.last_relayed.number);
  return frame.End();
}

bool Layout(auto& frame, Is<RelayPublish> auto& m) {
  frame.Number(m.epoch).Fixed(m.origin).Fixed(m.run).Flags(m.sharded).Number(m.id);
  return frame.End(Packed(m.recipients, PackRecipients, UnpackRecipients), m.channel, m.message);
}

bool Layout(auto& frame, Is<RelaySettled> auto& m) {
  return frame.Number(m.epoch).Fixed(m.last.run).Number(m.last.number, INT64_MAX).End();
}

bool Layout(auto& frame, Is<RelayHeard> auto& m) {
  return frame.Fixed(m.last.run).Number(m.last.number).End();
}

bool Layout(auto& frame, Is<DeliveryQuery> auto& m) {
  return frame.Fixed(m.request).Number(m.epoch).Flags(m.includes_sent).End();
}

bool Layout(auto& frame, Is<DeliveryReport> auto& m) { return frame.Fixed(m.request).End(); }

bool Layout(auto& frame, Is<ExpiredNotice> auto& m) {
  return frame.Number(m.epoch).Db(m.db).Number(m.at_ms, INT64_MAX).Flags(m.met).End(m.key) &&
         IsKey(m.key);
}

}  // namespace coding

template struct Codec<AudienceUpdate>;
template struct Codec<AudienceHeard>;
template struct Codec<RelayPublish>;
template struct Codec<RelaySettled>;
template struct Codec<RelayHeard>;
template struct Codec<DeliveryQuery>;
template struct Codec<DeliveryReport>;
template struct Codec<ExpiredNotice>;

}  // namespace cartwheel
