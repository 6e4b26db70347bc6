#include "ctl/members/change.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kLookAtChangeMs = 200;
constexpr int64_t kObserverPatienceMs = 60'000;
constexpr std::string_view kChangeGoesOn =
    "the ring goes on with the change: watch it with `cartwheelctl status`";

std::string WaitingForDown(const MemberReport& member) {
  return fmt::format("waiting for {}, which is down: start or remove it", member.Name());
}

std::string WhatChangeDoes(const RingReport& ring) {
  for (const std::string_view id : SplitAt(ValueOf(ring.status, "waiting-for").text, " ")) {
    const MemberReport* const member = ring.WithId(id);
    if (member != nullptr && !member->is_alive()) return WaitingForDown(*member);
  }
  for (const Reply& site : ValueOf(ring.health, "sites").elements) {
    if (ValueOf(site, "state").text != "leaving") continue;
    for (const MemberReport& member : ring.MembersOf(ValueOf(site, "name").text)) {
      if (!member.is_alive()) return WaitingForDown(member);
    }
  }
  const auto fetches = [](const MemberReport& member) { return member.Vital("to-fetch") > 0; };
  return std::ranges::any_of(ring.MembersOf(ring.own_site()), fetches) ? "fetching partitions"
                                                                       : "comparing and settling";
}

// One node cannot know the size of partitions that it lacks, so each member tells its part.
Result<uint64_t> SumOfMovedBytes(const AskedNode& node, Words command) {
  uint64_t bytes = 0;
  for (const MemberReport& member : node.ring.MembersOf(node.ring.own_site())) {
    if (!member.is_alive()) continue;
    const auto ask = [&](const auto& connection) { return connection->Call(command); };
    const auto plan = member.id == node.ring.own_id()
                          ? ask(node.connection)
                          : Connection::Open(member.endpoint).and_then(ask);
    if (!plan) return std::unexpected(plan.error());
    bytes += static_cast<uint64_t>(ValueOf(*plan, "own-bytes-moved").integer);
  }
  return bytes;
}

uint64_t BytesOfPlan(const AskedNode& node, Words command, const Reply& plan, Console* console) {
  if (ValueOf(plan, "partitions-unseen").integer > 0) {
    const Result<uint64_t> sum = SumOfMovedBytes(node, command);
    if (sum) return *sum;
    console->Warn("more bytes may move, because a member did not tell its part: " +
                  sum.error().message);
  }
  return static_cast<uint64_t>(ValueOf(plan, "bytes-moved").integer);
}

}  // namespace

Result<void> ShowPlan(const AskedNode& node, Words command, Console* console,
                      std::string_view newcomer) {
  const auto plan = node.ring.Call(node.connection.get(), command);
  if (!plan) return std::unexpected(plan.error());
  TextTable table({"NODE", "PARTITIONS", "AFTERWARDS"});
  std::vector<JsonObject> shares;
  const auto add = [&](std::string_view id, std::string_view name) {
    const Reply* const share = FieldOf(ValueOf(*plan, "nodes"), id);
    if (share == nullptr) return;
    const int64_t before = ValueOf(*share, "before").integer;
    const int64_t after = ValueOf(*share, "after").integer;
    table.Add({std::string(name), std::to_string(before), std::to_string(after)});
    shares.emplace_back().Add("address", name).Add("before", before).Add("after", after);
  };
  for (const MemberReport& member : node.ring.members) add(member.id, member.Name());
  add("(new)", newcomer);
  const auto moved = static_cast<uint64_t>(ValueOf(*plan, "partitions-moved").integer);
  const uint64_t bytes = BytesOfPlan(node, command, *plan, console);
  const auto crowded = static_cast<uint64_t>(ValueOf(*plan, "zones-violated").integer);
  console->result()
      .AddList("nodes", shares)
      .Add("partitions_moved", moved)
      .Add("bytes_moved", bytes);
  console->Say(table);
  console->Say(
      fmt::format("This moves {}, about {}.", Counted(moved, "partition"), FormatBytes(bytes)));
  if (crowded > 0) {
    console->Warn(Counted(crowded, "partition") + " would stand in fewer zones than they could");
  }
  return {};
}

Result<Reply> CallPatiently(Connection* node, std::span<const std::string_view> command,
                            const std::function<void()>& waiting) {
  node->Send(command);
  for (Result<std::string_view> bytes; bytes && bytes->empty(); bytes = node->PeekFor(200)) {
    if (StopRequested()) return Interrupted();
    waiting();
  }
  Result<Reply> reply = node->Receive();
  if (!reply || !reply->is_error()) return reply;
  return Error(ErrorCode::kInvalid,
               fmt::format("{} refuses {}: {}", node->endpoint().Name(), command[0], reply->text));
}

Result<void> AwaitChange(const Endpoint& observer,
                         const std::function<Result<bool>(const RingReport&)>& is_done,
                         std::string_view outcome, const Invocation& invocation, Console* console) {
  if (invocation.Has(kNoWaitFlag.name)) {
    console->result().Add("done", false);
    console->Say(fmt::format("Decided; {}.", kChangeGoesOn));
    return {};
  }
  StepBar bar(console);
  uint64_t total = 0;
  int64_t heard_ms = SteadyMs();
  for (std::unique_ptr<Connection> node; !StopRequested(); SleepMs(kLookAtChangeMs)) {
    const auto ring = RingReport::AskAgain(observer, &node);
    if (!ring) {
      bar.Update(ring.error().message);
      if (SteadyMs() - heard_ms < kObserverPatienceMs) continue;
      return Error(ErrorCode::kIo, fmt::format("{}; {}", ring.error().message, kChangeGoesOn));
    }
    heard_ms = SteadyMs();
    const Result<bool> done = ring->members.empty() ? false : is_done(*ring);
    if (!done) return std::unexpected(done.error());
    if (*done && !ring->is_in_motion()) {
      console->result().Add("done", true).Add("elapsed_ms", bar.elapsed_ms());
      console->Say(fmt::format("{}, after {}.", outcome, FormatDuration(bar.elapsed_ms())));
      return {};
    }
    uint64_t left = 0;
    for (const MemberReport& member : ring->MembersOf(ring->own_site())) {
      left += member.Vital("to-fetch");
    }
    total = std::max(total, left);
    bar.Update(WhatChangeDoes(*ring), total - left, total);
  }
  return Error(ErrorCode::kIo, fmt::format("stopped by a signal; {}", kChangeGoesOn));
}

}  // namespace cartwheel::ctl
