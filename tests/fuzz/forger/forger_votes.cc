// Forger: the messages of votes and transactions.
#include "cluster/messages/written.h"
#include "tests/fuzz/forger/forger.h"

namespace cartwheel {

void Forger::Fill(VoteRequest* m) {
  WritesRequest round;
  Fill(&round);
  std::string bases;
  Writer out(&bases);
  ForEachWritten(round.writes, [&](const Written& write) {
    Object seen;
    std::string context;
    if (DecodeObject(EncodedObject(), &seen)) EncodeContext(seen.context, &context);
    if (!Chance(1, 8))
      BaseOfKey{write.key.db, write.key.bytes, Flag() ? 0 : Number(), context}.Write(&out);
  });
  out.Flush();
  *m = {.request = Request(),
        .epoch = Epoch(),
        .placement = Placement(),
        .stamp = SentNow(),
        .slot = Small<uint16_t>(kSlotCount - 1),
        .is_confirmed = Flag(),
        .reserves = Flag(),
        .is_void = Chance(1, 4),
        .only_claims = Chance(1, 4),
        .peeks = Flag(),
        .names_age_us = Flag() ? 0 : static_cast<int64_t>(Mostly(UINT32_MAX)),
        .names = Names(),
        .bases = KeepEncoded(std::move(bases)),
        .receipts = round.receipts,
        .pops = round.pops,
        .writes = Chance(1, 4) ? "" : round.writes};
  if (Chance(1, 4)) Fill(&m->transaction);
}

void Forger::Fill(VoteResponse* m) {
  std::string lacked;
  for (int left = Small(2); left > 0; --left) {
    PutVarint(&lacked, Db());
    PutBytes(&lacked, Key());
  }
  *m = {.request = Request(),
        .vote = static_cast<Vote>(Small(static_cast<int>(Vote::kBroken))),
        .placement = Placement(),
        .lacked = KeepEncoded(std::move(lacked)),
        .denied = Names()};
}

void Forger::Fill(HandedRound* m) {
  WritesRequest round;
  Fill(&round);
  *m = {Epoch(), SentNow(), Small<uint16_t>(kSlotCount - 1), Node(), round.receipts, round.writes};
}

void Forger::Fill(TransactionHead* head) {
  *head = {kFirstTransaction + Small(3), Node(), {Node(), Node()}, Small(1000)};
}

void Forger::Fill(PrepareRequest* m) {
  std::string calls;
  for (int left = Small(2); left >= 0; --left) {
    const std::string_view key = Key();
    PutVarint(&calls, Small(3));
    PutVarint(&calls, Mostly(PositionOf(0, key, known_.state->settings.keys).slot));
    PutBytes(&calls, EncodedCall(key));
  }
  *m = {Epoch(),
        SentNow(),
        {},
        kFirstTransaction + Small(3),
        Small<uint8_t>(8),
        Small<uint8_t>(8),
        Flag(),
        Flag(),
        Flag(),
        Flag(),
        KeepEncoded(std::move(calls))};
  m->publishes = Flag();
  Fill(&m->transaction);
}

void Forger::Fill(PrepareResponse* m) {
  *m = {.transaction = Request() | kFirstTransaction,
        .status = static_cast<PrepareStatus>(Small(static_cast<int>(PrepareStatus::kFailed))),
        .ran_in = Epoch(),
        .promisers = Bytes(),
        .outcomes = Bytes()};
}

void Forger::Fill(TransactionWord* m) {
  *m = {Epoch(),
        SentNow(),
        kFirstTransaction + Small(3),
        static_cast<Saying>(Small(static_cast<int>(Saying::kWarning))),
        Small(1000),
        Small(1000)};
}

void Forger::Fill(TransactionVerdict* m) {
  *m = {kFirstTransaction + Small(3), Flag(), Flag(), Flag()};
}

}  // namespace cartwheel
