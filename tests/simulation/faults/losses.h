// Losses: decides which node's disk may lose data next. Cartwheel promises to keep acknowledged
// writes while one disk at a time loses data (W - 1 = 1 of the copies). So these rules apply:
//   - A disk may lose data only when every other node that lost data is whole again. A whole node
//     is up, has compared its data (cluster/shared/catch_up.h) and has its damaged record back.
//   - While a removed node's data is still on its way to others, no disk may lose data. A slot may
//     have only one copy then.
//   - While there are hints or left-overs, no other disk may lose data. No comparison covers them.
//   - A lost hint counts until W replicas hold its contents. So does a lost record of a slot that
//     its node was giving away, because that node never fetches it again.
// Losses believes the nodes' own reports. So it does not spare a node that gives up a copy too
// early.
#pragma once

#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/object.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class Losses {
 public:
  explicit Losses(World* world) : world_(world) {}

  bool MayStrike(int node);
  // A further condition for every loss.
  void set_may_lose(std::function<bool()> may_lose) { may_lose_ = std::move(may_lose); }

  // The process dies and loses the data that `loss` names.
  void Crash(int node, Loss loss);
  // The node never comes back.
  void GoForGood(int node);
  // Damages a record on the node's disk, if there is one.
  void Flip(int node);
  // All processes die at once and lose their unsynced tails.
  void Blackout();

 private:
  // A copy that a disk lost and that no node knows to be missing.
  struct Missing {
    Position position;
    CausalContext context;
    int node = kNobody;  // the node whose own copy it was; kNobody if it was kept for others
  };
  static constexpr int kNobody = -1;
  static constexpr int kAll = -2;

  void Miss(std::string_view image, int node);
  bool IsBack(const Missing& missing) const;
  bool Holds(int node, const Missing& missing) const;
  bool IsWhole(int node) const;
  bool IsMadeUpFor(int gone) const;

  World* world_;
  std::function<bool()> may_lose_;
  int last_ = kNobody;
  std::vector<int> gone_;  // nodes whose data is not all elsewhere yet
  std::vector<Missing> missing_;
};

}  // namespace cartwheel::sim
