#include "tests/simulation/world/register_watch.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "cluster/membership/control_messages.h"
#include "protocol/request_parser.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel::sim {
namespace {

class RegisterWatchTest : public testing::Test {
 protected:
  static constexpr uint64_t kRing = 7;
  static constexpr uint64_t kOpenEpoch = 5;

  RegisterWatchTest() {
    const ClusterState three = cartwheel::RingOf(3);
    EncodeState(three, &state_);
    ids_ = three.MemberIds();
  }

  std::string Store(size_t node, uint64_t promised, uint64_t accepted, const char* value) {
    const AcceptorState acceptor{kRing, kOpenEpoch, {promised, 1}, {accepted, 1}, value};
    return watch_.NoteStored(ids_[node], {state_, acceptor, {}}).value_or("");
  }
  std::string Adopt(size_t node, const char* state) {
    return watch_.NoteStored(ids_[node], {state, {kRing, kOpenEpoch + 1, {}, {}, {}}, {}})
        .value_or("");
  }
  std::string Vote(size_t node, uint64_t ballot) {
    const std::string frame = EncodeControl(Accepted{kRing, kOpenEpoch, {ballot, 1}, true, {}});
    RequestParser parser({});
    parser.Commit(frame.copy(parser.Prepare().data(), frame.size()));
    parser.Next();
    return watch_.NoteFrame(ids_[node], parser.arguments()).value_or("");
  }
  static std::string Unsafe(std::string_view what) {
    return "the register is not safe in epoch 5: " + std::string(what);
  }

  RegisterWatch watch_;
  std::string state_;
  std::vector<NodeId> ids_;
};

TEST_F(RegisterWatchTest, AValueThatAMinorityHasAcceptedMayGiveWay) {
  EXPECT_EQ(Store(0, 1, 1, "a"), "");
  EXPECT_EQ(Store(1, 2, 2, "b"), "");
  EXPECT_EQ(Store(2, 2, 2, "b"), "");
  EXPECT_EQ(Vote(2, 2), "");
  EXPECT_EQ(Adopt(0, "b"), "");
}

TEST_F(RegisterWatchTest, AChosenValueMayNot) {
  EXPECT_EQ(Store(0, 1, 1, "a"), "");
  EXPECT_EQ(Store(1, 1, 1, "a"), "");
  EXPECT_EQ(Store(2, 2, 2, "b"), Unsafe("a higher ballot does not carry the chosen value"));
}

TEST_F(RegisterWatchTest, ABallotHasOneValue) {
  EXPECT_EQ(Store(0, 1, 1, "a"), "");
  EXPECT_EQ(Store(1, 1, 1, "b"), Unsafe("a ballot carries two values"));
}

TEST_F(RegisterWatchTest, NodesStoreTheChosenState) {
  EXPECT_EQ(Store(0, 1, 1, "a"), "");
  EXPECT_EQ(Store(1, 1, 1, "a"), "");
  EXPECT_EQ(Adopt(0, "b"), Unsafe("a node stores another state than the chosen one"));
  EXPECT_EQ(Adopt(1, "a"), Unsafe("two nodes store different states"));
}

TEST_F(RegisterWatchTest, APromiseIsStoredAndStays) {
  EXPECT_EQ(Store(0, 2, 0, ""), "");
  EXPECT_TRUE(Vote(0, 3).ends_with("has sent a ballot that it has not stored"));
  EXPECT_TRUE(Store(0, 1, 0, "").ends_with("takes a promise back"));
}

TEST_F(RegisterWatchTest, AnOlderDiskExcusesItsEpochs) {
  EXPECT_EQ(Store(0, 1, 1, "a"), "");
  EXPECT_EQ(Store(1, 1, 1, "a"), "");
  watch_.Forget(ids_[1]);
  EXPECT_EQ(Store(1, 0, 0, ""), "");
  EXPECT_EQ(Store(2, 2, 2, "b"), "");
}

}  // namespace
}  // namespace cartwheel::sim
