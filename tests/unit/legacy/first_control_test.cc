#include "legacy/conversion/first_control.h"

#include <gtest/gtest.h>

#include <initializer_list>

#include "base/coding.h"
#include "base/hash.h"
#include "cluster/membership/membership_image.h"
#include "cluster/node/control_image.h"
#include "cluster/node/node.h"

namespace cartwheel::legacy {
namespace {

constexpr uint64_t kRing = 0x1234;
constexpr std::string_view kSecret = "the secret of this ring";

std::string Numbers(std::initializer_list<uint64_t> numbers) {
  std::string out;
  for (const uint64_t number : numbers) PutVarint(&out, number);
  return out;
}

std::string Id(uint64_t id) {
  std::string out;
  PutFixed64(&out, id);
  return out;
}

std::string Text(std::string_view text) { return Numbers({text.size()}).append(text); }

// Node 2 joins node 1 in a ring of two partitions. Node 9 was removed.
std::string FirstState(uint64_t epoch, uint64_t ring = kRing, uint64_t parent = 0) {
  const std::string first_seat = Id(1) + Text("east") + Numbers({1000});
  std::string out = Numbers({2}) + Id(ring) + Id(parent) + Numbers({epoch, 3, 1, 2, 2, 1, 1, 7, 1});
  out += Numbers({2}) + Id(1) + Text("one") + Numbers({7001, 17001}) + Text("east");
  out += Numbers({1000, 1}) + Id(2) + Text("two") + Numbers({7002, 17002}) + Text("west");
  out += Numbers({2500, 0, 3, 1}) + first_seat + Numbers({2, 0, 0, 1});
  out += Numbers({3, 2}) + first_seat + Id(2) + Text("west") + Numbers({2500, 2, 0, 1});
  out += Numbers({2, 1}) + Id(9) + Numbers({2, 4, 500, kAllDbs, 400, epoch});
  for (; epoch > 0; --epoch) out += Numbers({epoch, 100 + epoch}) + Id(1) + Text("CHANGE");
  return out;
}

// The node has accepted `accepted` with ballot 5 of node 2, and promised ballot 6 of node 1.
std::string FirstControl(std::string_view state, std::string_view accepted) {
  std::string membership = Numbers({2}) + Text(state) + Id(kRing) + Numbers({4, 6}) + Id(1);
  membership += Numbers({accepted.empty() ? 0U : 5U}) + Id(2) + Text(accepted);
  membership += Numbers({1}) + Id(77) + Text("seed") + Numbers({17003, 1, 1});
  return Numbers({2}) + Id(999) + Numbers({1}) + Text(membership);
}

MembershipImage ConvertedMembership(std::string_view state, std::string_view accepted = "",
                                    std::string_view secret = kSecret) {
  const std::string image = ConvertFirstControl(FirstControl(state, accepted), secret).value();
  return DecodeMembershipImage(DecodeControlImage(image, kThisRelease)->membership).value();
}

ClusterState ConvertedState(std::string_view state, std::string_view secret = kSecret) {
  return DecodeState(ConvertedMembership(state, "", secret).state).value();
}

TEST(FirstControlTest, BirthsBallotsAndTheJoinAreKept) {
  const std::string old = FirstControl(FirstState(3), FirstState(4));
  const std::string image = ConvertFirstControl(old, kSecret).value();
  EXPECT_TRUE(IsFirstControl(old));
  EXPECT_FALSE(IsFirstControl(image) || IsFirstControl(""));
  const ControlImage control = DecodeControlImage(image, kThisRelease).value();
  EXPECT_EQ(control.level, 4U);
  EXPECT_EQ(control.births, 999U);
  EXPECT_TRUE(control.may_have_lost);
  const MembershipImage membership = DecodeMembershipImage(control.membership).value();
  EXPECT_EQ(membership.acceptor.name, kRing);
  EXPECT_EQ(membership.acceptor.epoch, 4U);
  EXPECT_EQ(membership.acceptor.promised, (Ballot{6, 1}));
  EXPECT_EQ(membership.acceptor.accepted, (Ballot{5, 2}));
  const JoinTarget target = membership.target.value();
  EXPECT_EQ(target.ring, 77U);
  EXPECT_EQ(target.peer, (Address{"seed", 17003}));
  EXPECT_TRUE(target.had_ring && membership.departing);
}

TEST(FirstControlTest, AStateInMotionKeepsEveryFieldAndNoKeyMoves) {
  const ClusterState state = ConvertedState(FirstState(2));
  ClusterState expected;
  expected.ring_id = kRing;
  expected.epoch = 2;
  expected.level = 4;
  expected.context_key = state.context_key;
  expected.key_is_provisional = true;
  expected.settings = {3, 1, 2, 2, PlacementStrategy::kTokens, {Partitioner::kMd5, {}}, 7};
  expected.lowest_w = 1;
  expected.members = {{1, "one", 7001, 17001, "east", 1000, MemberStatus::kNormal},
                      {2, "two", 7002, 17002, "west", 2500, MemberStatus::kJoining}};
  expected.serving.n = expected.target.n = 3;
  expected.serving.seats = {{1, "east", 1000}};
  expected.serving.owners = {0, 0};
  expected.target.seats = {{1, "east", 1000}, {2, "west", 2500}};
  expected.target.owners = {0, 1};
  expected.phase = MotionPhase::kFetch;
  expected.placement_version = 2;
  expected.removed = {9};
  expected.flushed_before = {{4, 500}, {kAllDbs, 400}};
  expected.history = {{2, 102, 1, "CHANGE"}, {1, 101, 1, "CHANGE"}};
  EXPECT_TRUE(state == expected);
}

TEST(FirstControlTest, AnAcceptedStateEqualsTheDecidedOneOfAnotherNode) {
  EXPECT_EQ(ConvertedMembership(FirstState(3), FirstState(4)).acceptor.value,
            ConvertedMembership(FirstState(4)).state);
}

TEST(FirstControlTest, TheKeyFollowsFromTheSecretAndTheRing) {
  const ContextKey key = ConvertedState(FirstState(3)).context_key;
  EXPECT_EQ(ConvertedState(FirstState(4)).context_key, key);
  EXPECT_EQ(ConvertedState(FirstState(4, kRing + 1, kRing)).context_key, key) << "forced";
  EXPECT_NE(ConvertedState(FirstState(3, kRing + 1)).context_key, key);
  EXPECT_NE(ConvertedState(FirstState(3), "another secret").context_key, key);
  EXPECT_TRUE(ConvertedState(FirstState(3), "").key_is_provisional);
}

// Nodes may convert with different releases.
TEST(FirstControlTest, TheConvertedBytesNeverChange) {
  EXPECT_EQ(Hash64(ConvertedMembership(FirstState(3)).state), 11482947113464111419U);
}

TEST(FirstControlTest, DamageGivesAnErrorOrAnImageThatStarts) {
  const std::string good = FirstControl(FirstState(3), FirstState(4));
  for (size_t at = 0; at < good.size(); ++at) {
    EXPECT_FALSE(ConvertFirstControl(good.substr(0, at), kSecret)) << at;
    for (const char byte : {'\0', '\x7f', '\xff'}) {
      std::string bad = good;
      bad[at] = byte;
      const auto image = ConvertFirstControl(bad, kSecret);
      EXPECT_TRUE(!image || CheckControl(*image)) << at;
    }
  }
}

}  // namespace
}  // namespace cartwheel::legacy
