#include "tests/simulation/siblings/sibling_simulation.h"

#include <fmt/format.h>

#include <array>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "tests/simulation/checks/stored_copies.h"
#include "tests/simulation/faults/faults.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/seed_run.h"
#include "tests/simulation/siblings/carts.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class SiblingRun : public SeedRun {
 public:
  explicit SiblingRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

 private:
  enum class Layout : uint8_t { kAgreed, kCuts, kSites, kAnyFault };
  struct Asked {
    Cart* cart;
    Cart::Request request;
  };

  void OnAnswer(int node, const Answer& answer) override;
  void OnNodeDown(int node) override { nemesis_.OnNodeDown(node); }

  WorldOptions DrawWorld();
  FaultSet DrawFaults();
  Cart* DrawCart();
  void Act(int node);
  std::set<std::string> StoredValues(int node, const Cart& cart) const;
  void CheckCount(int node);
  void AwaitRest();
  std::set<std::string> ListConflicts(int node);
  void CheckAtRest();
  Checker::Counts PlayPhases() override;

  const Layout layout_ = static_cast<Layout>(options_.seed % 4);
  const WorldOptions shape_ = DrawWorld();
  const FaultSet faults_ = DrawFaults();
  World world_{shape_, this};
  Nemesis nemesis_{&world_, faults_, shape_, random_.Next()};
  std::deque<Cart> carts_;
  std::array<Cart*, 6> in_use_ = {};
  std::map<uint64_t, Asked> asked_;
  bool are_sites_cut_ = false;
};

WorldOptions SiblingRun::DrawWorld() {
  WorldOptions world = WorldOptionsOf(options_);
  world.nodes = options_.nodes != 0 ? options_.nodes : 3 + static_cast<int>(random_.Below(4));
  world.seed = random_.Next();
  if (options_.runs) world.runs_in_four = RunsInFour(options_.seed / 4);
  if (random_.Chance(1, 3)) world.max_read_us = 2 * kMs;
  if (layout_ == Layout::kSites) ShapeSites(2, 3, &world);
  if (layout_ == Layout::kAnyFault) world.spares = 2;
  return world;
}

FaultSet SiblingRun::DrawFaults() {
  using enum FaultKind;
  FaultSet faults;
  if (layout_ == Layout::kAnyFault) {
    for (size_t kind = 0; kind < kFaultKinds; ++kind) {
      if (random_.Chance(1, 4)) faults.Add(static_cast<FaultKind>(kind));
    }
    return faults;
  }
  for (const FaultKind kind : {kDuplicate, kReorder, kCrash, kRestart}) {
    if (random_.Chance(1, 2)) faults.Add(kind);
  }
  if (layout_ == Layout::kAgreed) return faults;
  for (const FaultKind kind : {kTwoWayCut, kOneWayCut, kDelay, kLoss, kPause, kCommitCrash}) {
    if (random_.Chance(1, 2)) faults.Add(kind);
  }
  return faults;
}

void SiblingRun::OnAnswer(int node, const Answer& answer) {
  if (nemesis_.OnAnswer(answer)) return;
  SeedRun::OnAnswer(node, answer);
  const auto found = asked_.find(answer.id);
  if (found == asked_.end() || !IsWell()) return;
  const Asked asked = std::move(found->second);
  asked_.erase(found);
  if (!asked.cart->Take(asked.request, answer)) return;
  ++(asked.request.reads ? counts_.reads : counts_.acknowledged_writes);
  counts_.sloppy += answer.sloppy ? 1 : 0;
  world_.Trace(asked.cart->key().bytes + ": request " + std::to_string(answer.id) + " is done");
  if (HomesAgree(faults_) && layout_ != Layout::kSites && asked.cart->has_two_winners())
    Fail(asked.cart->key().bytes + ": two conditional writes with one context succeeded");
}

Cart* SiblingRun::DrawCart() {
  const size_t place = random_.Below(in_use_.size());
  Cart*& cart = in_use_[place];
  const auto habit = static_cast<Cart::Habit>(place % 4);
  // It takes a hundred deletions until a put absorbs dead versions.
  const size_t lifetime = habit == Cart::Habit::kForgets       ? 1000
                          : habit == Cart::Habit::kReusesReply ? 100
                                                               : 20;
  if (cart != nullptr && cart->requests() < lifetime) return cart;
  return cart = &carts_.emplace_back(Key{0, "cart" + std::to_string(carts_.size())}, habit,
                                     habit == Cart::Habit::kConditional || random_.Chance(1, 3));
}

void SiblingRun::Act(int node) {
  if (layout_ == Layout::kSites && random_.Chance(1, 80)) {
    are_sites_cut_ = !are_sites_cut_;
    SetCutOff(&world_, 1, are_sites_cut_);
  }
  if (!world_.IsUp(node)) return;
  const uint64_t id = ++counts_.operations;
  if (random_.Chance(1, 30)) {
    CheckCount(node);
    world_.Submit(node, {id, ScanOperation{.count = 1000, .whole = true, .conflicts = true}});
    return;
  }
  Asked asked{DrawCart(), {}};
  AnyOperation operation = asked.cart->Draw(&random_, &asked.request);
  world_.Trace(fmt::format("{}: request {} of device {} to node {}: {} {}", asked.cart->key().bytes,
                           id, asked.request.device, node + 1,
                           asked.request.is_neutral ? "expire or append"
                           : asked.request.reads    ? "read"
                                                    : "write",
                           asked.request.value));
  asked_[id] = std::move(asked);
  world_.Submit(node, {id, std::move(operation)});
}

std::set<std::string> SiblingRun::StoredValues(int node, const Cart& cart) const {
  Object object;
  Comparable(world_.engine(node), PositionOf(0, cart.key().bytes, world_.keys()), &object);
  return ValuesOf(std::move(object));
}

void SiblingRun::CheckCount(int node) {
  // A damaged record keeps its entry in the index.
  if (world_.engine(node).HasDamaged()) return;
  uint64_t stored = 0;
  for (const Cart& cart : carts_) stored += StoredValues(node, cart).size() > 1 ? 1 : 0;
  const uint64_t counted = world_.engine(node).CountConflicts();
  if (counted != stored)
    Fail(fmt::format("node {} counts {} conflicts, but has {}", node + 1, counted, stored));
}

void SiblingRun::AwaitRest() {
  AwaitCalm(300 * kSecond, [this] {
    return nemesis_.RingIsAsked() ? "the ring has not changed" : WhySitesDiffer(world_);
  });
}

std::set<std::string> SiblingRun::ListConflicts(int node) {
  std::set<std::string> keys;
  ScanOperation scan{.count = 3, .whole = true, .conflicts = true};
  do {
    const auto answer = Ask(node, scan, 50 * kMs);
    const auto* const page = answer ? std::get_if<ScanAnswer>(&answer->result) : nullptr;
    if (page == nullptr) {
      Fail("the ring at rest does not list its conflicts");
      break;
    }
    for (const ScanAnswer::Found& found : page->keys) keys.insert(found.key);
    scan.cursor = page->cursor;
  } while (scan.cursor != 0);
  return keys;
}

void SiblingRun::CheckAtRest() {
  counts_.unknown_writes = std::exchange(asked_, {}).size();
  std::vector<int> members;
  for (int node = 0; node < world_.size(); ++node) {
    if (!world_.IsOut(node) && world_.IsUp(node)) members.push_back(node);
  }
  for (const int node : members) CheckCount(node);
  const std::set<std::string> listed = ListConflicts(members.at(random_.Below(members.size())));
  for (const Cart& cart : carts_) {
    if (!IsWell()) return;
    // The replicas are equal, and the other nodes have no copy.
    std::set<std::string> values;
    for (const int node : members) values.merge(StoredValues(node, cart));
    const std::string& key = cart.key().bytes;
    if (listed.contains(key) != (values.size() > 1))
      Fail(fmt::format("{} has {} values, against the list", key, values.size()));
    const auto lost = layout_ != Layout::kAnyFault ? cart.Lost(values) : std::nullopt;
    if (lost) Fail(fmt::format("{} has lost {}, which no writer has seen", key, *lost));
  }
}

Checker::Counts SiblingRun::PlayPhases() {
  for (int site = 0; site < (layout_ == Layout::kSites ? 2 : 1); ++site) {
    StartNodes(site);
    AwaitRest();
  }
  nemesis_.set_on_loss([] {});
  nemesis_.Begin();
  ActFor(options_.seconds * kSecond, [this] { Act(AnyNode()); });
  if (are_sites_cut_) SetCutOff(&world_, 1, false);
  nemesis_.Stop();
  AwaitRest();
  if (IsWell()) CheckAtRest();
  return counts_;
}

}  // namespace

SimulationResult SimulateSiblings(const SimulationOptions& options) {
  return SiblingRun(options).Play();
}

}  // namespace cartwheel::sim
