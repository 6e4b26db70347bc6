// The messages of votes and transactions: how they are written and read.
#include "cluster/messages/vote_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool TransactionPart(auto& frame, Is<TransactionHead> auto& head) {
  frame.Fixed(head.id).Fixed(head.coordinator).Fixed(head.judges[0]).Fixed(head.judges[1]);
  frame.Number(head.allowance_us, kLongestTransactionUs);
  return head.id >= kFirstTransaction;
}

bool Layout(auto& frame, Is<VoteRequest> auto& m) {
  frame.Slot(m.slot)
      .Number(m.request)
      .Number(m.epoch)
      .Number(m.placement)
      .Sent(m.stamp)
      .Flags(m.is_confirmed, m.reserves, m.is_void, m.only_claims, m.peeks, m.is_lazy)
      .Micros(m.names_age_us);
  const bool is_sound =
      !frame.GoesOn(m.transaction.id != 0) || TransactionPart(frame, m.transaction);
  return frame.End(m.names, m.bases, m.receipts, m.pops, m.writes) && is_sound;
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

bool Layout(auto& frame, Is<PrepareRequest> auto& m) {
  const bool is_sound = TransactionPart(frame.Number(m.epoch).Sent(m.stamp), m.transaction);
  return frame.Number(m.replaces)
             .Number(m.r)
             .Number(m.w)
             .Flags(m.may_wait, m.is_apart, m.is_retry, m.when_full, m.publishes)
             .End(m.calls) &&
         is_sound;
}

bool Layout(auto& frame, Is<PrepareResponse> auto& m) {
  return frame.Fixed(m.transaction)
      .Number(m.status, PrepareStatus::kFailed)
      .Slot(m.slot)
      .Number(m.ran_in)
      .Number(m.sequence)
      .Number(m.allowance_us, kLongestTransactionUs)
      .Flags(m.sloppy, m.has_published)
      .End(m.promisers, m.outcomes);
}

bool Layout(auto& frame, Is<TransactionWord> auto& m) {
  return frame.Number(m.epoch)
      .Sent(m.stamp)
      .Fixed(m.transaction)
      .Number(m.word, Saying::kWarning)
      .Micros(m.age_us)
      .Number(m.allowance_us, kLongestTransactionUs)
      .End();
}

bool Layout(auto& frame, Is<TransactionVerdict> auto& m) {
  return frame.Fixed(m.transaction)
      .Flags(m.commits, m.is_final, m.has_stored)
      .Number(m.sequence)
      .End();
}

}  // namespace coding

template struct Codec<VoteRequest>;
template struct Codec<VoteResponse>;
template struct Codec<HandedRound>;
template struct Codec<PrepareRequest>;
template struct Codec<PrepareResponse>;
template struct Codec<TransactionWord>;
template struct Codec<TransactionVerdict>;

}  // namespace cartwheel
