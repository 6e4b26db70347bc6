// Stories of search: what must not fail, what must fail aloud, and what a strict database shows.
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "base/text.h"
#include "cluster/messages/messages.h"
#include "search/definition.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/search/reference.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

class SearchedRing : public SmallWorld {
 public:
  static constexpr size_t kDocuments = 40;

  explicit SearchedRing(int nodes, bool is_strict = false)
      : SmallWorld(Shape(nodes, is_strict)), db(is_strict ? 1 : 0) {
    Ask(0, {0, CreationOfIndex(db, false)});
    for (size_t i = 1; i <= kDocuments; ++i)
      Do(0, {"hset", "hash" + std::to_string(i), "n", std::to_string(i)});
    Run(2000);
  }

  void Do(int node, const std::vector<std::string_view>& words) {
    const Answer answer = Ask(node, {0, MakeProgram({db, std::string(words[1])}, words)});
    EXPECT_TRUE(std::holds_alternative<ProgramAnswer>(answer.result));
  }
  static SearchFindings FindingsOf(const Answer& answer) {
    const auto* const found = std::get_if<SearchAnswer>(&answer.result);
    EXPECT_NE(found, nullptr) << "result " << answer.result.index();
    return found != nullptr ? *found->findings : SearchFindings();
  }
  SearchFindings Find(int node, const DrawnQuery& query = {}) {
    return FindingsOf(Ask(node, {0, query.Operation(db)}));
  }
  SearchFindings Send(int node, SearchOperation::Verb verb) {
    return FindingsOf(Ask(node, {0, SearchOperation{.verb = verb, .db = db, .name = "hash"}}));
  }
  int Home() const { return world.IndexOf(world.node(0).status().StrictDatabases().at(0).home); }

  const uint32_t db;

 private:
  static WorldOptions Shape(int nodes, bool is_strict) {
    WorldOptions options;
    options.nodes = nodes;
    options.settings.partitions = 16;
    options.programs.slice_work = 4000;
    if (is_strict) options.strict = {1, 1};
    return options;
  }
};

TEST(RingSearch, ACursorGivesEachRowOnceThroughAllNodesWhileOneHangs) {
  using Verb = SearchOperation::Verb;
  SearchedRing ring(5);
  SearchOperation operation{.verb = Verb::kAggregate, .name = "hash"};
  operation.words = {"*", "LOAD", "1", "@__key", "WITHCURSOR", "COUNT", "3"};
  std::multiset<std::string> keys;
  for (int turn = 0; operation.words[0] != "0"; ++turn) {
    // The cursor's node then gets the same call several times.
    if (turn == 6)
      ring.world.Pause(0, ring.world.now_us() + NodeOptions().replica_timeout_ms * 500);
    const std::string reply = SearchedRing::FindingsOf(ring.Ask(turn % 5, {0, operation})).reply;
    ASSERT_FALSE(reply.empty()) << turn;
    const std::vector<std::string_view> lines = SplitAt(reply, "\r\n");
    for (const std::string_view line : lines) {
      if (line.starts_with("hash")) keys.emplace(line);
    }
    operation.verb = Verb::kReadCursor;
    operation.words = {std::string(lines.back().substr(1))};
  }
  EXPECT_EQ(keys.size(), SearchedRing::kDocuments);
  EXPECT_EQ(std::set(keys.begin(), keys.end()).size(), SearchedRing::kDocuments);
}

TEST(RingSearch, TakesNoAnswerOfAnotherOperation) {
  for (int bit = 56; uint64_t{1} << bit < kFirstOwnOperation; ++bit) {
    SearchedRing ring(3);
    const uint64_t query = ring.Begin(0, {0, DrawnQuery().Operation(0)});
    const uint64_t first = uint64_t{1} << bit;
    constexpr uint64_t kOthers = 200;
    for (uint64_t id = first; id < first + kOthers; ++id)
      ring.world.Submit(0, {id, MakeProgram({0, "n"}, {"incr", "n"})});
    ring.Run(1000);
    const auto answers = ring.Take();
    ASSERT_EQ(answers.size(), kOthers + 1) << bit;
    for (const auto& [id, answer] : answers)
      EXPECT_EQ(std::holds_alternative<ProgramAnswer>(answer.result), id != query) << bit;
    EXPECT_EQ(SearchedRing::FindingsOf(answers.at(query)).hits.size(), SearchedRing::kDocuments);
  }
}

TEST(RingSearch, NoQueryFailsIfANodeDiesOrHangs) {
  for (const int variant : {0, 1, 2, 3}) {
    const bool is_strict = variant >= 2;
    SearchedRing ring(5, is_strict);
    const int victim = is_strict ? ring.Home() : 1;
    for (int i = 0; i < 20; ++i) {
      ring.Begin((victim + 1 + i % 4) % 5, {0, DrawnQuery().Operation(ring.db)});
      ring.Run(1);
      if (i == 10 && variant % 2 == 0) ring.world.Crash(victim, Loss::kNothing);
      if (i == 10 && variant % 2 == 1) ring.world.Pause(victim, ring.world.now_us() + 60'000'000);
    }
    ring.Run(3000);
    const auto answers = ring.Take();
    EXPECT_EQ(answers.size(), 20) << variant;
    for (const auto& [id, answer] : answers)
      EXPECT_EQ(SearchedRing::FindingsOf(answer).hits.size(), SearchedRing::kDocuments) << variant;
  }
}

TEST(RingSearch, FailsIfAPartitionHasTooFewReplicas) {
  SearchedRing ring(3);
  ring.world.set_tamper([](Delivery* delivery) {
    if (delivery->Is(MatchesRequest::kType)) delivery->Lose();
  });
  const Answer answer = ring.Ask(0, {0, DrawnQuery().Operation(0)}, 5000);
  EXPECT_TRUE(std::holds_alternative<NoQuorum>(answer.result));
}

TEST(RingSearch, AsksForMoreIfEachReplicaHasAnOutdatedBest) {
  SearchedRing ring(3);
  const Node& third = ring.world.node(2);
  std::vector<std::string> keys;
  for (int i = 100; keys.size() < 2; ++i) {
    const std::string key = "hash" + std::to_string(i);
    if (third.keys().HomeInReach(third.keys().SlotOf({0, key})) == third.id()) keys.push_back(key);
  }
  for (const std::string& key : keys) ring.Do(2, {"hset", key, "n", "100"});
  ring.Run(10);
  ring.world.set_anti_entropy(false);
  for (const int node : {0, 1}) {
    ring.world.set_tamper([node](Delivery* delivery) {
      if (delivery->Is(MergeRequest::kType) || delivery->Is(CompareRequest::kType) ||
          (delivery->to == node &&
           (delivery->Is(WritesRequest::kType) || delivery->Is(VoteRequest::kType))))
        delivery->Lose();
    });
    ring.Do(2, {"hset", keys[static_cast<size_t>(node)], "n", "1"});
    ring.Run(10);
  }
  ring.world.Crash(2, Loss::kNothing);
  ring.Run(10);
  const auto hits = ring.Find(0, {.order = DrawnQuery::Order::kFalling, .limit = 1}).hits;
  ASSERT_EQ(hits.size(), 1);
  EXPECT_EQ(hits[0].key, "hash40");
}

TEST(RingSearch, EachNodeFollowsTheDefinitionsWithoutAQuery) {
  SearchedRing ring(5);
  for (int node = 0; node < 5; ++node) {
    ring.world.Crash(node, Loss::kNothing);
    ring.world.Start(node);
    ring.Run(3000);
    ASSERT_EQ(ring.world.node(node).status().Indexes().size(), 1);
    EXPECT_GT(ring.world.node(node).status().Indexes()[0].documents, 0);
  }
  ring.world.set_tamper([](Delivery* delivery) {
    if (delivery->Is(IndexesNotice::kType)) delivery->Lose();
  });
  ring.Send(0, SearchOperation::Verb::kDrop);
  EXPECT_EQ(ring.Find(4).outcome, SearchFindings::Outcome::kNoIndex);
  ring.Run(5000);
  for (int node = 0; node < 5; ++node)
    EXPECT_TRUE(ring.world.node(node).status().Indexes().empty());
}

TEST(RingSearch, OnlyANewIndexShowsAnIncompleteCount) {
  SearchedRing ring(1);
  ring.world.Reconfigure(0, [](LiveOptions* options) {
    options->replica_timeout_ms = 1;
    options->programs.slice_work = 1;
  });
  ring.world.Crash(0, Loss::kNothing);
  ring.world.Start(0);
  EXPECT_EQ(ring.Send(0, SearchOperation::Verb::kInfo).total, SearchedRing::kDocuments);
  ring.Run(2000);
  ring.Send(0, SearchOperation::Verb::kDrop);
  ring.Ask(0, {0, CreationOfIndex(0, false)});
  EXPECT_LT(ring.Send(0, SearchOperation::Verb::kInfo).figures.built_permille, 1000);
}

TEST(RingSearch, AnIndexPastItsMemorySaysSoUntilItHasRoom) {
  SearchedRing ring(1);
  ring.world.Reconfigure(0, [](LiveOptions* options) { options->index_bytes = 100; });
  ring.Do(0, {"hset", "hash0", "n", "no number"});
  EXPECT_TRUE(ring.Find(0).error.starts_with("OOM"));
  EXPECT_TRUE(ring.Send(0, SearchOperation::Verb::kInfo).figures.is_past_memory);
  ring.world.Reconfigure(0, [](LiveOptions* options) { options->index_bytes = 0; });
  EXPECT_EQ(ring.Find(0).total, SearchedRing::kDocuments);
  EXPECT_EQ(ring.Send(0, SearchOperation::Verb::kInfo).figures.failures, 1);
}

TEST(RingSearch, AnIndexPastItsMemoryReturnsWhenItsKeysShrink) {
  SearchedRing ring(1);
  const uint64_t bytes = ring.world.node(0).status().Indexes()[0].figures.bytes;
  ring.world.Reconfigure(0, [&](LiveOptions* options) { options->index_bytes = bytes + 5000; });
  const std::string long_key = "hash" + std::string(20'000, 'x');
  ring.Do(0, {"hset", long_key, "n", "1"});
  EXPECT_TRUE(ring.Find(0).error.starts_with("OOM"));
  ring.Do(0, {"del", long_key});
  EXPECT_EQ(ring.Find(0).total, SearchedRing::kDocuments);
}

TEST(RingSearch, SteadyWritesStarveNoBuild) {
  SearchedRing ring(1);
  ring.Send(0, SearchOperation::Verb::kDrop);
  for (const bool on_json : {false, true}) ring.Begin(0, {0, CreationOfIndex(0, on_json)});
  for (int i = 0; i < 20'000; ++i) {
    const std::string key = "hash" + std::to_string(i % 100);
    ring.Begin(0, {0, MakeProgram({0, key}, {"hset", key, "n", std::to_string(i)})});
    if (i % 10 == 0) ring.world.RunUntil(ring.world.now_us() + 100);
  }
  const auto indexes = ring.world.node(0).status().Indexes();
  ASSERT_EQ(indexes.size(), 2);
  for (const auto& index : indexes) EXPECT_EQ(index.figures.built_permille, 1000) << index.name;
}

TEST(RingSearch, AStrictQuerySeesNoHalfOfATransaction) {
  SearchedRing ring(3, true);
  const int home = ring.Home();
  for (int i = 100; i < 400; ++i) {
    const std::string number = std::to_string(i);
    ring.Begin(home, {0, MakeTransaction({1, "hash1"}, {{"hset", "hash1", "n", number},
                                                        {"hset", "hash9", "n", number}})});
    if (i % 50 == 10) ring.Begin(home, {0, DrawnQuery().Operation(1)});
    ring.world.RunUntil(ring.world.now_us() + 500);
  }
  int queries = 0;
  for (const auto& [id, answer] : ring.Take()) {
    if (!std::holds_alternative<SearchAnswer>(answer.result)) continue;
    const auto hits = SearchedRing::FindingsOf(answer).hits;
    ASSERT_EQ(hits.size(), SearchedRing::kDocuments);
    EXPECT_EQ(hits.front().contents, hits.back().contents);
    ++queries;
  }
  EXPECT_GE(queries, 4);
}

TEST(RingSearch, AStrictQueryShowsNoWriteThatLacksAMajority) {
  SearchedRing ring(3, true);
  const int home = ring.Home();
  bool is_held = false;
  ring.world.set_tamper([&](Delivery* delivery) {
    const bool is_first = delivery->Is(MatchesRequest::kType) && !std::exchange(is_held, true);
    if (is_first || (is_held && delivery->Is(FeedRequest::kType))) delivery->Lose();
  });
  const uint64_t query = ring.Begin((home + 1) % 3, {0, DrawnQuery().Operation(1)});
  ring.Run(30);
  ring.Begin(home, {0, MakeProgram({1, "hash1"}, {"del", "hash1"})});
  ring.Run(150);
  ring.world.Crash(home, Loss::kNothing);
  ring.Run(5);
  ring.world.set_tamper({});
  ring.Run(3000);
  EXPECT_EQ(SearchedRing::FindingsOf(ring.Take()[query]).total, SearchedRing::kDocuments);
}

// The index "temp" covers the same documents, and may be idle for ten seconds.
struct TemporaryRing : SearchedRing {
  explicit TemporaryRing(bool is_strict = false, IndexForm form = IndexForm::kTemporary)
      : SearchedRing(5, is_strict) {
    Ask(0, {0, Creation(form)});
  }
  SearchOperation Creation(IndexForm form = IndexForm::kTemporary) const {
    const auto words = SplitAt("temp PREFIX 1 hash TEMPORARY 10 SCHEMA n NUMERIC", " ");
    return {SearchOperation::Verb::kCreate,
            0,
            0,
            db,
            "temp",
            {ParseIndexDefinition(words, form).value()->stored}};
  }
  SearchOperation Use() const { return {SearchOperation::Verb::kQuery, 0, 0, db, "temp", {"*"}}; }
  size_t Indexes(int node) { return Send(node, SearchOperation::Verb::kList).names.size(); }
  // The member that ends indexes, and those behind it.
  int Member(size_t place) const {
    return world.IndexOf(world.node(4).cluster().state().members[place].id);
  }
};

TEST(TemporaryIndex, EndsOnlyAfterTheLastUseThroughAnyNode) {
  for (const bool is_strict : {false, true}) {
    TemporaryRing ring(is_strict);
    for (int i = 0; i < 10; ++i) {
      ring.Run(9000);
      if (i % 2 == 0) {
        EXPECT_EQ(ring.FindingsOf(ring.Ask(i % 5, {0, ring.Use()})).total, ring.kDocuments);
      } else {
        ring.Do(i % 5, {"hset", "hash1", "n", std::to_string(i)});
      }
    }
    ring.Run(9000);
    EXPECT_EQ(ring.Find(0).total, ring.kDocuments);
    ring.Run(3000);
    EXPECT_EQ(ring.Find(0).total, 0U);
    EXPECT_EQ(ring.Indexes(0), 1U);
  }
}

TEST(TemporaryIndex, OfAnEarlierFormStays) {
  TemporaryRing ring(false, IndexForm::kRanked);
  ring.Run(15'000);
  EXPECT_EQ(ring.Find(0).total, ring.kDocuments);
}

TEST(TemporaryIndex, ADeadNodeMayHaveUsedItLast) {
  for (const size_t place : {0, 2}) {
    TemporaryRing ring;
    const int victim = ring.Member(place);
    const int other = ring.Member(1);
    ring.Run(8000);
    ring.Ask(victim, {0, ring.Use()});
    ring.world.Crash(victim, Loss::kNothing);
    ring.Run(9000);
    EXPECT_EQ(ring.Find(other).total, ring.kDocuments);
    ring.Run(4000);
    EXPECT_EQ(ring.Find(other).total, 0U);
  }
}

TEST(TemporaryIndex, ClientsWaitUntilAnotherNodeHasEndedIt) {
  TemporaryRing ring;
  const int first = ring.Member(0);
  const int other = ring.Member(3);
  ring.Run(9000);
  // A query would take so long that the index might end meanwhile.
  const auto held = [&] { return ring.world.engine(first).CountKeys(0, 0, kSlotCount - 1).keys; };
  const uint64_t all = held();
  for (int ms = 0; held() == all; ++ms) {
    ASSERT_LT(ms, 5000);
    ring.Run(1);
  }
  ring.world.Crash(first, Loss::kNothing);
  ASSERT_EQ(ring.Indexes(other), 2U);
  const uint64_t query = ring.Begin(other, {0, ring.Use()});
  EXPECT_EQ(ring.FindingsOf(ring.Ask(other, {0, ring.Creation()}, 9000)).outcome,
            SearchFindings::Outcome::kDone);
  ring.Run(1000);
  EXPECT_EQ(ring.FindingsOf(ring.Take().at(query)).total, 0U);
  ring.Do(other, {"hset", "hash1", "n", "1"});
  ring.world.Start(first);
  ring.Run(5000);
  EXPECT_EQ(ring.Find(other).total, 1U);
}

}  // namespace
}  // namespace cartwheel::sim
