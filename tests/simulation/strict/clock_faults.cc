#include "tests/simulation/strict/clock_faults.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdlib>

#include "cluster/ring/sites.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/strict/ring_checks.h"
#include "tests/times.h"

namespace cartwheel::sim::strict {
namespace {

constexpr int64_t kTimedLockMs = 6000;
// For the time's slew, and for the round trips between sites.
constexpr int64_t kTimingSlackMs = 300;

}  // namespace

void ClockFaults::Fail(const std::string& why) {
  world_->Trace("FAILED: " + why);
  if (!failure_) failure_ = "with wrong clocks: " + why;
}

bool ClockFaults::OnAnswer(const Answer& answer) {
  if (answer.id <= kFirstId || answer.id > last_id_) return false;
  if (answer.id < last_id_) return true;
  is_answered_ = true;
  if (const auto* const ran = std::get_if<ProgramAnswer>(&answer.result))
    reply_ = TextsOf(ran->outcome.reply).at(0);
  return true;
}

std::string ClockFaults::Ask(const Command& words) {
  const int64_t until_us = world_->now_us() + 20 * kSecond;
  reply_.reset();
  for (is_answered_ = true; !reply_ && !failure_ && !world_->broken(); RunMs(20)) {
    if (world_->now_us() > until_us) Fail("no reply to " + words[0]);
    const int node = AnyOf(members_);
    if (!is_answered_ || !world_->IsUp(node)) continue;
    is_answered_ = false;
    world_->Submit(node, {++last_id_, ProgramOf(db_, words)});
  }
  return reply_.value_or("");
}

void ClockFaults::Expect(const Command& words, const std::string& reply) {
  const std::string got = Ask(words);
  if (got != reply) Fail(fmt::format("{} gives {}, and not {}", fmt::join(words, " "), got, reply));
}

void ClockFaults::SetClocks(const std::vector<int>& nodes, int64_t ahead_ms) {
  for (const int node : nodes) {
    world_->Trace(fmt::format("the clock of node {} is {} ms ahead", node + 1, ahead_ms));
    world_->clock(node).SetWallRight(world_->now_us());
    world_->clock(node).JumpWall(world_->now_us(), ahead_ms * kMs);
  }
}

void ClockFaults::StartAll() {
  for (const int node : members_) {
    if (!world_->IsUp(node)) world_->Start(node);
  }
}

void ClockFaults::Restart(int node) {
  if (world_->IsUp(node)) world_->Crash(node, Loss::kNothing);
  RunMs(static_cast<int64_t>(random_.Below(400)));
  world_->Start(node);
}

void ClockFaults::RestartHome() {
  for (const int node : members_) {
    if (!world_->IsUp(node) || !world_->node(node).cluster().serves()) continue;
    for (const StrictStatus& status : world_->node(node).status().StrictDatabases()) {
      if (status.db == db_ && status.home == World::IdOf(node)) return Restart(node);
    }
  }
}

void ClockFaults::ChooseNodes() {
  std::vector<int> right = members_;
  const int site = world_->SiteOf(AnyOf(members_));
  const auto is_of_site = [&](int node) { return world_->SiteOf(node) == site; };
  if (std::ranges::all_of(members_, is_of_site)) {
    while (wrong_.size() < members_.size() / 2)
      std::erase(right, wrong_.emplace_back(AnyOf(right)));
  } else {
    std::ranges::copy_if(members_, std::back_inserter(wrong_), is_of_site);
    std::erase_if(right, is_of_site);
    // A larger site outvotes one of a single node, so only that node can be a wrong minority.
    if (right.size() == 1 && wrong_.size() > 1) right.swap(wrong_);
  }
  // A node that restarts after damage may have lost writes, and must then hear all replicas.
  if (world_->hits().Of(FaultKind::kFlippedRecord) > 0) return;
  // A small home site has no replica to spare.
  if (world_->IsUp(members_.front())) {
    const ClusterState& whole = world_->node(members_.front()).cluster().whole_state();
    const Site* const home = SiteNumbered(whole, VotingSiteOf(whole, db_));
    if (home != nullptr && IsSmallSite(whole, *home)) return;
  }
  if (ReplicasOf(*world_, db_).size() >= 3 && random_.Chance(3, 4)) absent_ = AnyOf(right);
}

// Earlier faults may have left up to a second to slew.
void ClockFaults::AwaitRightTime() {
  const auto is_right = [this](int node) {
    return std::abs(world_->NowOf(node).correction_ms) <= kTimingSlackMs / 3;
  };
  for (int seconds = 0; !std::ranges::all_of(members_, is_right); ++seconds) {
    if (seconds == 120) return Fail("the ring's time does not return to the right clocks");
    RunMs(1000);
  }
}

void ClockFaults::CheckSkews(int64_t wrong_ms) {
  for (const int node : members_) {
    for (const int other : members_) {
      if (node == absent_ || other == absent_) continue;
      const int64_t skew_ms = world_->node(node).cluster().ClockSkewMs(World::IdOf(other));
      if (std::abs(skew_ms - std::ranges::count(wrong_, other) * wrong_ms) <= kTimingSlackMs)
        continue;
      Fail(fmt::format("node {} takes node {} for {} ms ahead", node + 1, other + 1, skew_ms));
    }
  }
}

// Takes a lock, and a field that expires with it. The set of right clocks changes meanwhile.
void ClockFaults::HoldLock(int64_t most_late_ms) {
  const std::string ms = std::to_string(kTimedLockMs);
  Ask({"hset", "timed-fields", "f", "1", "stays", "1"});
  const int64_t asked_us = world_->now_us();
  Ask({"set", "timed-lock", "first", "px", ms});
  Ask({"hpexpire", "timed-fields", ms, "fields", "1", "f"});
  const int64_t granted_us = world_->now_us();
  if (random_.Chance(1, 3)) Restart(AnyOf(wrong_));
  RunMs(static_cast<int64_t>(random_.Below(500)));
  absent_&& random_.Chance(3, 4) ? StartAll() : SetClocks(wrong_, 0);
  RunMs(static_cast<int64_t>(500 + random_.Below(2000)));
  if (random_.Chance(1, 2)) RestartHome();
  for (bool is_held = true; is_held && !failure_; RunMs(200)) {
    const int64_t least_ms = (world_->now_us() - granted_us) / kMs;
    const bool has_lock = Ask({"set", "timed-lock", "second", "nx", "get"}) == "first";
    const bool has_field = Ask({"hexists", "timed-fields", "f"}) == "1";
    const int64_t most_ms = (world_->now_us() - asked_us) / kMs;
    if (!(has_lock && has_field) && most_ms < kTimedLockMs - kTimingSlackMs)
      Fail(fmt::format("a {} of {} ms ends after {}", has_lock ? "field" : "lock", ms, most_ms));
    is_held = has_lock || has_field;
    if (is_held && least_ms > kTimedLockMs + most_late_ms)
      Fail(fmt::format("a lock or field of {} ms is still there after {}", ms, least_ms));
  }
}

void ClockFaults::JumpMinority() {
  constexpr std::array<int64_t, 4> kJumpsMs{900, 4000, 60'000, 3'600'000};
  const int64_t ms = kJumpsMs[random_.Below(kJumpsMs.size())] * (random_.Chance(1, 3) ? 1 : -1);
  if (absent_) world_->Crash(*absent_, Loss::kNothing);
  SetClocks(wrong_, ms);
  RunMs(static_cast<int64_t>(1500 + random_.Below(3000)));
  CheckSkews(ms);
  HoldLock(kTimingSlackMs);
}

void ClockFaults::StartWithSlowClocks() {
  // A new home goes on from the last batch, so it adds the outage and up to a second to each lock.
  constexpr int64_t kMostLateMs = 5000;
  for (const int node : members_) world_->Crash(node, Loss::kNothing);
  SetClocks(wrong_, random_.Chance(1, 2) ? -4000 : -60'000);
  RunMs(static_cast<int64_t>(random_.Below(90'000)));
  for (const int node : members_) {
    if (node != absent_) world_->Start(node);
  }
  HoldLock(kMostLateMs);
}

void ClockFaults::JumpAllAndBack() {
  constexpr int64_t kAheadMs = 3'600'000;
  Ask({"set", "timed-session", "1", "px", std::to_string(2 * kAheadMs)});
  Ask({"hset", "timed-fields", "f", "1", "stays", "1"});
  SetClocks(members_, kAheadMs);
  RunMs(2000);
  // They expire just before the jump back, so the sweeps have not come yet.
  Ask({"set", "timed-lock", "first", "px", "1"});
  Ask({"hpexpire", "timed-fields", "1", "fields", "1", "f"});
  Expect({"exists", "timed-lock"}, "0");
  SetClocks(members_, 0);
  if (random_.Chance(1, 3)) RestartHome();
  for (int i = 0; i < 6; ++i, RunMs(400)) {
    Expect({"exists", "timed-lock"}, "0");
    Expect({"hlen", "timed-fields"}, "1");
  }
  const int64_t end_ms = kFirstWallMs + world_->now_us() / kMs + 2000;
  Expect({"set", "timed-lock", "second", "nx", "pxat", std::to_string(end_ms)}, "OK");
  Expect({"set", "timed-lock", "third", "nx"}, "(nil)");
  RunMs(2000 + kTimingSlackMs);
  Expect({"exists", "timed-lock", "timed-session"}, "1");
}

Finding ClockFaults::Play() {
  members_ = MembersOf(*world_);
  ChooseNodes();
  RunMs(1000);
  AwaitRightTime();
  switch (wrong_.empty() ? 0 : random_.Below(3)) {
    case 0: JumpAllAndBack(); break;
    case 1: JumpMinority(); break;
    default: StartWithSlowClocks();
  }
  SetClocks(members_, 0);
  StartAll();
  members_.clear();
  return failure_;
}

}  // namespace cartwheel::sim::strict
