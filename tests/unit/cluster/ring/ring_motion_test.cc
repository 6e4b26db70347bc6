// Rings in motion, and rings with removed members: their replicas, gainers and sources.
#include <gtest/gtest.h>

#include "cluster/ring/ring.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {
namespace {

using NodeIds = std::vector<NodeId>;

NodeIds ListOf(std::span<const NodeId> nodes) { return {nodes.begin(), nodes.end()}; }

// A few partitions with the owners given.
class RingMotionTest : public testing::Test {
 protected:
  RingMotionTest() {
    state_.ring_id = state_.epoch = state_.placement_version = 1;
    for (NodeId id = 1; id <= 5; ++id) everybody_.push_back(MemberOf(id));
    state_.members = everybody_;
  }
  // A placement of the five members. Only the members that own a partition have seats.
  Placement Owned(uint8_t n, const NodeIds& owners) const {
    std::vector<Member> seated;
    for (const Member& member : everybody_) {
      if (std::find(owners.begin(), owners.end(), member.id) != owners.end()) {
        seated.push_back(member);
      }
    }
    return PlacementOf(n, seated, owners);
  }
  void Move(const Placement& serving, const Placement& target) {
    state_.settings.partitions = static_cast<uint32_t>(serving.owners.size());
    state_.serving = serving;
    state_.target = target;
    state_.phase = MotionPhase::kFetch;
  }
  // 5 takes the place of 4: partition 0 stays with (1, 2, 3), the others move.
  void MoveFourToFive() { Move(Owned(3, {1, 2, 3, 4}), Owned(3, {1, 2, 3, 5})); }
  void Remove(const NodeIds& gone) {
    for (const NodeId id : gone) {
      std::erase_if(state_.members, [id](const Member& member) { return member.id == id; });
      state_.removed.push_back(id);
    }
  }
  Ring In(MotionPhase phase) {
    state_.phase = phase;
    return Ring(state_);
  }
  static uint16_t Slot(const Ring& ring, uint32_t partition) { return ring.LastSlot(partition); }

  std::vector<Member> everybody_;
  ClusterState state_;
};

TEST_F(RingMotionTest, WhileFetchingReadsGoToWhatServes) {
  MoveFourToFive();
  const Ring ring = In(MotionPhase::kFetch);
  EXPECT_TRUE(ring.in_motion());
  EXPECT_EQ(ListOf(ring.Replicas(Slot(ring, 0))), (NodeIds{1, 2, 3}));
  EXPECT_EQ(ListOf(ring.OtherReplicas(Slot(ring, 0))), NodeIds());
  EXPECT_EQ(ListOf(ring.Replicas(Slot(ring, 1))), (NodeIds{2, 3, 4}));
  EXPECT_EQ(ListOf(ring.OtherReplicas(Slot(ring, 1))), (NodeIds{2, 3, 5}));
  EXPECT_TRUE(ring.Holds(Slot(ring, 1), 4));
  EXPECT_TRUE(ring.Holds(Slot(ring, 1), 5));
  EXPECT_FALSE(ring.Holds(Slot(ring, 1), 1));
  EXPECT_FALSE(ring.Holds(Slot(ring, 0), 5));
}

TEST_F(RingMotionTest, WhileReadsSwitchTheyGoToTheTarget) {
  MoveFourToFive();
  const Ring ring = In(MotionPhase::kSwitch);
  EXPECT_TRUE(ring.in_motion());
  EXPECT_EQ(ListOf(ring.Replicas(Slot(ring, 1))), (NodeIds{2, 3, 5}));
  EXPECT_EQ(ListOf(ring.OtherReplicas(Slot(ring, 1))), (NodeIds{2, 3, 4}));
  EXPECT_EQ(ListOf(ring.OtherReplicas(Slot(ring, 0))), NodeIds());
  EXPECT_TRUE(ring.Holds(Slot(ring, 1), 4));
  EXPECT_TRUE(ring.Holds(Slot(ring, 1), 5));
}

TEST_F(RingMotionTest, AtRestThereIsOnePlacement) {
  MoveFourToFive();
  state_.serving = std::exchange(state_.target, {});
  const Ring ring = In(MotionPhase::kSettled);
  EXPECT_FALSE(ring.in_motion());
  EXPECT_EQ(ListOf(ring.Replicas(Slot(ring, 1))), (NodeIds{2, 3, 5}));
  EXPECT_FALSE(ring.Holds(Slot(ring, 1), 4));
  for (uint32_t partition = 0; partition < 4; ++partition) {
    EXPECT_EQ(ListOf(ring.OtherReplicas(Slot(ring, partition))), NodeIds());
    EXPECT_EQ(ring.SourcesOf(partition, 5).needed, 0U);
    EXPECT_EQ(ring.SwitchersOf(partition).needed, 0U);
  }
  EXPECT_EQ(ring.Gainers(), NodeIds());
}

TEST_F(RingMotionTest, TheSourcesOfAGainerOverlapEveryWriteQuorum) {
  MoveFourToFive();
  const Ring ring = In(MotionPhase::kFetch);
  EXPECT_EQ(ring.Gainers(), NodeIds{5});
  EXPECT_EQ(ListOf(ring.SourcesOf(1, 5).nodes), (NodeIds{2, 3, 4}));
  EXPECT_EQ(ring.SourcesOf(1, 5).needed, 2U);
  EXPECT_EQ(ring.SourcesOf(0, 5).needed, 0U) << "it gains nothing there";
  EXPECT_EQ(ring.SourcesOf(1, 2).needed, 0U) << "it has it already";
  EXPECT_EQ(ring.SourcesOf(1, 4).needed, 0U) << "it loses it";
  EXPECT_EQ(In(MotionPhase::kSwitch).SourcesOf(1, 5).needed, 0U);
  EXPECT_EQ(In(MotionPhase::kSwitch).Gainers(), NodeIds());
}

TEST_F(RingMotionTest, TheLowestWThatWasEverInForceCounts) {
  MoveFourToFive();
  state_.settings.w = 3;
  for (const uint8_t lowest : {1, 2, 3}) {
    state_.lowest_w = lowest;
    EXPECT_EQ(In(MotionPhase::kFetch).SourcesOf(1, 5).needed, 4U - lowest);
  }
}

TEST_F(RingMotionTest, SoManyMustKnowTheSwitchThatNoReadQuorumMissesThem) {
  MoveFourToFive();
  for (const uint8_t r : {1, 2, 3}) {
    state_.settings.r = r;
    const Ring ring = In(MotionPhase::kSwitch);
    EXPECT_EQ(ListOf(ring.SwitchersOf(1).nodes), (NodeIds{2, 3, 4}));
    EXPECT_EQ(ring.SwitchersOf(1).needed, 4U - r);
    EXPECT_EQ(ring.SwitchersOf(0).needed, 0U) << "it does not move";
    EXPECT_EQ(In(MotionPhase::kFetch).SwitchersOf(1).needed, 0U);
  }
}

TEST_F(RingMotionTest, TheSameReplicasInAnotherOrderAreNoMove) {
  Move(Owned(3, {1, 2, 3, 2}), Owned(3, {3, 2, 1, 2}));
  const Ring ring = In(MotionPhase::kFetch);
  for (uint32_t partition = 0; partition < 4; ++partition) {
    EXPECT_EQ(ListOf(ring.OtherReplicas(Slot(ring, partition))), NodeIds());
  }
  EXPECT_EQ(ring.Gainers(), NodeIds());
  EXPECT_TRUE(HaveSameReplicas(state_, state_.serving, state_.target));
}

TEST_F(RingMotionTest, PlacementsDifferByReplicasOrByNOrByWhoWasRemoved) {
  MoveFourToFive();
  EXPECT_TRUE(HaveSameReplicas(state_, state_.serving, state_.serving));
  EXPECT_FALSE(HaveSameReplicas(state_, state_.serving, state_.target));
  EXPECT_FALSE(HaveSameReplicas(state_, state_.serving, Placement()));
  EXPECT_FALSE(HaveSameReplicas(state_, Owned(3, {1, 2, 1, 2}), Owned(2, {1, 2, 1, 2})));
  Remove({4});
  EXPECT_FALSE(HaveSameReplicas(state_, state_.serving, state_.serving));
}

TEST_F(RingMotionTest, AJoinerStandsInForOthersAndALeaverWithoutASeatDoesNot) {
  MoveFourToFive();
  {
    const Ring ring = In(MotionPhase::kFetch);
    EXPECT_EQ(ListOf(ring.PreferenceList(Slot(ring, 0))), (NodeIds{1, 2, 3, 4, 5}));
  }
  state_.members[4].status = MemberStatus::kLeaving;
  const Ring ring = In(MotionPhase::kFetch);
  EXPECT_EQ(ListOf(ring.PreferenceList(Slot(ring, 0))), (NodeIds{1, 2, 3, 4}));
  EXPECT_EQ(ring.Walk(Slot(ring, 0)), (NodeIds{1, 2, 3, 4, 5}));
}

// --- removed members ---

TEST_F(RingMotionTest, ARemovedNodeIsInNoListAndNobodyTakesItsPlaceInReads) {
  MoveFourToFive();
  Remove({2});
  const Ring ring = In(MotionPhase::kFetch);
  EXPECT_EQ(ListOf(ring.Replicas(Slot(ring, 0))), (NodeIds{1, 3}));
  EXPECT_EQ(ListOf(ring.Replicas(Slot(ring, 1))), (NodeIds{3, 4}));
  EXPECT_EQ(ListOf(ring.Replicas(Slot(ring, 2))), (NodeIds{3, 4, 1}));
  EXPECT_EQ(ListOf(ring.PreferenceList(Slot(ring, 0))), (NodeIds{1, 3, 4, 5}));
  EXPECT_EQ(ring.n(), 3);
}

TEST_F(RingMotionTest, SourcesAreAllWhoAreLeftWhenTheyAreTooFew) {
  Move(Owned(3, {1, 2, 3, 4}), Owned(3, {1, 3, 5, 4}));
  Remove({2});
  {
    const Ring ring = In(MotionPhase::kFetch);
    EXPECT_EQ(ListOf(ring.SourcesOf(1, 5).nodes), (NodeIds{3, 4}));
    EXPECT_EQ(ring.SourcesOf(1, 5).needed, 2U);
  }
  Remove({3});
  const Ring ring = In(MotionPhase::kFetch);
  EXPECT_EQ(ListOf(ring.SourcesOf(1, 5).nodes), NodeIds{4});
  EXPECT_EQ(ring.SourcesOf(1, 5).needed, 1U);
}

TEST_F(RingMotionTest, WhenAllItsReplicasWereRemovedTheNextOnesAreInTheirPlace) {
  MoveFourToFive();
  Remove({2, 3, 4});
  const Ring ring = In(MotionPhase::kFetch);
  EXPECT_EQ(ListOf(ring.Replicas(Slot(ring, 1))), (NodeIds{1, 5}));
  EXPECT_EQ(ListOf(ring.PreferenceList(Slot(ring, 1))), (NodeIds{1, 5}));
}

TEST_F(RingMotionTest, InASmallRingTheRemainingNodesFetchFromEachOther) {
  Move(Owned(3, {1, 2, 3, 1}), Owned(3, {1, 2, 1, 2}));
  Remove({3});
  const Ring ring = In(MotionPhase::kFetch);
  EXPECT_EQ(ring.SourcesOf(0, 1).needed, 1U);
  EXPECT_EQ(ring.SourcesOf(0, 2).needed, 1U);
  EXPECT_EQ(ring.Gainers(), (NodeIds{1, 2}));
}

TEST_F(RingMotionTest, WhileReadsSwitchThoseLeftOfWhoServedAreEnough) {
  Move(Owned(3, {1, 2, 3, 4}), Owned(3, {1, 3, 5, 4}));
  state_.settings.r = 1;
  Remove({2});
  const Ring ring = In(MotionPhase::kSwitch);
  EXPECT_EQ(ListOf(ring.SwitchersOf(1).nodes), (NodeIds{3, 4}));
  EXPECT_EQ(ring.SwitchersOf(1).needed, 2U);
}

// --- N raised and lowered ---

TEST_F(RingMotionTest, AHigherNGivesEveryPartitionOneMore) {
  Move(Owned(2, {1, 2, 3, 4}), Owned(3, {1, 2, 3, 4}));
  const Ring fetch = In(MotionPhase::kFetch);
  EXPECT_EQ(fetch.n(), 2);
  EXPECT_EQ(ListOf(fetch.Replicas(Slot(fetch, 0))), (NodeIds{1, 2}));
  EXPECT_EQ(ListOf(fetch.OtherReplicas(Slot(fetch, 0))), (NodeIds{1, 2, 3}));
  EXPECT_EQ(ListOf(fetch.SourcesOf(0, 3).nodes), (NodeIds{1, 2}));
  EXPECT_EQ(fetch.SourcesOf(0, 3).needed, 1U) << "W was both of them";
  EXPECT_EQ(fetch.Gainers(), (NodeIds{1, 2, 3, 4}));
  EXPECT_EQ(In(MotionPhase::kSwitch).n(), 3);
}

TEST_F(RingMotionTest, WithALowerNThoseWhoStayGetWhatTheOthersHad) {
  Move(Owned(3, {1, 2, 3, 4}), Owned(2, {1, 2, 3, 4}));
  const Ring ring = In(MotionPhase::kFetch);
  EXPECT_EQ(ListOf(ring.OtherReplicas(Slot(ring, 0))), (NodeIds{1, 2}));
  EXPECT_EQ(ListOf(ring.SourcesOf(0, 1).nodes), (NodeIds{1, 2, 3}));
  EXPECT_EQ(ring.SourcesOf(0, 1).needed, 2U);
  EXPECT_EQ(ring.SourcesOf(0, 3).needed, 0U) << "it loses it";
  EXPECT_EQ(ring.Gainers(), (NodeIds{1, 2, 3, 4}));
}

TEST_F(RingMotionTest, QuorumsAreNoMoreThanTheReplicasThatServe) {
  Move(Owned(1, {1, 2, 3, 4}), Owned(3, {1, 2, 3, 4}));
  EXPECT_EQ(In(MotionPhase::kFetch).r(), 1);
  EXPECT_EQ(In(MotionPhase::kFetch).w(), 1);
  EXPECT_EQ(In(MotionPhase::kSwitch).r(), 2);
  EXPECT_EQ(In(MotionPhase::kSwitch).w(), 2);
}

// --- from one node on ---

TEST(SmallRings, GrowFromOneToThree) {
  ClusterState state = *WithMember(RingOf(1), MemberOf(2), 0, kAuthor);
  const Ring second(state);
  EXPECT_EQ(second.n(), 1);
  EXPECT_EQ(second.w(), 1);
  EXPECT_EQ(second.Gainers(), NodeIds{2});
  EXPECT_EQ(ListOf(second.SourcesOf(0, 2).nodes), NodeIds{1});
  EXPECT_EQ(second.SourcesOf(0, 2).needed, 1U);

  state = *WithMember(Settled(state), MemberOf(3), 0, kAuthor);
  const Ring third(state);
  EXPECT_EQ(third.n(), 2);
  EXPECT_EQ(third.Gainers(), NodeIds{3});
  for (uint32_t partition = 0; partition < third.partition_count(); ++partition) {
    EXPECT_EQ(third.SourcesOf(partition, 3).nodes.size(), 2U);
    EXPECT_EQ(third.SourcesOf(partition, 3).needed, 1U);
    EXPECT_EQ(third.OtherReplicas(third.FirstSlot(partition)).size(), 3U);
  }
  EXPECT_EQ(Ring(Settled(state)).n(), 3);
}

TEST(SmallRings, ShrinkFromThreeToOne) {
  ClusterState state = *WithLeaving(RingOf(3), 3, kAuthor);
  const Ring two(state);
  EXPECT_EQ(two.n(), 3);
  EXPECT_EQ(two.Gainers(), (NodeIds{1, 2}));
  EXPECT_EQ(two.SourcesOf(0, 1).needed, 2U);

  state = *WithDeparted(Settled(state), 3, kAuthor);
  state = *WithLeaving(state, 2, kAuthor);
  const Ring one(state);
  EXPECT_EQ(one.n(), 2);
  EXPECT_EQ(one.Gainers(), NodeIds{1});
  EXPECT_EQ(Ring(Settled(state)).n(), 1);
}

}  // namespace
}  // namespace cartwheel
