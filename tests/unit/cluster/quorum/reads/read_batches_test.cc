// Read batches, at a coordinator that gets messages only from the test.
#include "cluster/quorum/reads/read_batches.h"

#include <gtest/gtest.h>

#include "base/coding.h"
#include "cluster/node/full_context.h"
#include "cluster/requests/coordinator.h"
#include "tests/simulation/programs.h"
#include "tests/times.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/cluster/replica/fragile_engine.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {
namespace {

class ReadBatchesTest : public testing::Test {
 protected:
  ReadBatchesTest() {
    context_.state = &state_;
    context_.ring.emplace(state_);
    context_.liveness.SetMembers(state_.members, 0);
  }
  static NodeOptions Options() {
    NodeOptions options;
    options.id = 1;
    return options;
  }

  // Begins a step. The effects are those of this step only.
  NodeStep At(int64_t ms) {
    effects_.Clear();
    return {{ms * kMs, ms}, &effects_};
  }
  // Returns the version's hash.
  uint64_t Store(std::string_view name, std::string_view value) {
    const std::string key = Tagged(name);
    NewVersion version;
    version.operation = context_.NewOperation();
    version.bytes = value;
    EXPECT_TRUE(context_.local_writes.Mint(context_.Locate(0, key), std::move(version), {0, 1}));
    return context_.replica.Head(context_.Locate(0, key))->hash;
  }
  // Keys for which this node asks the same peer.
  static std::string Tagged(std::string_view name) { return "{k}" + std::string(name); }
  // One turn of reads. Each client's id is the index of its key.
  void Get(int64_t ms, const std::vector<std::string>& keys) {
    const NodeStep step = At(ms);
    for (size_t i = 0; i < keys.size(); ++i)
      coordinator_.Start(step, i, ReadOperation{{0, Tagged(keys[i])}});
    coordinator_.reads().batches().SendAll(step);
    ForEachSent<SameRequest>([this](NodeId to, const SameRequest& request) {
      peer_ = to;
      request_ = request.request;
    });
  }
  void Respond(int64_t ms, std::string_view same) {
    coordinator_.reads().OnSameResponse(At(ms), peer_, {request_, context_.placement(), same});
  }
  // The peer answers the merge of the last step.
  void StoreAtPeer(int64_t ms) {
    uint64_t request = 0;
    ForEachSent<MergeRequest>([&](NodeId, const MergeRequest& sent) { request = sent.request; });
    coordinator_.OnMergeResponse(At(ms), peer_, {.request = request, .stored = true});
  }
  // This node is the peer of a batch. Returns its response's bytes.
  std::string AskPeer(const std::vector<std::pair<std::string, uint64_t>>& versions) {
    std::string keys;
    for (const auto& [key, have] : versions) {
      PutVarint(&keys, 0);
      PutBytes(&keys, Tagged(key));
      PutFixed64(&keys, have);
    }
    ReplicaService service(&context_);
    AnswerSameRequest(&context_, &service, At(1), 2, {7, context_.epoch(), keys});
    std::string same = "no response";
    ForEachSent<SameResponse>([&](NodeId, const SameResponse& response) { same = response.same; });
    return same;
  }

  template <typename Message, typename Visit>
  void ForEachSent(Visit visit) {
    for (const Send& send : effects_.outbox.sends) {
      const FrameReader reader(effects_.outbox.FrameOf(send));
      Message message;
      if (FrameType(reader.fields()) == Message::kType && Decode(reader.fields(), &message))
        visit(send.to, message);
    }
  }
  template <typename Message>
  std::vector<NodeId> ReceiversOf() {
    std::vector<NodeId> nodes;
    ForEachSent<Message>([&](NodeId to, const Message&) { nodes.push_back(to); });
    return nodes;
  }
  std::string ValueOf(size_t answer) {
    const Object& object = std::get<ReadAnswer>(effects_.answers.at(answer).result).object;
    return object.siblings.empty() ? "nothing" : std::string(object.siblings[0].bytes.view());
  }
  std::vector<NodeId> ThirdReplica() const { return {peer_ == 2 ? NodeId{3} : NodeId{2}}; }

  ClusterState state_ = RingOf(3);
  FragileEngine engine_;
  FullContext context_{Options(), &engine_, Births(0, 0)};
  Coordinator coordinator_{&context_};
  Effects effects_;
  NodeId peer_ = 0;
  uint64_t request_ = 0;
};

TEST_F(ReadBatchesTest, ARetriedWriteShowsOnceWithAndWithoutABatch) {
  const Key key{0, Tagged("a")};
  Sibling twin{.dot = {{2, 1}, 1}, .time = 5, .operation = 9, .bytes = "x"};
  for (; twin.attempt < 2; ++twin.attempt, ++twin.dot.actor.node) {
    ASSERT_TRUE(
        context_.local_writes.Merge(context_.Locate(0, key.bytes), DeltaOf({}, twin), {0, 1}));
  }
  const auto shown = [this] {
    return std::get<ReadAnswer>(effects_.answers.at(0).result).object.siblings.size();
  };
  coordinator_.Start(At(1), 0, ReadOperation{.key = key, .r = 1});
  EXPECT_EQ(shown(), 1U);
  Get(2, {"a"});
  Respond(3, "\1");
  EXPECT_EQ(shown(), 1U);
}

TEST_F(ReadBatchesTest, TheReadsOfATurnShareOneMessage) {
  Store("a", "first");
  Store("b", "second");
  Get(1, {"a", "missing", "b"});
  EXPECT_EQ(effects_.outbox.sends.size(), 1U);
  EXPECT_TRUE(effects_.answers.empty());
  Store("a", "later");  // the peer has not seen this version
  Respond(2, "\1\1\1");
  EXPECT_EQ(ValueOf(0), "first");
  EXPECT_EQ(ValueOf(1), "nothing");
  EXPECT_EQ(ValueOf(2), "second");
  EXPECT_EQ(coordinator_.NextDeadline(), kNoDeadline);
}

TEST_F(ReadBatchesTest, TheThirdReplicaGetsAComparison) {
  Store("a", "value");
  Get(1, {"a"});
  Respond(2, "\1");
  EXPECT_TRUE(ReceiversOf<CompareRequest>().empty());  // the write may be on its way there
  Get(1000, {"a"});
  Respond(1001, "\1");
  EXPECT_EQ(ReceiversOf<CompareRequest>(), ThirdReplica());
}

// If the read began again, it could show a later version than a read behind it.
TEST_F(ReadBatchesTest, AKeyThatDiffersKeepsItsCopyAndAwaitsItsOwnResponse) {
  Store("b", "first");
  Get(1000, {"a", "b"});
  EXPECT_EQ(context_.counters.operations_in_flight, 2U);
  Store("b", "later");
  Respond(1001, {"\1\0", 2});
  EXPECT_EQ(effects_.answers.size(), 1U);
  EXPECT_TRUE(ReceiversOf<ReadRequest>().empty());
  coordinator_.OnReadResponse(At(1001), peer_, {.request = request_ + 1});
  EXPECT_TRUE(effects_.answers.empty()) << "only this node has what the read shows";
  EXPECT_EQ(ReceiversOf<MergeRequest>(), std::vector{peer_});
  StoreAtPeer(1002);
  EXPECT_EQ(ValueOf(0), "first");
  EXPECT_EQ(context_.counters.operations_in_flight, 0U);
}

TEST_F(ReadBatchesTest, AKeysOwnResponseMayComeFirst) {
  Store("b", "value");
  Get(1, {"a", "b"});
  coordinator_.OnReadResponse(At(2), peer_, {.request = request_ + 1});
  StoreAtPeer(2);
  EXPECT_EQ(ValueOf(0), "value");
  Respond(3, {"\1\0", 2});
  EXPECT_EQ(ValueOf(0), "nothing");
  EXPECT_EQ(context_.counters.operations_in_flight, 0U);
}

TEST_F(ReadBatchesTest, AReadStaysAsItBeganWhenTheNodeBecomesACache) {
  Store("a", "value");
  Get(1, {"a"});
  context_.replica.SetEvicts(Evicts::kAll);
  coordinator_.Tick(At(1 + context_.options.hedge_delay_ms));
  Respond(30, "\1");
  EXPECT_EQ(ValueOf(0), "value");
}

TEST_F(ReadBatchesTest, AKeyAsksOnePeerWhateverElseTheTurnReads) {
  Get(1, {"a"});
  const NodeStep step = At(2);
  for (int i = 0; i < 50; ++i) coordinator_.Start(step, 0, ReadOperation{{0, std::to_string(i)}});
  coordinator_.Start(step, 0, ReadOperation{{0, Tagged("a")}});
  coordinator_.reads().batches().SendAll(step);
  EXPECT_EQ(ReceiversOf<SameRequest>().size(), 1U);
  ForEachSent<SameRequest>([this](NodeId to, const SameRequest& request) {
    EXPECT_EQ(request.keys.find(Tagged("a")) != std::string_view::npos, to == peer_);
  });
}

TEST_F(ReadBatchesTest, NoOperationOvertakesABatchedReadOfItsSlot) {
  const auto sends_batch_first = [this](auto later) {
    const NodeStep step = At(1);
    coordinator_.Start(step, 0, ReadOperation{{0, "a"}});
    coordinator_.Start(step, 1, std::move(later));
    coordinator_.reads().batches().SendAll(step);
    const FrameReader first(effects_.outbox.FrameOf(effects_.outbox.sends.at(0)));
    return FrameType(first.fields()) == SameRequest::kType;
  };
  const Key key{0, "{a}other"};
  PutOperation put;
  put.key = key;
  EXPECT_TRUE(sends_batch_first(put));
  EXPECT_TRUE(sends_batch_first(ReadOperation{.key = key, .peeks = true}));
  EXPECT_TRUE(sends_batch_first(DeleteOperation{key}));
  EXPECT_TRUE(sends_batch_first(sim::MakeProgram(key, {"incr", key.bytes})));
  EXPECT_FALSE(sends_batch_first(DeleteOperation{.key = {0, "b"}, .w = 1}));
}

TEST_F(ReadBatchesTest, AnotherNodeOrALaterPlacementAnswersNoRead) {
  Get(1, {"a"});
  coordinator_.reads().OnSameResponse(At(2), ThirdReplica()[0], {request_, 0, "\1"});
  EXPECT_TRUE(effects_.answers.empty());
  coordinator_.reads().OnSameResponse(At(2), peer_, {request_, context_.placement() + 1, "\1"});
  EXPECT_TRUE(effects_.answers.empty());
}

TEST_F(ReadBatchesTest, ASilentPeerDelaysNeitherTheHedgeNorTheLastDeadline) {
  const int64_t final_ms = 1 + 2 * context_.options.replica_timeout_ms;
  int64_t ms = 1 + context_.options.hedge_delay_ms;
  Get(1, {"a"});
  EXPECT_EQ(coordinator_.NextDeadline(), ms * kMs);
  coordinator_.Tick(At(ms));
  EXPECT_EQ(ReceiversOf<ReadRequest>(), ThirdReplica());
  while (effects_.answers.empty() && ms <= final_ms) coordinator_.Tick(At(++ms));
  ASSERT_EQ(ms, final_ms);
  EXPECT_TRUE(std::holds_alternative<NoQuorum>(effects_.answers[0].result));
}

TEST_F(ReadBatchesTest, AResponseAfterTheHedgeAnswersOnce) {
  Store("a", "value");
  Get(1, {"a"});
  coordinator_.Tick(At(1 + context_.options.hedge_delay_ms));
  Respond(30, "\1");
  EXPECT_EQ(ValueOf(0), "value");
  Respond(31, "\1");
  EXPECT_TRUE(effects_.answers.empty());
}

TEST_F(ReadBatchesTest, APauseOfThisNodeDoesNotCount) {
  Get(1, {"a"});
  coordinator_.Forgive(5000 * kMs);
  coordinator_.Tick(At(5002));
  EXPECT_TRUE(effects_.outbox.sends.empty());
  Respond(5002, "\1");
  EXPECT_EQ(ValueOf(0), "nothing");
}

TEST_F(ReadBatchesTest, ALostLinkOrANewPlacementMakesTheReadAskAgain) {
  Get(1, {"a"});
  context_.liveness.Suspect(peer_);
  coordinator_.OnPeerLost(At(2), peer_);
  EXPECT_EQ(ReceiversOf<ReadRequest>(), ThirdReplica());
  Get(3, {"b"});
  coordinator_.OnPlacementChanged(At(4));
  Respond(5, "\1");
  EXPECT_TRUE(effects_.answers.empty());
}

TEST_F(ReadBatchesTest, AMalformedCopyIsNotTakenForNothing) {
  const KeyRef key = context_.Locate(0, "{k}a");
  std::string image;
  AppendRecord(7, 0, key.bytes, Object(), 0, &image, "no object");
  engine_.Put(key.position, image);
  Get(1, {"a"});
  Respond(2, "\1");
  EXPECT_TRUE(effects_.answers.empty());
  coordinator_.Tick(At(1 + context_.options.hedge_delay_ms));
  EXPECT_EQ(ReceiversOf<ReadRequest>().size(), 2U);
}

TEST_F(ReadBatchesTest, AFullBatchLeavesAndTheNextBegins) {
  Get(1, std::vector<std::string>(ReadBatches::kMostReads + 1, "a"));
  EXPECT_EQ(ReceiversOf<SameRequest>().size(), 2U);
}

TEST_F(ReadBatchesTest, NoBatchTakesALargeValue) {
  Store("large", std::string(Cell::kMostValueBytes + 1, 'x'));
  Get(1, {"large"});
  EXPECT_TRUE(ReceiversOf<SameRequest>().empty());
  Store("cell", std::string(Cell::kMostValueBytes, 'x'));
  Get(2, {"cell"});
  EXPECT_EQ(ReceiversOf<SameRequest>().size(), 1U);
}

TEST_F(ReadBatchesTest, APeerConfirmsOnlyItsOwnVersions) {
  const uint64_t hash = Store("a", "value");
  EXPECT_EQ(AskPeer({{"a", hash}, {"a", hash + 1}, {"a", 0}, {"b", 0}, {"b", hash}}),
            std::string("\1\0\0\1\0", 5));
  std::vector<std::pair<uint64_t, bool>> others;
  ForEachSent<SameResponse>([&](NodeId, const SameResponse& response) {
    for (Reader in(response.others); !in.done();) {
      const FarVersion version = FarVersion::Read(&in);
      others.emplace_back(version.offset, !version.object.empty());
    }
  });
  EXPECT_EQ(others, (std::vector<std::pair<uint64_t, bool>>{{1, true}, {2, true}, {4, false}}));
  EXPECT_TRUE(ReceiversOf<ReadResponse>().empty());
  EXPECT_EQ(AskPeer({ReadBatches::kMostReads + 1, {"a", hash}}), "no response");
}

TEST_F(ReadBatchesTest, ALargeVersionThatDiffersComesInAnAnswerOfItsOwn) {
  Store("large", std::string(ReadBatches::kMostRecordBytes, 'x'));
  EXPECT_EQ(AskPeer({{"b", 0}, {"large", 1}}), std::string("\1\0", 2));
  std::vector<uint64_t> others;
  ForEachSent<ReadResponse>([&](NodeId, const ReadResponse& r) {
    others.push_back(r.request);
    EXPECT_EQ(r.slot, context_.Locate(0, Tagged("large")).position.slot);
  });
  EXPECT_EQ(others, std::vector<uint64_t>{7 + 1});
}

TEST_F(ReadBatchesTest, AVersionThatIsNotStoredHoldsUpOnlyItsOwnRead) {
  const uint64_t hash = Store("a", "value");
  engine_.unstored = context_.Locate(0, Tagged("a")).position;
  EXPECT_EQ(AskPeer({{"a", hash}, {"b", 0}}), std::string("\0\1", 2));
  EXPECT_EQ(effects_.outbox.sends.at(0).after, 0U);
  EXPECT_EQ(effects_.outbox.sends.at(1).after, FragileEngine::kUnstored);
  Get(2, {"a", "b"});
  Respond(3, "\1\1");
  EXPECT_EQ(effects_.answers.at(0).after, FragileEngine::kUnstored);
  EXPECT_EQ(effects_.answers.at(1).after, 0U);
}

TEST_F(ReadBatchesTest, ANodeThatMayHaveLostWritesTakesNoPart) {
  context_.catch_up.Lose();
  EXPECT_EQ(AskPeer({{"a", 0}}), std::string(1, '\0'));
  Get(1, {"a"});
  EXPECT_TRUE(ReceiversOf<SameRequest>().empty());
}

}  // namespace
}  // namespace cartwheel
