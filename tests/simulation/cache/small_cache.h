// SmallCache: a SmallWorld that is a cache of three nodes, and one key in it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {

class SmallCache : public SmallWorld {
 public:
  // N, R, W are 2, 1, 2.
  static WorldOptions Recipe(Evicts evicts = Evicts::kAll) {
    WorldOptions options;
    options.nodes = 3;
    options.settings.n = options.settings.w = 2;
    options.settings.r = 1;
    options.evicts = evicts;
    return options;
  }

  explicit SmallCache(Evicts evicts = Evicts::kAll) : SmallWorld(Recipe(evicts)) {}
  explicit SmallCache(const WorldOptions& options) : SmallWorld(options) {}

  std::string Do(const std::vector<std::string_view>& words) { return DoAt(second, key, words); }
  std::string DoAt(int node, const Key& of, const std::vector<std::string_view>& words) {
    const Answer answer = Ask(node, {0, MakeProgram(of, words)});
    return TextOf(std::get<ProgramAnswer>(answer.result).outcome.reply);
  }
  bool Holds(int node) const { return !world.engine(node).Written(place).empty(); }
  void Restart(int node) {
    world.Crash(node, Loss::kAll);
    world.Start(node);
  }
  void CutLink(int node, int peer, bool cut) {
    world.network().Swallow(node, peer, cut);
    world.network().Swallow(peer, node, cut);
  }
  void CutOff(int node, bool cut) {
    for (const int peer : {(node + 1) % 3, (node + 2) % 3}) CutLink(node, peer, cut);
  }
  void Pause(int node, int64_t ms) { world.Pause(node, world.now_us() + ms * 1000); }

  const Key key{0, "k"};
  const Position place = world.node(0).keys().Place(key);
  const int home = world.IndexOf(world.node(0).cluster().ring().Replicas(place.slot)[0]);
  const int second = world.IndexOf(world.node(0).cluster().ring().Replicas(place.slot)[1]);
  const int third = 3 - home - second;
};

}  // namespace cartwheel::sim
