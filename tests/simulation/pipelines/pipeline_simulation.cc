#include "tests/simulation/pipelines/pipeline_simulation.h"

#include <fmt/format.h>

#include <functional>
#include <list>
#include <set>
#include <string>
#include <utility>

#include "cluster/messages/messages.h"
#include "tests/simulation/faults/faults.h"
#include "tests/simulation/faults/placements.h"
#include "tests/simulation/pipelines/pipeline_client.h"
#include "tests/simulation/seed_run.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class PipelineRun : public SeedRun {
 public:
  explicit PipelineRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

 private:
  enum class RingKind : uint8_t { kPlainRing, kCacheRing, kStrictRing, kTwoSites };
  // It is unsharded. Depending on the ring, it is also strict, or has a home site.
  static constexpr uint32_t kUnshardedDb = 1;

  void OnAnswer(int node, const Answer& answer) override;
  void OnNodeDown(int node) override {
    for (PipelineClient& client : clients_) client.OnNodeDown(node);
    nemesis_.OnNodeDown(node);
  }

  bool IsCache() const { return kind_ == RingKind::kCacheRing; }
  WorldOptions DrawWorld();
  FaultSet DrawFaults();
  ReadPromise Promise() const;
  void AddSecondSite();
  void AimAtHome(const Delivery& delivery, Fields fields);
  void AimAtReturn(const Delivery& delivery);
  void Strike(int node);
  void AddStreams();
  void AddClient(int node, int64_t streams_until_us = 0);
  void Work(int64_t us);
  Checker::Counts PlayPhases() override;
  Finding FailureOfClients() const override { return shared_.failure; }

  const RingKind kind_ = static_cast<RingKind>(options_.seed % 4);
  const bool kills_homes_ = random_.Chance(IsCache() ? 1 : 3, 4);
  const bool troubles_returns_ = !IsCache() && options_.seed / 4 % 2 == 0;
  const WorldOptions shape_ = DrawWorld();
  const FaultSet faults_ = DrawFaults();
  World world_{shape_, this};
  Nemesis nemesis_{&world_, faults_, shape_, random_.Next()};
  PipelineClient::Shared shared_{&world_};
  std::list<PipelineClient> clients_;
  uint64_t last_order_ = 0;  // the ids up to this one are the operator's
  bool has_home_site_ = false;
  int64_t next_kill_us_ = 0;
  int64_t next_strike_us_ = 0;
};

WorldOptions PipelineRun::DrawWorld() {
  WorldOptions world = WorldOptionsOf(options_);
  world.runs_in_four = 0;  // the clients send their own runs
  world.seed = random_.Next();
  world.nodes = options_.nodes != 0 ? options_.nodes : 3 + static_cast<int>(random_.Below(3));
  world.spares = 1;
  ShapePlacement(options_.seed, &world);
  if (kind_ == RingKind::kTwoSites) ShapeSites(2, 3, &world);
  if (kind_ == RingKind::kStrictRing) world.strict = {kUnshardedDb, kUnshardedDb};
  if (!IsCache()) {
    if (random_.Chance(1, 4)) world.sync = SyncPolicy::kAlways;
    if (random_.Chance(1, 4)) world.max_read_us = 2 * kMs;
    return world;
  }
  world.evicts = Evicts::kAll;
  if (random_.Chance(1, 2)) {
    world.settings.n = 2;
    world.settings.r = 1;
  }
  return world;
}

FaultSet PipelineRun::DrawFaults() {
  FaultSet faults;
  const auto draw = [&](std::initializer_list<FaultKind> kinds) {
    for (const FaultKind kind : kinds) {
      if (random_.Chance(1, 3)) faults.Add(kind);
    }
  };
  draw({FaultKind::kDuplicate});
  if (kind_ != RingKind::kTwoSites) draw({FaultKind::kJoin, FaultKind::kLeave});
  if (!IsCache()) draw({FaultKind::kCrash, FaultKind::kRestart});
  if (troubles_returns_) faults.Add(FaultKind::kRestart);
  if (random_.Chance(1, 2)) return faults;
  draw({FaultKind::kDelay, FaultKind::kOneWayCut, FaultKind::kTwoWayCut, FaultKind::kClog,
        FaultKind::kPause});
  // Outside a lane, the order rests on TCP, which neither skips nor swaps messages.
  if (kind_ == RingKind::kStrictRing) draw({FaultKind::kLoss, FaultKind::kReorder});
  return faults;
}

ReadPromise PipelineRun::Promise() const {
  if (kind_ == RingKind::kStrictRing) return ReadPromise::kStrict;
  // A cache's node loses its memory, and the next may die before that is refilled.
  if (IsCache() && kills_homes_) return ReadPromise::kNothing;
  if (!HomesAgree(faults_) || troubles_returns_) return ReadPromise::kNothing;
  return IsCache() ? ReadPromise::kLatestOrMiss : ReadPromise::kAll;
}

void PipelineRun::OnAnswer(int /*node*/, const Answer& answer) {
  for (PipelineClient& client : clients_) {
    if (client.OnAnswer(answer)) return;
  }
  if (answer.id == kNobody || nemesis_.OnAnswer(answer)) return;
  if (answer.id <= last_order_) {
    has_home_site_ = has_home_site_ || std::holds_alternative<Done>(answer.result);
  } else {
    Fail(fmt::format("command {} was answered twice, or never sent", answer.id));
  }
}

void PipelineRun::AddSecondSite() {
  StartNodes(1);
  const auto restless = [this] {
    return has_home_site_ && !WhySitesDiffer(world_) ? Finding() : "the sites do not come to rest";
  };
  FailIf(Await(110 * kSecond, restless, [this] {
    if (!WhySitesDiffer(world_)) {
      last_order_ = shared_.next_id++;
      world_.Submit(
          0, {last_order_,
              SitesOperation{SitesOperation::Change::kHome, World::SiteName(0), {}, kUnshardedDb}});
    }
    Work(2 * kSecond);
  }));
}

// The sender of such a message is a home with open commands.
void PipelineRun::AimAtHome(const Delivery& delivery, Fields fields) {
  if (world_.now_us() < next_kill_us_) return;
  FeedRequest feed;
  const bool is_in_round = delivery.Is(FeedRequest::kType)
                               ? Decode(fields, &feed) && feed.kind == FeedRequest::Kind::kBatch
                               : delivery.Is(ConfirmRequest::kType) ||
                                     delivery.Is(WritesRequest::kType) ||
                                     delivery.Is(VoteRequest::kType);
  if (!is_in_round || !random_.Chance(1, 4)) return;
  next_kill_us_ = world_.now_us() + kSecond + Within(2 * kSecond);
  world_.Call(world_.now_us() + Within(kMs), [this, home = delivery.from] {
    if (!world_.IsUp(home)) return;
    world_.hits().Count(IsCache() ? FaultKind::kWipedData : FaultKind::kCrash);
    world_.Crash(home, IsCache() ? Loss::kAll : Loss::kNothing);
  });
}

// The sender of such a notice hands its slots over, or takes them back.
void PipelineRun::AimAtReturn(const Delivery& delivery) {
  if (world_.now_us() < next_strike_us_ || !delivery.Is(DutyNotice::kType)) return;
  next_strike_us_ = world_.now_us() + kSecond;
  const int victim = AnyNode();
  const int64_t after_us = Within(random_.Chance(1, 2) ? 3 * kMs : 600 * kMs);
  world_.Call(world_.now_us(), [this] { AddStreams(); });
  world_.Call(world_.now_us() + after_us, [this, victim] { Strike(victim); });
}

// The node hangs, dies, or does one after the other.
void PipelineRun::Strike(int node) {
  if (next_strike_us_ == INT64_MAX || !world_.IsUp(node)) return;
  const int64_t pause_us = random_.Chance(2, 3) ? Within(1200 * kMs) : 0;
  if (pause_us > 0) {
    world_.hits().Count(FaultKind::kPause);
    world_.Pause(node, world_.now_us() + pause_us);
    if (random_.Chance(1, 3)) return;
  }
  world_.Call(world_.now_us() + Within(pause_us + 150 * kMs), [this, node] {
    if (next_strike_us_ == INT64_MAX || !world_.IsUp(node)) return;
    world_.hits().Count(FaultKind::kCrash);
    world_.Crash(node, Loss::kNothing);
  });
}

void PipelineRun::AddStreams() {
  for (int node = 0; node < world_.size(); ++node) AddClient(node, world_.now_us() + kSecond);
}

void PipelineRun::AddClient(int node, int64_t streams_until_us) {
  if (!world_.IsUp(node) || !world_.node(node).cluster().ready()) return;
  const uint32_t db = kind_ == RingKind::kStrictRing || random_.Chance(1, 3) ? kUnshardedDb : 0;
  const bool may_fail = kills_homes_ || troubles_returns_ || !faults_.empty();
  const PipelineClient::Setting setting{node, db, Promise(), may_fail, streams_until_us};
  PipelineClient& client = clients_.emplace_back(&shared_, setting, random_.Next());
  if (!IsCache()) return;
  const Position victim = world_.node(node).keys().Place(client.AnyKey());
  for (int holder = 0; holder < world_.size(); ++holder) {
    if (!random_.Chance(1, 3)) continue;
    world_.Call(world_.now_us() + Within(30 * kMs), [this, holder, victim] {
      if (world_.IsUp(holder) && !world_.engine(holder).Written(victim).empty())
        world_.Evict(holder, victim);
    });
  }
}

// A wave follows the last answer of the one before at once.
void PipelineRun::Work(int64_t us) {
  const int64_t end_us = world_.now_us() + us;
  world_.Call(end_us, [] {});
  do {
    for (PipelineClient& client : clients_) client.Advance();
    clients_.remove_if(std::mem_fn(&PipelineClient::is_over));
  } while (IsWell() && world_.now_us() < end_us && world_.RunOne());
}

Checker::Counts PipelineRun::PlayPhases() {
  if (kind_ != RingKind::kStrictRing) world_.network().KeepOrder();
  // A minter relies on TCP not to repeat a frame: it would mint a plain SET again, behind later
  // writes. So the network repeats all other frames.
  if (faults_.Has(FaultKind::kDuplicate)) {
    world_.set_tamper([seen = std::set<std::pair<int, std::string>>()](Delivery* delivery) mutable {
      const bool mints = delivery->Is(MintRequest::kType) || delivery->Is(MintsRequest::kType);
      if (mints && !seen.emplace(delivery->to, delivery->frame).second) delivery->Lose();
    });
  }
  StartNodes();
  Work(10 * kSecond);
  if (kind_ == RingKind::kTwoSites) AddSecondSite();
  world_.set_on_frame([this](const Delivery& delivery, Fields fields) {
    if (kills_homes_) AimAtHome(delivery, fields);
    if (troubles_returns_) AimAtReturn(delivery);
  });
  nemesis_.set_longest_downtime_us(random_.Chance(2, 3) ? 400 * kMs : 4 * kSecond);
  nemesis_.Begin();
  Repeat(options_.seconds * kSecond, [this] {
    const int node = AnyNode();
    AddClient(node, random_.Chance(1, 30) ? world_.now_us() + Within(kSecond) : 0);
    // Most clients come so soon that they meet the one before.
    Work(1 + Within(random_.Chance(2, 3) ? 3 * kMs : 20 * kSecond / options_.ops_per_second));
  });
  next_kill_us_ = next_strike_us_ = INT64_MAX;
  Work(2 * kMs);  // a planned kill may be due
  nemesis_.Stop();
  const auto unanswered = [this] {
    return clients_.empty() ? Finding() : "a pipeline was never answered";
  };
  FailIf(Await(60 * kSecond, unanswered, [this] { Work(kSecond); }));
  return shared_.counts;
}

}  // namespace

SimulationResult SimulatePipelines(const SimulationOptions& options) {
  return PipelineRun(options).Play();
}

}  // namespace cartwheel::sim
