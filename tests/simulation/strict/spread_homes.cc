#include "tests/simulation/strict/spread_homes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "cluster/messages/messages.h"
#include "tests/simulation/strict/ring_checks.h"
#include "tests/times.h"

namespace cartwheel::sim::strict {
namespace {

void RunPast(World* world, Requests* requests, const std::function<Finding()>& obstacle) {
  const int64_t end_us = world->now_us() + 60 * kSecond;
  while (!world->broken() && !requests->failure()) {
    const Finding found = obstacle();
    if (!found) return;
    if (world->now_us() > end_us) requests->Fail("while the homes spread: " + *found);
    world->RunUntil(world->now_us() + 100 * kMs);
  }
}

Finding NotAtRest(const World& world, const Requests& requests) {
  if (requests.OldestOpen() != 0) return "an operation gets no answer";
  return Unsound(world) ? Unsound(world) : world.Unreached();
}

void RestartInOrder(World* world, Requests* requests, const std::vector<int>& nodes) {
  for (const int node : nodes) {
    RunPast(world, requests, [&] {
      if (!world->Ends(node)) world->End(node);
      return world->IsUp(node) ? "a node does not end" : Finding();
    });
    if (world->IsUp(node)) return;
    world->RunUntil(world->now_us() + 500 * kMs);
    world->Start(node);
    RunPast(world, requests, [&] { return NotAtRest(*world, *requests); });
  }
}

Finding UnevenHomes(const World& world) {
  if (auto unsound = Unsound(world)) return unsound;
  const std::vector<size_t> counts = CountHomes(world);
  const size_t databases = world.node(MembersOf(world)[0]).status().StrictDatabases().size();
  const size_t voters = ReplicasOf(world, kMainDb).size();
  const size_t most = voters == counts.size() ? counts.back() + 1 : (databases - 1) / voters + 1;
  if (counts.front() <= most) return std::nullopt;
  return fmt::format("they lie as {}", fmt::join(counts, ", "));
}

// The fault comes when a home has the consent of the wanted replica, or a moment later.
void StrikeNextReturn(World* world, Random* random, bool* has_struck) {
  world->set_on_frame([=](const Delivery& delivery, std::span<const std::string_view> fields) {
    SerialResponse said;
    if (*has_struck || !delivery.Is(SerialResponse::kType) || !Decode(fields, &said)) return;
    if (!said.is_wanted || !said.hears_home || said.promise.node != World::IdOf(delivery.to))
      return;
    *has_struck = true;
    const int victim = random->Chance(1, 5) ? delivery.to : delivery.from;
    const bool crashes = random->Chance(1, 3);
    const uint64_t within_us = random->Chance(2, 3) ? 100 : 20 * kMs;
    world->Call(world->now_us() + static_cast<int64_t>(random->Below(within_us)), [=] {
      const int64_t until_us = world->now_us() + 2 * kSecond;
      if (!crashes) return world->Pause(victim, until_us);
      world->Crash(victim, Loss::kNothing);
      world->Call(until_us, [=] { world->Start(victim); });
    });
  });
}

// The node that has restarted last cannot reach a peer, so it must not become a home yet.
void CutBeside(World* world, int last, int peer) {
  const int64_t until_us = world->now_us() + 11 * kSecond;
  world->network().Clog(last, peer, until_us);
  world->network().Clog(peer, last, until_us);
  world->RunUntil(until_us);
}

}  // namespace

std::vector<size_t> CountHomes(const World& world) {
  std::vector<size_t> counts;
  for (const int node : MembersOf(world)) {
    const std::vector<StrictStatus> rows = world.node(node).status().StrictDatabases();
    counts.push_back(
        static_cast<size_t>(std::ranges::count(rows, World::IdOf(node), &StrictStatus::home)));
  }
  std::ranges::sort(counts, std::greater());
  return counts;
}

void SpreadAfterRestarts(World* world, Requests* requests, TransactionClients* clients,
                         uint64_t seed) {
  Random random(seed);
  const std::vector<int> members = MembersOf(*world);
  const auto at_rest = [&] { return NotAtRest(*world, *requests); };
  RestartInOrder(world, requests, members);
  if (members.size() > 2 && random.Chance(1, 2))
    CutBeside(world, members.back(), members.end()[-2]);
  RunPast(world, requests, at_rest);
  const uint64_t errors = requests->errors();
  bool has_struck = false;
  if (random.Chance(2, 3)) StrikeNextReturn(world, &random, &has_struck);
  RunPast(world, requests, [&] {
    if (const int node = members[random.Below(members.size())]; world->IsUp(node)) {
      random.Chance(1, 2) ? clients->AddTally(true) : clients->AddWrite();
      requests->Submit(node);
    }
    return UnevenHomes(*world);
  });
  world->set_on_frame(nullptr);
  if (has_struck) world->RunUntil(world->now_us() + 3 * kSecond);
  RunPast(world, requests, at_rest);
  if (!has_struck && requests->errors() != errors)
    requests->Fail("while the homes spread: " + requests->last_error());
}

void KeepHomes(World* world, Requests* requests) {
  const int node = MembersOf(*world)[0];
  const size_t count = world->node(node).status().StrictDatabases().size();
  const auto kept = std::make_shared<size_t>(0);
  RunPast(world, requests, [&]() -> Finding {
    if (count == 1 || *kept == count) return std::nullopt;
    const StrictStatus status = world->node(node).status().StrictDatabases().at(*kept);
    if (requests->OldestOpen() == 0 && status.home != 0) {
      requests->Add(StrictOperation{.db = status.db, .home = status.home},
                    [kept](const Span& span, const auto&) { *kept += span.is_done() ? 1 : 0; });
      requests->Submit(node);
    }
    return "HOME fails for the present home";
  });
  RunPast(world, requests, [&] { return Unsound(*world); });
}

}  // namespace cartwheel::sim::strict
