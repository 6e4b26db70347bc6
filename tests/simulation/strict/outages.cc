#include "tests/simulation/strict/outages.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/messages/strict_messages.h"
#include "tests/simulation/strict/ring_checks.h"
#include "tests/times.h"

namespace cartwheel::sim::strict {
namespace {

bool ReportsOutage(const World& world, int node) {
  const Health health = world.node(node).status().JudgeHealth();
  return std::ranges::count(health.outages, kMainDb, &Outage::db) > 0;
}

std::string HidesOutage(int node) {
  return fmt::format("node {} keeps refusing commands, but its health shows no outage", node + 1);
}

}  // namespace

Finding UnreportedRefusal(const World& world, int node, const Answer& answer) {
  const auto* const refusal = std::get_if<NoQuorum>(&answer.result);
  if (refusal == nullptr || refusal->which != kOfMajority || !world.node(node).cluster().ready())
    return std::nullopt;
  return world.node(node).status().JudgeHealth().outages.empty() ? HidesOutage(node) : Finding();
}

bool Outages::SubmitAndAwait(int node) {
  requests_->Submit(node);
  return await_("in an outage", 20, [this] {
    return requests_->OldestOpen() != 0 ? "an operation gets no answer" : Finding();
  });
}

bool Outages::Succeeds(int node, Operation operation) {
  requests_->Add(std::move(operation), [this](const Span& span, const std::vector<Reply>&) {
    has_succeeded_ = span.is_done();
  });
  return SubmitAndAwait(node) && has_succeeded_;
}

void Outages::ExpectOutage(int node) {
  if (Succeeds(node, ProgramOf(kMainDb, {"get", "absent"})))
    return requests_->Fail("the database serves in an outage");
  if (!ReportsOutage(*world_, node)) return requests_->Fail(HidesOutage(node));
  if (Succeeds(node, StrictOperation{kMainDb, true, true}))
    requests_->Fail("FORCE answers OK, but the database does not serve");
}

// No client sends anything meanwhile, as behind a load balancer.
void Outages::AwaitNoOutage() {
  await_("after an outage", 30, [this]() -> Finding {
    for (const int node : MembersOf(*world_)) {
      if (ReportsOutage(*world_, node)) return fmt::format("node {} still reports it", node + 1);
    }
    return std::nullopt;
  });
}

void Outages::BackUp(int node, BackupClient::Kind kind) {
  backups_->Begin(node, kind);
  await_("a backup with FORCE", 60,
         [this] { return backups_->runs() ? "it does not end" : backups_->error(); });
}

void Outages::BackUpWithout(const std::vector<int>& replicas) {
  std::vector<int> others = MembersOf(*world_);
  std::erase_if(others, [&replicas](int node) { return std::ranges::count(replicas, node) > 0; });
  if (others.empty()) return;
  for (const int node : replicas) world_->Crash(node, Loss::kNothing);
  BackUp(others.front(), BackupClient::Kind::kForced);
  for (const int node : replicas) world_->Start(node);
}

void Outages::LoseCalls() {
  const std::vector<int> replicas = ReplicasOf(*world_, kMainDb);
  if (replicas.size() < 2) return;
  world_->set_tamper([](Delivery* delivery) {
    if (delivery->Is(CallsRequest::kType)) delivery->Lose();
  });
  ExpectOutage(replicas.back());
  // The calls of FORCE fail meanwhile.
  world_->RunUntil(world_->now_us() + NodeOptions().node_timeout_ms * kMs + kSecond);
  if (!world_->node(replicas.front()).status().VitalsOf(World::IdOf(replicas.back())).has_outage)
    requests_->Fail("the home does not learn of another node's outage");
  world_->set_tamper(nullptr);
  AwaitNoOutage();
  BackUpWithout(replicas);
}

void Outages::RemoveByForce(Random* random) {
  const std::vector<int> replicas = ReplicasOf(*world_, kMainDb);
  if (replicas.size() < 3) return;
  backups_->AddWrite();
  if (!SubmitAndAwait(replicas.front())) return;
  world_->RunUntil(world_->now_us() + kSecond);
  const size_t struck = replicas.size() / 2 + 1;
  const size_t gone = 1 + random->Below(struck);
  RemoveOperation removal{{}, true};
  for (size_t i = 0; i < struck; ++i) world_->Crash(replicas[i], Loss::kAll);
  for (size_t i = 0; i < gone; ++i) {
    world_->GoForGood(replicas[i]);
    removal.nodes.push_back(World::IdOf(replicas[i]));
  }
  for (size_t i = gone; i < struck; ++i) world_->Start(replicas[i]);
  const std::vector<int> members = MembersOf(*world_);
  const int node = members[random->Below(members.size())];
  ExpectOutage(node);

  BackUp(node, BackupClient::Kind::kForcedWithCopy);
  await_("a removal with FORCE", 20,
         [&] { return Succeeds(node, removal) ? Finding() : "it fails"; });
  AwaitNoOutage();
  await_("after a removal with FORCE", 90, [this] { return Unsettled(*world_); });
}

}  // namespace cartwheel::sim::strict
