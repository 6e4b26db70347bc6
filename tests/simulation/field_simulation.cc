#include "tests/simulation/field_simulation.h"

#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "tests/simulation/checks/stored_copies.h"
#include "tests/simulation/clients/field_clients.h"
#include "tests/simulation/faults/faults.h"
#include "tests/simulation/seed_run.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class FieldRun : public SeedRun {
 public:
  explicit FieldRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

  void OnAnswer(int node, const Answer& answer) override { clients_.OnAnswer(node, answer); }
  void OnNodeDown(int node) override {
    clients_.OnNodeDown(node);
    nemesis_.OnNodeDown(node);
  }
  void OnPut(int node, const Position&, std::string_view) override { clients_.NoteClock(node); }
  void OnStep(int node, const CausalContext*) override { clients_.NoteClock(node); }

 private:
  WorldOptions DrawWorld();
  FaultSet DrawFaults();
  // Says what is still to do. Gives the copy of one replica.
  Finding Unsettled(const Key& key, Object* object);
  void Settle();
  Checker::Counts PlayPhases() override;
  Finding FailureOfClients() const override { return clients_.failure(); }

  WorldOptions shape_ = DrawWorld();
  World world_{shape_, this};
  FieldClients clients_{&world_, random_.Next()};
  FaultSet faults_ = DrawFaults();
  Nemesis nemesis_{&world_, faults_, shape_, random_.Next()};
};

WorldOptions FieldRun::DrawWorld() {
  constexpr QuorumSettings kFieldQuorums[] = {
      {3, 2, 2}, {3, 2, 2}, {3, 2, 2}, {3, 3, 1}, {3, 1, 3}};
  const QuorumSettings& quorum = kFieldQuorums[random_.Below(std::size(kFieldQuorums))];
  WorldOptions world = WorldOptionsOf(options_);
  world.seed = random_.Next();
  world.nodes = options_.nodes != 0 ? options_.nodes : 3 + static_cast<int>(random_.Below(4));
  world.settings.n = quorum.n;
  world.settings.r = quorum.r;
  world.settings.w = quorum.w;
  world.tombstone_min_age_ms = random_.Chance(1, 2) ? 1500 : 600'000;
  if (options_.seed % 2 == 1) world.max_read_us = 2 * kMs;
  return world;
}

FaultSet FieldRun::DrawFaults() {
  FaultSet faults;
  faults.Add(FaultKind::kTwoWayCut);
  for (const FaultKind kind : {FaultKind::kClockJump, FaultKind::kClockDrift}) {
    if (random_.Chance(1, 2)) faults.Add(kind);
  }
  for (const FaultKind kind : {FaultKind::kOneWayCut, FaultKind::kBridgeCut, FaultKind::kDelay,
                               FaultKind::kLoss, FaultKind::kReorder, FaultKind::kPause,
                               FaultKind::kCrash, FaultKind::kRestart, FaultKind::kCommitCrash}) {
    if (random_.Chance(1, 4)) faults.Add(kind);
  }
  return faults;
}

Finding FieldRun::Unsettled(const Key& key, Object* object) {
  constexpr int64_t kSweepMs = 1000;
  for (int node = 0; node < world_.size(); ++node) {
    if (!world_.IsUp(node) || !world_.node(node).cluster().ready()) return "a node does not serve";
    if (world_.node(node).status().counters().hints_pending > 0)
      return "hints were never delivered";
  }
  const Position position = PositionOf(key.db, key.bytes, world_.keys());
  std::optional<std::string> first;
  for (const NodeId id : world_.node(0).cluster().ring().Replicas(position.slot)) {
    *object = {};
    std::string copy = Comparable(world_.engine(world_.IndexOf(id)), position, object);
    if (first && copy != *first) return key.bytes + ": the replicas differ";
    first = std::move(copy);
  }
  if (object->elements && object->elements->CountExpired(world_.NowOf(0).wall_ms - kSweepMs) > 0) {
    return key.bytes + ": nobody removes its expired fields";
  }
  return std::nullopt;
}

void FieldRun::Settle() {
  nemesis_.Stop();
  Pass(5 * kSecond);
  size_t judged = 0;
  const auto judge_settled = [&]() -> Finding {
    while (judged < clients_.key_count()) {
      Object object;
      if (Finding unsettled = Unsettled(clients_.key(judged), &object)) return unsettled;
      clients_.Final(judged++, object);
    }
    return std::nullopt;
  };
  FailIf(Await(115 * kSecond, judge_settled, 330 * kMs));
}

Checker::Counts FieldRun::PlayPhases() {
  StartNodes();
  Pass(10 * kSecond);
  nemesis_.Begin();
  ActFor(options_.seconds * kSecond, [this] {
    if (const int node = AnyNode(); world_.IsUp(node)) clients_.Act(node);
  });
  if (IsWell()) Settle();
  return clients_.counts();
}

}  // namespace

SimulationResult SimulateFields(const SimulationOptions& options) {
  return FieldRun(options).Play();
}

}  // namespace cartwheel::sim
