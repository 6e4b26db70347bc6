#include "tests/simulation/cache/cache_simulation.h"

#include <algorithm>
#include <vector>

#include "storage/collection/liveness.h"
#include "storage/record.h"
#include "tests/simulation/cache/cache_clients.h"
#include "tests/simulation/cache/refill_check.h"
#include "tests/simulation/faults/placements.h"
#include "tests/simulation/seed_run.h"

namespace cartwheel::sim {
namespace {

class CacheRun : public SeedRun {
 public:
  explicit CacheRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

 private:
  static constexpr int64_t kUs = 1'000'000;  // in a second
  // Once a fault is over, a replica has its notes within this time.
  static constexpr int64_t kNotesUs = 2 * kUs;

  bool IsOrderly() const { return options_.seed % 2 == 0; }
  WorldOptions DrawWorld();
  std::vector<Position> EvictableAt(int node) const;
  void EvictOne(int node);
  // Returns when the fault is over.
  int64_t Strike(int node);
  void CutUntil(int from, int to, int64_t until_us, FaultKind kind);
  void ChangeRing(int node);
  std::optional<std::string> CheckRepair();
  Checker::Counts PlayPhases() override;

  WorldOptions shape_ = DrawWorld();
  CacheClients clients_{&world_, random_.Next(), shape_.evicts == Evicts::kExpiring};
  World world_{shape_, &clients_};
  int cut_off_ = -1;  // by the latest fault
  int64_t healed_us_ = 0;
  bool has_leaver_ = false;
};

WorldOptions CacheRun::DrawWorld() {
  constexpr QuorumSettings kQuorums[] = {{2, 1, 2}, {2, 1, 2}, {3, 2, 2}, {3, 2, 2}, {1, 1, 1}};
  const QuorumSettings& quorum = kQuorums[random_.Below(std::size(kQuorums))];
  WorldOptions world = WorldOptionsOf(options_);
  world.seed = random_.Next();
  world.nodes = options_.nodes != 0 ? options_.nodes : 3 + static_cast<int>(random_.Below(3));
  world.spares = 1;
  world.settings.n = quorum.n;
  world.settings.r = quorum.r;
  world.settings.w = quorum.w;
  world.tombstone_min_age_ms = random_.Chance(1, 2) ? 10'000 : 600'000;
  world.evicts = random_.Chance(1, 5) ? Evicts::kExpiring : Evicts::kAll;
  ShapePlacement(options_.seed, &world);
  return world;
}

std::vector<Position> CacheRun::EvictableAt(int node) const {
  std::vector<Position> found;
  const auto visit = [&](const Position& position, ScannedRecord& met) {
    const auto record = met.Whole();
    if (shape_.evicts == Evicts::kAll || !record->has_value ||
        KeyExpiryOf(*DecodeObject(record->object)) != 0) {
      found.push_back(position);
    }
    return true;
  };
  CHECK(world_.engine(node).Scan({}, kLastPosition, visit).has_value());
  return found;
}

void CacheRun::EvictOne(int node) {
  const std::vector<Position> held = EvictableAt(node);
  if (held.empty()) return;
  const Position victim = held[random_.Below(held.size())];
  clients_.NoteEviction(std::string(ParseRecord(world_.engine(node).Written(victim))->key));
  world_.Evict(node, victim);
}

void CacheRun::CutUntil(int from, int to, int64_t until_us, FaultKind kind) {
  if (from == to) return;
  world_.network().Cut(from, to, kind);
  world_.Call(until_us, [=, this] { world_.network().Mend(from, to); });
}

void CacheRun::ChangeRing(int node) {
  if (shape_.changes_placement && random_.Chance(1, 2))
    return ChangePlacement(&world_, node, kNobody);
  const int spare = world_.founders();
  if (world_.IsOut(spare) && !world_.IsGone(spare)) {
    world_.hits().Count(FaultKind::kJoin);
    world_.Start(spare);
  } else if (!std::exchange(has_leaver_, true)) {
    world_.hits().Count(FaultKind::kLeave);
    world_.Submit(node, {kNobody, LeaveOperation{}});
  }
}

int64_t CacheRun::Strike(int node) {
  if (!world_.IsUp(node)) return world_.now_us();
  const int64_t until_us = world_.now_us() + 10'000 + Within(random_.Chance(1, 2) ? kUs : 8 * kUs);
  switch (random_.Below(IsOrderly() ? 3 : 8)) {
    case 0:
      world_.hits().Count(FaultKind::kWipedData);
      world_.Crash(node, Loss::kAll);
      world_.Call(until_us, [=, this] { world_.Start(node); });
      break;
    case 1: world_.Pause(node, until_us); break;
    case 2:
      for (int peer = 0; peer < world_.size(); ++peer) {
        CutUntil(node, peer, until_us, FaultKind::kTwoWayCut);
        CutUntil(peer, node, until_us, FaultKind::kTwoWayCut);
      }
      cut_off_ = node;
      return until_us + 10 * kUs;  // a broken connection may be noticed so late
    case 3: CutUntil(node, AnyNode(), until_us, FaultKind::kOneWayCut); break;
    case 4: world_.network().Clog(node, AnyNode(), until_us); break;
    case 5: world_.network().Break(world_.now_us(), node); break;
    case 6:
      world_.network().weather() = {
          .delay_ppm = 20'000, .max_delay_us = 300'000, .loss_ppm = 20'000, .reorder_ppm = 20'000};
      world_.Call(until_us, [this] { world_.network().weather() = {}; });
      break;
    default: ChangeRing(node);
  }
  return until_us;
}

// An evicted key is no difference: without clients nothing brings it back.
std::optional<std::string> CacheRun::CheckRepair() {
  world_.RunUntil(std::max(world_.now_us(), healed_us_) + 15 * kUs);  // a refill ends meanwhile
  const std::vector<Position> held = EvictableAt(0);
  for (const Position& position : held) world_.Evict(0, position);
  for (int node = 0; node < world_.size(); ++node)
    world_.Submit(node, {kNobody, RepairOperation{}});
  Pass(5 * kUs);
  for (const Position& position : EvictableAt(0)) {
    if (std::ranges::binary_search(held, position)) return "repair has brought an evicted key back";
  }
  return std::nullopt;
}

Checker::Counts CacheRun::PlayPhases() {
  clients_.sloppy_binds_us = [this](int node) {
    if (!IsOrderly()) return CacheHistory::kNever;
    // With W = 1 a node that is cut off acknowledges alone. It cannot hand its notes over.
    const bool is_alone =
        node == cut_off_ && shape_.settings.w == 1 && world_.now_us() < healed_us_;
    return is_alone ? healed_us_ + kNotesUs : world_.now_us();
  };
  clients_.notes_taken_us = [this] {
    return IsOrderly() ? std::max(world_.now_us(), healed_us_) + kNotesUs : CacheHistory::kNever;
  };
  StartNodes();
  Pass(10 * kUs);
  const uint64_t operations_per_eviction = 3 + random_.Below(20);
  int64_t strike_us = world_.now_us() + 3 * kUs;
  ActFor(options_.seconds * kUs, [&] {
    if (world_.now_us() >= strike_us) {
      cut_off_ = -1;
      healed_us_ = Strike(AnyNode());
      clients_.NoteFault(IsOrderly() ? healed_us_ + kNotesUs : CacheHistory::kNever);
      strike_us = (IsOrderly() ? healed_us_ + 3 * kUs : world_.now_us()) + Within(4 * kUs);
    }
    if (const int node = AnyNode(); world_.IsUp(node)) clients_.Act(node);
    if (random_.Chance(1, operations_per_eviction)) EvictOne(AnyNode());
  });
  if (IsOrderly() && IsWell()) FailIf(CheckRepair());
  if (IsOrderly() && IsWell()) FailIf(CheckRefill(&world_, &clients_, random_.Next()));
  FailIf(clients_.Violation());
  return clients_.counts();
}

}  // namespace

SimulationResult SimulateCache(const SimulationOptions& options) {
  return CacheRun(options).Play();
}

}  // namespace cartwheel::sim
