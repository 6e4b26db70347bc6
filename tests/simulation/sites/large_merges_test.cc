// Each way of repair merges a large collection in slices. The tests count those.
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "commands/slicer.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/simulation/world/small_world.h"
#include "tests/unit/cluster/replica/lone_replica.h"
#include "tests/unit/storage/collection/scores.h"

namespace cartwheel::sim {
namespace {

// The parameter says whether collections have pages.
class LargeMerges : public testing::TestWithParam<bool> {
 protected:
  static constexpr int kMembers = 300;  // of each batch
  static constexpr int kManySlices = 10;

  void Begin(WorldOptions options) {
    options.programs.slice_work = 5000;
    options.max_read_us = GetParam() ? 100 : 0;
    options.site_buffer_bytes = 1;
    ring_.emplace(options);
    for (int node = 3; node < 6 && !options.sites.empty(); ++node) world().Start(node);
    ring_->Run(15'000);
    Add(0, "common");
    ring_->Run(15'000);
  }
  void BeginThree(bool compares) {
    WorldOptions options;
    options.nodes = 3;
    options.anti_entropy = compares;
    Begin(options);
    CutOffLast(true);
    ring_->Run(10'000);
    Add(0, "near");
    ring_->Run(10'000);
    EXPECT_EQ(VersionAt(0), VersionAt(1));
  }
  void TearDown() override { EXPECT_EQ(world().broken(), std::nullopt); }
  World& world() { return ring_->world; }

  void CutOffLast(bool is_cut) {
    for (const int node : {0, 1}) {
      world().network().Swallow(node, 2, is_cut);
      world().network().Swallow(2, node, is_cut);
    }
  }
  std::string Run(int node, const std::vector<std::string_view>& words) {
    ProgramOperation program = MakeProgram(key_, words);
    program.r = program.w = 1;
    const Answer answer = ring_->Ask(node, {0, std::move(program)}, 10'000);
    const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
    return ran != nullptr ? TextsOf(ran->outcome.reply).at(0) : "no answer";
  }
  // Only long members make the set travel in parts on each way.
  void Add(int node, const std::string& prefix) {
    std::vector<std::string> words = {"sadd", key_.bytes};
    for (int i = 0; i < kMembers; ++i) {
      words.push_back(prefix + std::to_string(i) + std::string(GetParam() ? 120 : 1000, '.'));
    }
    EXPECT_EQ(Run(node, {words.begin(), words.end()}), std::to_string(kMembers));
    ring_->Run(1000);
  }
  uint64_t VersionAt(int node) {
    // It follows the first byte. ParseRecord would read the whole record.
    return Reader(world().engine(node).Written(world().node(node).keys().Place(key_)).substr(1))
        .Fixed64();
  }
  // Runs until one of the nodes changes its copy. Returns how many slices it had since its pull.
  int SlicesOfFirstMerge(const std::vector<int>& nodes) {
    struct Watched {
      int node;
      uint64_t version;
      uint64_t pulls = 0;
      int slices = 0;
    };
    std::vector<Watched> all;
    all.reserve(nodes.size());
    for (const int node : nodes) all.push_back({node, VersionAt(node)});
    for (const int64_t end_us = world().now_us() + 90'000'000; world().now_us() < end_us;) {
      world().RunUntil(world().now_us() + Slicer::kPauseUs);
      for (Watched& one : all) {
        const Node& node = world().node(one.node);
        if (one.pulls != node.status().counters().pulls) one.slices = 0;
        one.pulls = node.status().counters().pulls;
        if (VersionAt(one.node) != one.version) return one.slices;
        one.slices += node.HasSlices() ? 1 : 0;
      }
    }
    return -1;
  }
  void ExpectEverywhere(int nodes, int members) {
    ring_->Run(40'000);
    for (int node = 1; node < nodes; ++node) EXPECT_EQ(VersionAt(node), VersionAt(0));
    EXPECT_EQ(Run(0, {"scard", key_.bytes}), std::to_string(members));
  }

  const Key key_ = {0, "k"};
  std::optional<SmallWorld> ring_;
};

INSTANTIATE_TEST_SUITE_P(WithAndWithoutPages, LargeMerges, testing::Bool());

TEST_P(LargeMerges, BetweenSites) {
  WorldOptions options;
  ShapeSites(2, 3, &options);
  Begin(options);
  SetCutOff(&world(), 1, true);
  ring_->Run(5000);
  Add(0, "near");
  Add(3, "far");
  ring_->Run(35'000);
  SetCutOff(&world(), 1, false);
  EXPECT_GT(SlicesOfFirstMerge({0, 1, 2, 3, 4, 5}), kManySlices);
  ExpectEverywhere(6, 3 * kMembers);
}

TEST_P(LargeMerges, ByAntiEntropy) {
  BeginThree(true);
  Add(2, "far");
  CutOffLast(false);
  EXPECT_GT(SlicesOfFirstMerge({0, 1, 2}), kManySlices);
  ExpectEverywhere(3, 3 * kMembers);
}

TEST_P(LargeMerges, ByARead) {
  BeginThree(false);
  Add(2, "far");
  CutOffLast(false);
  ring_->Run(10'000);
  ReadOperation read{key_};
  read.r = 3;
  ring_->Begin(2, {0, read});
  EXPECT_GT(SlicesOfFirstMerge({2}), kManySlices);
  ring_->Run(5000);
  EXPECT_TRUE(std::holds_alternative<ReadAnswer>(ring_->Ask(2, {0, read}).result));
  ExpectEverywhere(3, 3 * kMembers);
}

TEST_P(LargeMerges, WithADeletionFromAnotherSite) {
  WorldOptions options;
  ShapeSites(2, 3, &options);
  Begin(options);
  SetCutOff(&world(), 1, true);
  ring_->Run(5000);
  Add(0, "near");
  ring_->Run(35'000);
  EXPECT_EQ(Run(3, {"del", key_.bytes}), "1");
  SetCutOff(&world(), 1, false);
  EXPECT_GT(SlicesOfFirstMerge({0, 1, 2}), kManySlices);
  ExpectEverywhere(6, kMembers);
}

TEST(ColdPages, AVersionWithoutNewsNeedsNone) {
  SimEngine engine(SyncPolicy::kEverySecond);
  engine.MakeCold(1);
  LoneReplica lone(&engine);
  const KeyRef key{{}, 0, "k"};
  Random random(1);
  Object old;
  ChangeScores(2, 200, 1000, &random, &old);
  Object next = old;
  const Object delta = ChangeScores(2, 5, 1000, &random, &next);
  ASSERT_TRUE(lone.replica.Merge(key, Object(old), {}));
  std::vector<Stretch> for_old;
  std::vector<Stretch> for_news;
  for (int turn = 0; turn < 100; ++turn) {
    StoredVersion opened;
    ASSERT_TRUE(engine.Flush() && lone.replica.Load(key, &opened));
    lone.replica.AddColdPages(key, old, &for_old);
    lone.replica.AddColdPages(key, delta, &for_news);
  }
  EXPECT_EQ(for_old.size(), 0U);
  EXPECT_GT(for_news.size(), 0U);
}

}  // namespace
}  // namespace cartwheel::sim
