// Keepers: judges whether a node may give up a copy, by looking at all disks at that moment. Giving
// up a copy too early breaks the promise at once. But clients notice it only if the right disks
// fail soon after, and hardly any run does that.
//   - A hint may go when W replicas have its contents on disk. It then outlives any W - 1 of them.
//   - A dead version may go when no disk has a version that it replaces, which could come back.
//     This includes hints, and the disks of nodes that are down.
// If a node knows that it may have lost data, it counts as having the copy. Its peers repair it.
// So does one that has rightly dropped that dead version: it will not store it again.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "storage/object.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class Keepers {
 public:
  explicit Keepers(World* world) : world_(world) {}

  // Returns why the node must not drop this record from its disk now, or nothing if it may.
  std::optional<std::string> Judge(int node, const Position& place, std::string_view image);

 private:
  std::optional<std::string> JudgeKept(int node, const Position& key, const Object& object) const;
  std::optional<std::string> JudgeBy(const Ring& ring, const Position& key,
                                     const Object& object) const;
  std::optional<std::string> JudgeDead(const Position& key, const Object& object) const;

  World* world_;
  std::map<std::pair<int, Position>, CausalContext> reaped_;  // the latest, by node and key
};

}  // namespace cartwheel::sim
