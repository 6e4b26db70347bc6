// Scans and counts over the ring, at a coordinator that gets messages only from the test.
#include "cluster/quorum/ranges/range_coordinator.h"

#include <gtest/gtest.h>

#include <string>

#include "base/coding.h"
#include "cluster/quorum/ranges/range_answers.h"
#include "tests/times.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/cluster/node/ring_of_three.h"

namespace cartwheel {
namespace {

class OtherReplica : public RingOfThree {
 public:
  // Stores a tombstone over the version that `holder` has.
  void Delete(const KeyRef& key, Replica* holder) {
    StoredVersion version;
    ASSERT_TRUE(holder->Load(key, &version));
    Sibling tombstone;
    tombstone.dot = {{2, 1}, 1};
    tombstone.time = version.object.LatestTime() + 1;
    tombstone.kind = Kind::kTombstone;
    ASSERT_TRUE(context_.replica.Merge(key, DeltaOf(version.object.context, tombstone), {1, 0}));
  }
  void Answer(const NodeStep& step, const ScanRequest& request) {
    AnswerScan(&context_, step, 1, request);
  }
};

class RangeCoordinatorTest : public testing::Test, public RingOfThree {
 protected:
  // The answers and the number of questions to peers.
  template <typename Work>
  std::pair<size_t, size_t> At(int64_t ms, Work work) {
    effects_.Clear();
    work(NodeStep{{ms * kMs, ms}, &effects_});
    return {effects_.answers.size(), effects_.outbox.sends.size()};
  }

  void Set(uint32_t db, const std::string& key, Kind kind, int64_t expires_at_ms = 0) {
    NewVersion version{.operation = ++operation_,
                       .context = {},
                       .plain = true,
                       .kind = kind,
                       .expires_at_ms = expires_at_ms,
                       .bytes = {}};
    ASSERT_TRUE(context_.replica.Mint(context_.Locate(db, key), std::move(version), {1, 0}));
  }

  // Runs one page of a scan with R = 2. Returns the kinds of the pages that the peer has sent.
  std::string ScanWith(OtherReplica* peer) {
    std::string kinds;
    At(0, [&](const NodeStep& step) { ranges_.Start(step, 7, ScanOperation{1, 0, 1000, 2}); });
    while (effects_.outbox.sends.size() == 1) {
      const NodeId asked = effects_.outbox.sends[0].to;
      const FrameReader question(effects_.outbox.FrameOf(effects_.outbox.sends[0]));
      ScanRequest request;
      EXPECT_TRUE(Decode(question.fields(), &request));
      kinds += request.lean ? "lean " : "whole ";
      At(0, [&](const NodeStep& step) { peer->Answer(step, request); });
      const std::string frame(effects_.outbox.FrameOf(effects_.outbox.sends.at(0)));
      const FrameReader answer(frame);
      ScanResponse response;
      EXPECT_TRUE(Decode(answer.fields(), &response));
      At(0, [&](const NodeStep& step) { ranges_.OnScanResponse(step, asked, response); });
    }
    return kinds;
  }

  uint64_t operation_ = 0;
  RangeCoordinator ranges_{&context_};
  Effects effects_;
};

// Links that break again and again do not put the answer off.
TEST_F(RangeCoordinatorTest, ACountThatBeginsAgainHasTheTimeItHad) {
  const auto lose = [&](const NodeStep& step) { ranges_.OnPeerLost(step, 2); };
  const auto tick = [&](const NodeStep& step) { ranges_.Tick(step); };
  EXPECT_EQ(At(0, [&](const NodeStep& step) { ranges_.Start(step, 7, CountOperation{0}); }),
            std::make_pair(size_t{0}, size_t{2}));
  EXPECT_EQ(At(300, lose), std::make_pair(size_t{0}, size_t{2}));
  EXPECT_EQ(At(499, tick).first, 0U);
  EXPECT_EQ(At(501, tick).first, 1U);
  EXPECT_EQ(ranges_.NextDeadline(), INT64_MAX);
}

TEST_F(RangeCoordinatorTest, OfADatabaseThatStaysTogetherOnlyOneSlotIsAsked) {
  const uint16_t slot = HashSlot("db1", Partitioner::kSlot);
  At(0, [&](const NodeStep& step) { ranges_.Start(step, 7, ScanOperation{1, 0, 10, 2}); });
  ASSERT_EQ(effects_.outbox.sends.size(), 1U);
  const FrameReader scan_frame(effects_.outbox.FrameOf(effects_.outbox.sends[0]));
  ScanRequest scan;
  ASSERT_TRUE(Decode(scan_frame.fields(), &scan));
  EXPECT_EQ(scan.cursor, CursorOfSlot(slot));
  EXPECT_EQ(scan.last_slot, slot);

  At(0, [&](const NodeStep& step) { ranges_.Start(step, 8, CountOperation{1}); });
  ASSERT_EQ(effects_.outbox.sends.size(), 2U);
  const FrameReader count_frame(effects_.outbox.FrameOf(effects_.outbox.sends[0]));
  CountRequest count;
  ASSERT_TRUE(Decode(count_frame.fields(), &count));
  std::string partitions;
  PutVarint(&partitions, context_.ring->PartitionOf(slot));
  EXPECT_EQ(count.partitions, partitions);
}

TEST_F(RangeCoordinatorTest, APeerThatListsNoDatabasesMayUseAnyOfThem) {
  Set(1, "key", Kind::kValue);
  const auto count_in_use = [&](std::string_view list) {
    const CountOperation operation{.for_info = true, .lists_databases = true};
    At(0, [&](const NodeStep& step) { ranges_.Start(step, 7, operation); });
    const FrameReader frame(effects_.outbox.FrameOf(effects_.outbox.sends.at(0)));
    CountRequest request;
    EXPECT_TRUE(Decode(frame.fields(), &request));
    At(0, [&](const NodeStep& step) {
      ranges_.OnCountResponse(step, 2, {.request = request.request, .counts = "\1\5"});
      ranges_.OnCountResponse(step, 3, {.request = request.request, .counts = list});
    });
    return std::ranges::count(std::get<CountAnswer>(effects_.answers.at(0).result).in_use, true);
  };
  EXPECT_EQ(count_in_use("\2\5\6"), 3);
  EXPECT_EQ(count_in_use(""), context_.options.programs.databases);
}

// With R = 1 this node reads them all by itself, and serves nobody else meanwhile.
TEST_F(RangeCoordinatorTest, AScanOverManyDeadKeysIsAnsweredPieceByPiece) {
  for (int i = 0; i < 30'000; ++i) Set(1, std::to_string(i), Kind::kValue, /*expires_at_ms=*/2);
  for (int i = 0; i < 5; ++i) Set(1, "alive" + std::to_string(i), Kind::kValue);
  size_t found = 0;
  int answers = 0;
  uint64_t cursor = 0;
  do {
    At(3, [&](const NodeStep& step) { ranges_.Start(step, 7, ScanOperation{1, cursor, 10, 1}); });
    ASSERT_EQ(effects_.answers.size(), 1U);
    const auto& page = std::get<ScanAnswer>(effects_.answers[0].result);
    found += page.keys.size();
    cursor = page.cursor;
    ++answers;
  } while (cursor != 0 && answers < 100);
  EXPECT_EQ(found, 5U);
  EXPECT_GE(answers, 3);
  EXPECT_LE(answers, 5);
}

// This node has missed a DEL, and the peer's lean page leaves the tombstone out.
TEST_F(RangeCoordinatorTest, ALeanScanBringsNoDeletedKeyBack) {
  Set(1, "deleted", Kind::kValue);
  Set(1, "missed by the peer", Kind::kValue);
  OtherReplica peer;
  peer.Delete(context_.Locate(1, "deleted"), &context_.replica);
  EXPECT_TRUE(ScanWith(&peer).starts_with("lean whole"));
  const auto& page = std::get<ScanAnswer>(effects_.answers.at(0).result);
  ASSERT_EQ(page.keys.size(), 1U);
  EXPECT_EQ(page.keys[0].key, "missed by the peer");
}

// Whole pages would carry all tombstones of the database.
TEST_F(RangeCoordinatorTest, AScanIsLeanAgainBehindAKeyInDoubt) {
  for (int i = 0; i < 5000; ++i) Set(1, std::to_string(i), Kind::kTombstone);
  Set(1, "missed by the peer", Kind::kValue);
  OtherReplica peer;
  EXPECT_EQ(ScanWith(&peer), "lean whole lean ");
  EXPECT_EQ(std::get<ScanAnswer>(effects_.answers.at(0).result).keys.size(), 1U);
}

TEST_F(RangeCoordinatorTest, AScanStaysWithWholePagesAmongManyKeysInDoubt) {
  for (int i = 0; i < 500; ++i) Set(1, std::to_string(i), Kind::kValue);
  OtherReplica peer;
  EXPECT_EQ(ScanWith(&peer), "lean whole lean whole lean whole lean whole lean whole ");
  EXPECT_EQ(std::get<ScanAnswer>(effects_.answers.at(0).result).keys.size(), 500U);
}

}  // namespace
}  // namespace cartwheel
