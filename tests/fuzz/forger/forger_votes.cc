// Forger: the messages of votes.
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

}  // namespace cartwheel
