// The home of a slot with five replicas dies between the two steps of a vote, or in the second.
#include <gtest/gtest.h>

#include "cluster/messages/messages.h"
#include "tests/simulation/situations/voted_rounds.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class WideVotes : public VotedRounds {
 protected:
  explicit WideVotes(int nodes = 5) : VotedRounds(nodes, {.n = 5, .r = 3, .w = 3}) {}

  // All peers get the claim of an INCR, and only `voter` gets its writes.
  void KillHomeAfterVoteOf(int voter) {
    ring_.world.set_tamper([this, voter, requests = 0](Delivery* delivery) mutable {
      constexpr int kClaims = 4;
      if (delivery->from != home_ || !delivery->Is(VoteRequest::kType)) return;
      if (++requests > kClaims && delivery->to != voter) delivery->Lose();
    });
    Begin({"incr", "key"});
    KillHome();
  }
};

TEST_F(WideVotes, AProgramThatNoPeerHasStoredRunsAtTheNextHome) {
  KillHomeAfterVoteOf(-1);
  EXPECT_EQ(Answers(), "1");
}

class WideVotesBesideFallbacks : public WideVotes {
 protected:
  WideVotesBesideFallbacks() : WideVotes(7) {}
};

TEST_F(WideVotesBesideFallbacks, AFallbackThatIsDownNeedNotDenyTheProgram) {
  const uint16_t slot = PositionOf(key_.db, key_.bytes, ring_.world.keys()).slot;
  const NodeId fallback = ring_.world.node(0).cluster().ring().PreferenceList(slot).back();
  ring_.world.Crash(ring_.world.IndexOf(fallback), Loss::kNothing);
  ring_.Run(5000);
  KillHomeAfterVoteOf(-1);
  EXPECT_EQ(Answers(), "1");
}

TEST_F(WideVotes, AProgramThatOnePeerHasStoredRunsOnceAlthoughTheOthersDenyItFirst) {
  int voter = 0;
  while (voter == home_ || voter == asked_) ++voter;
  ring_.world.network().SetDistance(asked_, voter, 20 * kMs);
  KillHomeAfterVoteOf(voter);
  EXPECT_EQ(Answers(), "unknown");
  EXPECT_EQ(Ask({"get", "key"}), "1");
}

}  // namespace
}  // namespace cartwheel::sim
