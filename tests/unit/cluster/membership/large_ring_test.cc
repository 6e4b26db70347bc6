// The largest rings. bench/ring_lab measures the time of each step of their changes.
#include "tests/unit/cluster/membership/large_ring.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "cluster/ring/ring.h"

namespace cartwheel {
namespace {

class LargeRingOf : public testing::TestWithParam<PlacementStrategy> {};

TEST_P(LargeRingOf, AThousandMembersTakeOneMore) {
  ClusterSettings settings;
  settings.partitions = 16384;
  settings.placement = GetParam();
  settings.tokens = 16;
  std::vector<Member> members = MakeMembers(1001, 1);
  const Member joiner = members.back();
  members.pop_back();
  const ClusterState settled = LargeRing(settings, std::move(members));
  const ClusterState moving = *WithMember(settled, joiner, 0, {joiner.id, 0});
  ASSERT_FALSE(settled.in_motion());
  ASSERT_TRUE(moving.in_motion());

  EXPECT_EQ(Ring(settled).n(), 3);
  EXPECT_TRUE(Ring(moving).in_motion());
}

INSTANTIATE_TEST_SUITE_P(Placements, LargeRingOf,
                         testing::Values(PlacementStrategy::kEqual, PlacementStrategy::kTokens));

TEST(LargeRing, OfAThousandMembersMadeAtOnceIsEven) {
  ClusterSettings settings;
  settings.partitions = 16384;
  const ClusterState state = LargeRing(settings, MakeMembers(1000, 1));
  std::vector<uint32_t> owned(1000);
  for (const uint32_t owner : state.serving.owners) owned.at(owner) += 1;
  EXPECT_EQ(*std::min_element(owned.begin(), owned.end()), 16U);
  EXPECT_EQ(*std::max_element(owned.begin(), owned.end()), 17U);
}

}  // namespace
}  // namespace cartwheel
