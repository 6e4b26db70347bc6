// cartwheelctl top: shows the busiest keys, clients, commands and nodes of the whole ring.
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "ctl/frame/stop.h"
#include "ctl/members/ring_report.h"
#include "ctl/subcommands/table.h"
#include "ctl/top/load_view.h"
#include "ctl/top/node_sample.h"
#include "ctl/top/ring_load.h"

namespace cartwheel::ctl {
namespace {

constexpr uint32_t kDefaultTopSeconds = 3;
constexpr uint32_t kMostTopSeconds = 3600;

constexpr Argument kTopArguments[] = {
    {"--seconds", "N", "how long to measure; a terminal refreshes that often (default 3)"},
};

// Runs `work` for each index, so that a node that hangs does not hold up the others.
void ForEachAtOnce(size_t count, const std::function<void(size_t)>& work) {
  constexpr size_t kMostThreads = 32;
  std::atomic<size_t> next = 0;
  std::vector<std::thread> threads(std::min(count, kMostThreads));
  for (std::thread& thread : threads) {
    thread = std::thread([&] {
      for (size_t index = next++; index < count; index = next++) work(index);
    });
  }
  for (std::thread& thread : threads) thread.join();
}

// A signal shortens the wait. The last samples are taken all the same: they stop the tracking.
RingLoad MeasureLoad(const RingReport& ring, const Endpoint& asked, uint32_t seconds) {
  const std::vector<MemberReport>& members = ring.members;
  const auto endpoint_of = [&](size_t index) -> const Endpoint& {
    return members[index].id == ring.own_id() ? asked : members[index].endpoint;
  };
  std::vector<Result<NodeSample>> firsts(members.size(), Error(ErrorCode::kIo, "the node is down"));
  ForEachAtOnce(members.size(), [&](size_t index) {
    if (members[index].is_alive()) firsts[index] = TakeFirstSample(endpoint_of(index), seconds);
  });
  const int64_t end_ms = SteadyMs() + int64_t{1000} * seconds;
  while (!StopRequested() && SteadyMs() < end_ms) SleepMs(20);
  std::vector<Result<NodeSample>> lasts(members.size());
  ForEachAtOnce(members.size(), [&](size_t index) {
    lasts[index] = firsts[index].and_then(
        [&](const NodeSample& first) { return TakeLastSample(endpoint_of(index), first); });
  });
  RingLoad load;
  for (size_t index = 0; index < members.size(); ++index) {
    if (lasts[index]) {
      load.Add(members[index].Name(), *firsts[index], *lasts[index]);
    } else {
      load.AddGap(members[index].Name(), "no figures: " + lasts[index].error().message);
    }
  }
  return load;
}

// Members come and go, and the asked node may die. If a few tries fail, the old list stays.
void RefreshMembers(RingReport* ring, Endpoint* asked) {
  constexpr size_t kMostTries = 3;
  std::vector<Endpoint> endpoints = {*asked};
  for (const MemberReport& member : ring->members) {
    if (endpoints.size() == kMostTries) break;
    if (member.is_alive() && member.id != ring->own_id()) endpoints.push_back(member.endpoint);
  }
  for (const Endpoint& endpoint : endpoints) {
    auto report = Connection::Open(endpoint, kSampleTimeoutMs).and_then([](const auto& node) {
      return RingReport::Ask(node.get());
    });
    if (!report || report->members.empty()) continue;
    *ring = *std::move(report);
    *asked = endpoint;
    return;
  }
}

void ShowLoadUntilStopped(RingReport ring, Endpoint asked, uint32_t seconds, Console* console) {
  console->ShowStatus(fmt::format("Measuring for {} s. Ctrl-C ends it.", seconds), {});
  while (!StopRequested() && !console->has_lost_output()) {
    const RingLoad load = MeasureLoad(ring, asked, seconds);
    if (StopRequested()) return;
    const std::vector<std::string> gaps = load.Gaps();
    Console::ScreenSize room = Console::SizeOfScreen();
    room.rows -= std::min(room.rows, gaps.size() + 1);
    std::vector<std::string> lines = LinesOfLoad(load, seconds, room);
    lines.insert(lines.begin() + 1, gaps.begin(), gaps.end());
    console->ClearStatus();
    console->ShowScreen(lines);
    RefreshMembers(&ring, &asked);
  }
}

Result<void> RunTop(const Invocation& invocation, Console* console) {
  const auto given = invocation.Number("--seconds", 1, kMostTopSeconds);
  if (!given) return std::unexpected(given.error());
  const uint32_t seconds = given->value_or(kDefaultTopSeconds);
  auto node = AskedNode::OpenMember(invocation.ring);
  if (!node) return std::unexpected(node.error());
  node->connection.reset();
  Endpoint asked = invocation.ring;
  asked.checks_level = false;  // each sample would count that as load
  if (console->has_screen()) {
    ShowLoadUntilStopped(node->ring, asked, seconds, console);
    return {};
  }
  const RingLoad load = MeasureLoad(node->ring, asked, seconds);
  if (StopRequested()) return Interrupted();
  for (const std::string& gap : load.Gaps()) console->Warn(gap);
  if (!load.has_figures()) return Error(ErrorCode::kInvalid, "no node has told its load");
  AddLoadToJson(load, &console->result().Add("seconds", seconds));
  for (const std::string& line : LinesOfLoad(load, seconds, {SIZE_MAX, SIZE_MAX})) {
    console->Say(line);
  }
  return {};
}

}  // namespace

const Subcommand kTop = {"top", "Show the busiest keys, clients, commands and nodes", kTopArguments,
                         RunTop};

}  // namespace cartwheel::ctl
