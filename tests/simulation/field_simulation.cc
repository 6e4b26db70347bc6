#include "tests/simulation/field_simulation.h"

#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "tests/simulation/checks/stored_copies.h"
#include "tests/simulation/clients/field_clients.h"
#include "tests/simulation/faults/faults.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class FieldRun : public WorldObserver {
 public:
  explicit FieldRun(const SimulationOptions& options)
      : options_(options), random_(options.seed), shape_(DrawWorld()) {}

  SimulationResult Play();

  void OnAnswer(int node, const Answer& answer) override { clients_.OnAnswer(node, answer); }
  void OnNodeDown(int node) override {
    clients_.OnNodeDown(node);
    nemesis_.OnNodeDown(node);
  }
  void OnPut(int node, const Position&, std::string_view) override { clients_.NoteClock(node); }
  void OnDrop(int, const Position&, std::string_view) override {}
  void OnStep(int node, const CausalContext*) override { clients_.NoteClock(node); }

 private:
  WorldOptions DrawWorld();
  FaultSet DrawFaults();
  bool IsWell() const { return !world_.broken() && !clients_.failure(); }
  // Says what is still to do. Gives the copy of one replica.
  std::optional<std::string> Unsettled(const Key& key, Object* object);
  std::optional<std::string> Settle();

  const SimulationOptions& options_;
  Random random_;
  WorldOptions shape_;
  World world_{shape_, this};
  FieldClients clients_{&world_, random_.Next()};
  FaultSet faults_ = DrawFaults();
  Nemesis nemesis_{&world_, faults_, shape_, random_.Next()};
};

WorldOptions FieldRun::DrawWorld() {
  constexpr QuorumSettings kFieldQuorums[] = {
      {3, 2, 2}, {3, 2, 2}, {3, 2, 2}, {3, 3, 1}, {3, 1, 3}};
  const QuorumSettings& quorum = kFieldQuorums[random_.Below(std::size(kFieldQuorums))];
  WorldOptions world;
  world.seed = random_.Next();
  world.nodes = options_.nodes != 0 ? options_.nodes : 3 + static_cast<int>(random_.Below(4));
  world.settings.n = quorum.n;
  world.settings.r = quorum.r;
  world.settings.w = quorum.w;
  world.settings.partitions = 16;
  world.tombstone_min_age_ms = random_.Chance(1, 2) ? 1500 : 600'000;
  if (options_.seed % 2 == 1) world.max_read_us = 2 * kMs;
  world.mutant = options_.mutant;
  world.read_lease_ms = options_.read_lease_ms;
  if (options_.runs) world.runs_in_four = RunsInFour(options_.seed);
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

std::optional<std::string> FieldRun::Unsettled(const Key& key, Object* object) {
  constexpr int64_t kSweepMs = 1000;
  for (int node = 0; node < world_.size(); ++node) {
    if (!world_.IsUp(node) || !world_.node(node).ready()) return "a node does not serve";
    if (world_.node(node).counters().hints_pending > 0) return "hints were never delivered";
  }
  const Position position = PositionOf(key.db, key.bytes, world_.keys());
  std::optional<std::string> first;
  for (const NodeId id : world_.node(0).ring().Replicas(position.slot)) {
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

std::optional<std::string> FieldRun::Settle() {
  constexpr int64_t kRestPatienceUs = 120 * kSecond;
  nemesis_.Stop();
  const int64_t until_us = world_.now_us() + kRestPatienceUs;
  world_.RunUntil(world_.now_us() + 5 * kSecond);
  for (size_t hash = 0; hash < clients_.key_count() && IsWell();) {
    Object object;
    auto unsettled = Unsettled(clients_.key(hash), &object);
    if (!unsettled) {
      clients_.Final(hash++, object);
    } else if (world_.now_us() > until_us) {
      return unsettled;
    } else {
      world_.RunUntil(world_.now_us() + 330 * kMs);
    }
  }
  return std::nullopt;
}

SimulationResult FieldRun::Play() {
  world_.set_on_probe(options_.on_probe);
  if (options_.trace) {
    world_.set_trace([this](const std::string& line) {
      options_.trace(std::to_string(world_.now_us()) + " " + line);
    });
  }
  for (int node = 0; node < world_.founders(); ++node) world_.Start(node);
  world_.RunUntil(10 * kSecond);
  nemesis_.Begin();
  const int64_t end_us = world_.now_us() + options_.seconds * kSecond;
  const uint64_t gap_us = 2 * kSecond / options_.ops_per_second;
  while (world_.now_us() < end_us && IsWell()) {
    const auto node = static_cast<int>(random_.Below(static_cast<uint64_t>(world_.size())));
    if (world_.IsUp(node)) clients_.Act(node);
    world_.RunUntil(world_.now_us() + 1 + static_cast<int64_t>(random_.Below(gap_us)));
  }
  std::optional<std::string> failure = IsWell() ? Settle() : std::nullopt;
  if (!IsWell()) failure = world_.broken() ? world_.broken() : clients_.failure();
  return {failure,         world_.trace_hash(), world_.now_us(),
          world_.events(), world_.hits(),       clients_.counts()};
}

}  // namespace

SimulationResult SimulateFields(const SimulationOptions& options) {
  return FieldRun(options).Play();
}

}  // namespace cartwheel::sim
