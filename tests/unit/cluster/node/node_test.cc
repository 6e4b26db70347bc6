#include "cluster/node/node.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "base/coding.h"
#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"
#include "commands/program_call.h"
#include "commands/programs.h"
#include "storage/memory/memory_engine.h"
#include "tests/unit/cluster/messages/frame_reader.h"

namespace cartwheel {
namespace {

constexpr Now kNow{1'000'000, 1'700'000'000'000};
constexpr NodeId kNode = 1;
constexpr NodeId kStranger = 2;  // it knows the secret, or its frames would not come this far

// A ring of one.
class NodeTest : public testing::Test {
 protected:
  NodeTest() {
    NodeOptions options;
    options.id = options.self.id = kNode;
    options.self.host = "127.0.0.1";
    options.self.bus_port = 17001;
    options.bootstrap = true;
    options.settings.keys.together = {};
    node_ = *Node::Start(options, &engine_, {}, kNow, &effects_);
  }

  // How many frames the node sends when it gets this one.
  size_t Answers(NodeId from, const std::string& frame) {
    effects_ = {};
    const FrameReader reader(frame);
    node_->Step(kNow, FrameReceived{from, reader.fields()}, &effects_);
    node_->EndTurn(kNow, &effects_);
    return effects_.outbox.sends.size();
  }
  template <typename Message>
  size_t Answers(NodeId from, const Message& message) {
    std::string frame;
    Encode(message, &frame);
    return Answers(from, frame);
  }

  MemoryEngine engine_{MemoryOptions{0}};
  Effects effects_;
  std::unique_ptr<Node> node_;
};

TEST_F(NodeTest, AnswersAStrangerWhoLooksForARingButGivesItNoData) {
  const uint64_t epoch = node_->cluster().state().epoch;
  ReadRequest read;
  read.epoch = epoch;
  read.key = "k";
  MergeRequest merge;
  merge.epoch = epoch;
  merge.key = "k";
  Prepare prepare;
  prepare.name = node_->cluster().state().ring_id;
  prepare.epoch = epoch + 1;
  prepare.ballot = {1, kStranger};
  ASSERT_EQ(Answers(kNode, read), 1u);
  EXPECT_EQ(Answers(kStranger, read), 0u);
  EXPECT_EQ(Answers(kStranger, merge), 0u);
  EXPECT_EQ(Answers(kStranger, EncodeControl(StateAsk{})), 0u);
  EXPECT_EQ(Answers(kStranger, EncodeControl(prepare)), 0u);
  EXPECT_EQ(node_->status().counters().messages_bad, 4u);

  Ping ping;
  ping.epoch = epoch;
  EXPECT_EQ(Answers(kStranger, ping), 1u);
  EXPECT_EQ(Answers(kStranger, EncodeControl(SeedProbe())), 1u);
  EXPECT_EQ(node_->status().counters().messages_bad, 4u);
}

// A stranger that names an old epoch is not a member that was away.
TEST_F(NodeTest, ShowsTheStateOfItsRingToNoStranger) {
  Digest digest;
  digest.ring = node_->cluster().state().ring_id;
  EXPECT_EQ(Answers(kStranger, EncodeControl(digest)), 0u);
  Ping ping;
  ping.epoch = 1'000'000;
  EXPECT_EQ(Answers(kStranger, ping), 2u) << "it asks for the stranger's state";
}

TEST_F(NodeTest, TakesWritesOnlyOfKeysThatClientsCanName) {
  Object object;
  PutInto(&object, {}, {.dot = {{kStranger, 1}, 1}, .time = 1, .operation = 1, .bytes = "v"});
  std::string encoded;
  EncodeObject(object, &encoded);
  const auto takes = [&](uint64_t db, const std::string& key) {
    std::string writes;
    PutVarint(&writes, db);
    PutBytes(&writes, key);
    PutAppended(&writes, [&](std::string* out) { out->append(encoded); });
    WritesRequest request;
    request.request = 1;
    request.epoch = node_->cluster().state().epoch;
    request.stamp.sent_us = kNow.mono_us;
    request.writes = writes;
    EXPECT_EQ(Answers(kNode, request), 1u);
    const FrameReader reader(effects_.outbox.FrameOf(effects_.outbox.sends[0]));
    MergeResponse response;
    return Decode(reader.fields(), &response) && response.stored;
  };
  EXPECT_TRUE(takes(kMaxDatabases - 1, std::string(kMaxKeyBytes, 'k')));
  EXPECT_FALSE(takes(kMaxDatabases, "k"));
  EXPECT_FALSE(takes(uint64_t{1} << 32, "k"));
  EXPECT_FALSE(takes(0, std::string(kMaxKeyBytes + 1, 'k')));
}

// The contents of database 1 decide whether the program reads database 2. It names each key late.
TEST_F(NodeTest, RunsAProgramThatNamesOneKeyLateAfterAnother) {
  const auto run = [&](std::initializer_list<std::initializer_list<std::string_view>> commands) {
    ProgramCall call;
    call.transaction = true;
    for (const auto& words : commands) {
      call.commands.push_back({0, FindProgram(*words.begin()), words});
    }
    ProgramOperation program{{0, "k"}, {}};
    std::string encoded;
    EncodeCall(call, &encoded);
    program.call = std::move(encoded);
    effects_ = {};
    node_->Step(kNow, ClientOp{1, std::move(program)}, &effects_);
    node_->EndTurn(kNow, &effects_);
    EXPECT_EQ(effects_.answers.size(), 1u);
    return std::get<ProgramAnswer>(effects_.answers.at(0).result).outcome.reply;
  };
  EXPECT_EQ(run({{"set", "k", "one"}, {"move", "k", "1"}, {"set", "k", "two"}}),
            "+OK\r\n:1\r\n+OK\r\n");
  EXPECT_EQ(run({{"move", "k", "1"}, {"move", "k", "2"}}), ":0\r\n:1\r\n");
}

}  // namespace
}  // namespace cartwheel
