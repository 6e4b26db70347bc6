// The messages of read leases that a Forger makes.
#include "base/coding.h"
#include "cluster/api/read_lease.h"
#include "tests/fuzz/forger/forger.h"

namespace cartwheel {

std::string_view Forger::Holders() {
  std::string holders;
  for (int left = Flag() ? 0 : Small(3); left > 0; --left)
    AddHolder(Small<uint8_t>(4), Node(), &holders);
  return holders.empty() ? std::string_view() : KeepEncoded(std::move(holders));
}

void Forger::Fill(LeaseRequest* m) {
  std::string sums;
  for (int left = Small(4); left > 0; --left) {
    PutVarint(&sums, Mostly(random_.Below(16)));
    PutFixed64(&sums, Flag() ? 0 : Number());
  }
  *m = {Epoch(), SentNow(), Flag(), KeepEncoded(std::move(sums))};
}

void Forger::Fill(LeaseResponse* m) {
  std::string proven;
  for (int left = Small(4); left > 0; --left) PutVarint(&proven, Mostly(random_.Below(16)));
  *m = {Chance(7, 8) ? lease_asked_ : SentNow(), Mostly(1 + random_.Below(2)),
        Flag() ? 0 : RecentTime(), KeepEncoded(std::move(proven))};
}

void Forger::Fill(LeaseReturn* m) { *m = {Epoch(), Number()}; }

void Forger::Fill(RevokeRequest* m) { *m = {Request(), Epoch(), Node()}; }

void Forger::Fill(RevokeResponse* m) {
  *m = {Request(), Node(), Chance(15, 16) ? Small(kLongestGrantUs) : Signed()};
}

void Forger::Fill(UsesNotice* m) {
  std::string positions;
  for (int left = Small(4); left > 0; --left) {
    positions.resize(positions.size() + kPositionBytes);
    EncodePosition(Place(), &positions[positions.size() - kPositionBytes]);
  }
  *m = {Epoch(), KeepEncoded(std::move(positions))};
}

}  // namespace cartwheel
