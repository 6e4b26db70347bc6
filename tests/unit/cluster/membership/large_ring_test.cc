// A change of the largest rings must not hold up the loop for long. bench/ring_lab prints the time
// of each step.
#include "tests/unit/cluster/membership/large_ring.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <ctime>
#include <vector>

#include "cluster/ring/ring.h"

namespace cartwheel {
namespace {

// Several times the usual time. A build that checks every index serves no clients and gets more.
#if defined(NDEBUG) && !defined(_GLIBCXX_ASSERTIONS)
constexpr double kMostMs = 120;
#else
constexpr double kMostMs = 200;
#endif

// The least processor time of a few runs, because other processes work on this machine too.
template <typename Work>
double LeastMs(Work work) {
  double least_ms = 1e9;
  for (int i = 0; i < 5; ++i) {
    const std::clock_t begin = std::clock();
    work();
    least_ms = std::min(least_ms, 1e3 * static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC);
  }
  return least_ms;
}

class LargeRingOf : public testing::TestWithParam<PlacementStrategy> {};

TEST_P(LargeRingOf, AThousandMembersIsRecomputedInTime) {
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

  EXPECT_LT(LeastMs([&] { EXPECT_EQ(Ring(settled).n(), 3); }), kMostMs);
  EXPECT_LT(LeastMs([&] { EXPECT_TRUE(Ring(moving).in_motion()); }), kMostMs);
  EXPECT_LT(LeastMs([&] { EXPECT_TRUE(WithMember(settled, joiner, 0, {joiner.id, 0})); }), kMostMs);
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
