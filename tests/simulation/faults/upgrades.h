// Upgrades: the operator of a ring that begins at level 0. While other faults strike, it gives
// nodes the new release, takes some back to the old one, and asks for the rise. It also judges the
// rise: no member may be able to run the old release afterwards, and all must be able to before.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class Upgrades {
 public:
  struct Counts {
    uint64_t rose_under_faults = 0;
    uint64_t rollbacks = 0;
    uint64_t pledges = 0;
    uint64_t pledges_ended = 0;  // without a rise
  };

  // Gives every node the old release. `world` outlives this.
  Upgrades(World* world, uint64_t seed);

  void Begin();
  bool has_risen() const { return !risen_.empty(); }
  // From now on every node keeps its release.
  void Stop() { stopped_ = true; }
  // Call this once the ring has been calm for a while. Upgrades the remaining nodes.
  void Complete();
  // Call this at the end.
  void CheckRisen();
  bool OnAnswer(const Answer& answer) const;

  const std::optional<std::string>& failure() const { return failure_; }
  const Counts& counts() const { return counts_; }

 private:
  void Act();
  void AskToRise();
  void Restart(int node, const Release& release);
  void OnControl(int node);
  void CheckPledgesHold();
  void Fail(int node, const std::string& what);
  int AnyNode() { return static_cast<int>(random_.Below(static_cast<uint64_t>(world_.size()))); }

  World& world_;
  Random random_;
  const bool by_command_;
  bool stopped_ = false;
  uint64_t last_command_ = 0;
  std::vector<uint32_t> stored_levels_;
  std::vector<NodeId> risen_;  // the members at the moment of the rise
  Counts counts_;
  std::optional<std::string> failure_;
};

}  // namespace cartwheel::sim
