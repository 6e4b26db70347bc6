#include "tests/simulation/races/race_simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <string_view>

#include "tests/simulation/races/racers.h"
#include "tests/simulation/seed_run.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

constexpr uint32_t kRacedStrictDb = 1;

class RaceRun : public SeedRun {
 public:
  explicit RaceRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

 private:
  // Its function strikes a node, and the fault lasts for `us`.
  struct Trouble {
    std::string_view name;
    void (RaceRun::*strike)(int node, int64_t until_us);
    int64_t us;
  };

  void OnAnswer(int /*node*/, const Answer& answer) override { racers_.OnAnswer(answer); }
  void OnNodeDown(int node) override;
  void OnPut(int /*node*/, const Position& /*position*/, std::string_view image) override {
    racers_.OnPut(image);
  }

  WorldOptions DrawWorld();
  void Spare(int /*node*/, int64_t /*until_us*/) {}
  void Restart(int node, int64_t until_us);
  void Kill(int node, int64_t until_us);
  void Pause(int node, int64_t until_us) { world_.Pause(node, until_us); }
  void Isolate(int node, int64_t until_us);
  void DelayLink(int node, int64_t until_us);
  void JoinOrLeave(int node, int64_t until_us);
  void RaceUntilSwitch();
  void StrikeAnother(int struck);
  void RaceFor(int64_t us);
  void AwaitRacers();
  Checker::Counts PlayPhases() override;

  static constexpr Trouble kTroubles[] = {
      {"no fault", &RaceRun::Spare, 0},
      {"a planned restart", &RaceRun::Restart, 200 * kMs},
      {"a join or a leave", &RaceRun::JoinOrLeave, 2 * kSecond},
      {"a pause of 100 ms", &RaceRun::Pause, 100 * kMs},
      {"a pause of 600 ms", &RaceRun::Pause, 600 * kMs},
      {"a cut of 800 ms", &RaceRun::Isolate, 800 * kMs},
      {"a kill", &RaceRun::Kill, kSecond},
      {"a link that is 80 ms late", &RaceRun::DelayLink, kSecond}};

  const Trouble& trouble_ = kTroubles[options_.seed % std::size(kTroubles)];
  const uint64_t lap_ = options_.seed / std::size(kTroubles);
  World world_{DrawWorld(), this};
  races::Racers racers_{
      &world_,
      random_.Next(),
      {options_.strict ? kRacedStrictDb : 0, (lap_ & 2) != 0 && !options_.across, (lap_ & 4) != 0,
       options_.two_faults, options_.across,
       options_.across && !options_.two_faults && (lap_ & 64) != 0, (lap_ & 128) != 0}};
  int64_t down_until_us_ = 0;
};

WorldOptions RaceRun::DrawWorld() {
  WorldOptions world = WorldOptionsOf(options_);
  world.seed = random_.Next();
  world.nodes = options_.nodes != 0 ? options_.nodes : 3 + 2 * static_cast<int>(lap_ % 2);
  if (options_.nodes == 0 && options_.across && lap_ % 4 == 3) world.nodes = 7;
  world.spares = 1;
  if (world.nodes >= 5 && !options_.strict && (lap_ & 8) != 0) {
    world.settings.n = (lap_ & 16) != 0 ? 4 : 5;
    world.settings.r = world.settings.w = 3;
  }
  if (options_.strict) world.strict = {kRacedStrictDb, kRacedStrictDb};
  return world;
}

void RaceRun::OnNodeDown(int node) {
  racers_.OnNodeDown(node);
  world_.Call(std::max(down_until_us_, world_.now_us() + 1), [node, this] {
    if (!world_.IsUp(node) && !world_.IsGone(node)) world_.Start(node);
  });
}

void RaceRun::Restart(int node, int64_t until_us) {
  world_.hits().Count(FaultKind::kRestart);
  down_until_us_ = until_us;
  world_.End(node);
}

void RaceRun::Kill(int node, int64_t until_us) {
  world_.hits().Count(FaultKind::kCrash);
  down_until_us_ = until_us;
  world_.Crash(node, Loss::kNothing);
}

void RaceRun::Isolate(int node, int64_t until_us) {
  for (int peer = 0; peer < world_.size(); ++peer) {
    if (peer == node) continue;
    world_.network().Clog(node, peer, until_us);
    world_.network().Clog(peer, node, until_us);
  }
}

void RaceRun::DelayLink(int node, int64_t until_us) {
  const int peer = (node + 1) % world_.founders();
  world_.hits().Count(FaultKind::kDelay);
  world_.network().SetDistance(node, peer, 80 * kMs);
  world_.Call(until_us, [node, peer, this] { world_.network().SetDistance(node, peer, 0); });
}

// The spare joins at the first call, and leaves at the second.
void RaceRun::JoinOrLeave(int /*node*/, int64_t /*until_us*/) {
  const int spare = world_.founders();
  if (world_.IsGone(spare)) return;
  world_.hits().Count(world_.IsOut(spare) ? FaultKind::kJoin : FaultKind::kLeave);
  if (world_.IsOut(spare)) return world_.Start(spare);
  world_.Submit(spare, {kNobody, LeaveOperation{}});
}

// `ops_per_second` races begin in a second.
void RaceRun::RaceFor(int64_t us) {
  ActFor(us, [this] { racers_.BeginRace(); });
}

// Until the first node knows that reads use the next placement.
void RaceRun::RaceUntilSwitch() {
  JoinOrLeave(0, 0);
  const auto has_switched = [this](int node) {
    return world_.IsUp(node) && world_.node(node).cluster().ring().phase() == MotionPhase::kSwitch;
  };
  const int64_t until_us = world_.now_us() + 3 * kSecond;
  while (world_.now_us() < until_us &&
         std::ranges::none_of(std::views::iota(0, world_.founders()), has_switched)) {
    if (random_.Chance(1, 4)) racers_.BeginRace();
    Pass(kMs / 4);
  }
}

// It comes while the ring still settles the requests that the first fault has hit.
void RaceRun::StrikeAnother(int struck) {
  constexpr size_t kFirstUnplanned = 3;
  RaceFor(Within(random_.Chance(1, 2) ? 3 * kMs : 100 * kMs));
  const Trouble& trouble =
      kTroubles[kFirstUnplanned + random_.Below(std::size(kTroubles) - kFirstUnplanned)];
  const int others = world_.founders() - 1;
  const int node = (struck + 1 + static_cast<int>(random_.Below(others))) % world_.founders();
  (this->*trouble.strike)(node, world_.now_us() + trouble.us);
}

void RaceRun::AwaitRacers() {
  const auto obstacle = [this] {
    return racers_.IsIdle() ? Finding() : "a request has got no answer";
  };
  FailIf(Await(60 * kSecond, obstacle, 100 * kMs));
}

Checker::Counts RaceRun::PlayPhases() {
  world_.network().KeepOrder();
  StartNodes();
  Pass(10 * kSecond);
  Repeat(options_.seconds * kSecond, [this] {
    RaceFor(100 * kMs);
    const bool moves =
        !options_.strict && (lap_ & 32) != 0 && trouble_.strike != &RaceRun::JoinOrLeave;
    if (moves) RaceUntilSwitch();
    // A fault does most harm to the requests that are under way.
    for (int race = 0; race < 200; ++race) racers_.BeginRace();
    Pass(Within(moves ? kMs : 20 * kMs));
    const int node = static_cast<int>(random_.Below(world_.founders()));
    (this->*trouble_.strike)(node, world_.now_us() + trouble_.us);
    if (options_.two_faults) StrikeAnother(node);
    RaceFor(trouble_.us + 700 * kMs);
    AwaitRacers();
    // So that the next fault is a single one again, and fallbacks have handed their hints off.
    Pass((options_.two_faults ? 15 : 5) * kSecond);
    if (!IsWell()) return;
    racers_.ReadResults();
    AwaitRacers();
    if (const Finding wrong = IsWell() ? racers_.Judge() : std::nullopt)
      Fail(fmt::format("after {}, {}", trouble_.name, *wrong));
  });
  return racers_.counts();
}

}  // namespace

SimulationResult SimulateRaces(const SimulationOptions& options) { return RaceRun(options).Play(); }

}  // namespace cartwheel::sim
