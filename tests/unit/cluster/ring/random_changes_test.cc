// Random changes, one after the other. The tests check every state that the changes make.
#include "tests/unit/cluster/ring/random_changes.h"

#include <gtest/gtest.h>

namespace cartwheel {
namespace {

void ExpectWellFormed(const ClusterState& state) {
  std::string bytes;
  EncodeState(state, &bytes);
  const Result<ClusterState> decoded = DecodeState(bytes);
  ASSERT_TRUE(decoded.has_value());
  ASSERT_EQ(*decoded, state);
  ASSERT_EQ(state.serving.owners.size(), state.settings.partitions);
  ASSERT_EQ(state.target.empty(), !state.in_motion());
  size_t staying = 0;
  for (const Member& member : state.members) {
    ASSERT_FALSE(state.WasRemoved(member.id));
    staying += member.status != MemberStatus::kLeaving ? 1 : 0;
  }
  ASSERT_GT(staying, 0U);
  if (state.phase == MotionPhase::kFetch) {
    ASSERT_EQ(state.target.seats.size(), staying);
    for (const Seat& seat : state.target.seats) ASSERT_NE(state.Find(seat.id), nullptr);
  }
}

TEST(RandomChangesOfAState, KeepItWellFormed) {
  for (uint64_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(seed);
    RandomChanges changes(seed);
    for (int i = 0; i < 60; ++i) {
      const ClusterState before = changes.state();
      const ClusterState after = changes.Change();
      ASSERT_LE(after.epoch, before.epoch + 1);
      const bool moved = before.serving != after.serving || before.target != after.target ||
                         before.phase != after.phase;
      ASSERT_GE(after.placement_version, before.placement_version + (moved ? 1 : 0));
      ASSERT_NO_FATAL_FAILURE(ExpectWellFormed(after));
      if (i % 5 == 0) {
        ASSERT_NO_FATAL_FAILURE(ExpectUsable(after));
      }
    }
  }
}

TEST(RandomChangesOfAState, EndWithTheRingAtRestAndEverybodyInIt) {
  for (uint64_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(seed);
    RandomChanges changes(seed);
    for (int i = 0; i < 60; ++i) changes.Change();
    ClusterState state = changes.state();
    for (int phases = 0; state.in_motion(); ++phases) {
      ASSERT_LT(phases, 4) << "that of the motion, and one for what was put off";
      state = *WithNextPhase(state, state.placement_version, kAuthor);
    }
    std::vector<Seat> staying;
    for (const Member& member : state.members) {
      EXPECT_NE(member.status, MemberStatus::kJoining);
      if (member.status == MemberStatus::kLeaving) continue;
      staying.push_back({member.id, member.zone, member.weight_thousandths});
    }
    EXPECT_EQ(state.serving.seats, staying);
    EXPECT_EQ(state.serving.n, state.settings.n);
  }
}

// No removed node comes back, and no flush is undone. A member is lost only if another takes its
// place.
void ExpectNothingLost(const ClusterState& joined, const ClusterState& branch) {
  ASSERT_GT(joined.epoch, branch.epoch);
  ASSERT_GE(joined.placement_version, branch.placement_version);
  ASSERT_LE(joined.lowest_w, branch.lowest_w);
  for (const auto& [db, time] : branch.flushed_before) {
    ASSERT_GE(joined.flushed_before.at(db), time);
  }
  for (const Member& member : branch.members) {
    if (joined.Find(member.id) != nullptr || joined.WasRemoved(member.id)) continue;
    ASSERT_FALSE(MayJoin(joined, member));
  }
  if (SeatsOf(joined).size() == 1) return;  // somebody has to stay
  for (const NodeId gone : branch.removed) ASSERT_EQ(joined.Find(gone), nullptr);
}

TEST(RandomChangesOfAState, CanBeJoinedWithOthersOfTheSameState) {
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    SCOPED_TRACE(seed);
    RandomChanges common(seed % 50 + 1);
    for (uint64_t i = 0; i < seed % 30; ++i) common.Change();
    const auto branch = [&common](uint64_t number) {
      RandomChanges changes(number, common.state(), 1000 * number);
      for (uint64_t i = 0; i < 1 + number % 7; ++i) changes.Change();
      return changes.state();
    };
    ClusterState one = branch(2 * seed);
    ClusterState other = branch(2 * seed + 1);
    if (one.ring_id != other.ring_id) continue;
    if (one.epoch < other.epoch) std::swap(one, other);
    const ClusterState joined = WithBranch(one, other);
    ASSERT_NO_FATAL_FAILURE(ExpectWellFormed(joined));
    ASSERT_NO_FATAL_FAILURE(ExpectUsable(joined));
    ASSERT_NO_FATAL_FAILURE(ExpectNothingLost(joined, other));
    ASSERT_GE(joined.epoch, one.epoch);
    ASSERT_EQ(WithBranch(joined, other), joined);
    if (joined != one) {
      ASSERT_EQ(WithBranch(joined, one), joined);
    }
  }
}

}  // namespace
}  // namespace cartwheel
