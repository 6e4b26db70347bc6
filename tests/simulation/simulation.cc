#include "tests/simulation/simulation.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "storage/record.h"
#include "tests/simulation/checks/keepers.h"
#include "tests/simulation/checks/stored_copies.h"
#include "tests/simulation/clients/carts.h"
#include "tests/simulation/clients/feeds.h"
#include "tests/simulation/clients/queues.h"
#include "tests/simulation/clients/workload.h"
#include "tests/simulation/faults/faults.h"
#include "tests/simulation/faults/placements.h"
#include "tests/simulation/seed_run.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

constexpr int kMoveSeconds = 60;
constexpr int kConvergeSeconds = 60;
constexpr int kOrderedRounds = 20;
constexpr int kDropSeconds = 100;

struct Quorum {
  uint8_t n, r, w;
};
constexpr Quorum kQuorums[] = {{3, 2, 2}, {3, 2, 2}, {3, 2, 2}, {3, 2, 2},
                               {3, 2, 2}, {3, 2, 2}, {3, 3, 1}, {3, 1, 3}};
// A disk syncs once a second, which takes a while. Older acknowledged writes are on W disks.
constexpr int64_t kUnsyncedUs = 1200 * kMs;

WorldOptions WorldOf(const SimulationOptions& options, Random* random) {
  WorldOptions world = WorldOptionsOf(options);
  const int sizes[] = {3, 4, 4, 4, 5, 5, 5, 5, 6, 6};
  world.nodes = sizes[random->Below(std::size(sizes))];
  if (options.nodes != 0) world.nodes = options.nodes;
  world.spares = static_cast<int>(1 + random->Below(3));
  world.settings.partitions = 16U << random->Below(3);
  const Quorum quorum = kQuorums[random->Below(std::size(kQuorums))];
  world.settings.n = quorum.n;
  world.settings.r = quorum.r;
  world.settings.w = quorum.w;
  world.sync = random->Chance(1, 2) ? SyncPolicy::kAlways : SyncPolicy::kEverySecond;
  world.max_latency_us = 300 + static_cast<int64_t>(random->Below(5000));
  const int64_t disks_us[] = {kMs, 10 * kMs, 80 * kMs};
  world.max_sync_us = disks_us[random->Below(3)];
  // Most runs drop tombstones. Many drop them so soon that a disk may not have synced in between.
  const int64_t ages_ms[] = {1500, 1500, 10'000, 600'000};
  world.tombstone_min_age_ms = ages_ms[random->Below(std::size(ages_ms))];
  // In some of the runs most programs wait for memory.
  if (random->Chance(1, 4)) world.large_value_bytes = 30;
  if (options.seed % 2 == 0) world.programs = kSmallSlices;
  if (options.cold || options.seed % 4 == 3) world.chunks_from_bytes = 16;
  if (options.cold) world.max_read_us = disks_us[random->Below(3)] / 2;
  if (options.cell) {
    // Every change has the nodes that it needs, and takes a while.
    world.nodes = 5;
    world.spares = 6;
    world.settings.n = 3;
    world.settings.r = world.settings.w = 2;
    const uint64_t rates[] = {0, 3000, 30'000};
    world.transfer_rate_bytes = rates[random->Below(3)];
  }
  world.seed = random->Next();
  ShapePlacement(options.seed, &world);
  // Seeds take turns in which databases stay together: the default ones, none, all.
  const TogetherSet together[] = {{1, 15}, {}, {0, 15}};
  world.settings.keys.together = together[options.seed % 3];
  return world;
}

FaultSet FaultsOf(const SimulationOptions& options, Random* random) {
  if (!options.swarm) return options.faults;
  FaultSet set = options.faults;
  // One seed in sixteen has no faults.
  const bool none = random->Chance(1, 16);
  for (size_t i = 0; i < kFaultKinds; ++i) {
    if (random->Chance(1, 2) || none) set.Remove(static_cast<FaultKind>(i));
  }
  return set;
}

class Run : public SeedRun {
 public:
  explicit Run(const SimulationOptions& options)
      : SeedRun(options, &world_, options.seed * 0x9e3779b97f4a7c15ULL + 1),
        world_options_(WorldOf(options, &random_)),
        faults_(FaultsOf(options, &random_)),
        checker_(TombstonesGo() || world_options_.nodes == 1),
        world_(world_options_, this),
        keepers_(&world_),
        nemesis_(&world_, faults_, world_options_, random_.Next()),
        keys_rest_(TombstonesGo() && random_.Chance(2, 3)),
        workload_(&world_, &checker_, options.ops_per_second, random_.Next(),
                  4 * world_options_.max_sync_us, keys_rest_),
        carts_(&world_, random_.Next()),
        feeds_(&world_, random_.Next()),
        queues_(&world_, random_.Next(),
                !options.cell && HomesAgree(faults_) && world_options_.settings.w > 1,
                4 * world_options_.max_sync_us) {
    nemesis_.set_on_loss([this] {
      const int64_t since_us = world_.now_us() - kUnsyncedUs;
      checker_.Lost(since_us, world_.now_us());
      carts_.Lost(since_us);
      feeds_.Lost(since_us);
      queues_.Lost(since_us);
    });
    if (options.upgrade) upgrades_.emplace(&world_, random_.Next());
    if (options.seed % 5 == 0) workload_.UsePipelines();
    // Only the simulated network lets a link's messages overtake each other.
    if (!options.cell && HomesAgree(faults_) && !faults_.Has(FaultKind::kReorder))
      workload_.CheckOrder(world_options_.settings.w > 1);
    checker_.set_writes_overlap(2 * world_options_.settings.w > world_options_.settings.n);
    checker_.set_is_alone(world_options_.nodes == 1);
    checker_.set_ripe_ms([this](size_t key) { return RipeMs(key); });
  }

  SimulationResult Go() {
    SimulationResult result = Play();
    if (upgrades_) result.upgrades = upgrades_->counts();
    return result;
  }

  Checker::Counts PlayPhases() override {
    StartNodes();
    const auto unformed = [this] { return Unformed(); };
    if (const Finding why = Await(60 * kSecond, unformed, 100 * kMs))
      Fail("no ring of all nodes after 60 s: " + *why);
    if (IsWell()) Safety();
    if (IsWell() && upgrades_) CompleteUpgrade();
    if (IsWell()) Liveness();
    if (IsWell() && upgrades_) upgrades_->CheckRisen();
    Checker::Counts counts = checker_.counts();
    counts.popped = queues_.popped();
    for (int i = 0; i < world_.size(); ++i) {
      if (world_.IsUp(i)) counts.dropped += world_.node(i).status().counters().tombstones_dropped;
    }
    return counts;
  }

  void OnAnswer(int node, const Answer& answer) override {
    if (options_.trace) {
      world_.Trace("client " + std::to_string(answer.id) + " answered by " +
                   std::to_string(node + 1) + ": " + std::to_string(answer.result.index()));
    }
    if (upgrades_ && upgrades_->OnAnswer(answer)) return;
    if (!nemesis_.OnAnswer(answer) && !carts_.OnAnswer(node, answer) && !feeds_.OnAnswer(answer) &&
        !queues_.OnAnswer(node, answer)) {
      workload_.OnAnswer(node, answer);
    }
    if (carts_.failure()) checker_.Fail(*carts_.failure());
    if (feeds_.failure()) checker_.Fail(*feeds_.failure());
    if (queues_.failure()) checker_.Fail(*queues_.failure());
    TraceFailure();
  }
  void OnNodeDown(int node) override {
    workload_.OnNodeDown(node);
    carts_.OnNodeDown(node);
    feeds_.OnNodeDown(node);
    queues_.OnNodeDown(node);
    nemesis_.OnNodeDown(node);
  }
  void OnStep(int, const CausalContext* given) override { given_ = given; }
  void OnVote(int node, int home, const KeyName& key) override {
    checker_.OnVote(World::IdOf(node), World::IdOf(home), key.bytes);
  }
  void OnPut(int node, const Position& position, std::string_view image) override {
    if (options_.trace) TraceStored(node, position, image);
    if (HasOwnChecks(image)) return;
    checker_.OnPut(World::IdOf(node), position, image, given_, world_.now_us());
    const std::string_view old = world_.engine(node).Written(position);
    if (!IsHint(position) && IsPruned(old, image)) checker_.OnPrune(position, old);
    TraceFailure();
  }

  void OnDrop(int node, const Position& position, std::string_view image) override {
    const bool own = !IsHint(position) &&
                     world_.node(node).cluster().ring().Holds(position.slot, World::IdOf(node));
    if (own && !HasOwnChecks(image)) checker_.OnDrop(position, image, world_.now_us());
    if (const auto wrong = keepers_.Judge(node, position, image)) checker_.Fail(*wrong);
    TraceFailure();
  }

 private:
  static bool HasOwnChecks(std::string_view image) {
    return Carts::Owns(image) || Feeds::Owns(image) || Queues::Owns(image);
  }
  bool TombstonesGo() const { return world_options_.tombstone_min_age_ms < 60'000; }
  // Marks the place of the failure in the trace. The run ends a little later.
  void TraceFailure() {
    if (!checker_.failed() || failure_traced_) return;
    failure_traced_ = true;
    world_.Trace("FAILED: " + *checker_.failure());
  }
  void TraceStored(int node, const Position& position, std::string_view image) {
    const auto record = ParseRecord(image);
    // The place of a hint names the node that it is for.
    const std::string what =
        IsHint(position) ? " keeps for " + std::to_string(world_.IndexOf(position.high) + 1) + " "
                         : " stores ";
    world_.Trace("node " + std::to_string(node + 1) + what + std::string(record->key) + " " +
                 world_.describer().Of(*DecodeObject(record->object)));
  }
  Finding FailureOfClients() const override {
    return upgrades_ && upgrades_->failure() ? upgrades_->failure() : checker_.failure();
  }

  std::vector<int> Members() const {
    std::vector<int> members;
    for (int i = 0; i < world_.size(); ++i) {
      if (!world_.IsOut(i)) members.push_back(i);
    }
    return members;
  }
  const Node& AnyMember() const { return world_.node(Members().front()); }

  // Returns nothing if all expected members agree on a ring that is at rest.
  std::optional<std::string> Unformed() const {
    const std::vector<int> members = Members();
    for (const int i : members) {
      const std::string who = "node " + std::to_string(i + 1);
      if (!world_.IsUp(i)) return who + " is down";
      if (!world_.node(i).cluster().ready()) return who + " knows no ring";
      const ClusterState& state = world_.node(i).cluster().state();
      if (state != AnyMember().cluster().state())
        return "members do not agree on the cluster's state";
      if (state.in_motion()) return "the ring is in motion";
      if (state.members.size() != members.size()) {
        std::string others = "the ring has other members:";
        for (const Member& member : state.members) {
          others += " " + std::to_string(world_.IndexOf(member.id) + 1);
          if (member.status == MemberStatus::kLeaving) others += " (leaving)";
        }
        return others;
      }
    }
    return world_.Unreached();
  }

  void Safety() {
    workload_.Begin();
    carts_.Begin();
    feeds_.Begin();
    queues_.Begin();
    options_.cell ? nemesis_.Begin(*options_.cell) : nemesis_.Begin();
    if (upgrades_) upgrades_->Begin();
    RunFor(options_.seconds * kSecond);
    if (upgrades_) AwaitRise();
    nemesis_.Stop();
    RunFor(5 * kSecond);
    workload_.Stop();
    carts_.Stop();
    feeds_.Stop();
    queues_.Stop();
  }

  // A rise needs a moment in which all members answer. So the faults go on for a while.
  void AwaitRise() {
    for (int64_t i = 0; IsWell() && !upgrades_->has_risen() && i < options_.seconds; ++i) {
      RunFor(3 * kSecond);
    }
    upgrades_->Stop();
  }

  void CompleteUpgrade() {
    RunFor(25 * kSecond);
    upgrades_->Complete();
  }

  // Runs in pieces, so that a failure ends the run.
  void RunFor(int64_t us) {
    const int64_t end_us = world_.now_us() + us;
    Repeat(us, [&] { Pass(std::min(end_us - world_.now_us(), 100 * kMs)); });
  }

  void Liveness() {
    RunFor(25 * kSecond);  // every connection that broke has been noticed
    if (checker_.pending() > 0) {
      checker_.Fail("operation " + std::to_string(checker_.Pending().front()) +
                    " was never answered");
    }
    // No client reads, so anti-entropy alone must repair the missed writes.
    const auto wait = [this] { RunFor(kSecond); };
    Repeat(kMoveSeconds * kSecond, wait, [this] { return !nemesis_.RingIsAsked() && !Unformed(); });
    FailIf(Unformed());
    const auto difference = [this] { return Difference(); };
    FailIf(Await(kConvergeSeconds * kSecond, difference, wait));
    // A clock that was ahead gave out future times, and these have to pass.
    const auto dead_version = [this] { return DeadVersion(); };
    FailIf(Await(kDropSeconds * kSecond, dead_version, wait));
    // Every node shows what the replicas agree on.
    workload_.ReadAll();
    feeds_.Close();
    queues_.PushLast();
    RunFor(2 * kSecond);
    queues_.EndWaits();
    workload_.BeginOrdered(kOrderedRounds);
    const auto wait_briefly = [this] { Pass(100 * kMs); };
    Repeat(60 * kSecond, wait_briefly, [this] { return workload_.ordered_done(); });
    RunFor(2 * kSecond);
    if (IsWell()) CheckEnd();
  }

  std::optional<std::string> Difference() {
    const Ring& ring = AnyMember().cluster().ring();
    std::vector<Key> keys;
    for (size_t key = 0; key < workload_.key_count(); ++key) keys.push_back(workload_.key(key));
    for (size_t cart = 0; cart < carts_.key_count(); ++cart) keys.push_back(carts_.key(cart));
    keys.insert(keys.end(), feeds_.keys().begin(), feeds_.keys().end());
    keys.insert(keys.end(), queues_.keys().begin(), queues_.keys().end());
    for (const Key& key : keys) {
      const Position position = PositionOf(key.db, key.bytes, world_.keys());
      std::optional<std::string> first;
      for (const NodeId id : ring.Replicas(position.slot)) {
        const int node = world_.IndexOf(id);
        Object object;
        std::string copy = Comparable(world_.engine(node), position, &object);
        if (first && copy != *first) {
          return "replicas differ: key " + key.bytes + " at node " + std::to_string(node + 1) +
                 " is " + world_.describer().Of(object);
        }
        first = std::move(copy);
      }
    }
    return DifferentSums(ring);
  }

  std::optional<std::string> DifferentSums(const Ring& ring) {
    for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
      const uint16_t slot = ring.FirstSlot(partition);
      const uint32_t end = (ring.LastSlot(partition) + 1U) * kBucketsPerSlot;
      std::optional<uint64_t> first;
      for (const NodeId id : ring.Replicas(slot)) {
        const SimEngine& engine = world_.engine(world_.IndexOf(id));
        const uint64_t sum = engine.SumOfLeaves(slot * kBucketsPerSlot, end);
        if (first && sum != *first) {
          return "leaf sums differ in partition " + std::to_string(partition);
        }
        first = sum;
      }
    }
    return std::nullopt;
  }

  // A version that should have been dropped and was not.
  std::optional<std::string> DeadVersion() {
    if (!TombstonesGo()) return std::nullopt;
    for (size_t key = 0; key < workload_.key_count(); ++key) {
      const Position position = PositionAt(key);
      for (const NodeId id : AnyMember().cluster().ring().Replicas(position.slot)) {
        const int node = world_.IndexOf(id);
        Object object;
        Comparable(world_.engine(node), position, &object);
        const View now{world_.NowOf(node).wall_ms, 0};
        if (object.siblings.empty() || object.Newest(now) != nullptr) continue;
        return "a dead version was not dropped: key " + workload_.key(key).bytes + " at node " +
               std::to_string(node + 1) + " is " + world_.describer().Of(object);
      }
    }
    return std::nullopt;
  }

  // The latest time that a node can have taken from the clocks of all.
  int64_t LatestMedianMs() {
    constexpr int64_t kErrorMs = 500;
    std::vector<int64_t> clocks;
    for (int i = 0; i < world_.size(); ++i) {
      if (!world_.IsOut(i)) clocks.push_back(world_.clock(i).LatestWallMs(world_.now_us()));
    }
    std::sort(clocks.begin(), clocks.end());
    return clocks[clocks.size() / 2] + kErrorMs;
  }

  // Every unanimous vote on a version includes a replica that took it for dead by this time. That
  // replica went by its own clock, or by the median.
  int64_t RipeMs(size_t key) {
    const int64_t median_ms = LatestMedianMs();
    std::vector<int64_t> latest;
    for (int i = 0; i < world_.size() && latest.empty(); ++i) {
      if (!world_.IsUp(i) || !world_.node(i).cluster().ready()) continue;
      for (const NodeId id : world_.node(i).cluster().ring().Replicas(PositionAt(key).slot)) {
        const int64_t own_ms = world_.clock(world_.IndexOf(id)).LatestWallMs(world_.now_us());
        latest.push_back(std::max(own_ms, median_ms));
      }
    }
    if (latest.empty()) return INT64_MAX;
    std::sort(latest.begin(), latest.end());
    // If the ring has fewer than W nodes, W means all of them.
    const size_t w = std::min<size_t>(world_options_.settings.w, latest.size());
    return latest[latest.size() - w];
  }

  Position PositionAt(size_t key) const {
    return PositionOf(workload_.key(key).db, workload_.key(key).bytes, world_.keys());
  }

  Object FirstCopy(const Key& key) {
    const Position position = PositionOf(key.db, key.bytes, world_.keys());
    const NodeId first = AnyMember().cluster().ring().Replicas(position.slot).front();
    Object object;
    Comparable(world_.engine(world_.IndexOf(first)), position, &object);
    return object;
  }

  void CheckEnd() {
    if (const auto why = Unformed()) return checker_.Fail(*why);
    for (const int i : Members()) {
      const uint64_t left = world_.node(i).status().counters().operations_in_flight;
      if (left != 0) checker_.Fail(std::to_string(left) + " operations are left in flight");
      const uint64_t hints = world_.node(i).status().counters().hints_pending;
      if (hints != 0) checker_.Fail(std::to_string(hints) + " hints were never delivered");
      if (const auto partition = world_.LeftOver(i)) {
        checker_.Fail("node " + std::to_string(i + 1) + " still has a copy of partition " +
                      std::to_string(*partition) + ", which is not its");
      }
    }
    if (checker_.pending() > 0) checker_.Fail("an operation was never answered");
    if (const auto difference = Difference()) checker_.Fail(*difference);
    for (size_t key = 0; key < workload_.key_count(); ++key) {
      const Object object = FirstCopy(workload_.key(key));
      checker_.Final(key, object);
      const auto& last = workload_.last_ordered(key);
      if (last && (object.siblings.size() != 1 || object.siblings[0].bytes != *last)) {
        checker_.Fail("SETs in order did not leave the last alone: key " +
                      workload_.key(key).bytes + " is " + world_.describer().Of(object));
      }
    }
    checker_.FinalGroups();
    if (carts_.pending()) checker_.Fail("a cart never answered");
    for (size_t cart = 0; cart < carts_.key_count(); ++cart) {
      carts_.Final(cart, FirstCopy(carts_.key(cart)));
    }
    if (carts_.failure()) checker_.Fail(*carts_.failure());
    for (size_t feed = 0; feed < feeds_.keys().size(); ++feed) {
      feeds_.Final(feed, FirstCopy(feeds_.keys()[feed]));
    }
    if (feeds_.failure()) checker_.Fail(*feeds_.failure());
    for (size_t key = 0; key < queues_.keys().size(); ++key) {
      queues_.Final(key, FirstCopy(queues_.keys()[key]));
    }
    if (const auto wrong = queues_.Judge()) checker_.Fail(*wrong);
  }

  const WorldOptions world_options_;
  const FaultSet faults_;
  Checker checker_;
  World world_;
  Keepers keepers_;
  Nemesis nemesis_;
  const bool keys_rest_;
  Workload workload_;
  Carts carts_;
  Feeds feeds_;
  Queues queues_;
  std::optional<Upgrades> upgrades_;
  const CausalContext* given_ = nullptr;
  bool failure_traced_ = false;
};

}  // namespace

SimulationResult Simulate(const SimulationOptions& options) { return Run(options).Go(); }

}  // namespace cartwheel::sim
