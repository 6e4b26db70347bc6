// Large strings change by patches, also when a replica lacks their parent.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "storage/record.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"
#include "tests/unit/storage/collection/chunked.h"

namespace cartwheel::sim {
namespace {

// The parameter is the string's length: it travels whole, or in parts.
class Patches : public testing::TestWithParam<size_t> {
 protected:
  static WorldOptions Options() {
    WorldOptions options;
    options.nodes = 4;
    options.anti_entropy = false;
    return options;
  }
  void SetUp() override {
    ASSERT_TRUE(ring_.Set(NodeAt(0), "k", model_));
    Append(0, "first");
  }

  int NodeAt(size_t rank) {
    return ring_.world.IndexOf(
        ring_.world.node(0).cluster().ring().PreferenceList(position_.slot)[rank]);
  }
  void Append(size_t rank, const std::string& text, uint8_t quorum = 2) {
    ProgramOperation program = MakeProgram(key_, {"append", "k", text});
    program.r = program.w = quorum;
    const Answer answer = ring_.Ask(NodeAt(rank), {0, std::move(program)});
    EXPECT_TRUE(std::holds_alternative<ProgramAnswer>(answer.result));
    model_ += text;
    ring_.Run(100);
  }
  void Cut(size_t a, size_t b, bool on = true) {
    ring_.world.network().Swallow(NodeAt(a), NodeAt(b), on);
    ring_.world.network().Swallow(NodeAt(b), NodeAt(a), on);
  }
  Object StoredAt(size_t rank, const Position& place) {
    const std::string_view image = ring_.world.engine(NodeAt(rank)).Written(place);
    return Unchunked(DecodeObject(ParseRecord(image).value().object).value());
  }
  bool HasModel(size_t rank) { return StoredAt(rank, position_).siblings[0].bytes == model_; }
  const StatusCounters& CountersAt(size_t rank) {
    return ring_.world.node(NodeAt(rank)).status().counters();
  }

  SmallWorld ring_{Options()};
  const Key key_ = {0, "k"};
  const Position position_ = PositionOf(key_.db, key_.bytes, ring_.world.keys());
  std::string model_ = std::string(GetParam(), 'x');
};

TEST_P(Patches, AReplicaWithTheParentPullsNothing) {
  const uint64_t before = CountersAt(0).parts_bytes_sent;
  for (int i = 0; i < 3; ++i) Append(3, "more");
  EXPECT_TRUE(HasModel(0) && HasModel(1) && HasModel(2));
  EXPECT_EQ(CountersAt(0).parts_bytes_sent, before);
}

TEST_P(Patches, AReplicaThatMissedOneCatchesUpWithTheNext) {
  Cut(0, 2);
  Append(0, "missed");
  Cut(0, 2, false);
  EXPECT_FALSE(HasModel(2));
  const uint64_t before = CountersAt(0).parts_bytes_sent;
  Append(0, "next");
  EXPECT_TRUE(HasModel(2));
  EXPECT_LT(CountersAt(0).parts_bytes_sent - before, 30'000U);
}

TEST_P(Patches, AFallbackKeepsThemInOneHint) {
  const Position hint =
      HintPosition(ring_.world.node(0).cluster().ring().Replicas(position_.slot)[2], position_);
  for (const size_t rank : {0U, 1U, 3U}) Cut(rank, 2);
  ring_.Run(5000);
  for (int i = 0; i < 3; ++i) Append(0, "hinted");
  EXPECT_TRUE(StoredAt(3, hint).siblings[0].bytes == model_);
  EXPECT_EQ(CountersAt(3).pulls, 1U);
  EXPECT_EQ(CountersAt(3).hints_pending, 1U);
  for (const size_t rank : {0U, 1U, 3U}) Cut(rank, 2, false);
  ring_.Run(20'000);
  EXPECT_TRUE(HasModel(2));
  EXPECT_EQ(CountersAt(3).hints_pending_bytes, 0U);
}

TEST_P(Patches, BothSidesOfAPartitionKeepTheirWholeValues) {
  for (const size_t rank : {1U, 2U, 3U}) Cut(0, rank);
  ring_.Run(5000);
  const std::string common = model_;
  Append(0, "left", 1);
  Append(1, "right");
  for (const size_t rank : {1U, 2U, 3U}) Cut(0, rank, false);
  ring_.Run(20'000);
  const Answer answer = ring_.Ask(NodeAt(1), {0, ReadOperation{.key = key_, .r = 3}});
  const auto& siblings = std::get<ReadAnswer>(answer.result).object.siblings;
  ASSERT_EQ(siblings.size(), 2U);
  EXPECT_TRUE(siblings[0].bytes == common + "right");
  EXPECT_TRUE(siblings[1].bytes == common + "left");
}

INSTANTIATE_TEST_SUITE_P(Sizes, Patches, testing::Values(10'000, 1'200'000));

}  // namespace
}  // namespace cartwheel::sim
