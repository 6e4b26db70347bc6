#include "tests/simulation/sites/site_simulation.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/messages/frame.h"
#include "cluster/messages/messages.h"
#include "cluster/messages/strict_messages.h"
#include "tests/simulation/faults/faults.h"
#include "tests/simulation/faults/placements.h"
#include "tests/simulation/seed_run.h"
#include "tests/simulation/sites/lag_check.h"
#include "tests/simulation/sites/link_speeds.h"
#include "tests/simulation/sites/site_clients.h"
#include "tests/simulation/sites/site_copies.h"
#include "tests/simulation/sites/site_subscribers.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/simulation/strict/clock_faults.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

// What happens to the last site.
enum class SitePlot : uint8_t { kStays, kJoinsLate, kIsCutOff, kGoesAway, kLeaves, kIsLost };

class SiteRun : public SeedRun {
 public:
  explicit SiteRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

 private:
  using Order = decltype(ClientOp::operation);
  static constexpr uint64_t kFirstOrder = uint64_t{1} << 40;

  void OnAnswer(int node, const Answer& answer) override {
    if (subscribers_.OnAnswer(node, answer) || nemesis_.OnAnswer(answer)) return;
    if (!lags_.OnAnswer(answer) && !clocks_.OnAnswer(answer) && !clients_.OnAnswer(answer))
      orders_[answer.id] = std::holds_alternative<Done>(answer.result);
  }
  void OnNodeDown(int node) override {
    clients_.OnNodeDown(node);
    subscribers_.OnNodeDown(node);
    if (!clocks_.is_playing()) nemesis_.OnNodeDown(node);
  }
  void OnPublished(int node, const Published& one) override { subscribers_.OnPublished(node, one); }

  WorldOptions DrawWorld();
  FaultSet DrawFaults();
  SiteClients::Promises DrawPromises() const;
  void StartSite(int site);
  void StopFaults() {
    if (std::exchange(has_faults_, false)) nemesis_.Stop();
  }
  // The clients go on meanwhile.
  void Work(int64_t us);
  void WorkUntil(const std::string& what, const std::function<bool()>& holds);
  // Repeats the order at the first node of the first site until it is done.
  void Insist(const std::string& what, const Order& operation) {
    InsistOn(what, [&operation] { return operation; });
  }
  void InsistOn(const std::string& what, const std::function<Order()>& next);
  void WorkAndChangeCopies(int64_t us);
  void MoveHome(int site);
  void NoteCopying(const Delivery& delivery, Fields fields);
  void ForceHome();
  void SetStrict(bool on);
  void GoAway();
  void Leave();
  void GetLost();
  void PlayPlot();
  void AwaitRest();
  void BreakTransfers();
  void EmptySite(int home);
  void Settle();
  Checker::Counts PlayPhases() override;
  Finding FailureOfClients() const override {
    return clients_.failure() ? clients_.failure() : subscribers_.failure();
  }

  const int sites_ = random_.Chance(1, 3) ? 3 : 2;
  const int last_ = sites_ - 1;
  const SitePlot plot_ = static_cast<SitePlot>(random_.Below(6));
  const bool is_calm_ = random_.Chance(1, 2);
  const bool is_strict_ = random_.Chance(1, 2);  // database 1
  WorldOptions shape_ = DrawWorld();
  SiteCopies copies_{options_.seed, shape_, sites_};
  World world_{shape_, this};
  SiteClients clients_{&world_, random_.Next(), DrawPromises()};
  Nemesis nemesis_{&world_, DrawFaults(), shape_, random_.Next()};
  strict::ClockFaults clocks_{&world_, SiteClients::kHomedDb, options_.seed};
  SiteSubscribers subscribers_{&world_, ~options_.seed};
  LagCheck lags_{&world_, ~options_.seed};
  std::map<uint64_t, bool> orders_;
  std::set<int> copying_;  // replicas of the strict database that catch up
  uint64_t last_order_ = kFirstOrder;
  int home_ = -1;  // no client works without one
  bool has_faults_ = true;
  bool checks_lags_ = false;
};

WorldOptions SiteRun::DrawWorld() {
  WorldOptions world = WorldOptionsOf(options_);
  const bool is_tiny = plot_ != SitePlot::kGoesAway && random_.Chance(1, 8);
  if (is_tiny) world.settings.n = world.settings.r = world.settings.w = 1;
  ShapeSites(sites_, is_tiny ? 1 : random_.Chance(1, 3) ? 4 : 3, &world);
  world.seed = random_.Next();
  world.site_distance_us = static_cast<int64_t>(1 + random_.Below(60)) * kMs;
  if (random_.Chance(2, 3)) world.tombstone_min_age_ms = 1500;
  if (!is_calm_ && random_.Chance(1, 3)) world.site_buffer_bytes = 2000;
  if (random_.Chance(1, 3)) world.max_read_us = 2 * kMs;
  ShapePlacement(options_.seed, &world);
  return world;
}

FaultSet SiteRun::DrawFaults() {
  FaultSet faults;
  for (const FaultKind kind :
       {FaultKind::kDelay, FaultKind::kLoss, FaultKind::kDuplicate, FaultKind::kReorder,
        FaultKind::kOneWayCut, FaultKind::kTwoWayCut, FaultKind::kClog, FaultKind::kHalfOpen,
        FaultKind::kPause, FaultKind::kCrash, FaultKind::kRestart, FaultKind::kCommitCrash,
        FaultKind::kDiskFull}) {
    if (!is_calm_ && random_.Chance(1, 3)) faults.Add(kind);
  }
  return faults;
}

SiteClients::Promises SiteRun::DrawPromises() const {
  const bool forces = plot_ == SitePlot::kGoesAway || plot_ == SitePlot::kIsLost;
  return {.pairs_are_whole = is_calm_ && plot_ == SitePlot::kStays && sites_ == 2,
          .numbers_rise = (is_calm_ || is_strict_) && !forces,
          // A strict home puts back the last pop of a node that is cut off.
          .pops_once = is_calm_ && !forces && !(is_strict_ && plot_ == SitePlot::kIsCutOff),
          .never_refuses = is_calm_ && (plot_ == SitePlot::kStays || plot_ == SitePlot::kIsCutOff),
          .lost_site = plot_ == SitePlot::kIsLost ? last_ : -1,
          .may_lose_home = plot_ == SitePlot::kIsLost || (forces && is_strict_)};
}

void SiteRun::StartSite(int site) {
  for (int i = 0; i < copies_.NodesOf(site); ++i) world_.Start(site * shape_.nodes + i);
  if (const auto order = copies_.OrderForJoin(site)) Insist("COPIES", *order);
}

void SiteRun::Work(int64_t us) {
  ActFor(us, [this] {
    const int node = AnyNode();
    if (world_.IsUp(node) && home_ >= 0) clients_.Act(node);
    subscribers_.Act(node);
    if (checks_lags_) FailIf(lags_.Look());
  });
}

// Faults may hold a step up for any time. So they end if it takes long.
void SiteRun::WorkUntil(const std::string& what, const std::function<bool()>& holds) {
  const int64_t began_us = world_.now_us();
  const auto in_vain = [&] { return holds() ? Finding() : "in vain: " + what; };
  FailIf(Await(90 * kSecond, in_vain, [&] {
    if (world_.now_us() - began_us > 30 * kSecond) StopFaults();
    Work(100 * kMs);
  }));
}

void SiteRun::InsistOn(const std::string& what, const std::function<Order()>& next) {
  const uint64_t first = last_order_ + 1;
  int64_t next_us = 0;
  WorkUntil(what, [&] {
    if (world_.now_us() >= next_us) {
      world_.Trace("the operator orders " + what);
      next_us = world_.now_us() + 2 * kSecond;
      world_.Submit(0, {++last_order_, next()});
    }
    return std::any_of(orders_.lower_bound(first), orders_.end(),
                       [](const auto& order) { return order.second; });
  });
}

// In kGoesAway the first site loses a node, so it needs all its copies.
void SiteRun::WorkAndChangeCopies(int64_t us) {
  constexpr int kChanges = 4;
  if (!copies_.changes()) return Work(us);
  for (int i = 0; i < kChanges; ++i) {
    Work(us / kChanges);
    world_.Submit(0, {++last_order_, copies_.DrawChange(plot_ == SitePlot::kGoesAway ? 1 : 0)});
  }
}

void SiteRun::MoveHome(int site) {
  InsistOn("HOME " + World::SiteName(site), [this, site] {
    const bool forces = is_strict_ && CopiesIn(world_, site) < shape_.settings.n;
    return SitesOperation{
        SitesOperation::Change::kHome, World::SiteName(site), {}, SiteClients::kHomedDb, forces};
  });
  home_ = site;
}

void SiteRun::NoteCopying(const Delivery& delivery, Fields fields) {
  if (FeedRequest request; delivery.Is(FeedRequest::kType) && Decode(fields, &request)) {
    if (request.kind == FeedRequest::Kind::kCopy) copying_.insert(delivery.to);
  } else if (FeedResponse fed; delivery.Is(FeedResponse::kType) && Decode(fields, &fed)) {
    if (fed.counts) copying_.erase(delivery.from);
  }
}

// A strict database takes only the site with the best copy. If all replicas there were still
// catching up, docs/sites.md asks for one more order.
void SiteRun::ForceHome() {
  InsistOn("HOME with FORCE", [this] {
    home_ = (home_ + 1) % sites_ % last_;
    return SitesOperation{
        SitesOperation::Change::kHome, World::SiteName(home_), {}, SiteClients::kHomedDb, true};
  });
  const auto is_at_home = [this](int node) { return world_.SiteOf(node) == home_; };
  if (std::ranges::count_if(copying_, is_at_home) >= CopiesIn(world_, home_)) SetStrict(true);
}

void SiteRun::SetStrict(bool on) {
  Insist(on ? "STRICT ON" : "STRICT OFF", StrictOperation{SiteClients::kHomedDb, on, true});
}

// The first site replaces a node meanwhile.
void SiteRun::GoAway() {
  SetCutOff(&world_, last_, true);
  Insist("AWAY", SitesOperation{.change = SitesOperation::Change::kAway,
                                .site = World::SiteName(last_),
                                .force = true});
  if (home_ == last_) ForceHome();
  world_.GoForGood(1);
  if (world_.IsUp(1)) world_.Crash(1, Loss::kNothing);
  const int spare = world_.size() - 1;
  world_.StartInPlaceOf(spare, 1);
  WorkUntil("the replacement", [&] {
    return world_.IsUp(spare) && world_.node(spare).cluster().ready() &&
           !world_.node(spare).cluster().ring().in_motion();
  });
  Work(options_.seconds * kSecond / 2);
  SetCutOff(&world_, last_, false);
}

void SiteRun::Leave() {
  if (home_ == last_) MoveHome(0);
  Insist("REMOVE", SitesOperation{SitesOperation::Change::kRemove, World::SiteName(last_)});
  WorkUntil("the departure", [this] { return NodesOfSite(world_, last_).empty(); });
}

void SiteRun::GetLost() {
  for (const int node : NodesOfSite(world_, last_)) {
    world_.GoForGood(node);
    if (world_.IsUp(node)) world_.Crash(node, Loss::kNothing);
  }
  // FORCE must not go beyond the lost site.
  StopFaults();
  Work(5 * kSecond);
  SitesOperation order{SitesOperation::Change::kAway, World::SiteName(last_), {}, 0, true};
  if (home_ == last_) {
    Insist("AWAY", order);
    ForceHome();
  }
  order.change = SitesOperation::Change::kRemove;
  Insist("REMOVE", order);
}

void SiteRun::PlayPlot() {
  const int64_t quarter_us = options_.seconds * kSecond / 4;
  WorkAndChangeCopies(quarter_us);
  switch (plot_) {
    case SitePlot::kStays:
      MoveHome((home_ + 1) % sites_);
      if (!is_calm_) break;
      SetStrict(!is_strict_);
      Work(quarter_us);
      SetStrict(is_strict_);
      break;
    case SitePlot::kJoinsLate:
      StartSite(last_);
      MoveHome(last_);
      break;
    case SitePlot::kIsCutOff:
      SetCutOff(&world_, last_, true);
      Work(static_cast<int64_t>(random_.Below(static_cast<uint64_t>(4 * quarter_us))));
      SetCutOff(&world_, last_, false);
      break;
    case SitePlot::kGoesAway:
      // The lost node must not have the only copy of a write, and FORCE must meet one ring.
      StopFaults();
      Work(5 * kSecond);
      GoAway();
      break;
    case SitePlot::kLeaves: Leave(); break;
    case SitePlot::kIsLost: GetLost(); break;
  }
  WorkAndChangeCopies(2 * quarter_us);
}

void SiteRun::AwaitRest() {
  home_ = -1;
  const int64_t until_us = world_.now_us() + 90 * kSecond;
  const auto work = [this] { Work(500 * kMs); };
  const auto restless = [this] {
    return clients_.IsIdle() ? WhySitesDiffer(world_) : "a client has no answer";
  };
  work();
  FailIf(Await(until_us - world_.now_us(), restless, work));
  // A cut leaves dead connections behind, until their nodes notice the silence.
  if (!is_calm_) Work(5 * kSecond);
}

// Large values cross after a cut, and some of their segments and parts get lost.
void SiteRun::BreakTransfers() {
  const std::vector<int> far = NodesOfSite(world_, 1);
  if (far.empty()) return;
  std::map<uint8_t, int> losses;  // that each type of message still has to suffer
  world_.set_tamper([&](Delivery* delivery) {
    if (world_.SiteOf(delivery->from) == world_.SiteOf(delivery->to)) return;
    for (auto& [type, left] : losses) {
      if (delivery->Is(type) && random_.Chance(1, 4) && left-- > 0) delivery->Lose();
    }
  });
  for (int round = 0; round < 2 && IsWell(); ++round) {
    losses = {{FrameSegment::kType, 6}, {SegmentHeard::kType, 2}, {PartsRequest::kType, 3}};
    SetCutOff(&world_, 1, true);
    clients_.WriteLarge(0, round);
    if (round > 0) clients_.DeleteLargeBesideAdd(far.front(), 0, round - 1);
    // After a long cut the queue has dropped the writes, and a comparison offers them.
    Work((random_.Chance(1, 2) ? 1 : 20) * kSecond);
    SetCutOff(&world_, 1, false);
    AwaitRest();
  }
  world_.set_tamper(nullptr);
  Work(5 * kSecond);
}

// All nodes of a site restart without their data. The ring is at rest, so no write may get lost.
void SiteRun::EmptySite(int home) {
  const int sites = NodesOfSite(world_, last_).empty() ? last_ : sites_;
  const auto site = static_cast<int>(random_.Below(static_cast<uint64_t>(sites)));
  // The home site of a strict database would need an operator.
  if (sites == 1 || (is_strict_ && site == home)) return;
  const bool is_cut_off = random_.Chance(1, 2);
  const std::vector<int> nodes = NodesOfSite(world_, site);
  lags_.NoteRest(site);
  if (is_cut_off) SetCutOff(&world_, site, true);
  for (const int node : nodes) world_.Crash(node, Loss::kAll);
  if (!is_cut_off && !DrawPromises().never_refuses) home_ = home;
  WorkUntil("the emptied site serves", [&] {
    FailIf(lags_.CheckEmptied(site, is_cut_off));
    return std::ranges::all_of(nodes, [this](int node) {
      return world_.IsUp(node) && world_.node(node).cluster().HasData();
    });
  });
  if (is_cut_off) SetCutOff(&world_, site, false);
  AwaitRest();
}

void SiteRun::Settle() {
  StopFaults();
  checks_lags_ = false;
  const int home = home_;
  AwaitRest();
  if (IsWell() && shape_.max_read_us > 0) BreakTransfers();
  if (IsWell() && random_.Chance(2, 3)) EmptySite(home);
  for (int site = 0; site < sites_ && IsWell(); ++site) {
    const std::vector<int> nodes = NodesOfSite(world_, site);
    if (nodes.empty()) continue;
    clients_.ReadAll(nodes.back(),
                     [this] { WorkUntil("the last reads", [this] { return clients_.IsIdle(); }); });
  }
}

Checker::Counts SiteRun::PlayPhases() {
  world_.Trace("plot " + std::to_string(static_cast<int>(plot_)) + (is_calm_ ? ", calm" : "") +
               (is_strict_ ? ", strict" : ""));
  world_.set_on_frame([this](const Delivery& delivery, Fields fields) {
    NoteCopying(delivery, fields);
    subscribers_.OnFrame(delivery);
    lags_.OnFrame(delivery, fields);
  });
  DrawLinkSpeeds(options_.seed, sites_, &world_);
  const int first_sites = plot_ == SitePlot::kJoinsLate ? last_ : sites_;
  for (int site = 0; site < first_sites; ++site) {
    StartSite(site);
    WorkUntil("a site's join", [this] { return !WhySitesDiffer(world_); });
  }
  MoveHome(static_cast<int>(random_.Below(static_cast<uint64_t>(first_sites))));
  if (is_strict_) SetStrict(true);
  nemesis_.Begin();
  checks_lags_ = true;
  PlayPlot();
  if (IsWell()) Settle();
  if (IsWell() && is_strict_) FailIf(clocks_.Play());
  return clients_.counts();
}

}  // namespace

SimulationResult SimulateSites(const SimulationOptions& options) { return SiteRun(options).Play(); }

}  // namespace cartwheel::sim
