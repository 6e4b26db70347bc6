// A node reads a key of which it is no replica. Six nodes stand in three zones.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

class ReadsFromAfar : public testing::Test {
 protected:
  static WorldOptions InZones() {
    WorldOptions options;
    options.nodes = 6;
    options.spares = 1;
    options.zones = 3;
    return options;
  }

  ReadsFromAfar() {
    const auto replicas = world_.node(0).cluster().ring().Replicas(world_.keys().SlotOf(0, "key"));
    first_ = world_.IndexOf(replicas[0]);
    second_ = world_.IndexOf(replicas[1]);
    in_zone_ = world_.IndexOf(replicas[2]);
    reader_ = (in_zone_ + 3) % 6;
    world_.Reconfigure(reader_, [](LiveOptions* options) { options->hedge_delay_ms = 100; });
    world_.set_on_frame([this](const Delivery& delivery, Fields fields) {
      if (delivery.from == reader_) ++sent_[FrameType(fields)];
      if (delivery.to == reader_) bytes_from_[delivery.from] += delivery.frame.size();
    });
    Write("old");
  }

  void Lose(uint8_t type, int node) {
    world_.set_tamper([type, node](Delivery* delivery) {
      if (delivery->Is(type) && delivery->to == node) delivery->Lose();
    });
  }
  void Write(const std::string& value) {
    EXPECT_TRUE(ring_.Set(first_, "key", value));
    ring_.Run(10);
    sent_.clear();
    bytes_from_.clear();
  }
  void WriteWithout(int node, const std::string& value) {
    Lose(MergeRequest::kType, node);
    Write(value);
    world_.set_tamper({});
  }
  // Reads repair only versions that can no longer be on their way.
  void LetWritesAge() {
    ring_.Run(NodeOptions().replica_timeout_ms);
    sent_.clear();
  }
  void WriteLongAgoWithout(int node, const std::string& value) {
    Lose(MergeRequest::kType, node);
    Write(value);
    LetWritesAge();
    world_.set_tamper({});
  }
  void Begin(size_t count = 1, uint8_t r = 0, bool peeks = false) {
    const ClientOp op{0, ReadOperation{.key = {0, "key"}, .r = r, .peeks = peeks}};
    ring_.BeginAll(reader_, std::vector<ClientOp>(count, op));
  }
  using Texts = std::vector<std::string>;
  Texts After(int64_t ms) {
    ring_.Run(ms);
    EXPECT_EQ(world_.broken(), std::nullopt);
    Texts texts;
    for (const auto& [id, answer] : ring_.Take()) {
      const auto* const read = std::get_if<ReadAnswer>(&answer.result);
      texts.emplace_back(read == nullptr ? "failed" : read->object.siblings.front().bytes.view());
    }
    return texts;
  }

  SmallWorld ring_{InZones()};
  World& world_ = ring_.world;
  int first_ = 0;
  int second_ = 0;
  int in_zone_ = 0;
  int reader_ = 0;
  std::map<uint8_t, int> sent_;  // by type
  std::map<int, size_t> bytes_from_;
};

TEST_F(ReadsFromAfar, EachPeerGetsOneMessageUntilThatIsFull) {
  Begin(20);
  EXPECT_EQ(After(20), Texts(20, "old"));
  EXPECT_EQ(sent_[ValuesRequest::kType], 2);
  Begin(ValuesRequest::kMostKeys + 1);
  EXPECT_EQ(After(20).size(), ValuesRequest::kMostKeys + 1);
  EXPECT_EQ(sent_[ValuesRequest::kType], 6);
  EXPECT_EQ(sent_[ReadRequest::kType], 0);
  EXPECT_EQ(world_.node(reader_).status().counters().operations_in_flight, 0U);
}

TEST_F(ReadsFromAfar, NoValueCrossesZones) {
  for (const size_t size : {size_t{2000}, size_t{50'000}}) {
    for (uint8_t r = 1; r <= 3; ++r) {
      const std::string value(size, static_cast<char>('0' + r));
      Write(value);
      Begin(1, r);
      Begin(1, r, true);  // it begins as an Operation
      EXPECT_EQ(After(20), Texts(2, value));
      EXPECT_LT(bytes_from_[first_] + bytes_from_[second_], 1000U);
      EXPECT_EQ(sent_[ReadRequest::kType], r);
    }
  }
}

TEST_F(ReadsFromAfar, AnotherHashBringsItsValueAndARepair) {
  WriteLongAgoWithout(in_zone_, "new");
  Begin();
  EXPECT_EQ(After(20), Texts{"new"});
  EXPECT_EQ(sent_[ReadRequest::kType], 1);
  Begin(1, 1);
  EXPECT_EQ(After(20), Texts{"new"});
}

TEST_F(ReadsFromAfar, TheUnaskedReplicaGetsAComparison) {
  WriteLongAgoWithout(in_zone_, "new");
  Begin(2, 1);
  EXPECT_EQ(After(20), Texts(2, "old"));
  Begin(1, 1);
  EXPECT_EQ(After(20), Texts{"new"});
}

TEST_F(ReadsFromAfar, ManyComparisonsWaitOnlyBrieflyForTheNextRequests) {
  std::vector<ClientOp> ops;
  for (char last = '0'; last <= '9'; ++last) {
    const std::string key = std::string("{key}") + last;
    ASSERT_TRUE(ring_.Set(first_, key, "value"));
    ops.push_back({0, ReadOperation{{0, key}}});
  }
  LetWritesAge();
  ring_.BeginAll(reader_, ops);
  EXPECT_EQ(After(20), Texts(10, "value"));
  EXPECT_EQ(sent_[CompareRequest::kType], 0);
  ring_.Run(100);
  EXPECT_EQ(sent_[CompareRequest::kType], 10);
}

TEST_F(ReadsFromAfar, ALaterReadAwaitsAndIncludesTheEarlierOne) {
  Lose(ValuesRequest::kType, first_);
  Begin();
  ring_.Run(10);
  world_.set_tamper({});
  Begin();
  EXPECT_EQ(After(10), Texts{});
  Write("new");
  EXPECT_EQ(After(150), Texts(2, "new"));
}

TEST_F(ReadsFromAfar, AHashConfirmsTheValueOfTheHedge) {
  Lose(ValuesRequest::kType, in_zone_);
  Begin();
  EXPECT_EQ(After(120), Texts{"old"});
  EXPECT_EQ(sent_[ReadRequest::kType], 1);
}

TEST_F(ReadsFromAfar, ADeadReplicaInTheZoneCostsNoWait) {
  Begin();
  world_.Crash(in_zone_, Loss::kNothing);
  EXPECT_EQ(After(50), Texts{"old"});
  Begin();
  EXPECT_EQ(After(10), Texts{"old"});
}

TEST_F(ReadsFromAfar, AFailedReadReleasesTheNextOne) {
  world_.set_tamper([this](Delivery* delivery) {
    if (delivery->to == reader_) delivery->Lose();
  });
  Begin(2);
  EXPECT_EQ(After(1100), Texts(2, "failed"));
}

TEST_F(ReadsFromAfar, BatchesGoOnInMotion) {
  Lose(TransferResponse::kType, 6);
  world_.Start(6);
  ring_.Run(5000);
  ASSERT_TRUE(world_.node(reader_).cluster().ring().in_motion());
  for (const int node : {reader_, in_zone_}) {
    reader_ = node;
    Begin(5);
    EXPECT_EQ(After(20), Texts(5, "old"));
  }
  EXPECT_EQ(sent_[ValuesRequest::kType], 2);
  EXPECT_EQ(sent_[SameRequest::kType], 1);
  EXPECT_EQ(sent_[ReadRequest::kType], 0);
}

}  // namespace
}  // namespace cartwheel::sim
