#include "tests/simulation/faults/upgrades.h"

#include <algorithm>
#include <utility>

#include "tests/releases.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

// The ids of the other operators' commands and of clients' operations are below this.
constexpr uint64_t kFirstUpgradeCommand = uint64_t{1} << 61;

Release FirstReleaseOf(Upgrades::Way way) {
  if (way == Upgrades::Way::kFromLevel3) return kLevel3Release;
  if (way == Upgrades::Way::kFromLevel2) return kLevel2Release;
  return way == Upgrades::Way::kFromLevel1 ? kLevel1Release : kLevel0Release;
}

}  // namespace

Upgrades::Way Upgrades::WayOf(uint64_t seed) {
  const uint64_t rest = seed % 7;  // the world's settings follow from smaller divisors
  if (rest == 0 || rest == 5) return Way::kFromLevel3;
  if (rest < 3) return Way::kThroughLevel1;
  if (rest == 3) return Way::kFromLevel1;
  return rest == 4 ? Way::kFromLevel2 : Way::kFromLevel0;
}

Upgrades::Upgrades(World* world, Way way, uint64_t seed)
    : world_(*world),
      way_(way),
      first_(FirstReleaseOf(way)),
      random_(seed),
      by_command_(random_.Chance(1, 2)),
      stored_levels_(static_cast<size_t>(world->size()), 0),
      level_(first_.highest_level) {
  const auto delay_ms = static_cast<int64_t>(by_command_ ? 0 : 1 + random_.Below(3000));
  for (int node = 0; node < world_.size(); ++node) world_.Install(node, first_, delay_ms);
  world_.set_on_control([this](int node) { OnControl(node); });
}

void Upgrades::Begin() {
  Act();
  if (by_command_) AskToRise();
}

void Upgrades::Act() {
  if (stopped_) return;
  const int node = AnyNode();
  const bool goes_back = random_.Chance(1, 12);
  Restart(node, goes_back ? OlderRelease() : NewerRelease());
  const auto pause_us = static_cast<int64_t>(random_.Below(500 * kMs));
  world_.Call(world_.now_us() + pause_us, [this] { Act(); });
}

Release Upgrades::OlderRelease() {
  return way_ == Way::kThroughLevel1 && random_.Chance(1, 2) ? kLevel1Release : first_;
}

Release Upgrades::NewerRelease() {
  const bool half_way = way_ == Way::kThroughLevel1 && level_ == 0 && random_.Chance(1, 4);
  return half_way ? kLevel1Release : kThisRelease;
}

void Upgrades::AskToRise() {
  const int node = AnyNode();
  if (world_.IsUp(node) && world_.ReleaseOf(node).highest_level > level_) {
    world_.Submit(node, {kFirstUpgradeCommand + ++last_command_, UpgradeOperation{}});
  }
  const auto pause_us = static_cast<int64_t>(random_.Below(kSecond));
  if (!has_risen()) world_.Call(world_.now_us() + pause_us, [this] { AskToRise(); });
}

bool Upgrades::OnAnswer(const Answer& answer) const { return answer.id >= kFirstUpgradeCommand; }

// Nemesis starts the node again. If the old release then refuses the directory, the world starts
// the new one.
void Upgrades::Restart(int node, const Release& release) {
  if (release.highest_level < std::min(level_, world_.StoredLevel(node))) return;
  world_.Install(node, release);
  if (!world_.IsUp(node) || world_.ReleaseOf(node) == release || world_.Ends(node)) return;
  counts_.rollbacks += release.version < world_.ReleaseOf(node).version ? 1 : 0;
  if (random_.Chance(1, 4)) {
    world_.Crash(node, Loss::kNothing);
  } else {
    world_.End(node);
  }
}

void Upgrades::OnControl(int node) {
  const ClusterState& state = world_.node(node).state();
  const uint32_t level = world_.StoredLevel(node);
  const uint32_t before = std::exchange(stored_levels_[static_cast<size_t>(node)], level);
  if (level > world_.ReleaseOf(node).highest_level)
    Fail(node, "has stored a form of a later level");
  if (level < state.level) Fail(node, "would let an older release open the ring's state");
  if (state.level > level_) {
    level_ = state.level;
    risen_ = state.MemberIds();
    counts_.rose_half_way += has_risen() ? 0 : 1;
    counts_.rose_under_faults += has_risen() && !stopped_ ? 1 : 0;
  }
  CheckPledgesHold();
  counts_.pledges_ended += level < before ? 1 : 0;
  if (level <= before || level == state.level) return;
  counts_.pledges += 1;
  // The worst moment for a rollback: some members have pledged, and others have not.
  if (stopped_ || !random_.Chance(1, 8)) return;
  world_.Call(world_.now_us(), [this, victim = AnyNode()] {
    world_.Install(victim, OlderRelease());
    if (world_.IsUp(victim)) world_.Crash(victim, Loss::kNothing);
  });
}

void Upgrades::CheckPledgesHold() {
  for (const NodeId member : risen_) {
    const int node = world_.IndexOf(member);
    if (world_.StoredLevel(node) >= level_ || world_.WasRestored(node)) continue;
    Fail(node, "could go back to the old release after the rise");
  }
}

void Upgrades::Complete() {
  bool one_is_old = false;
  for (int node = 0; node < world_.size(); ++node) {
    one_is_old |= !world_.IsOut(node) && world_.ReleaseOf(node).highest_level == level_;
  }
  for (int node = 0; node < world_.size(); ++node) {
    if (one_is_old && !world_.IsOut(node) && world_.StoredLevel(node) > level_) {
      Fail(node, "cannot go back to the old release, although the level has not risen");
    }
    Restart(node, kThisRelease);
  }
}

void Upgrades::CheckRisen() {
  for (int node = 0; node < world_.size(); ++node) {
    if (world_.IsUp(node) && world_.node(node).state().level != kHighestLevel) {
      Fail(node, "is still at the old level");
    }
  }
}

void Upgrades::Fail(int node, const std::string& what) {
  if (!failure_) failure_ = "node " + std::to_string(node + 1) + " " + what;
}

}  // namespace cartwheel::sim
