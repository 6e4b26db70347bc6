#include "cluster/ring/site_changes.h"

#include <gtest/gtest.h>

#include <string>

#include "cluster/ring/sites.h"
#include "cluster/ring/state_rules.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {
namespace {

class SiteChanges : public testing::Test {
 protected:
  // Returns the refusal. A change must follow from the state before, and survive its encoding.
  std::string Apply(const Result<ClusterState>& next) {
    if (!next) return next.error().message;
    const Result<void> follows = CheckFollows(state_, *next, 0);
    const Result<ClusterState> decoded = DecodeState(Encoded(*next));
    if (!follows || !decoded) return follows ? decoded.error().message : follows.error().message;
    EXPECT_TRUE(*decoded == *next);
    state_ = *next;
    return "";
  }
  std::string Join(NodeId id, std::string_view site, NodeId replaced = 0) {
    return Apply(WithMemberOfSite(state_, MemberOf(id), site, replaced, kAuthor));
  }
  std::string Order(const SitesOperation& operation) {
    return Apply(WithSiteChange(state_, operation, kAuthor));
  }

  ClusterState state_ = RingOf(3);
};

TEST_F(SiteChanges, ARingOfOneSiteKeepsItsForm) {
  ASSERT_EQ(Join(4, "default"), "");
  EXPECT_TRUE(state_.sites.empty());
}

TEST_F(SiteChanges, EachSiteHasItsOwnPlacement) {
  const Placement before = state_.serving;
  ASSERT_EQ(Join(4, "b"), "");
  ASSERT_EQ(Join(5, "b"), "");
  EXPECT_EQ(state_.sites[0].serving, before);
  EXPECT_EQ(state_.sites[0].phase, MotionPhase::kSettled);
  EXPECT_EQ(state_.sites[1].phase, MotionPhase::kFetch);
  EXPECT_EQ(VotersOf(state_), (std::vector<NodeId>{1, 2, 3}));
  EXPECT_EQ(ViewOfSite(state_, state_.sites[1]).MemberIds(), (std::vector<NodeId>{4, 5}));
  ASSERT_EQ(Apply(WithSettings(state_, {.n = 2}, kAuthor)), "");
  for (const Site& site : state_.sites) EXPECT_EQ(site.target.n, 2);
}

SitesOperation CopiesOfDefaultSite(uint8_t copies) {
  return {.change = SitesOperation::Change::kCopies, .site = "default", .copies = copies};
}

TEST_F(SiteChanges, CopiesThatChangeDuringASwitchArePlannedAfterIt) {
  const auto end_phase = [this] {
    return Apply(WithNextPhaseOfSite(state_, state_.placement_version, {1, 0}));
  };
  ASSERT_EQ(Order(CopiesOfDefaultSite(1)), "");
  ASSERT_EQ(end_phase(), "");
  ASSERT_EQ(Order(CopiesOfDefaultSite(2)), "");
  EXPECT_EQ(state_.sites[0].target.n, 1);
  ASSERT_EQ(end_phase(), "");
  EXPECT_EQ(state_.sites[0].target.n, 2);
  EXPECT_EQ(state_.settings, RingOf(3).settings);
}

TEST_F(SiteChanges, AMalformedSectionIsRefused) {
  const std::string without = Encoded(WithNamedSites(state_)) + std::string(3, '\0');
  const std::string good{1, 2, 0, 4};
  ASSERT_TRUE(DecodeState(without + good));
  const std::string bad[] = {good + good,        {99, 2, 0, 4}, {1, 2, 5, 4}, {1, 2, 0, 0},
                             {1, 2, 0, 7},       {1, 2, 0, 1},  {1, 1, 0},    {1, 0},
                             {1, 4, 0, 4, 0, 4}, {1, 3, 0, 4}};
  for (const std::string& section : bad) EXPECT_FALSE(DecodeState(without + section));
}

TEST_F(SiteChanges, ANinthSiteIsRefused) {
  for (NodeId id = 4; id < 11; ++id) ASSERT_EQ(Join(id, std::to_string(id)), "");
  EXPECT_TRUE(Join(11, "ninth").starts_with("the ring has no site ninth, and no room"));
  EXPECT_EQ(Join(11, "4"), "");
}

TEST_F(SiteChanges, AReplacementStaysInItsSite) {
  ASSERT_EQ(Join(4, "b"), "");
  EXPECT_TRUE(Join(5, "b", 1).ends_with("its replacement needs that `site`"));
  EXPECT_EQ(Join(5, "default", 1), "");
}

TEST_F(SiteChanges, ASiteEndsWithItsLastMemberButNotByALeave) {
  ASSERT_EQ(Join(4, "b"), "");
  EXPECT_EQ(Apply(WithLeaving(state_, 4, kAuthor)),
            "nobody would be left in site b: use DYN.SITES REMOVE");
  const std::vector<NodeId> voters = VotersOf(state_);
  EXPECT_EQ(Apply(WithRemoved(state_, voters, kAuthor)), "only sites without a vote would be left");
  ASSERT_EQ(Apply(WithRemoved(state_, std::vector<NodeId>{4}, kAuthor)), "");
  EXPECT_FALSE(state_.has_several_sites());
}

TEST_F(SiteChanges, AHomeSiteNeedsADatabaseThatStaysTogetherAndCannotBeRemoved) {
  using Change = SitesOperation::Change;
  ASSERT_EQ(Order({Change::kRename, "default", "a"}), "");
  ASSERT_EQ(Join(4, "b"), "");
  EXPECT_EQ(Order({Change::kHome, "b", {}, 1}), "site b is joining, leaving or away");
  ASSERT_EQ(Apply(WithSiteStep(state_, SiteStep::kVote, {4, 0})), "");
  EXPECT_TRUE(Order({Change::kHome, "b", {}, 0}).starts_with("database 0 is spread"));
  ASSERT_EQ(Order({Change::kHome, "b", {}, 1}), "");
  EXPECT_TRUE(state_.home_sites.at(1).is_closed);
  ASSERT_EQ(Apply(WithSiteStep(state_, SiteStep::kDrained, kAuthor)), "");
  EXPECT_FALSE(state_.home_sites.at(1).is_closed);
  EXPECT_TRUE(Order({Change::kRemove, "b"}).starts_with("site b is the home of database 1"));
  EXPECT_EQ(Order({Change::kHome, "a", {}, 1, true}), "FORCE needs DYN.SITES AWAY b first");
  EXPECT_EQ(Order({Change::kRename, "a", "b"}), "a site has that name already");
}

TEST_F(SiteChanges, AStrictDatabaseHasOneVotingSiteInEachPlacement) {
  using Change = SitesOperation::Change;
  state_.strict[1] = {};
  ASSERT_EQ(Join(4, "b"), "");
  EXPECT_EQ(state_.home_sites.at(1), HomeSite{0});
  ASSERT_EQ(Apply(WithSiteStep(state_, SiteStep::kVote, {4, 0})), "");
  const uint64_t before = state_.placement_version;
  ASSERT_EQ(Order({Change::kHome, "b", {}, 1}), "");
  EXPECT_EQ(VotingSiteOf(state_, 1), 0);
  EXPECT_EQ(state_.placement_version, before + 1);
  EXPECT_TRUE(Order({Change::kRemove, "default"}).starts_with("site default is the home"));
  ASSERT_EQ(Apply(WithSiteStep(state_, SiteStep::kDrained, kAuthor)), "");
  EXPECT_EQ(VotingSiteOf(state_, 1), 1);
  EXPECT_EQ(state_.placement_version, before + 2);
}

}  // namespace
}  // namespace cartwheel
