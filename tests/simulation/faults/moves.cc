// The part of Nemesis that gives nodes other addresses. Their operators keep the lists of seeds up
// to date, but a running node does not read its list again.
#include "tests/simulation/faults/faults.h"
#include "tests/times.h"

namespace cartwheel::sim {

void Nemesis::MoveOne(int node) {
  if (world_->IsOut(node)) return;
  world_->hits().Count(FaultKind::kNewAddress);
  world_->Move(node);
  StartSoon(node);
}

// Clients get nothing done meanwhile, so this strikes less often than other faults.
void Nemesis::MoveAll() {
  if (!random_.Chance(1, 2)) return;
  world_->hits().Count(FaultKind::kAllNewAddresses);
  for (int node = 0; node < world_->size(); ++node) {
    if (world_->IsOut(node)) continue;
    world_->Move(node);
    StartSoon(node);
  }
}

void Nemesis::Swap(int a, int b) {
  if (a == b || world_->IsOut(a) || world_->IsOut(b)) return;
  world_->hits().Count(FaultKind::kSwappedAddresses);
  world_->SwapAddresses(a, b);
  StartSoon(a);
  StartSoon(b);
}

// A node that is away for an outage stays away.
void Nemesis::StartSoon(int node) {
  has_moved_ = true;
  world_->UpdateSeeds();
  Later(LogBetween(50 * kMs, 3 * kSecond), [this, node] {
    const bool is_away = away_until_us_[static_cast<size_t>(node)] > world_->now_us();
    if (!is_away && !world_->IsUp(node) && !world_->IsOut(node)) world_->Start(node);
  });
}

}  // namespace cartwheel::sim
