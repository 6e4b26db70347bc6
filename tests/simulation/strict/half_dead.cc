#include "tests/simulation/strict/half_dead.h"

#include <fmt/format.h>

#include <memory>

#include "tests/simulation/strict/ring_checks.h"
#include "tests/times.h"

namespace cartwheel::sim::strict {
namespace {

class HalfDeadPhase {
 public:
  HalfDeadPhase(World* world, Requests* requests, TransactionClients* clients, uint64_t seed)
      : world_(world), requests_(requests), clients_(clients), random_(seed) {}

  void Play();

 private:
  static constexpr int kNoNode = -1;

  bool IsWell() const { return !world_->broken() && !requests_->failure(); }
  void Fail(std::string_view what) { requests_->Fail(fmt::format("{}: {}", fault_, what)); }
  void RunFor(int64_t us) { world_->RunUntil(world_->now_us() + us); }
  int AnyOf(const std::vector<int>& nodes) { return nodes[random_.Below(nodes.size())]; }
  uint64_t Elections() const;
  StrictStatus StatusAt(int node) const {
    return world_->node(node).status().StrictDatabases().front();
  }
  void Ask(int sick);
  void AwaitReplies();
  void Serve(int sick);

  void HangSyncs(int sick);
  void ClosePort(int sick);
  void HangAllSyncs();
  void MoveHome();

  World* const world_;
  Requests* const requests_;
  TransactionClients* const clients_;
  Random random_;
  const int64_t timeout_us_ = NodeOptions().node_timeout_ms * kMs;
  const std::vector<int> members_ = MembersOf(*world_);
  const std::vector<int> replicas_ = ReplicasOf(*world_, kMainDb);
  const uint64_t errors_ = requests_->errors();
  std::string fault_;
};

uint64_t HalfDeadPhase::Elections() const {
  uint64_t count = 0;
  for (const int node : members_) count += world_->node(node).status().counters().strict_elections;
  return count;
}

void HalfDeadPhase::Ask(int sick) {
  for (const int node : members_) {
    if (node == sick) continue;
    clients_->AddWrite();
    clients_->AddRead(false);
    requests_->Submit(node);
  }
}

void HalfDeadPhase::AwaitReplies() {
  const int64_t end_us = world_->now_us() + timeout_us_;
  while (requests_->OldestOpen() != 0 && world_->now_us() < end_us) RunFor(20 * kMs);
  if (requests_->errors() != errors_) return Fail(requests_->last_error());
  if (requests_->OldestOpen() != 0) Fail("no service within node-timeout");
}

// This outlasts node-timeout, after which the nodes give up their silent links.
void HalfDeadPhase::Serve(int sick) {
  const uint64_t most = Elections() + world_->node(sick).status().StrictDatabases().size();
  const int64_t end_us = world_->now_us() + 3 * timeout_us_ / 2;
  while (IsWell() && world_->now_us() < end_us) {
    Ask(sick);
    AwaitReplies();
    RunFor(static_cast<int64_t>(random_.Below(kSecond)));
  }
  if (IsWell() && Elections() > most) Fail("a database has had several elections");
}

void HalfDeadPhase::HangSyncs(int sick) {
  fault_ = fmt::format("while the syncs of node {} hang", sick + 1);
  world_->HangSyncs(sick, world_->now_us() + 10 * timeout_us_);
  Serve(sick);
  for (const int node : replicas_) {
    if (node == sick || !IsWell()) continue;
    if (!Contains(StatusAt(node).behind, World::IdOf(sick))) Fail("it is not behind");
    if (replicas_.size() == 3 && world_->node(node).status().JudgeHealth().why_not_safe.empty())
      Fail("another replica is safe to stop");
  }
  world_->ResumeAll();
}

void HalfDeadPhase::ClosePort(int sick) {
  fault_ = fmt::format("while the port of node {} is closed", sick + 1);
  world_->Trace(fault_);
  for (const int node : members_) world_->network().ClosePort(node, sick);
  Serve(sick);
  for (const int node : members_) world_->network().OpenPort(node, sick);
}

void HalfDeadPhase::HangAllSyncs() {
  fault_ = "while all syncs hang";
  const uint64_t before = Elections();
  int64_t paused_us = 0;
  for (const int node : members_) {
    paused_us -= world_->PausedUs(node);
    world_->HangSyncs(node, world_->now_us() + timeout_us_ / 2);
  }
  Ask(kNoNode);
  AwaitReplies();
  RunFor(timeout_us_);
  // A home that happens to write its control image stands still, and is rightly replaced.
  for (const int node : members_) paused_us += world_->PausedUs(node);
  if (IsWell() && paused_us == 0 && Elections() != before) Fail("there was an election");
}

void HalfDeadPhase::MoveHome() {
  const int home = AnyOf(replicas_);
  fault_ = fmt::format("while the home moves to node {}", home + 1);
  world_->Trace(fault_);
  const auto is_done = std::make_shared<bool>();
  requests_->Add(
      StrictOperation{.db = kMainDb, .home = World::IdOf(home)},
      [is_done](const Span& span, const std::vector<Reply>&) { *is_done = span.is_done(); });
  requests_->Submit(AnyOf(members_));
  for (int turn = 0; turn < 4; ++turn) {
    Ask(kNoNode);
    RunFor(static_cast<int64_t>(random_.Below(60 * kMs)));
  }
  AwaitReplies();
  if (IsWell() && (!*is_done || StatusAt(home).home != World::IdOf(home))) Fail("HOME fails");
}

void HalfDeadPhase::Play() {
  if (replicas_.size() < 3) return;
  const int sick = random_.Chance(1, 3) ? replicas_.front() : AnyOf(replicas_);
  const bool awaits_syncs = world_->engine(sick).policy() == SyncPolicy::kAlways;
  if (awaits_syncs && random_.Chance(3, 4)) {
    random_.Chance(1, 4) ? HangAllSyncs() : HangSyncs(sick);
  } else {
    random_.Chance(1, 3) ? MoveHome() : ClosePort(sick);
  }
  for (const int64_t end_us = world_->now_us() + 5 * timeout_us_; IsWell(); RunFor(100 * kMs)) {
    const Finding found = Unsound(*world_) ? Unsound(*world_) : world_->Unreached();
    if (!found) break;
    if (world_->now_us() > end_us) Fail("afterwards, " + *found);
  }
}

}  // namespace

void ServeBesideHalfDeadNode(World* world, Requests* requests, TransactionClients* clients,
                             uint64_t seed) {
  HalfDeadPhase(world, requests, clients, seed).Play();
}

}  // namespace cartwheel::sim::strict
