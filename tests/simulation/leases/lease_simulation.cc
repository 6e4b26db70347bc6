#include "tests/simulation/leases/lease_simulation.h"

#include <algorithm>

#include "cluster/api/read_lease.h"
#include "tests/simulation/leases/registers.h"
#include "tests/simulation/seed_run.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class LeaseRun : public SeedRun {
 public:
  explicit LeaseRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

 private:
  enum class Turn : uint8_t { kDurable, kCache, kChanges, kOneFault };

  void OnAnswer(int, const Answer& answer) override { registers_.OnAnswer(answer); }
  void OnNodeDown(int node) override;

  WorldOptions DrawWorld();
  void SetDrift(int node, int64_t ppm);
  void CutUntil(int from, int to, int64_t until_us);
  void Isolate(int node, int64_t until_us);
  void Stop(int node, int64_t until_us, bool is_planned);
  void LoseRecord(int node);
  void ChangeRing(int node);
  void Strike(int node);
  void StrikeOnce();
  void Work(int64_t us);
  Checker::Counts PlayPhases() override;
  Finding FailureOfClients() const override { return registers_.failure(); }

  const Turn turn_ = static_cast<Turn>(options_.seed % 4);
  const WorldOptions shape_ = DrawWorld();
  World world_{shape_, this};
  Registers registers_{&world_,
                       random_.Next(),
                       {.is_cache = turn_ == Turn::kCache,
                        .only_sets = turn_ == Turn::kOneFault,
                        .keeps_order = options_.seed % 8 == 0}};
  const uint64_t writes_in_100_ = random_.Chance(1, 2) ? 5 : 30;
  std::map<int, int64_t> down_until_us_;
  bool has_lost_ = false;
  bool has_leaver_ = false;
};

WorldOptions LeaseRun::DrawWorld() {
  WorldOptions world = WorldOptionsOf(options_);
  world.seed = random_.Next();
  world.nodes = turn_ == Turn::kOneFault || random_.Chance(1, 2) ? 3 : 5;
  if (options_.nodes != 0) world.nodes = options_.nodes;
  world.spares = turn_ == Turn::kChanges ? 1 : 0;
  if (turn_ == Turn::kDurable && world.nodes == 5 && random_.Chance(1, 3))
    world.settings = {.n = 5, .r = 3, .w = 3, .partitions = 16};
  world.read_lease_ms = kCacheReadLeaseMs;
  if (turn_ != Turn::kOneFault && random_.Chance(1, 2))
    world.read_lease_ms = random_.Chance(1, 3) ? kShortestReadLeaseMs : kLongestReadLeaseMs;
  if (turn_ == Turn::kCache) world.evicts = Evicts::kAll;
  if (options_.runs) world.runs_in_four = 2;
  return world;
}

void LeaseRun::OnNodeDown(int node) {
  registers_.OnNodeDown(node);
  world_.Call(std::max(down_until_us_[node], world_.now_us() + 1), [=, this] {
    if (!world_.IsUp(node) && !world_.IsGone(node)) world_.Start(node);
  });
}

void LeaseRun::SetDrift(int node, int64_t ppm) {
  world_.hits().Count(FaultKind::kClockDrift);
  world_.clock(node).SetDrift(world_.now_us(), ppm);
  world_.ClockChanged(node);
}

void LeaseRun::CutUntil(int from, int to, int64_t until_us) {
  if (from == to || world_.network().IsCut(from, to)) return;
  // A clogged link delivers again at once, and a cut one only after a new dial.
  if (random_.Chance(2, 3)) return world_.network().Clog(from, to, until_us);
  world_.network().Cut(from, to, FaultKind::kOneWayCut);
  world_.Call(until_us, [=, this] { world_.network().Mend(from, to); });
}

void LeaseRun::Isolate(int node, int64_t until_us) {
  for (int peer = 0; peer < world_.size(); ++peer) {
    CutUntil(node, peer, until_us);
    CutUntil(peer, node, until_us);
  }
}

void LeaseRun::Stop(int node, int64_t until_us, bool is_planned) {
  if (!world_.IsUp(node)) return;
  down_until_us_[node] = until_us;
  world_.hits().Count(is_planned ? FaultKind::kRestart : FaultKind::kCrash);
  if (is_planned) return world_.End(node);
  world_.Crash(node, turn_ == Turn::kCache ? Loss::kAll : Loss::kNothing);
}

// W = 2 survives one loss.
void LeaseRun::LoseRecord(int node) {
  const Position position =
      world_.node(node).keys().Place(Registers::KeyOf(random_.Below(Registers::kKeys)));
  if (world_.engine(node).Written(position).empty()) return;
  if (turn_ == Turn::kCache) return world_.Evict(node, position);
  if (options_.seed % 8 == 0 || std::exchange(has_lost_, true)) return;
  world_.FlipRecordAt(node, position);
}

void LeaseRun::ChangeRing(int node) {
  const int spare = world_.founders();
  if (random_.Chance(1, 2)) {
    // A holder that hears of nothing keeps its lease to the end.
    Isolate(AnyNode(), world_.now_us() + 300 * kMs);
    registers_.Flush(node);
  } else if (random_.Chance(1, 2)) {
    constexpr uint8_t kLeases[] = {0, kShortestReadLeaseMs, kCacheReadLeaseMs, kLongestReadLeaseMs,
                                   kLongestReadLeaseMs};
    const uint8_t ms = kLeases[random_.Below(std::size(kLeases))];
    world_.Submit(node, {kNobody, SettingsOperation{{.read_lease_ms = ms}}});
  } else if (world_.IsOut(spare) && !world_.IsGone(spare)) {
    world_.hits().Count(FaultKind::kJoin);
    world_.Start(spare);
  } else if (!std::exchange(has_leaver_, true)) {
    world_.hits().Count(FaultKind::kLeave);
    world_.Submit(node, {kNobody, LeaveOperation{}});
  }
}

void LeaseRun::Strike(int node) {
  if (!world_.IsUp(node) || !world_.node(node).cluster().ready()) return;
  constexpr int64_t kSpansMs[] = {20, 60, 150, 300, 600};
  const int64_t until_us = world_.now_us() + kSpansMs[random_.Below(std::size(kSpansMs))] * kMs;
  const int other = AnyNode();
  switch (random_.Below(turn_ == Turn::kChanges ? 14 : 10)) {
    case 0: return world_.Pause(node, until_us);
    case 1:
    case 2: return Isolate(node, until_us);
    case 3:
    case 4: return CutUntil(node, other, until_us);
    case 5: return Stop(node, until_us, random_.Chance(1, 2));
    case 6:  // a grantor is back at once, and its holder hears nothing of that
      Isolate(other, until_us);
      return Stop(node, 0, false);
    case 7: return LoseRecord(node);
    case 8:  // a term ends for lack of requests
      registers_.KeepQuiet(node, world_.now_us() + Within(8 * kSecond));
      return CutUntil(other, node, until_us + Within(kSecond));
    case 9:  // no duplicates: a minter would take the copy of an old request for a new write
      world_.network().weather() = {.delay_ppm = 50'000,
                                    .max_delay_us = 200 * kMs,
                                    .loss_ppm = 50'000,
                                    .reorder_ppm = 50'000};
      return world_.Call(until_us, [this] { world_.network().weather() = {}; });
    default: return ChangeRing(node);
  }
}

void LeaseRun::StrikeOnce() {
  const int victim = AnyNode();
  const int64_t until_us = world_.now_us() + 2 * kSecond;
  registers_.Demand(victim, 200 * kMs);
  if (random_.Chance(1, 3)) return Stop(victim, INT64_MAX / 2, false);
  if (random_.Chance(1, 2)) return world_.Pause(victim, until_us);
  Isolate(victim, until_us);
}

void LeaseRun::Work(int64_t us) {
  const auto act = [this] {
    const int node = AnyNode();
    const size_t key = random_.Below(Registers::kKeys);
    random_.Chance(writes_in_100_, 100) ? registers_.Write(node, key) : registers_.Read(node, key);
  };
  // Twenty times as dense as the other modes.
  ActFor(us, act, kSecond / 10 / options_.ops_per_second);
}

Checker::Counts LeaseRun::PlayPhases() {
  StartNodes();
  Pass(10 * kSecond);
  Work(500 * kMs);
  if (turn_ == Turn::kOneFault) {
    Work(Within(100 * kMs));
    StrikeOnce();
    Work(1900 * kMs);
    return registers_.counts();
  }
  Repeat(options_.seconds * kSecond, [this] {
    const int node = AnyNode();
    // A cache orders its writes by the wall clocks, which would drift apart.
    if (options_.seed / 8 % 2 == 0 && turn_ != Turn::kCache)
      SetDrift(node, random_.Chance(1, 2) ? 40'000 : -40'000);
    Strike(AnyNode());
    Work(Within(random_.Chance(1, 2) ? 300 * kMs : 2 * kSecond));
  });
  return registers_.counts();
}

}  // namespace

SimulationResult SimulateLeases(const SimulationOptions& options) {
  return LeaseRun(options).Play();
}

}  // namespace cartwheel::sim
