// How a Joiner learns the level of a ring that does not tell it.
#include <string>

#include "cluster/membership/joining/joiner.h"

namespace cartwheel {
namespace {

constexpr std::string_view kRingIsTooOld =
    "that ring is below level 4, which this release does not serve: send DYN.UPGRADE there";

}  // namespace

// Release 0.5.0 may have a ring of a lower level, and tells a stranger neither that nor its state.
// Such a ring would take this node, and wait for it for ever.
bool Joiner::MustTestLevel(const SeedAnswer& answer) const {
  if (!Has(options_.release.highest_level, Feature::kToldLevel)) return false;
  if (answer.ring == 0 || answer.level != 0 || !answer.refusal.empty()) return false;
  const bool is_known = answer.ring == tested_ring_ || answer.ring == ring_.state().ring_id ||
                        (target_ && answer.ring == target_->ring);
  return !is_known && (!ring_.ready() || (ring_.IsAlone() && !ring_.has_data()));
}

// Only a ring of kOldestLevel or higher refuses a node of the level below that for good.
void Joiner::TestLevel(ControlStep step, const Address& address) const {
  const std::string asked = std::string(kLevelTest) + ToString(address);
  SeedProbe probe = MakeProbe(asked);
  probe.release.highest_level = kOldestLevel - 1;
  probe.replaces = 0;
  probe.joining = true;  // so the peer draws no conclusion for its own ring
  step.SayTo(address, probe);
}

void Joiner::AnsweredTest(ControlStep step, NodeId from, SeedAnswer answer) {
  answer.asked.remove_prefix(kLevelTest.size());
  const std::optional<Address> asked = ParseAddress(answer.asked);
  if (!asked || answer.ring == 0) return;
  if (answer.refused_for_good) {
    tested_ring_ = answer.ring;
    return Probe(step, *asked);
  }
  answer.refusal = kRingIsTooOld;
  answer.occupant = 0;
  Receive(step, from, answer);
}

}  // namespace cartwheel
