// Nemesis: plays the fault kinds of one run against a world. Every kind has episodes at random
// times and of random length. Every episode ends, at the latest with Stop. Stop makes the world
// whole again: it mends the paths, sets the clocks right and starts every node.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/simulation/faults/cell.h"
#include "tests/simulation/faults/fault_kind.h"
#include "tests/simulation/faults/losses.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class Nemesis {
 public:
  Nemesis(World* world, FaultSet kinds, const WorldOptions& options, uint64_t seed);

  // `on_loss` runs before a disk loses data that may be the only copy of just acknowledged writes.
  void set_on_loss(std::function<void()> on_loss) { on_loss_ = std::move(on_loss); }
  void set_may_lose(std::function<bool()> may_lose) { losses_.set_may_lose(std::move(may_lose)); }
  void set_longest_downtime_us(int64_t us) { longest_downtime_us_ = us; }

  void Begin();
  // Begins one episode now. A fault that needs a node takes `a`.
  void Strike(FaultKind kind, int a);
  // Repeats the cell's change, and strikes with the cell's fault in the middle of each.
  void Begin(const Cell& cell);
  // A node went down, for any reason. Starts it again later, unless it is gone for good.
  void OnNodeDown(int node);
  // Takes the answer to an operator's command. Returns false for any other answer.
  bool OnAnswer(const Answer& answer);
  // Whether operators have begun a change that the ring has not accepted yet.
  bool RingIsAsked() const { return !gone_members_.empty(); }
  void Stop();

 private:
  void Plan(FaultKind kind);
  void Later(int64_t after_us, std::function<void()> call);
  void CutPair(int a, int b, FaultKind why, int64_t lasts_us, bool dials_pass);
  void CutSets(FaultKind why);
  void LoseTails();
  // Destroys the node's data as soon as Losses allows it. Gives up at `until_us`.
  void LoseWhenAllowed(FaultKind kind, int node, int64_t until_us);
  void CopyAndRestore(int node);
  // Cuts the power of all nodes, preferably while they hand over hints.
  void AwaitBlackout(uint64_t delivered_before, int64_t until_us);
  void Blackout();
  void BeginOutage();
  uint64_t HintsDelivered() const;
  void Worsen(FaultKind kind);
  // Machines that change their addresses (moves.cc).
  void MoveOne(int node);
  void MoveAll();
  void Swap(int a, int b);
  void StartSoon(int node);
  // The ring's operators (ring_changes.cc).
  void PlanPlacementChange();
  void StartSpare();
  void TellToLeave();
  void TakeOut(FaultKind kind, int node, int64_t until_us);
  void AskToRemove(int node);
  void Change(const Cell& cell);
  void AwaitMotion(const Cell& cell, int64_t until_us);
  void StrikeRole(const Cell& cell);
  std::optional<int> InRole(Role role);
  std::vector<int> MembersUp() const;
  std::vector<int> Staying() const;
  std::optional<int> Spare() const;
  int AnyNode() { return static_cast<int>(random_.Below(static_cast<uint64_t>(world_->size()))); }
  int AnyOther(int node);
  int64_t Between(int64_t low, int64_t high);
  // Small values are as likely as large ones.
  int64_t LogBetween(int64_t low, int64_t high);
  void Say(FaultKind kind, const std::string& what);

  World* world_;
  const FaultSet kinds_;
  const SyncPolicy sync_;
  const uint8_t w_;
  const bool changes_placement_;
  Losses losses_;
  Random random_;
  bool over_ = false;
  bool has_moved_ = false;  // some node has changed its address
  std::function<void()> on_loss_;
  std::vector<int64_t> away_until_us_;  // by node: the earliest time of its next start
  int64_t longest_downtime_us_ = 10'000'000;
  int64_t outage_until_us_ = 0;
  int64_t copied_until_us_ = 0;    // until then a disk's copy may be restored
  std::vector<int> gone_members_;  // the ring still has to remove these
  uint64_t last_word_ = 0;         // numbers the operators' commands
};

}  // namespace cartwheel::sim
