#include <gtest/gtest.h>

#include "storage/object.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

struct SortedSetRunner : KeyRunner {
  SortedSetRunner() : KeyRunner({{"z", {}}, {"y", {}}, {"out", {}}, {"s", Holding("x")}}) {}

  // The bulk strings of the reply, with a blank between them.
  std::string Show(const Words& words) {
    std::string text;
    for (const std::string& bulk : BulksIn(Run(words))) text += (text.empty() ? "" : " ") + bulk;
    return text;
  }
  std::string All(std::string_view key = "z") {
    return Show({"zrange", key, "0", "-1", "withscores"});
  }
  std::vector<std::string> Events() const {
    std::vector<std::string> names;
    for (const KeyspaceEvent& event : outcome().events) names.push_back(event.name);
    return names;
  }
  std::string RunNoting(const Words& words, Resp resp = Resp::k2) {
    ProgramCall call = CallOf(words);
    call.wants_events = true;
    call.resp = resp;
    return Run(call).value_or("a key is missing");
  }
};
using EventNames = std::vector<std::string>;

TEST(SortedSetsTest, ElementsAreSortedByScoreAndThenByName) {
  SortedSetRunner run;
  EXPECT_EQ(run.Run({"zadd", "z", "2", "b", "-inf", "least", "2", "a", "inf", "most"}), Number(4));
  EXPECT_EQ(run.All(), "least -inf a 2 b 2 most inf");
  EXPECT_EQ(run.Run({"zadd", "z", "3", "a", "2", "b", "0", "c"}), Number(1));
  EXPECT_EQ(run.All(), "least -inf c 0 b 2 a 3 most inf");
  EXPECT_EQ(run.Run({"zrank", "z", "b"}), Number(2));
  EXPECT_EQ(run.Run({"zrevrank", "z", "b"}), Number(2));
  EXPECT_EQ(run.Run({"zrevrank", "z", "most"}), Number(0));
  EXPECT_EQ(run.Run({"zrank", "z", "nosuch"}), kNull);
  EXPECT_EQ(run.Run({"zcard", "z"}), Number(5));
  EXPECT_EQ(run.Run({"zmscore", "z", "a", "nosuch"}), "*2\r\n" + Bulk("3") + kNull);
}

TEST(SortedSetsTest, OptionsOfZAddChooseWhatChanges) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "5", "a"});
  EXPECT_EQ(run.Run({"zadd", "z", "nx", "ch", "6", "a", "1", "b"}), Number(1));
  EXPECT_EQ(run.Run({"zadd", "z", "xx", "ch", "6", "a", "1", "c"}), Number(1));
  EXPECT_EQ(run.Run({"zadd", "z", "gt", "ch", "5", "a", "2", "b", "0", "d"}), Number(2));
  EXPECT_EQ(run.Run({"zadd", "z", "lt", "ch", "5", "a", "3", "b"}), Number(1));
  EXPECT_EQ(run.All(), "d 0 b 2 a 5");
  EXPECT_EQ(run.Run({"zadd", "z", "gt", "incr", "-1", "a"}), kNull);
  EXPECT_EQ(run.Run({"zadd", "z", "nx", "incr", "1", "a"}), kNull);
  EXPECT_EQ(run.Run({"zadd", "z", "xx", "incr", "1", "a"}), Bulk("6"));
}

TEST(SortedSetsTest, WordsAreCheckedBeforeAnythingIsWritten) {
  SortedSetRunner run;
  EXPECT_EQ(run.Run({"zadd", "z", "1", "a", "x", "b"}),
            ErrorLine("ERR value is not a valid float"));
  EXPECT_EQ(run.Run({"zadd", "z", "1", "a", "nan", "b"}),
            ErrorLine("ERR value is not a valid float"));
  EXPECT_EQ(run.Run({"zadd", "z", "1", "a", "2"}), ErrorLine("ERR syntax error"));
  EXPECT_EQ(run.Run({"zadd", "z", "incr", "1", "a", "2", "b"}),
            ErrorLine("ERR INCR option supports a single increment-element pair"));
  EXPECT_EQ(run.Run({"exists", "z"}), Number(0));
  EXPECT_EQ(run.Run({"zadd", "s", "1", "a"}), ErrorLine(kWrongType));
}

TEST(SortedSetsTest, InfinityLessInfinityIsNoScore) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "inf", "a"});
  EXPECT_EQ(run.Run({"zincrby", "z", "-inf", "a"}),
            ErrorLine("ERR resulting score is not a number (NaN)"));
  EXPECT_EQ(run.All(), "a inf");
}

TEST(SortedSetsTest, OnlyChangesAreToldToSubscribers) {
  SortedSetRunner run;
  run.RunNoting({"zadd", "z", "1", "a", "2", "b"});
  EXPECT_EQ(run.Events(), (EventNames{"new", "zadd"}));
  run.RunNoting({"zadd", "z", "1", "a"});
  EXPECT_EQ(run.Events(), EventNames());
  run.RunNoting({"zincrby", "z", "1", "a"});
  EXPECT_EQ(run.Events(), EventNames{"zincr"});
  run.RunNoting({"zrem", "z", "nosuch"});
  EXPECT_EQ(run.Events(), EventNames());
  run.RunNoting({"zpopmin", "z", "9"});
  EXPECT_EQ(run.Events(), (EventNames{"zpopmin", "del"}));
}

TEST(SortedSetsTest, IncrementsOnTwoSidesOfACutAddUp) {
  SortedSetRunner one;
  one.Run({"zadd", "z", "5", "a"});
  Object& object = one.workspace().Find({0, "z"})->object;
  KeyRunner other({{"z", object}});
  other.workspace().set_minter([](const Workspace::Entry& entry) {
    Events events;
    events.next = {{8, 1}, 1};
    events.time = entry.object.LatestTime() + 1;
    return events;
  });
  EXPECT_EQ(one.Run({"zincrby", "z", "0.5", "a"}), Bulk("5.5"));
  EXPECT_EQ(other.Run({"zadd", "z", "incr", "0.25", "a"}), Bulk("5.25"));
  MergeInto(&object, other.workspace().Find({0, "z"})->object);
  KeyRunner together({{"z", object}});
  EXPECT_EQ(together.Run({"zscore", "z", "a"}), Bulk("5.75"));
}

// --- ranges

TEST(SortedSetRangesTest, RanksMayCountFromTheEnd) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "1", "a", "2", "b", "3", "c", "4", "d"});
  EXPECT_EQ(run.Show({"zrange", "z", "1", "-2"}), "b c");
  EXPECT_EQ(run.Show({"zrange", "z", "0", "0", "rev"}), "d");
  EXPECT_EQ(run.Show({"zrevrange", "z", "1", "9"}), "c b a");
  EXPECT_EQ(run.Show({"zrange", "z", "0", "-5"}), "") << "the end lies before the first";
  EXPECT_EQ(run.Show({"zrange", "z", "-9", "0"}), "a");
  EXPECT_EQ(run.Show({"zrange", "z", "4", "9"}), "");
}

TEST(SortedSetRangesTest, ScoresMayBeLeftOut) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "1", "a", "2", "b", "2", "c", "3", "d", "inf", "e"});
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "2", "3"}), "b c d");
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "(2", "+inf"}), "d e");
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "-inf", "(2"}), "a");
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "2", "(inf"}), "b c d");
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "(inf", "inf"}), "");
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "3", "2"}), "");
  EXPECT_EQ(run.Show({"zrevrangebyscore", "z", "3", "(1"}), "d c b");
  EXPECT_EQ(run.Run({"zcount", "z", "(1", "2"}), Number(2));
  EXPECT_EQ(run.Run({"zcount", "z", "1", "x"}), ErrorLine("ERR min or max is not a float"));
}

TEST(SortedSetRangesTest, NamesAreComparedByteByByte) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "0", "", "0", "a", "0", "ab", "0", "b", "0", "c"});
  EXPECT_EQ(run.Run({"zlexcount", "z", "-", "+"}), Number(5));
  EXPECT_EQ(run.Run({"zlexcount", "z", "+", "-"}), Number(0));
  EXPECT_EQ(run.Show({"zrangebylex", "z", "[a", "(b"}), "a ab");
  EXPECT_EQ(run.Show({"zrangebylex", "z", "(a", "[b"}), "ab b");
  EXPECT_EQ(run.Show({"zrange", "z", "[b", "(", "bylex", "rev"}), "b ab a");
  EXPECT_EQ(run.Run({"zrangebylex", "z", "a", "b"}),
            ErrorLine("ERR min or max not valid string range item"));
}

TEST(SortedSetRangesTest, LimitSkipsFromTheSideThatComesFirst) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "1", "a", "2", "b", "3", "c", "4", "d"});
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "0", "9", "limit", "1", "2"}), "b c");
  EXPECT_EQ(run.Show({"zrevrangebyscore", "z", "9", "0", "limit", "1", "2"}), "c b");
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "0", "9", "limit", "2", "-1"}), "c d");
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "0", "9", "limit", "-1", "9"}), "");
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "0", "9", "limit", "9", "9"}), "");
  EXPECT_EQ(run.Show({"zrangebyscore", "z", "0", "9", "limit", "0", "0"}), "");
}

TEST(SortedSetRangesTest, AStoredRangeReplacesWhatWasThere) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "1", "a", "2", "b", "3", "c"});
  run.RunNoting({"zrangestore", "s", "z", "2", "9", "byscore"});
  EXPECT_EQ(run.Events(), EventNames{"zrangestore"});
  EXPECT_EQ(run.All("s"), "b 2 c 3");
  EXPECT_EQ(run.Run({"zrangestore", "z", "z", "0", "1", "rev"}), Number(2));
  EXPECT_EQ(run.All(), "b 2 c 3") << "of itself";
  run.RunNoting({"zrangestore", "s", "z", "5", "9"});
  EXPECT_EQ(run.Events(), EventNames{"del"});
  EXPECT_EQ(run.Run({"exists", "s"}), Number(0));
}

TEST(SortedSetRangesTest, RangesAreRemoved) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "1", "a", "2", "b", "3", "c", "4", "d", "5", "e"});
  EXPECT_EQ(run.Run({"zremrangebyrank", "z", "1", "2"}), Number(2));
  EXPECT_EQ(run.All(), "a 1 d 4 e 5");
  EXPECT_EQ(run.Run({"zremrangebyscore", "z", "(4", "9"}), Number(1));
  EXPECT_EQ(run.Run({"zremrangebyscore", "z", "9", "0"}), Number(0));
  run.RunNoting({"zremrangebyscore", "z", "-inf", "inf"});
  EXPECT_EQ(run.Events(), (EventNames{"zremrangebyscore", "del"}));
  run.Run({"zadd", "z", "0", "a", "0", "b"});
  EXPECT_EQ(run.Run({"zremrangebylex", "z", "-", "(b"}), Number(1));
}

// --- the ends

TEST(SortedSetPopsTest, ElementsAreTakenFromAnEnd) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "1", "a", "2", "b", "3", "c", "4", "d"});
  EXPECT_EQ(run.Show({"zpopmin", "z"}), "a 1");
  EXPECT_EQ(run.Show({"zpopmax", "z", "2"}), "d 4 c 3");
  EXPECT_EQ(run.Run({"zpopmax", "z", "0"}), "*0\r\n");
  EXPECT_EQ(run.Run({"zpopmax", "z", "-1"}),
            ErrorLine("ERR value is out of range, must be positive"));
  EXPECT_EQ(run.Show({"zpopmin", "z", "9"}), "b 2");
  EXPECT_EQ(run.Run({"exists", "z"}), Number(0));
  EXPECT_EQ(run.Run({"zpopmin", "z"}), "*0\r\n");
}

TEST(SortedSetPopsTest, OnlyACountMakesPairsInResp3) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "1", "a", "2", "b"});
  EXPECT_EQ(run.RunNoting({"zpopmin", "z"}, Resp::k3), "*2\r\n$1\r\na\r\n,1\r\n");
  EXPECT_EQ(run.RunNoting({"zpopmin", "z", "1"}, Resp::k3), "*1\r\n*2\r\n$1\r\nb\r\n,2\r\n");
}

TEST(SortedSetPopsTest, TheFirstKeyThatHasAnyIsTaken) {
  SortedSetRunner run;
  EXPECT_EQ(run.Run({"zmpop", "2", "y", "z", "min"}), "*-1\r\n");
  run.Run({"zadd", "z", "1", "a", "2", "b"});
  EXPECT_EQ(run.Show({"zmpop", "3", "y", "z", "s", "max", "count", "5"}), "z b 2 a 1");
  EXPECT_EQ(run.Run({"zmpop", "3", "y", "z", "s", "max"}), ErrorLine(kWrongType));
}

// --- several sets

TEST(SortedSetUnionsTest, ScoresAreWeightedAndAggregated) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "1", "a", "2", "b"});
  run.Run({"zadd", "y", "10", "b", "20", "c"});
  EXPECT_EQ(run.Show({"zunion", "2", "z", "y", "withscores"}), "a 1 b 12 c 20");
  EXPECT_EQ(run.Show({"zunion", "2", "z", "y", "weights", "100", "-1", "withscores"}),
            "c -20 a 100 b 190");
  EXPECT_EQ(run.Show({"zunion", "2", "z", "y", "aggregate", "max", "withscores"}), "a 1 b 10 c 20");
  EXPECT_EQ(run.Show({"zinter", "2", "z", "y", "aggregate", "min", "withscores"}), "b 2");
  EXPECT_EQ(run.Show({"zdiff", "2", "z", "y", "withscores"}), "a 1");
  EXPECT_EQ(run.Run({"zintercard", "2", "z", "z", "limit", "1"}), Number(1));
  EXPECT_EQ(run.Run({"zintercard", "2", "z", "z", "limit", "0"}), Number(2));
}

TEST(SortedSetUnionsTest, SetsCountAsSortedOnesOfScore1) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "5", "a", "6", "b"});
  run.Run({"sadd", "y", "b", "c"});
  EXPECT_EQ(run.Show({"zunion", "2", "z", "y", "withscores"}), "c 1 a 5 b 7");
  EXPECT_EQ(run.Show({"zinter", "2", "z", "y", "weights", "1", "3", "withscores"}), "b 9");
  EXPECT_EQ(run.Run({"zunion", "2", "z", "s"}), ErrorLine(kWrongType));
}

TEST(SortedSetUnionsTest, AStoredUnionMayBeOneOfItsSources) {
  SortedSetRunner run;
  run.Run({"zadd", "z", "1", "a"});
  run.Run({"zadd", "y", "2", "b"});
  run.Run({"expire", "z", "100"});
  run.RunNoting({"zunionstore", "z", "2", "z", "y"});
  EXPECT_EQ(run.Events(), EventNames{"zunionstore"});
  EXPECT_EQ(run.All(), "a 1 b 2");
  EXPECT_EQ(run.Run({"ttl", "z"}), Number(-1));
  EXPECT_EQ(run.Run({"zinterstore", "z", "2", "y", "out"}), Number(0));
  EXPECT_EQ(run.Run({"exists", "z"}), Number(0));
}

TEST(SortedSetUnionsTest, ManySetsAreWalkedAtOnce) {
  SortedSetRunner run;
  for (int i = 0; i < 300; ++i) {
    run.Run({"zadd", i % 3 == 0 ? "y" : "z", "1", "m" + std::to_string(i)});
    if (i % 5 == 0) run.Run({"zadd", "out", "1", "m" + std::to_string(i)});
  }
  EXPECT_EQ(run.Run({"zunionstore", "z", "4", "z", "y", "out", "z"}), Number(300));
  EXPECT_EQ(run.Run({"zcount", "z", "3", "3"}), Number(40)) << "twice in z, and in out";
  EXPECT_EQ(run.Run({"zcount", "z", "1", "1"}), Number(80)) << "only in y";
}

TEST(SmallSortedSets, CountAndRemoveAlikeWithAndWithoutTheirOrder) {
  const Words bounds = {"-inf", "(-inf", "-1", "(-0", "0", "(1", "1", "1.5", "(inf", "inf"};
  const auto replies = [](bool has_order, const Words& words) {
    KeyRunner keys({{"z", {}}});
    keys.Run({"zadd", "z", "-inf", "a", "-1", "b", "0", "c", "1", "e", "1", "d", "inf", "f"});
    if (has_order) keys.Run({"zrange", "z", "0", "0"});
    const std::string reply = keys.Run(words);
    return reply + keys.Run({"zrange", "z", "0", "-1"});
  };
  const auto compare = [&](const Words& words) {
    EXPECT_EQ(replies(false, words), replies(true, words)) << testing::PrintToString(words);
  };
  for (const std::string_view from : bounds) {
    for (const std::string_view to : bounds) {
      for (const char* const name : {"zcount", "zrangebyscore", "zremrangebyscore"})
        compare({name, "z", from, to});
    }
  }
  for (const char* const name : {"a", "c", "d", "e", "f", "x"})
    compare({"zrevrank", "z", name, "WITHSCORE"});
}

}  // namespace
}  // namespace cartwheel
