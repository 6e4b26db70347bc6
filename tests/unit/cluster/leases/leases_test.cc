// The rules of read leases that random faults reach too seldom.
#include <gtest/gtest.h>

#include "base/coding.h"
#include "cluster/node/full_context.h"
#include "tests/times.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/cluster/replica/fragile_engine.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {
namespace {

// One run of a member of an empty ring of three.
struct LeasingNode {
  LeasingNode(NodeId id, uint64_t seed) : context(OptionsOf(id, seed), &engine, Births(0, 0)) {
    state.read_lease_ms = 100;
    context.state = &state;
    context.ring.emplace(state);
    context.liveness.SetMembers(state.members, 0);
  }
  static NodeOptions OptionsOf(NodeId id, uint64_t seed) {
    NodeOptions options;
    options.id = id;
    options.seed = seed;
    return options;
  }
  // Asks for a lease, and for the proof of partition 0.
  LeaseResponse Grant(NodeId holder, const Stamp& stamp) {
    std::string sums;
    PutVarint(&sums, 0);
    PutFixed64(&sums, 0);
    Effects effects;
    context.grants.OnRequest({{stamp.sent_us, 0}, &effects}, holder,
                             {context.epoch(), stamp, false, sums});
    const FrameReader frame(effects.outbox.FrameOf(effects.outbox.sends.at(0)));
    LeaseResponse response;
    EXPECT_TRUE(Decode(frame.fields(), &response));
    response.proven = proven.assign(response.proven);
    return response;
  }

  ClusterState state = RingOf(3);
  FragileEngine engine;
  FullContext context;
  std::string proven;
};

TEST(ReadLeases, AGrantorThatMayHaveLostWritesProvesNothing) {
  LeasingNode grantor(2, 1);
  EXPECT_EQ(grantor.Grant(1, {1, kMs}).proven.size(), 1U);
  grantor.context.catch_up.Lose();
  EXPECT_EQ(grantor.Grant(1, {1, 2 * kMs}).proven.size(), 0U);
}

TEST(ReadLeases, AHolderThatMayHaveLostWritesReadsNotAlone) {
  LeasingNode holder(1, 1);
  HeldLeases& leases = holder.context.leases;
  const Now now{kMs, 0};
  EXPECT_FALSE(leases.Covers(now, 0));
  Effects effects;
  for (const NodeId peer : {2, 3}) {
    LeasingNode grantor(peer, peer);
    leases.OnResponse({now, &effects}, peer, grantor.Grant(1, holder.context.StampOf(now)));
  }
  EXPECT_TRUE(leases.Covers(now, 0));
  holder.context.catch_up.Lose();
  EXPECT_FALSE(leases.Covers(now, 0));
}

TEST(ReadLeases, ARestartedGrantorBeginsAnotherTerm) {
  EXPECT_NE(LeasingNode(2, 1).Grant(1, {1, kMs}).term, LeasingNode(2, 2).Grant(1, {1, kMs}).term);
}

}  // namespace
}  // namespace cartwheel
