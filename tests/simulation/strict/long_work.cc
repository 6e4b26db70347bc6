#include "tests/simulation/strict/long_work.h"

#include <algorithm>

#include "cluster/messages/messages.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/strict/ring_checks.h"
#include "tests/times.h"

namespace cartwheel::sim::strict {
namespace {

void Demand(Requests* requests, int node, const Command& words) {
  requests->Add(MakeProgram({kMainDb, "long"}, {words.begin(), words.end()}),
                [requests](const Span& span, const std::vector<Reply>&) {
                  if (!span.is_done()) requests->Fail("an error during long work: " + span.Text());
                });
  requests->Submit(node);
}

void AwaitDemands(World* world, Requests* requests) {
  for (int waits = 0; waits < 1000 && requests->OldestOpen() != 0; ++waits)
    world->RunUntil(world->now_us() + 20 * kMs);
  if (requests->OldestOpen() != 0) requests->Fail("long work gets no answer");
}

uint64_t CountElections(const World& world) {
  uint64_t count = 0;
  for (const int node : MembersOf(world))
    count += world.node(node).status().counters().strict_elections;
  return count;
}

void SetTailBudgets(World* world, uint64_t bytes) {
  for (const int node : MembersOf(*world))
    world->Reconfigure(node,
                       [bytes](LiveOptions* live) { live->programs.max_write_bytes = bytes; });
}

}  // namespace

void PlayLongCall(World* world, Requests* requests, PutHook* on_put, int coordinator,
                  uint64_t keys) {
  const auto turn_us = static_cast<int64_t>(keys) * 200;
  std::map<std::pair<int, int64_t>, uint64_t> puts;  // by node and moment
  *on_put = [&](int node) {
    if (++puts[{node, world->now_us()}] != keys) return;
    const int64_t until_us = world->now_us() + turn_us;
    world->Call(world->now_us(), [=] { world->Pause(node, until_us); });
    // The turn's frames leave at its end.
    for (const int other : MembersOf(*world)) world->network().Clog(node, other, until_us);
  };
  const uint64_t elections = CountElections(*world);
  Demand(requests, coordinator,
         {"eval", "for i = 1, ARGV[1] do redis.call('set', 'long' .. i, 1) end", "1", "long",
          std::to_string(keys)});
  for (int64_t left_us = 2 * turn_us + 2 * kSecond; left_us > 0; left_us -= kSecond) {
    world->RunUntil(world->now_us() + kSecond);
    for (const int node : MembersOf(*world)) Demand(requests, node, {"incr", "long"});
  }
  AwaitDemands(world, requests);
  *on_put = nullptr;
  if (CountElections(*world) != elections) requests->Fail("a long call causes an election");
}

void PlaySlowCopy(World* world, Requests* requests) {
  const std::vector<int> replicas = ReplicasOf(*world, kMainDb);
  if (replicas.size() < 3) return;
  const int home = replicas.front();
  const int follower = replicas.back();
  world->Pause(follower, world->now_us() + 60 * kSecond);
  world->RunUntil(world->now_us() + kSecond);
  Command push{"rpush", "long list"};
  push.resize(500, std::string(4000, 'e'));
  Demand(requests, home, push);
  AwaitDemands(world, requests);
  // The push waits in the tails, which must yield while a node has no room.
  world->SetFull(replicas[1], true);
  world->RunUntil(world->now_us() + 100 * kMs);
  world->SetFull(replicas[1], false);
  SetTailBudgets(world, 16 << 10);
  world->RunUntil(world->now_us() + 100 * kMs);
  world->set_on_frame([=](const Delivery& delivery, Fields fields) {
    if (FrameType(fields) != PartsResponse::kType || delivery.to != follower) return;
    const int64_t takes_us = std::min(static_cast<int64_t>(delivery.frame.size()) * 2, kSecond);
    world->Call(world->now_us(), [=] { world->Pause(follower, world->now_us() + takes_us); });
  });
  const auto copies = [&] { return world->node(follower).status().counters().strict_copies; };
  const uint64_t before = copies();
  world->ResumeAll();
  for (int writes = 0; writes < 2000 && copies() == before; ++writes) {
    // The small budget also forbids a large key to grow.
    if (writes % 8 == 0) Demand(requests, home, {"ltrim", "long list", "1", "-1"});
    Demand(requests, home, {"set", "long value", std::string(500, 'v')});
    world->RunUntil(world->now_us() + 20 * kMs);
  }
  if (copies() == before) requests->Fail("a copy does not end under writes");
  world->set_on_frame({});
  SetTailBudgets(world, world->programs().max_write_bytes);
  AwaitDemands(world, requests);
}

void PlayBusyHoles(World* world, Requests* requests) {
  const std::vector<int> replicas = ReplicasOf(*world, kMainDb);
  if (replicas.size() < 3) return;
  const int home = replicas.front();
  const int follower = replicas.back();
  for (int hole = 0; hole < 5; ++hole) {
    const std::string list = "busy list " + std::to_string(hole);
    Demand(requests, home, {"rpush", list, "a", "b", "c", "d"});
    world->RunUntil(world->now_us() + kSecond);
    world->FlipRecordAt(follower, world->node(follower).keys().Place({kMainDb, list}));
    // Batches take another connection than the record, and overtake it.
    for (int writes = 0; writes < 100; ++writes) {
      Demand(requests, home, {"rpoplpush", list, list});
      world->RunUntil(world->now_us() + 50 + int64_t{10} * writes);
    }
    AwaitDemands(world, requests);
  }
  // At last it starts with a damaged note, which held its serial (StrictRecords::NoteAt).
  world->RunUntil(world->now_us() + kSecond);
  const Position note{world->keys().SlotOf(kMainDb, {}), 0, uint64_t{kMainDb} << 32};
  world->Crash(follower, Loss::kNothing);
  world->FlipRecordAt(follower, HintPosition(0, note));
  world->Start(follower);
}

}  // namespace cartwheel::sim::strict
