// Upgrades: the operator of a ring of the last release. While other faults strike, it gives nodes
// this release, takes some back, and asks for the rise. It also judges each rise: no member may
// be able to run a release of a lower level afterwards, and all must be able to before.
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

  // Gives every node the last release. `world` outlives this.
  Upgrades(World* world, uint64_t seed);

  void Begin();
  bool has_risen() const { return level_ == kHighestLevel; }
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
  uint32_t level_ = kOldestLevel;  // the highest that a node has seen decided
  std::vector<NodeId> risen_;      // the members at the moment of the last rise
  Counts counts_;
  std::optional<std::string> failure_;
};

}  // namespace cartwheel::sim
