#include <gtest/gtest.h>

#include <map>
#include <set>

#include "cluster/ring/plan.h"
#include "cluster/ring/site_changes.h"
#include "cluster/ring/state_rules.h"
#include "tests/unit/cluster/ring/random_changes.h"

namespace cartwheel {
namespace {

constexpr QuorumSettings kToArcs{.placement = PlacementStrategy::kArcs};
constexpr QuorumSettings kToEqual{.placement = PlacementStrategy::kEqual};

Member MemberInTurn(NodeId id, NodeId zones) { return MemberOf(id, std::to_string(id % zones)); }

ClusterState RingBeforeArcs(NodeId count, NodeId zones = 1, uint32_t partitions = 256) {
  std::vector<Member> members;
  for (NodeId id = 1; id <= count; ++id) members.push_back(MemberInTurn(id, zones));
  return RingOf({.partitions = partitions}, members);
}

ClusterState SettledInArcs(const ClusterState& state) {
  return Settled(WithSettings(state, kToArcs, kAuthor).value());
}

struct ArcFigures {
  explicit ArcFigures(const ClusterState& state) {
    const Ring ring(state);
    std::map<NodeId, size_t> homes;
    std::map<NodeId, size_t> copies;
    for (uint32_t p = 0; p < ring.partition_count(); ++p) {
      const auto replicas = ring.Replicas(ring.FirstSlot(p));
      lists.emplace(replicas.begin(), replicas.end());
      most_homes = std::max(most_homes, ++homes[replicas.front()]);
      for (const NodeId node : replicas) most_copies = std::max(most_copies, ++copies[node]);
    }
  }

  std::set<std::vector<NodeId>> lists;
  size_t most_homes = 0;
  size_t most_copies = 0;
};

// Returns the copies that the fullest node needs. The zones differ by one node at most.
size_t ExpectEvenArcs(const ClusterState& state, size_t zones) {
  const size_t size = state.members.size();
  const size_t share = zones == 3 ? 256 / (size / 3) : 768 / size;
  const ArcFigures figures(state);
  EXPECT_EQ(figures.lists.size(), size);
  EXPECT_LE(figures.most_copies, share + 3);
  EXPECT_LE(figures.most_homes, (zones == 3 && size % 3 != 0 ? 640 : 256) / size + 1);
  return share;
}

TEST(PlacementArcs, StaysEvenAndMovesLittleWhileARingGrowsAndShrinks) {
  for (NodeId zones = 1; zones <= 5; ++zones) {
    ClusterState state = SettledInArcs(RingBeforeArcs(6, zones));
    for (NodeId step = 7; step <= 42; ++step) {
      SCOPED_TRACE(testing::Message() << zones << " zones, step " << step);
      const NodeId gone[] = {step - 24};
      const ClusterState next =
          Settled(*(step <= 24 ? WithMember(state, MemberInTurn(step, zones), 0, kAuthor)
                               : WithRemoved(state, gone, kAuthor)));
      const size_t share = ExpectEvenArcs(next, zones);
      EXPECT_LE(WhatMoves(state, next).replicas_gained,
                share * (zones == 1 || zones == 3 ? 1 : 3) + 128);
      state = next;
    }
  }
}

TEST(PlacementArcs, ARunningRingTakesThemAndGivesThemUp) {
  for (NodeId zones = 1; zones <= 5; ++zones) {
    for (const NodeId size : {12U, 13U}) {
      SCOPED_TRACE(testing::Message() << zones << " zones, size " << size);
      const ClusterState before = RingBeforeArcs(size, zones);
      const ClusterState arcs = SettledInArcs(before);
      ExpectEvenArcs(arcs, zones);
      const ArcFigures after(Settled(*WithSettings(arcs, kToEqual, kAuthor)));
      EXPECT_GT(after.lists.size(), 4 * size);
      EXPECT_LE(after.most_copies, ArcFigures(before).most_copies * 11 / 10);
    }
  }
}

TEST(PlacementArcs, ARingOfNMovesNoDataButHandsItsHomesOver) {
  const ClusterState state = WithSettings(RingBeforeArcs(3), kToArcs, kAuthor).value();
  ASSERT_TRUE(state.in_motion());
  EXPECT_TRUE(Ring(state).Gainers().empty());
  const Ring ring(NextPhase(state));
  for (uint32_t p = 0; p < ring.partition_count(); ++p) {
    EXPECT_EQ(ring.SwitchersOf(p).needed, ring.Moves(ring.FirstSlot(p)) ? 2U : 0U);
  }
}

TEST(PlacementArcs, AChangeThatIsTakenBackMovesNothing) {
  const ClusterState equal = RingBeforeArcs(7);
  const ClusterState arcs = SettledInArcs(equal);
  const NodeId joiner[] = {8};
  EXPECT_FALSE(
      WithSettings(*WithSettings(equal, kToArcs, kAuthor), kToEqual, kAuthor)->in_motion());
  EXPECT_FALSE(WithSettings(*WithSettings(arcs, kToEqual, kAuthor), kToArcs, kAuthor)->in_motion());
  EXPECT_FALSE(
      WithRemoved(*WithMember(arcs, MemberOf(8), 0, kAuthor), joiner, kAuthor)->in_motion());
}

TEST(PlacementArcs, AReplacementDuringTheSwitchTakesTheOldArc) {
  const ClusterState state = NextPhase(*WithSettings(RingBeforeArcs(7), kToArcs, kAuthor));
  const ClusterState next = Settled(*WithMember(state, MemberInTurn(8, 1), 2, kAuthor));
  for (uint32_t p = 0; p < 256; ++p) {
    EXPECT_EQ(next.serving.OwnerOf(p), state.target.OwnerOf(p) == 2 ? 8 : state.target.OwnerOf(p));
  }
}

TEST(PlacementArcs, EachSiteHasItsOwnArcsAndWeight) {
  ClusterState state = RingBeforeArcs(4);
  state = WithMemberOfSite(state, MemberOf(5, "z", 2000), "far", 0, kAuthor).value();
  state = WithSettings(state, kToArcs, kAuthor).value();
  EXPECT_TRUE(state.sites[0].target.has_arcs && state.sites[1].serving.has_arcs);
  EXPECT_TRUE(DecodeState(Encoded(state)) == state);
  EXPECT_TRUE(MayJoinSite(state, MemberOf(6, "z", 2000), "far", 0));
  EXPECT_FALSE(MayJoinSite(state, MemberOf(6), "far", 0));
  EXPECT_FALSE(MayJoinSite(state, MemberOf(6), "far", 5));
}

TEST(PlacementArcs, NeedTheirShape) {
  ClusterState state = RingBeforeArcs(4);
  state.settings.placement = PlacementStrategy::kArcs;
  EXPECT_FALSE(DecodeState(Encoded(state)));
  state.serving.has_arcs = true;
  EXPECT_FALSE(DecodeState(Encoded(state)));
}

TEST(PlacementArcs, AnyChangesLeaveASoundState) {
  for (uint64_t seed = 0; seed < 40; ++seed) {
    Random random(seed);
    ClusterState state = SettledInArcs(RingBeforeArcs(4, 1 + seed % 4, 4U << seed % 5));
    for (NodeId step = 1; step <= 100; ++step) {
      const ClusterState next =
          random.Chance(1, 6)
              ? WithSettings(state, random.Chance(1, 4) ? kToEqual : kToArcs, kAuthor)
                    .value_or(state)
              : RandomChanges(random.Next(), state, 10 * step).Change();
      ASSERT_TRUE(DecodeState(Encoded(next)) == next) << seed << " " << step;
      ASSERT_TRUE(next == state || CheckFollows(state, next, INT64_MAX)) << seed << " " << step;
      state = next;
    }
  }
}

TEST(PlacementArcs, ALargeRingKeepsItsZonesApart) {
  const PlacementRule rule{PlacementStrategy::kArcs, 1024, 1, 3};
  std::vector<Member> members;
  for (NodeId id = 1; id <= 200; ++id) members.push_back(MemberInTurn(id, 4));
  ClusterState state = NewRing(1, {.partitions = 1024}, members.front(), 0);
  state.members = members;
  for (int removed = 0; removed < 4; ++removed) {
    state.members.erase(state.members.begin() + 100);
    state.serving = Place(rule, SeatsOf(state), state.serving, state.serving);
    EXPECT_LE(ArcFigures(state).most_copies, 16U);
  }
}

}  // namespace
}  // namespace cartwheel
