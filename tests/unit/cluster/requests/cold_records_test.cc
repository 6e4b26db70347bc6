// Steps whose records are on the disk: they wait, and the steps on other records do not.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/coding.h"
#include "cluster/node/full_context.h"
#include "cluster/quorum/ranges/range_answers.h"
#include "cluster/requests/coordinator.h"
#include "tests/simulation/programs.h"
#include "tests/unit/cluster/replica/fragile_engine.h"
#include "tests/unit/cluster/requests/parked.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {
namespace {

class ColdRecordsTest : public testing::Test {
 protected:
  ColdRecordsTest() {
    context_.state = &state_;
    context_.ring.emplace(state_);
    context_.liveness.SetMembers(state_.members, 0);
  }
  static NodeOptions Options() {
    NodeOptions options;
    options.id = 1;
    return options;
  }
  NodeStep At(int64_t ms = 1000) { return {{ms * 1000, ms}, &effects_}; }
  KeyRef Ref(std::string_view key) const { return context_.Locate(0, key); }
  void MakeCold(std::string_view key) { engine_.cold.insert(Ref(key).position); }
  // A key whose home is this node, with the same nodes as every other such key.
  std::string OwnKey(std::string key) const {
    const auto is_own = [this](uint16_t slot) {
      const auto nodes = context_.ring->PreferenceList(slot);
      return nodes[0] == 1 && nodes[1] == 2;
    };
    while (!is_own(Ref(key).position.slot)) key += "k";
    return key;
  }
  // The driver has read all that was asked for.
  void EndReads(int64_t ms = 1000) {
    engine_.cold.clear();
    for (const MemoryWanted& wanted : std::exchange(effects_.memory_wanted, {})) {
      ResumeParked(&context_, At(ms), wanted.id);
      coordinator_.OnMemoryReady(At(ms), wanted.id);
    }
  }

  std::string Delta(std::string_view value) {
    ++writes_;
    Sibling sibling{
        .dot = {{2, 1}, writes_}, .time = writes_, .operation = writes_, .bytes = value};
    std::string delta;
    EncodeObject(DeltaOf({}, std::move(sibling)), &delta);
    return delta;
  }
  void Merge(std::string_view key, std::string_view value) {
    const std::string delta = Delta(value);
    service_.OnMerge(At(), 2, {.stamp = {}, .key = key, .object = delta, .slot = Slot(key)});
  }
  void WriteRound(std::string_view key, std::string_view value) {
    std::string writes;
    PutVarint(&writes, 0);
    PutBytes(&writes, key);
    const std::string delta = Delta(value);
    PutFixed32(&writes, static_cast<uint32_t>(delta.size()));
    writes += delta;
    service_.OnWrites(At(), 2, {.request = 1, .stamp = {}, .writes = writes, .slot = Slot(key)});
  }
  void Increment(uint64_t client, const std::string& key) {
    ProgramOperation program = sim::MakeProgram({0, key}, {"incr", key});
    program.r = program.w = 1;
    coordinator_.Start(At(), client, std::move(program));
  }
  std::vector<uint64_t> Answered() const {
    std::vector<uint64_t> clients;
    clients.reserve(effects_.answers.size());
    for (const Answer& answer : effects_.answers) clients.push_back(answer.id);
    return clients;
  }
  // Whether a frame that this node has sent contains these bytes.
  bool HasSent(std::string_view bytes) const {
    return effects_.outbox.frames.find(bytes) != std::string::npos;
  }
  uint16_t Slot(std::string_view key) const { return Ref(key).position.slot; }
  uint64_t Records() const { return engine_.stats().records; }

  ClusterState state_ = RingOf(3);
  FragileEngine engine_;
  FullContext context_{Options(), &engine_, Births(0, 0)};
  ReplicaService service_{&context_};
  Coordinator coordinator_{&context_};
  Effects effects_;
  uint64_t writes_ = 0;
};

TEST_F(ColdRecordsTest, AReadWaitsForItsRecordAndHoldsUpNoOtherKey) {
  Merge("cold", "from the disk");
  Merge("hot", "from memory");
  MakeCold("cold");
  for (const char* key : {"cold", "hot"}) service_.OnRead(At(), 2, {.request = 1, .key = key});
  EXPECT_TRUE(HasSent("from memory"));
  EXPECT_FALSE(HasSent("from the disk"));
  EXPECT_EQ(engine_.cold_reads, 0U);
  EndReads();
  EXPECT_TRUE(HasSent("from the disk"));
  EXPECT_EQ(context_.counters.cold_waits, 1U);
}

TEST_F(ColdRecordsTest, MessagesOfOneKeyKeepTheirOrder) {
  MakeCold("k");
  Merge("k", "first");
  engine_.cold.clear();  // the page is there, and the driver has not said so yet
  service_.OnRead(At(), 2, {.request = 1, .key = "k"});
  Merge("k", "second");
  EXPECT_EQ(Records(), 0U);
  EndReads();
  EXPECT_TRUE(HasSent("first"));
  EXPECT_FALSE(HasSent("second"));
  service_.OnRead(At(), 2, {.request = 2, .key = "k"});
  EXPECT_TRUE(HasSent("second"));
}

TEST_F(ColdRecordsTest, TheWritesOfASlotKeepTheirOrder) {
  MakeCold("{a}1");
  WriteRound("{a}1", "v");
  WriteRound("{a}2", "v");
  EXPECT_EQ(Records(), 0U);
  WriteRound("{b}1", "v");
  EXPECT_EQ(Records(), 1U);
  EndReads();
  EXPECT_EQ(Records(), 3U);
}

TEST_F(ColdRecordsTest, AMessageRunsAfterItsReadAlthoughTheRecordIsColdAgain) {
  MakeCold("k");
  Merge("k", "v");
  ASSERT_EQ(effects_.memory_wanted.size(), 1U);
  ResumeParked(&context_, At(), effects_.memory_wanted[0].id);
  EXPECT_EQ(Records(), 1U);
}

TEST_F(ColdRecordsTest, PastItsBoundTheOldestMessageRunsWithoutItsRead) {
  MakeCold("k");
  for (size_t i = 0; i < Waits::kMostParked; ++i) Merge("k", "v");
  EXPECT_FALSE(context_.waits.HasWork());
  Merge("k", "v");
  ASSERT_TRUE(context_.waits.HasWork());
  ResumeParked(&context_, At(), 0);
  EXPECT_EQ(Records(), 1U);
  EXPECT_FALSE(context_.waits.HasWork());
}

TEST_F(ColdRecordsTest, ABatchOfReadsIsAnsweredWithoutItsColdKeys) {
  Merge("cold", "from the disk");
  MakeCold("cold");
  std::string keys;
  for (const char* key : {"cold", "hot"}) {
    PutVarint(&keys, 0);
    PutBytes(&keys, key);
    PutFixed64(&keys, 0);
  }
  AnswerSameRequest(&context_, &service_, At(), 2, {7, context_.epoch(), keys});
  EXPECT_EQ(effects_.outbox.sends.size(), 1U);
  EXPECT_TRUE(HasSent(std::string_view("$2\r\n\0\1", 6)));
  EXPECT_EQ(engine_.cold_reads, 0U);
  EndReads();
  EXPECT_TRUE(HasSent("from the disk"));
}

TEST_F(ColdRecordsTest, AMintThatTheDiskHasMadeLateIsAskedForAgain) {
  std::string context;
  EncodeContext({}, &context);
  MintRequest request{.request = 7,
                      .operation = 2,
                      .patience_us = 30'000,
                      .stamp = context_.StampOf(At().now),
                      .key = "k",
                      .context = context,
                      .replaces = {}};
  context_.transit.Waited(2, request.stamp, At().now.mono_us);
  MakeCold("k");
  service_.OnMint(At(), 2, request);
  EndReads(1030);
  EXPECT_EQ(Records(), 0U);
  std::string again;
  Encode(MintResponse{.request = 7,
                      .status = MintStatus::kPrepared,
                      .placement = context_.placement(),
                      .object = {},
                      .error = {}},
         &again);
  EXPECT_TRUE(HasSent(again));

  MakeCold("k");
  request.attempt = 1;  // another node may have minted it, so it must not wait
  request.stamp = context_.StampOf(At(1030).now);
  service_.OnMint(At(1030), 2, request);
  EXPECT_EQ(Records(), 1U);
}

TEST_F(ColdRecordsTest, AColdProgramHoldsUpOnlyItsOwnSlot) {
  const std::string cold = "{" + OwnKey("a") + "}";
  MakeCold(cold + "1");
  Increment(1, cold + "1");
  Increment(2, cold + "2");
  Increment(3, OwnKey("b"));
  coordinator_.EndTurn(At());
  EXPECT_EQ(Answered(), std::vector<uint64_t>{3});
  EXPECT_EQ(engine_.cold_reads, 0U);
  EndReads();
  EXPECT_EQ(Answered(), (std::vector<uint64_t>{3, 1, 2}));
}

TEST_F(ColdRecordsTest, APageOfAScanIsReadFirstAndEndsWithWhatWasRead) {
  for (int i = 0; i < 100; ++i) Merge(std::to_string(i), std::string(10'000, 'v'));
  MakeCold("any");
  const ScanRequest request{.last_slot = kSlotCount - 1, .count = 1000};
  EXPECT_FALSE(PageFor(&context_, At(), 2, request));
  ASSERT_EQ(effects_.memory_wanted.size(), 1U);
  const uint64_t read_bytes = effects_.memory_wanted[0].cold.at(0).most_bytes;
  NodeStep again = At();
  again.waited = Waited::kForDisk;
  const LocalPage page = PageFor(&context_, again, 2, request).value();
  EXPECT_EQ(page.entries.size(), read_bytes / 10'000 + 1);
  EXPECT_LT(page.next, kCursorEnd);
}

}  // namespace
}  // namespace cartwheel
