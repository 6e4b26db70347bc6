// The messages of votes: how they are written and read.
#include "cluster/messages/vote_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<VoteRequest> auto& m) {
  return frame.Slot(m.slot)
      .Number(m.request)
      .Number(m.epoch)
      .Number(m.placement)
      .Sent(m.stamp)
      .Flags(m.is_confirmed, m.reserves, m.is_void, m.only_claims, m.peeks)
      .Micros(m.names_age_us)
      .End(m.names, m.bases, m.receipts, m.pops, m.writes);
}

bool Layout(auto& frame, Is<VoteResponse> auto& m) {
  return frame.Slot(m.slot)
      .Number(m.request)
      .Number(m.vote, Vote::kBroken)
      .Number(m.placement)
      .End(m.lacked, m.denied, m.holders);
}

bool Layout(auto& frame, Is<HandedRound> auto& m) {
  return frame.Slot(m.slot)
      .Number(m.epoch)
      .Sent(m.stamp)
      .Fixed(m.inquirer)
      .End(m.receipts, m.writes);
}

}  // namespace coding

template struct Codec<VoteRequest>;
template struct Codec<VoteResponse>;
template struct Codec<HandedRound>;

}  // namespace cartwheel
