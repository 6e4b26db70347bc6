#include "tests/simulation/forced_simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/users/ring_users.h"
#include "tests/simulation/faults/faults.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/seed_run.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class ForcedRun : public SeedRun {
 public:
  explicit ForcedRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

  void OnAnswer(int node, const Answer& answer) override;
  void OnNodeDown(int node) override { nemesis_.OnNodeDown(node); }

 private:
  WorldOptions DrawWorld();
  FaultSet DrawFaults();
  std::vector<int> Serving() const;
  std::optional<int> AnyServing();
  std::vector<NodeId> LostMembers(int node) const;

  void Work(int64_t us);
  void Act(int node);
  void ChangeMembers();
  void LoseMajority();
  void AskToForce();
  void NoteWhatSurvives();
  Finding AwaitRest();
  Finding WhyNotAtRest();
  Finding CheckService(int node);
  Finding CheckAll();
  Finding Recover();
  Checker::Counts PlayPhases() override;

  WorldOptions shape_ = DrawWorld();
  World world_{shape_, this};
  Nemesis nemesis_{&world_, DrawFaults(), shape_, random_.Next()};
  std::vector<Key> keys_;  // each has its own name as its value
  bool has_lost_ = false;
  int64_t next_force_us_ = 0;
  std::map<uint64_t, std::vector<NodeId>> forces_;  // by the operation's id
  std::set<NodeId> forced_out_;                     // the operator got OK for these
  std::set<int> noted_;                             // survivors whose keys and users count
  std::set<size_t> kept_keys_;
  UserTable kept_users_;
  std::vector<int> members_;  // of the ring at rest
};

WorldOptions ForcedRun::DrawWorld() {
  constexpr QuorumSettings kForcedQuorums[] = {{3, 2, 2}, {3, 2, 2}, {3, 2, 2}, {3, 3, 1},
                                               {3, 1, 3}, {2, 1, 2}, {5, 3, 3}};
  const QuorumSettings& quorum = kForcedQuorums[random_.Below(std::size(kForcedQuorums))];
  WorldOptions world = WorldOptionsOf(options_);
  world.seed = random_.Next();
  world.nodes = options_.nodes != 0 ? options_.nodes : 2 + static_cast<int>(random_.Below(6));
  world.spares = 2;
  world.settings.n = quorum.n;
  world.settings.r = quorum.r;
  world.settings.w = quorum.w;
  world.shares_users = true;
  world.sync = SyncPolicy::kAlways;
  if (random_.Chance(1, 2)) world.transfer_rate_bytes = 3000;
  return world;
}

FaultSet ForcedRun::DrawFaults() {
  FaultSet faults;
  for (const FaultKind kind :
       {FaultKind::kDelay, FaultKind::kLoss, FaultKind::kDuplicate, FaultKind::kReorder,
        FaultKind::kOneWayCut, FaultKind::kTwoWayCut, FaultKind::kClog, FaultKind::kPause,
        FaultKind::kSlowNode, FaultKind::kCrash, FaultKind::kRestart, FaultKind::kCommitCrash,
        FaultKind::kTailLoss, FaultKind::kDiskFull, FaultKind::kSilentLink}) {
    if (random_.Chance(1, 4)) faults.Add(kind);
  }
  return faults;
}

std::vector<int> ForcedRun::Serving() const {
  std::vector<int> nodes;
  for (int node = 0; node < world_.size(); ++node) {
    if (world_.IsUp(node) && world_.node(node).cluster().ready()) nodes.push_back(node);
  }
  return nodes;
}

std::optional<int> ForcedRun::AnyServing() {
  const std::vector<int> nodes = Serving();
  if (nodes.empty()) return std::nullopt;
  return nodes[random_.Below(nodes.size())];
}

std::vector<NodeId> ForcedRun::LostMembers(int node) const {
  std::vector<NodeId> lost = world_.node(node).cluster().state().MemberIds();
  std::erase_if(lost, [this](NodeId id) { return !world_.IsGone(world_.IndexOf(id)); });
  return lost;
}

void ForcedRun::OnAnswer(int node, const Answer& answer) {
  SeedRun::OnAnswer(node, answer);
  if (std::holds_alternative<PutAnswer>(answer.result)) ++counts_.acknowledged_writes;
  const auto force = forces_.find(answer.id);
  if (force == forces_.end() || !std::holds_alternative<Done>(answer.result)) return;
  world_.hits().Count(FaultKind::kRemove);
  forced_out_.insert(force->second.begin(), force->second.end());
}

// --- while faults strike ---

void ForcedRun::Work(int64_t us) {
  const auto act = [this] {
    if (const auto node = AnyServing()) Act(*node);
    if (has_lost_) AskToForce();
    if (has_lost_) NoteWhatSurvives();
  };
  ActFor(us, act, 4 * kSecond / options_.ops_per_second);
}

void ForcedRun::Act(int node) {
  const auto db = static_cast<uint32_t>(random_.Below(2));
  RingUsers& users = *world_.node(node).services().users;
  if (random_.Chance(1, 20) && users.state() == RingUsers::State::kKnown) {
    users.Change({{std::to_string(random_.Below(4)), std::to_string(counts_.operations)}},
                 world_.NowOf(node).wall_ms);
    Send(node, UsersOperation{});
  } else if (random_.Chance(1, 2) || has_lost_) {
    Send(node, MakeProgram({db, "count"}, {"incr", "count"}));
  } else {
    PutOperation put;
    put.key = keys_.emplace_back(Key{db, fmt::format("key{}", keys_.size())});
    put.bytes = keys_.back().bytes;
    Send(node, std::move(put));
  }
}

void ForcedRun::ChangeMembers() {
  if (random_.Chance(1, 3)) {
    world_.hits().Count(FaultKind::kJoin);
    world_.Start(world_.founders());
  }
  while (random_.Chance(2, 5)) {
    world_.hits().Count(FaultKind::kLeave);
    if (const auto node = AnyServing()) Send(*node, LeaveOperation{});
  }
}

// One node that serves is spared.
void ForcedRun::LoseMajority() {
  const std::optional<int> spared = AnyServing();
  if (!spared) return;
  std::vector<NodeId> others = world_.node(*spared).cluster().state().MemberIds();
  const size_t fewest = (others.size() + 1) / 2;
  std::erase(others, World::IdOf(*spared));
  for (size_t lost = 0; !others.empty() && (lost < fewest || random_.Chance(1, 4)); ++lost) {
    std::swap(others[random_.Below(others.size())], others.back());
    const int node = world_.IndexOf(others.back());
    others.pop_back();
    world_.GoForGood(node);
    if (world_.IsUp(node)) world_.Crash(node, Loss::kAll);
  }
  has_lost_ = true;
}

// The operator asks some node, until one has said OK.
void ForcedRun::AskToForce() {
  if (world_.now_us() < next_force_us_) return;
  next_force_us_ = world_.now_us() + static_cast<int64_t>(random_.Below(3 * kSecond));
  const std::optional<int> node = AnyServing();
  if (!node) return;
  const std::vector<NodeId> lost = LostMembers(*node);
  if (std::ranges::all_of(lost, [this](NodeId id) { return forced_out_.contains(id); })) return;
  forces_[next_id()] = lost;
  Send(*node, RemoveOperation{lost, true});
}

// Until a node knows of the removal, it may hand a key over to a member that is lost.
void ForcedRun::NoteWhatSurvives() {
  for (const int node : Serving()) {
    if (!LostMembers(node).empty() || !noted_.insert(node).second) continue;
    for (size_t i = 0; i < keys_.size(); ++i) {
      const Position position = PositionOf(keys_[i].db, keys_[i].bytes, world_.keys());
      if (!world_.engine(node).Written(position).empty()) kept_keys_.insert(i);
    }
    for (const auto& [name, entry] : world_.node(node).services().users->table()) {
      kept_users_[name] = std::max(kept_users_[name], entry);
    }
  }
}

// --- when the world is whole ---

// A joiner of which only the lost members knew stays outside.
Finding ForcedRun::WhyNotAtRest() {
  const ClusterState* state = nullptr;
  for (const int node : Serving()) {
    const ClusterState& own = world_.node(node).cluster().state();
    if (LostMembers(node).empty() && (state == nullptr || own.epoch > state->epoch)) state = &own;
  }
  if (state == nullptr) return "no node has removed the lost members";
  members_.clear();
  for (const Member& member : state->members) {
    const int node = members_.emplace_back(world_.IndexOf(member.id));
    const auto that = [node](std::string_view is) {
      return fmt::format("node {} {}", node + 1, is);
    };
    if (!world_.IsUp(node) || !world_.node(node).cluster().ready()) return that("knows no ring");
    const Node& own = world_.node(node);
    if (own.cluster().state() != *state) return that("has another cluster state");
    if (own.services().users->state() != RingUsers::State::kKnown)
      return that("does not know the users");
    if (member.status != MemberStatus::kNormal) return that("still joins or leaves");
    if (world_.LeftOver(node) || own.status().counters().hints_pending > 0)
      return that("hands keys over");
    const Health health = own.status().JudgeHealth();
    if (!health.why_not_ready.empty()) return that("is not ready: " + health.why_not_ready);
  }
  return state->in_motion() ? Finding("the ring is in motion") : std::nullopt;
}

Finding ForcedRun::AwaitRest() {
  constexpr int kMostSeconds = 120;
  constexpr int kCalmSeconds = 15;  // anti-entropy has then compared the replicas
  Finding finding;
  for (int second = 0, calm = 0; calm < kCalmSeconds && IsWell(); ++second) {
    AskToForce();
    NoteWhatSurvives();
    Pass(kSecond);
    finding = WhyNotAtRest();
    calm = finding ? 0 : calm + 1;
    if (finding && second >= kMostSeconds) break;
  }
  return world_.broken() ? world_.broken() : finding;
}

Finding ForcedRun::CheckService(int node) {
  const auto gives = [&](const Key& key) {
    const auto answer = Ask(node, ReadOperation{key});
    const auto* const read = answer ? std::get_if<ReadAnswer>(&answer->result) : nullptr;
    ++counts_.reads;
    return read != nullptr && !read->object.siblings.empty() &&
           read->object.siblings[0].bytes == key.bytes;
  };
  for (const size_t key : kept_keys_) {
    if (!gives(keys_[key])) return fmt::format("does not read {}", keys_[key].bytes);
  }
  for (const uint32_t db : {0U, 1U}) {
    const Key key{db, fmt::format("last{}", counts_.operations)};
    const auto answer = Ask(node, MakeProgram(key, {"append", key.bytes, key.bytes}));
    const bool has_run = answer && std::holds_alternative<ProgramAnswer>(answer->result);
    if (!has_run || !gives(key)) return "does not write";
  }
  const UserTable& users = world_.node(node).services().users->table();
  for (const auto& [name, entry] : kept_users_) {
    if (!users.contains(name) || users.at(name) < entry) return "has lost the user " + name;
  }
  if (users != world_.node(members_.front()).services().users->table()) return "has other users";
  return std::nullopt;
}

Finding ForcedRun::CheckAll() {
  if (Finding finding = AwaitRest()) return finding;
  for (const int node : members_) {
    if (Finding finding = CheckService(node)) return fmt::format("node {} {}", node + 1, *finding);
  }
  return std::nullopt;
}

Finding ForcedRun::Recover() {
  if (Finding finding = CheckAll()) return finding;
  for (int node = 0; node < world_.size(); ++node) {
    if (!world_.IsUp(node) || std::ranges::count(members_, node) > 0) continue;
    world_.GoForGood(node);
    world_.Crash(node, Loss::kAll);
  }
  const int newcomer = world_.size() - 1;
  world_.Start(newcomer);
  if (Finding finding = CheckAll()) return finding;
  return std::ranges::count(members_, newcomer) > 0 ? std::nullopt : Finding("no node can join");
}

Checker::Counts ForcedRun::PlayPhases() {
  StartNodes();
  Pass(10 * kSecond);
  nemesis_.Begin();
  const int64_t third_us = options_.seconds * kSecond / 3;
  Work(third_us);
  ChangeMembers();
  Work(static_cast<int64_t>(random_.Below(uint64_t{kMs} << random_.Below(13))));
  for (; !has_lost_ && IsWell(); Work(kSecond)) LoseMajority();
  Work(2 * third_us);
  nemesis_.Stop();
  FailIf(Recover());
  return counts_;
}

}  // namespace

SimulationResult SimulateForced(const SimulationOptions& options) {
  return ForcedRun(options).Play();
}

}  // namespace cartwheel::sim
