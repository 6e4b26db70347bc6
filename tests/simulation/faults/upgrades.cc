#include "tests/simulation/faults/upgrades.h"

#include <algorithm>
#include <utility>

#include "tests/releases.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

// The ids of the other operators' commands and of clients' operations are below this.
constexpr uint64_t kFirstUpgradeCommand = uint64_t{1} << 61;

}  // namespace

Upgrades::Upgrades(World* world, uint64_t seed)
    : world_(*world),
      random_(seed),
      by_command_(random_.Chance(1, 2)),
      stored_levels_(static_cast<size_t>(world->size()), kOldestLevel) {
  const auto delay_ms = static_cast<int64_t>(by_command_ ? 0 : 1 + random_.Below(3000));
  for (int node = 0; node < world_.size(); ++node) world_.Install(node, kLastRelease, delay_ms);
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
  Restart(node, goes_back ? kLastRelease : kThisRelease);
  const auto pause_us = static_cast<int64_t>(random_.Below(500 * kMs));
  world_.Call(world_.now_us() + pause_us, [this] { Act(); });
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
  const ClusterState& state = world_.node(node).cluster().state();
  const uint32_t level = world_.StoredLevel(node);
  const uint32_t before = std::exchange(stored_levels_[static_cast<size_t>(node)], level);
  if (level > world_.ReleaseOf(node).highest_level)
    Fail(node, "has stored a form of a later level");
  if (level < state.level) Fail(node, "would let an older release open the ring's state");
  if (state.level > level_) {
    level_ = state.level;
    risen_ = state.MemberIds();
    counts_.rose_under_faults += stopped_ ? 0 : 1;
  }
  CheckPledgesHold();
  counts_.pledges_ended += level < before ? 1 : 0;
  if (level <= before || level == state.level) return;
  counts_.pledges += 1;
  // The worst moment for a rollback: some members have pledged, and others have not.
  if (stopped_ || !random_.Chance(1, 8)) return;
  world_.Call(world_.now_us(), [this, victim = AnyNode()] {
    world_.Install(victim, kLastRelease);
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
    if (world_.IsUp(node) && world_.node(node).cluster().state().level != kHighestLevel) {
      Fail(node, "is still at the old level");
    }
  }
}

void Upgrades::Fail(int node, const std::string& what) {
  if (!failure_) failure_ = "node " + std::to_string(node + 1) + " " + what;
}

}  // namespace cartwheel::sim
