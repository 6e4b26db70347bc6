// Membership: the harm that a lying peer can do to a ring.
#include <gtest/gtest.h>

#include "cluster/membership/membership.h"
#include "tests/unit/cluster/membership/membership_cluster.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {
namespace {

constexpr NodeId kForger = 66;

// The stranger's own ring. It claims to be this ring, years ahead.
ClusterState MadeUp(const ClusterState& real) {
  Member member = real.members[0];
  member.id = kForger;
  ClusterState state = NewRing(real.ring_id, real.settings, member, 0);
  while (state.epoch < real.epoch + 1000) state = WithFlush(state, 0, 1, {kForger, 0});
  return state;
}

void ExpectAllGoesOn(Cluster& cluster, const ClusterState& before) {
  EXPECT_TRUE(cluster.OneRing({1, 2, 3}));
  EXPECT_EQ(cluster[1].state(), before);
  for (const NodeId id : {1, 2, 3}) {
    EXPECT_FALSE(cluster[id].stopped.has_value());
    cluster.Crash(id);
    cluster.Boot(id);
  }
  cluster.Run(3'000);
  cluster.Set(2, 9, {.w = 1});
  cluster.Run(1'000);
  EXPECT_TRUE(AnsweredWith<Done>(cluster, 2, 9)) << ErrorOf(cluster, 2, 9);
  EXPECT_TRUE(cluster.OneRing({1, 2, 3}));
}

TEST(MembershipForged, AMadeUpStateIsDroppedWhereverItArrives) {
  Cluster cluster;
  MakeThree(cluster);
  const ClusterState before = cluster[1].state();
  const std::string made_up = Encoded(MadeUp(before));
  ClusterState next = MadeUp(before);
  while (next.epoch > before.epoch + 1) next.epoch -= 1;
  next.history.resize(std::min<size_t>(next.epoch, kHistoryLength));
  for (size_t i = 0; i < next.history.size(); ++i) next.history[i].epoch = next.epoch - i;
  const Ballot ballot{50, 2};
  const std::string value = Encoded(next);
  ASSERT_TRUE(DecodeState(value).has_value()) << "it is only not of this ring";
  for (const NodeId from : {NodeId{2}, kForger}) {
    cluster.Forge(from, 1, StatePush{false, true, made_up});
    cluster.Forge(from, 1, StatePush{true, false, made_up});
    cluster.Forge(from, 1, JoinAnswer{JoinStatus::kJoined, {}, made_up});
    cluster.Forge(from, 1, Accept{before.ring_id, before.epoch + 1, ballot, value});
    cluster.Forge(from, 1, StatePush{false, false, "\x03garbage"});
  }
  EXPECT_GE(cluster[1].membership->refused_states(), 7U);
  EXPECT_EQ(cluster[1].Count("breaks the rules"), 1) << "no log is filled";
  EXPECT_TRUE(cluster[1].Logged("it is not believed from 2"));
  cluster.Run(20'000);
  ExpectAllGoesOn(cluster, before);
}

// An attacker with the ring's key can forge a valid next state.
TEST(MembershipForged, NobodyStopsOnOneWordThatItWasRemoved) {
  Cluster cluster;
  MakeThree(cluster);
  const ClusterState before = cluster[1].state();
  const NodeId gone[] = {3};
  const std::string removal = Encoded(*WithRemoved(before, gone, {1, 5}));
  for (const NodeId from : {NodeId{1}, kForger}) {
    cluster.Forge(from, 3, StatePush{false, false, removal});
    cluster.Forge(from, 3, StatePush{true, false, removal, 1});
    cluster.Run(1'000);
  }
  EXPECT_EQ(cluster[3].membership->refused_states(), 0U) << "it could be true";
  ExpectAllGoesOn(cluster, before);
}

// Node 2 tells each of the others a different flush, and then goes away.
TEST(MembershipForged, NodesThatWereToldOtherStatesOfOneEpochAgreeAgain) {
  const std::vector<NodeId> told = {1, 3, 4, 5};
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Cluster cluster(seed);
    for (NodeId id = 1; id <= 5; ++id) cluster.Add(id, {1, 2, 3});
    for (NodeId id = 1; id <= 5; ++id) cluster.Boot(id);
    cluster.Run(15'000);
    ASSERT_TRUE(cluster.OneRing({1, 2, 3, 4, 5}));
    cluster.ExpectLies();
    cluster.Crash(2);
    const ClusterState before = cluster[1].state();
    for (const NodeId id : told) {
      ClusterState state = before;
      for (uint64_t i = 0; i <= id * seed % 3; ++i) {
        state = WithFlush(state, static_cast<uint32_t>(id), seed + i, {2, 5});
      }
      cluster.Forge(2, id, StatePush{false, false, Encoded(state)});
      ASSERT_EQ(cluster[id].state(), state);
    }
    cluster.Run(15'000);
    for (const NodeId id : told) {
      ASSERT_EQ(cluster[id].state(), cluster[1].state());
      EXPECT_EQ(cluster[1].state().flushed_before.at(static_cast<uint32_t>(id)),
                seed + id * seed % 3);
    }
    cluster.Boot(2);
    cluster.Set(3, 9, {.w = 1});
    cluster.Run(5'000);
    EXPECT_TRUE(AnsweredWith<Done>(cluster, 3, 9)) << ErrorOf(cluster, 3, 9);
    EXPECT_TRUE(cluster.OneRing({1, 2, 3, 4, 5}));
  }
}

TEST(MembershipForged, TheStateIsToldToMembersOnly) {
  Cluster cluster;
  MakeThree(cluster);
  cluster.Call(1, [&](Membership* m, Effects* effects) {
    for (const ControlMessage& question :
         std::vector<ControlMessage>{StateAsk{}, Digest{.ring = m->state().ring_id, .epoch = 1},
                                     Prepare{m->state().ring_id, 1, {1, kForger}}}) {
      const std::string frame = EncodeControl(question);
      const FrameReader reader(frame);
      m->Receive(cluster.now(), kForger, reader.fields(), effects);
    }
    m->SawEpoch(cluster.now(), kForger, 1, effects);
    EXPECT_TRUE(effects->outbox.sends.empty());
  });
}

TEST(MembershipForged, ABallotThatLeapsDoesNotEndAllDecisions) {
  Cluster cluster;
  MakeThree(cluster);
  const ClusterState before = cluster[1].state();
  const Ballot last{UINT64_MAX, 2};
  for (const NodeId id : {1, 2, 3}) {
    const NodeId from = id % 3 + 1;
    cluster.Forge(from, id, Prepare{before.ring_id, before.epoch + 1, last});
    cluster.Forge(from, id, Accepted{before.ring_id, before.epoch + 1, last, false, last});
  }
  cluster.Set(1, 1, {.r = 1});
  cluster.Forge(2, 1, Promise{before.ring_id, before.epoch + 1, {1, 1}, false, last, {}, 0, {}});
  cluster.Run(3'000);
  EXPECT_TRUE(AnsweredWith<Done>(cluster, 1, 1)) << ErrorOf(cluster, 1, 1);
  EXPECT_TRUE(cluster.OneRing({1, 2, 3}));
}

}  // namespace
}  // namespace cartwheel
