// Fields that have no encoder and decoder of their own. One node writes each, and the test compares
// it with its sample. Another node reads those bytes, and the test checks what that node then does.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "cluster/ring/sites.h"
#include "cluster/strict/copy/ledger.h"
#include "cluster/strict/shared/calls.h"
#include "commands/programs.h"
#include "tests/unit/formats/frozen_ring.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

// It lies above all births that a node draws at its start.
constexpr uint64_t kLateBirth = kTime + (uint64_t{1} << 44);

// With one replica, node A has every key.
ClusterState RingWithReplicas(uint8_t replicas) {
  ClusterState state = SettledRing();
  state.settings.n = state.serving.n = state.target.n = replicas;
  state.settings.r = state.settings.w = static_cast<uint8_t>(replicas / 2 + 1);
  if (replicas == 1) std::ranges::fill(state.serving.owners, 0);
  return state;
}

// Node C is a site of its own, and the home site of database 1.
ClusterState RingWithFarSite() {
  constexpr uint8_t kFar = 5;
  ClusterState state = RingWithReplicas(1);
  const Placement alone{1, {state.serving.seats.back()}, state.serving.owners};
  state.serving.seats.pop_back();
  state = WithNamedSites(state);
  state.members.back().site = kFar;
  state.sites.push_back({kFar, "far", SiteStatus::kNormal, state.epoch, alone});
  state.home_sites = {{1, {kFar, false}}};
  return state;
}

ClusterState RingWithStrictDatabase() {
  ClusterState state = RingWithReplicas(3);
  state.strict = {{1, {StrictMode::kOn, 0x1010}}};
  return state;
}

// A command in database 1, whose keys share a slot.
ProgramOperation ProgramOfWords(const CommandWords& words) {
  ProgramCall call;
  call.commands.push_back(CommandIn(1, words));
  call.may_wait = (call.commands[0].row->flags & kBlocking) != 0;
  std::string bytes;
  EncodeCall(call, &bytes);
  return {{1, "k"}, std::move(bytes)};
}

std::string ReplyAt(FrozenRing* ring, NodeId id, const CommandWords& words) {
  return ring->Await<ProgramAnswer>(ring->Begin(id, ProgramOfWords(words))).outcome.reply;
}

TEST(FormatOfExchanges, RenewalsStayAsFrozen) {
  FrozenRing ring(RingWithFarSite());
  ring.Start({kNodeA, kNodeB, kNodeC});
  const uint64_t stays = ring.Begin(kNodeA, ProgramOfWords({"blpop", "k", "0"}));
  const uint64_t ends = ring.Begin(kNodeA, ProgramOfWords({"blpop", "k", "0"}));
  ring.Run(10'000);  // the gateway would have ended waits that nobody renews
  ring.Forget();
  ring.Give(kNodeA, ClientOp{kNobody, EndWaitOperation{ends, WaitEnd::kUnblocked}});
  ring.Run(1);
  const auto renewals = ring.Received<HomeRenewal>(kNodeC);
  ASSERT_FALSE(renewals.empty());
  Samples(2, "site_renewals").Check("one_stays_and_one_ends", renewals.back().calls);
  EXPECT_TRUE(ring.Await<ProgramAnswer>(ends).outcome.reply.starts_with("-UNBLOCKED"));
  EXPECT_EQ(ReplyAt(&ring, kNodeC, {"rpush", "k", "v"}), ":1\r\n");
  EXPECT_EQ(ring.Await<ProgramAnswer>(stays).outcome.reply, "*2\r\n$1\r\nk\r\n$1\r\nv\r\n");
}

// Node B agrees only if it reads that the absent site knows none of the actors.
TEST(FormatOfExchanges, ActorsOfAReapingStayAsFrozen) {
  FrozenRing ring(RingWithFarSite());
  for (const uint64_t counter : {1, 300}) {
    CausalContext seen;
    seen.AddRun({{kNodeA, kLateBirth}, 1, counter});
    Sibling tombstone = ValueAt({{kNodeB, kLateBirth + 1}, counter}, "");
    tombstone.kind = Kind::kTombstone;
    Object object;
    PutInto(&object, seen, std::move(tombstone));
    ring.Store(kNodeA, {0, std::to_string(counter)}, object);
  }
  ring.Start({kNodeA, kNodeB});
  const StatusCounters& counters = ring.node(kNodeA).status().counters();
  for (int second = 0; second < 600 && counters.tombstones_dropped == 0; ++second) ring.Run(1000);
  ASSERT_EQ(counters.tombstones_dropped, 2U);
  Samples(2, "reaped_actors").Check("two_keys", ring.Received<ReapRequest>(kNodeB).back().actors);
}

// The minter goes on with the actor of each record. The hash gets an empty head.
TEST(FormatOfExchanges, MintedHeadsStayAsFrozen) {
  const std::vector<CommandWords> sets = {{"set", "plain", "one"},
                                          {"set", "hash", "two"},
                                          {"set", "expiring", "three", "pxat", "32503680000000"}};
  const ClusterState state = RingWithReplicas(3);
  const Ring seats(state);
  const auto replicas = seats.Replicas(PlaceOf(1, "k").slot);
  const NodeId coordinator = replicas[1];
  FrozenRing ring(state);
  CommandRun run;
  for (const CommandWords& words : sets) {
    const Object old = words[1] == "hash" ? After({{"hset", "k", "f", "v"}}).object : StringOf("v");
    for (const NodeId id : replicas) {
      ring.Store(id, {1, words[1]}, old, id == replicas[0] ? kLateBirth : 0);
    }
    run.commands.push_back({.row = FindProgram("set"),
                            .at = PlaceOf(1, words[1]),
                            .db = 1,
                            .first_word = static_cast<uint32_t>(run.words.size()),
                            .words = static_cast<uint32_t>(words.size()),
                            .keys = {1, 1},
                            .way = CommandRun::Way::kPut});
    run.words.insert(run.words.end(), words.begin(), words.end());
  }
  ring.Start({kNodeA, kNodeB, kNodeC});
  ring.Give(coordinator, SentRun{100, &run});
  ring.Run(1);
  const auto responses = ring.Received<MintsResponse>(coordinator);
  ASSERT_EQ(responses.size(), 1U);

  // The coordinator draws the operations' ids at random. In the sample they begin at 0x1001.
  std::string heads(responses[0].heads);
  for (const uint64_t index : {0, 2}) {
    const size_t at = heads.find(BytesOfNumbers({responses[0].request + index}));
    ASSERT_NE(at, std::string::npos);
    heads.replace(at, sizeof(uint64_t), BytesOfNumbers({0x1001 + index}));
  }
  Samples(2, "minted_heads").Check("three_sets", heads);

  // The third replica gets the objects that the coordinator has made of the heads, lazily.
  ring.Run(10);
  const std::string writes = ring.Received(replicas[2], &WritesRequest::writes);
  for (const size_t index : {0, 2}) {
    const ReadOperation read{{1, std::string(sets[index][1])}, 1};
    const Object minted = ring.Await<ReadAnswer>(ring.Begin(replicas[0], read)).object;
    ASSERT_EQ(minted.siblings.size(), 1U);
    EXPECT_EQ(minted.siblings[0].bytes.view(), sets[index][2]);
    std::string encoded;
    EncodeObject(minted, &encoded);
    EXPECT_NE(writes.find(encoded), std::string::npos) << sets[index][1];
  }
}

// Nodes A and B have a string and a set, and elect the home. Node C comes later, without the set.
class FormatOfStrictExchanges : public testing::Test {
 protected:
  void SetUp() override {
    for (const NodeId id : {kNodeA, kNodeB, kNodeC}) {
      ring_.Store(id, {1, "string"}, string_);
      if (id != kNodeC) ring_.Store(id, {1, "set"}, After({{"sadd", "k", "member"}}).object);
    }
    ring_.Start({kNodeA, kNodeB});
    ring_.Forget();
    ring_.Start({kNodeC});
    const auto feeds = ring_.Received<FeedRequest>(kNodeC);
    ASSERT_FALSE(feeds.empty());
    home_ = feeds.back().ballot.node;
    follower_ = home_ == kNodeA ? kNodeB : kNodeA;
  }

  // Node C coordinates the operation. Its call and the text of the reply each get a sample.
  template <typename Wanted>
  Wanted Check(Samples* samples, const std::string& name, decltype(ClientOp::operation) operation) {
    ring_.Forget();
    auto answer = ring_.Await<Wanted>(ring_.Begin(kNodeC, std::move(operation)));
    samples->Check(name + ".call", ring_.Received(home_, &CallsRequest::calls));
    const std::string replies = ring_.Received(kNodeC, &CallsResponse::replies);
    Reader in(replies);
    const std::string_view text = strict::LaneReply::Read(&in).text;
    if (!text.empty()) samples->Check(name + ".text", text);
    return answer;
  }

  const Object string_ = StringOf("value");
  FrozenRing ring_{RingWithStrictDatabase()};
  NodeId home_ = 0;
  NodeId follower_ = 0;
};

TEST_F(FormatOfStrictExchanges, SumsOfACopyStayAsFrozen) {
  const auto requests = ring_.Received<PieceRequest>(home_);
  ASSERT_FALSE(requests.empty());
  Samples(2, "strict_sums").Check("only_the_string", requests.front().sums);
  const std::string pieces = ring_.Received(kNodeC, &PieceResponse::piece);
  EXPECT_NE(pieces.find("member"), std::string::npos);
  EXPECT_EQ(pieces.find("value"), std::string::npos);
}

TEST_F(FormatOfStrictExchanges, CallsStayAsFrozen) {
  Samples samples(2, "strict_calls");
  const Key key{1, "string"};
  EXPECT_EQ(ReplyAt(&ring_, kNodeC, {"exists", "string"}), ":1\r\n");  // opens the lane
  EXPECT_TRUE(Check<ReadAnswer>(&samples, "read", ReadOperation{key}).object == string_);
  const ReadOperation watch{.key = key, .watches = true};
  EXPECT_EQ(Check<ReadAnswer>(&samples, "watch", watch).watched,
            WatchedVersion(string_, {kWallMs}));

  const auto page = Check<ScanAnswer>(&samples, "scan", ScanOperation{1, 0, 300});
  ASSERT_EQ(page.keys.size(), 2U);
  EXPECT_EQ(page.cursor, 0U);
  EXPECT_TRUE(page.keys[0].key == "set" && page.keys[0].type == KeyType::kSet);
  EXPECT_TRUE(page.keys[1].key == "string" && page.keys[1].type == KeyType::kString);
  EXPECT_EQ(Check<CountAnswer>(&samples, "count", CountOperation{1}).keys, 2U);

  Check<PutAnswer>(&samples, "remove", PutOperation{key, string_.context, Kind::kTombstone, ""});
  EXPECT_EQ(ReplyAt(&ring_, home_, {"exists", "string"}), ":0\r\n");
  Check<PutAnswer>(&samples, "set", PutOperation{key, {}, Kind::kValue, "new", kFarMs});
  EXPECT_EQ(ReplyAt(&ring_, home_, {"pexpiretime", "string"}), ":32503680000000\r\n");
  EXPECT_TRUE(Check<DeleteAnswer>(&samples, "delete", DeleteOperation{key}).deleted);
}

// The coordinator dies before it has the popped elements, so the home runs the put-backs.
TEST_F(FormatOfStrictExchanges, PutBacksStayAsFrozen) {
  EXPECT_EQ(ReplyAt(&ring_, kNodeC, {"rpush", "list", "a", "b", "c", "d"}), ":4\r\n");
  EXPECT_EQ(ReplyAt(&ring_, kNodeC, {"zadd", "zset", "1.5", "m"}), ":1\r\n");
  const CommandWords range = {"lrange", "list", "0", "-1"};
  const std::string whole = ReplyAt(&ring_, home_, range);
  ring_.Forget();
  ring_.Begin(kNodeC, ProgramOfWords({"blmpop", "0", "1", "list", "left", "count", "2"}));
  ring_.Begin(kNodeC, ProgramOfWords({"brpop", "list", "0"}));
  ring_.Begin(kNodeC, ProgramOfWords({"bzpopmin", "zset", "0"}));
  ring_.Kill(kNodeC);
  ring_.Run(100);
  EXPECT_EQ(ReplyAt(&ring_, home_, range), "*1\r\n$1\r\nc\r\n");

  std::string put_backs;
  for (const FeedRequest& feed : ring_.Received<FeedRequest>(follower_)) {
    if (feed.kind != FeedRequest::Kind::kBatch) continue;
    Reader in(feed.batch);
    strict::Ledger ledger;
    ASSERT_TRUE(ledger.Decode(&in));
    for (const strict::Receipt& receipt : ledger.receipts) put_backs += receipt.put_backs.view();
  }
  Samples(2, "strict_put_backs").Check("three_pops", put_backs);
  ring_.Run(10'000);
  EXPECT_EQ(ring_.node(home_).status().counters().pops_put_back, 3U);
  EXPECT_EQ(ReplyAt(&ring_, home_, range), whole);
  EXPECT_EQ(ReplyAt(&ring_, home_, {"zscore", "zset", "m"}), "$3\r\n1.5\r\n");
}

}  // namespace
}  // namespace cartwheel::frozen
