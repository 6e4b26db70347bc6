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
#include "tests/simulation/siblings/carts.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class SiblingRun : public WorldObserver {
 public:
  explicit SiblingRun(const SimulationOptions& options)
      : options_(options), random_(options.seed) {}

  SimulationResult Play();

 private:
  enum class Layout : uint8_t { kAgreed, kCuts, kSites, kAnyFault };
  struct Asked {
    Cart* cart;
    Cart::Request request;
  };

  void OnAnswer(int node, const Answer& answer) override;
  void OnStep(int, const CausalContext*) override {}
  void OnNodeDown(int node) override { nemesis_.OnNodeDown(node); }
  void OnDrop(int, const Position&, std::string_view) override {}
  void OnPut(int, const Position&, std::string_view) override {}

  bool IsWell() const { return !world_.broken() && !failure_; }
  void Pass(uint64_t us) { world_.RunUntil(world_.now_us() + static_cast<int64_t>(us)); }
  WorldOptions DrawWorld();
  FaultSet DrawFaults();
  Cart* DrawCart();
  void Act(int node);
  std::set<std::string> StoredValues(int node, const Cart& cart) const;
  void CheckCount(int node);
  void AwaitRest();
  std::set<std::string> ListConflicts(int node);
  void CheckAtRest();

  const SimulationOptions& options_;
  Random random_;
  const Layout layout_ = static_cast<Layout>(options_.seed % 4);
  const WorldOptions shape_ = DrawWorld();
  const FaultSet faults_ = DrawFaults();
  World world_{shape_, this};
  Nemesis nemesis_{&world_, faults_, shape_, random_.Next()};
  std::deque<Cart> carts_;
  std::array<Cart*, 6> in_use_ = {};
  std::map<uint64_t, Asked> asked_;
  uint64_t final_scan_ = 0;
  std::optional<ScanAnswer> final_page_;
  bool are_sites_cut_ = false;
  Checker::Counts counts_;
  std::optional<std::string> failure_;
};

WorldOptions SiblingRun::DrawWorld() {
  WorldOptions world;
  world.settings.partitions = 16;
  world.nodes = options_.nodes != 0 ? options_.nodes : 3 + static_cast<int>(random_.Below(4));
  world.mutant = options_.mutant;
  world.read_lease_ms = options_.read_lease_ms;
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

void SiblingRun::OnAnswer(int /*node*/, const Answer& answer) {
  if (nemesis_.OnAnswer(answer)) return;
  if (const auto* const page = std::get_if<ScanAnswer>(&answer.result)) {
    if (answer.id == final_scan_) final_page_ = *page;
    return;
  }
  const auto found = asked_.find(answer.id);
  if (found == asked_.end() || !IsWell()) return;
  const Asked asked = std::move(found->second);
  asked_.erase(found);
  if (!asked.cart->Take(asked.request, answer)) return;
  ++(asked.request.reads ? counts_.reads : counts_.acknowledged_writes);
  counts_.sloppy += answer.sloppy ? 1 : 0;
  world_.Trace(asked.cart->key().bytes + ": request " + std::to_string(answer.id) + " is done");
  if (HomesAgree(faults_) && layout_ != Layout::kSites && asked.cart->has_two_winners())
    failure_ = asked.cart->key().bytes + ": two conditional writes with one context succeeded";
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
                           asked.request.is_neutral ? "expire"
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
    failure_ = fmt::format("node {} counts {} conflicts, but has {}", node + 1, counted, stored);
}

void SiblingRun::AwaitRest() {
  const int64_t until_us = world_.now_us() + 300 * kSecond;
  while (IsWell()) {
    Pass(5 * kSecond);
    auto why = nemesis_.RingIsAsked() ? "the ring has not changed" : WhySitesDiffer(world_);
    if (!why) return;
    if (world_.now_us() > until_us) failure_ = std::move(why);
  }
}

std::set<std::string> SiblingRun::ListConflicts(int node) {
  std::set<std::string> keys;
  ScanOperation scan{.count = 3, .whole = true, .conflicts = true};
  do {
    final_page_.reset();
    world_.Submit(node, {final_scan_ = ++counts_.operations, scan});
    for (int waits = 0; waits < 100 && !final_page_; ++waits) Pass(50 * kMs);
    if (!final_page_) failure_ = "the ring at rest does not list its conflicts";
    if (!IsWell()) break;
    for (const ScanAnswer::Found& found : final_page_->keys) keys.insert(found.key);
    scan.cursor = final_page_->cursor;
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
      failure_ = fmt::format("{} has {} values, against the list", key, values.size());
    const auto lost = layout_ != Layout::kAnyFault ? cart.Lost(values) : std::nullopt;
    if (lost) failure_ = fmt::format("{} has lost {}, which no writer has seen", key, *lost);
  }
}

SimulationResult SiblingRun::Play() {
  if (const auto& trace = options_.trace) {
    world_.set_trace(
        [&](const std::string& line) { trace(std::to_string(world_.now_us()) + " " + line); });
  }
  world_.set_on_probe(options_.on_probe);
  const int nodes = shape_.nodes * (layout_ == Layout::kSites ? 2 : 1);
  for (int node = 0; node < nodes; ++node) {
    world_.Start(node);
    if ((node + 1) % shape_.nodes == 0) AwaitRest();
  }
  nemesis_.set_on_loss([] {});
  nemesis_.Begin();
  for (const int64_t end_us = world_.now_us() + options_.seconds * kSecond;
       IsWell() && world_.now_us() < end_us;) {
    Act(static_cast<int>(random_.Below(world_.size())));
    Pass(1 + random_.Below(2 * kSecond / options_.ops_per_second));
  }
  if (are_sites_cut_) SetCutOff(&world_, 1, false);
  nemesis_.Stop();
  AwaitRest();
  if (IsWell()) CheckAtRest();
  if (world_.broken()) failure_ = world_.broken();
  return {failure_, world_.trace_hash(), world_.now_us(), world_.events(), world_.hits(), counts_};
}

}  // namespace

SimulationResult SimulateSiblings(const SimulationOptions& options) {
  return SiblingRun(options).Play();
}

}  // namespace cartwheel::sim
