// SeedRun is the base of each mode of the simulator. It plays one seed: it lets time pass, repeats
// the clients' turns, waits for a state of the ring, and makes the result. All its loops end at the
// first failure. A mode adds its world, faults, clients and checks.
//
// A seed's course depends on the order of the random numbers, and on the moments at which a mode
// looks at the world. So a change of these loops leads the pinned seeds elsewhere.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/random.h"
#include "tests/simulation/simulation.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

// What is wrong, or what is still to do. It is nullopt if all is well.
using Finding = std::optional<std::string>;

// The world that the command line asks for, with 16 partitions. A mode draws the rest.
WorldOptions WorldOptionsOf(const SimulationOptions& options);

class SeedRun : public WorldObserver {
 public:
  SimulationResult Play();

 protected:
  using Turn = absl::FunctionRef<void()>;
  using Obstacle = absl::FunctionRef<Finding()>;

  // `world` is a member of the mode, so nothing uses it before Play.
  SeedRun(const SimulationOptions& options, World* world) : SeedRun(options, world, options.seed) {}
  SeedRun(const SimulationOptions& options, World* world, uint64_t random_seed)
      : options_(options), random_(random_seed), played_(world) {}

  // Plays the mode's phases. Returns what its clients have done.
  virtual Checker::Counts PlayPhases() = 0;
  // For a mode whose clients or checkers keep their own failure.
  virtual Finding FailureOfClients() const { return std::nullopt; }
  // A mode that uses Ask must pass its answers on to this.
  void OnAnswer(int node, const Answer& answer) override;

  bool IsWell() const { return !played_->broken() && !failure_ && !FailureOfClients(); }
  // Only the first failure counts.
  void Fail(std::string why);
  void FailIf(Finding finding);

  int AnyNode() { return static_cast<int>(random_.Below(played_->size())); }
  int64_t Within(int64_t us) { return static_cast<int64_t>(random_.Below(us)); }
  // Starts the founders, or as many nodes of a later site.
  void StartNodes(int site = 0);

  void Pass(int64_t us) { played_->RunUntil(played_->now_us() + us); }
  // Repeats the turn, which must let time pass, for `us` or until `is_done`.
  void Repeat(int64_t us, Turn turn, absl::FunctionRef<bool()> is_done);
  void Repeat(int64_t us, Turn turn);
  // Repeats `act` with random pauses. By default it runs `ops_per_second` times a second.
  void ActFor(int64_t us, Turn act, std::optional<int64_t> longest_pause_us = std::nullopt);
  // Repeats the turn until the obstacle is gone. Returns the obstacle if it outlasts the patience.
  [[nodiscard]] Finding Await(int64_t patience_us, Obstacle obstacle, Turn turn);
  [[nodiscard]] Finding Await(int64_t patience_us, Obstacle obstacle, int64_t step_us);
  // Looks for the obstacle after every five seconds. Fails the run if it outlasts the patience.
  void AwaitCalm(int64_t patience_us, Obstacle obstacle);

  // The id of the operation that Send or Ask submits next.
  uint64_t next_id() const { return counts_.operations + 1; }
  void Send(int node, AnyOperation operation);
  // Also waits for the answer, up to five seconds.
  std::optional<Answer> Ask(int node, AnyOperation operation, int64_t step_us = 1000);

  const SimulationOptions& options_;
  Random random_;
  Checker::Counts counts_;  // of Send and Ask; a mode may add to them

 private:
  World* played_;
  Finding failure_;
  std::map<uint64_t, std::optional<Answer>> awaited_;
};

}  // namespace cartwheel::sim
