#include "commands/program_call.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/memory_budgets.h"
#include "base/random.h"
#include "commands/work_sum.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

ProgramCall Transaction(const std::vector<Words>& commands) {
  ProgramCall call;
  call.transaction = true;
  for (const Words& words : commands) call.commands.push_back(CommandOf(words));
  return call;
}

std::string Encoded(const ProgramCall& call) {
  std::string bytes;
  EncodeCall(call, &bytes);
  return bytes;
}

TEST(ProgramCallTest, ATransactionSeesItsOwnWritesAndSaysWhereEachReplyEnds) {
  KeyRunner runner({{"a", Holding("1")}, {"b", Object()}});
  const auto reply = runner.Run(
      Transaction({{"incr", "a"}, {"copy", "a", "b"}, {"get", "b"}, {"incr", "b"}, {"del", "a"}}));
  EXPECT_EQ(reply, ":2\r\n:1\r\n$1\r\n2\r\n:3\r\n:1\r\n");
  EXPECT_EQ(runner.outcome().ends, (std::vector<uint64_t>{4, 8, 15, 19, 23}));
  EXPECT_TRUE(runner.outcome().changed);
  EXPECT_EQ(runner.WrittenTo("a"), kRemoved);
  EXPECT_EQ(runner.WrittenTo("b"), One("3"));
}

TEST(ProgramCallTest, PastTheWorkOfATurnOnlyLightProgramsRunAtOnce) {
  WorkSum turn;
  const ProgramSettings settings{.work_sum = &turn};
  const auto runs = [&settings](size_t bytes) {
    Workspace workspace;
    workspace.Add({0, "k"}, kView, Holding(std::string(bytes, 'v')));
    ProgramOutcome outcome;
    return RunCallAtOnce(CallOf({"bitcount", "k"}), settings, kWall, &workspace, &outcome);
  };
  for (const int64_t now_us : {1, 2}) {
    int count = 0;
    while (count < 1000 && runs(2 * kMiB)) ++count;
    EXPECT_GT(count, 2);
    EXPECT_LT(count, 1000);
    EXPECT_TRUE(runs(100));
    turn.EndTurn(now_us);
  }
}

TEST(ProgramCallTest, ACommandThatFailsLeavesTheOthersOfItsTransaction) {
  KeyRunner runner({{"a", Holding("x")}, {"b", Object()}});
  EXPECT_EQ(runner.Run(Transaction({{"incr", "a"}, {"incr", "b"}})),
            ErrorLine(kNotAnInteger) + Number(1));
  EXPECT_EQ(runner.outcome().ends.size(), 2U);
  EXPECT_EQ(runner.WrittenTo("a"), kLeft);
  EXPECT_EQ(runner.WrittenTo("b"), One("1"));
}

TEST(ProgramCallTest, AKeyThatIsMissingTakesTheWholeCallBack) {
  KeyRunner runner({{"a", Holding("1")}, {"b", Holding("v")}});
  EXPECT_EQ(runner.Run({"incr", "a"}), Number(2));
  const ProgramCall call =
      Transaction({{"incr", "a"}, {"del", "b"}, {"sort", "late", "STORE", "later"}});
  EXPECT_EQ(runner.Run(call), std::nullopt);
  // The write of the previous program stays.
  EXPECT_EQ(runner.WrittenTo("a"), One("2"));
  EXPECT_EQ(runner.WrittenTo("b"), kLeft);
  EXPECT_EQ(runner.outcome(), ProgramOutcome());
  EXPECT_EQ(runner.workspace().TakeMissing(), (std::vector<Key>{{0, "late"}, {0, "later"}}));

  runner.workspace().Add({0, "late"}, kView, Object());
  runner.workspace().Add({0, "later"}, kView, Holding("old"));
  EXPECT_EQ(runner.Run(call), ":3\r\n:1\r\n:0\r\n");
  EXPECT_EQ(runner.WrittenTo("a"), One("3"));
  EXPECT_EQ(runner.WrittenTo("later"), kRemoved);
}

TEST(ProgramCallTest, ManyKeysAreFoundAndTakenBackAsFewAre) {
  KeyRunner runner({});
  std::vector<std::string> names;
  for (int i = 0; i < 100; ++i) names.push_back("key" + std::to_string(i));
  Words words = {"mset"};
  for (const std::string& name : names) {
    runner.workspace().Add({0, name}, kView, Object());
    words.insert(words.end(), {name, name});
  }
  EXPECT_EQ(runner.Run(words), kOk);
  for (const std::string& name : names) EXPECT_EQ(runner.WrittenTo(name), One(name));
  runner.workspace().Begin();
  for (const std::string& name : names) {
    runner.workspace().Write(runner.workspace().Find({0, name}), {});
  }
  runner.workspace().Rollback();
  for (const std::string& name : names) EXPECT_EQ(runner.WrittenTo(name), One(name));
}

TEST(ProgramCallTest, AWatchedKeyThatChangedEndsTheTransaction) {
  const Object old = Holding("1");
  ProgramCall call = Transaction({{"incr", "b"}});
  call.watched.push_back({{0, "a"}, LiveVersion(old, kView)});

  KeyRunner same({{"a", old}, {"b", Object()}});
  EXPECT_EQ(same.Run(call), Number(1));
  // A program of the same round wrote the key.
  EXPECT_EQ(same.Run({"set", "a", "1"}), kOk);
  EXPECT_EQ(same.Run(call), "*-1\r\n");

  KeyRunner other({{"a", Siblings("1", "2")}, {"b", Object()}});
  EXPECT_EQ(other.Run(call), "*-1\r\n");
  EXPECT_TRUE(other.outcome().ends.empty());
  EXPECT_EQ(other.WrittenTo("b"), kLeft);

  call.commands.clear();
  EXPECT_EQ(other.Run(call), "*-1\r\n");

  KeyRunner missing({{"b", Object()}});
  EXPECT_EQ(missing.Run(call), std::nullopt);
  EXPECT_EQ(missing.WrittenTo("b"), kLeft);
  EXPECT_EQ(missing.workspace().TakeMissing(), (std::vector<Key>{{0, "a"}}));
}

TEST(ProgramCallTest, AVersionIsThatOfWhatLives) {
  const Object object = Holding("v", kWall + 5);
  EXPECT_NE(LiveVersion(object, kView), 0U);
  EXPECT_EQ(LiveVersion(object, {kWall + 5, 0}), 0U);
  EXPECT_EQ(LiveVersion({}, kView), 0U);
}

TEST(ProgramCallTest, SeveralKeysTakeNoMoreThanTheBoundAndOneTakesMore) {
  const std::string half(kMostWrittenBytes / 2, 'x');
  KeyRunner runner({{"a", Object()}, {"b", Object()}});
  runner.settings.max_value_bytes = 100 * kMiB;
  EXPECT_EQ(runner.Run({"mset", "a", half, "b", half}), kOk);
  EXPECT_EQ(runner.Run({"mset", "a", half, "b", half + "y"}),
            ErrorLine("ERR a command may write no more than 64 MB, or one value"));
  EXPECT_EQ(runner.WrittenTo("b"), One(half));
  EXPECT_EQ(runner.Run({"append", "a", half + "y"}), Number(kMostWrittenBytes + 1));
}

TEST(ProgramCallTest, ASmallWriteAfterOneHugeValueIsTooMuch) {
  KeyRunner runner({{"a", Object()}, {"b", Object()}});
  runner.settings.max_value_bytes = 100 * kMiB;
  EXPECT_EQ(runner.Run(Transaction({{"setrange", "a", "73400320", "x"}, {"incr", "b"}})),
            ErrorLine("ERR a command may write no more than 64 MB, or one value"));
  EXPECT_EQ(runner.WrittenTo("a"), kLeft);
}

TEST(ProgramCallTest, ATransactionStopsWhereItHasWrittenTooMuch) {
  KeyRunner runner({{"a", Object()}, {"b", Object()}, {"c", Holding("v")}});
  runner.settings.max_value_bytes = 100 * kMiB;
  std::vector<Words> commands(100, {"setrange", "a", "73400320", "x"});
  commands.insert(commands.end(), 20, {"get", "a"});  // these would end it with another error
  const auto reply = runner.Run(Transaction(commands));
  EXPECT_EQ(reply, ErrorLine("ERR a command may write no more than 64 MB, or one value"));
  EXPECT_TRUE(runner.outcome().ends.empty());
  EXPECT_FALSE(runner.outcome().changed);
  EXPECT_EQ(runner.WrittenTo("a"), kLeft);
}

TEST(ProgramCallTest, OneValueMayBeWrittenOverAndOver) {
  KeyRunner runner({{"a", Holding(std::string(kMiB, 'x'))}});
  runner.settings.max_value_bytes = 100 * kMiB;
  const std::vector<Words> commands(200, {"setbit", "a", "7", "1"});
  runner.Run(Transaction(commands));
  EXPECT_EQ(runner.outcome().ends.size(), 200u);
}

TEST(ProgramCallTest, TheReadsOfOneProgramHaveABound) {
  KeyRunner runner({{"a", Holding(std::string(64 * kMiB, 'x'))}});
  Words words(20, "a");
  words[0] = "mget";
  EXPECT_EQ(runner.Run(words), ErrorLine("ERR the values of this command are too large together"));
}

TEST(ProgramCallTest, TwinsAreOneVersionForWatch) {
  Object one = Holding("v");
  const uint64_t seen = LiveVersion(one, kView);
  Sibling twin = MakeSibling(2, 5, "v");
  twin.operation = one.siblings[0].operation;
  Object two = one;
  PutInto(&two, {}, std::move(twin));
  ASSERT_EQ(two.siblings.size(), 2u);
  EXPECT_EQ(LiveVersion(two, kView), seen);
}

// A command over several slots runs where no node mints its events.
TEST(ProgramCallTest, ElementsOfNoNodeLiveAfterAFlush) {
  constexpr View kFlushed{.wall_ms = kWall, .flushed_before = 1000};
  Workspace workspace;
  workspace.Add({0, "h"}, kFlushed, {});
  ProgramOutcome outcome;
  ASSERT_TRUE(RunCall(CallOf({"hset", "h", "a", "1"}), kSettings, kWall, &workspace, &outcome));
  EXPECT_EQ(workspace.Find({0, "h"})->type(), KeyType::kHash);
}

TEST(ProgramCallTest, EventsAreToldWhenTheyAreWanted) {
  KeyRunner runner({{"a", Object()}});
  ProgramCall call = CallOf({"set", "a", "v"});
  EXPECT_EQ(runner.Run(call), kOk);
  EXPECT_TRUE(runner.outcome().events.empty());
  EXPECT_EQ(runner.Run({"del", "a"}), Number(1));
  call.wants_events = true;
  EXPECT_EQ(runner.Run(call), kOk);
  EXPECT_EQ(runner.outcome().events,
            (std::vector<KeyspaceEvent>{{{0, "a"}, "new", kNotifyNew},
                                        {{0, "a"}, "set", kNotifyString}}));
}

ProgramCall LargeCall() {
  ProgramCall call = Transaction({{"set", "k", "v"}, {"object|encoding", "k"}});
  call.commands[1].words = {"object|encoding", "encoding", "k"};
  call.commands[1].db = 300;
  call.resp = Resp::k3;
  call.wants_events = true;
  call.watched = {{{UINT32_MAX, "watched"}, UINT64_MAX}, {{0, ""}, 0}};
  return call;
}

TEST(ProgramCallTest, ACallReadsBackAsItWasWritten) {
  const std::string bytes = Encoded(LargeCall());
  ProgramCall call;
  ASSERT_TRUE(DecodeCall(bytes, &call));
  EXPECT_EQ(call.resp, Resp::k3);
  EXPECT_TRUE(call.wants_events);
  EXPECT_TRUE(call.transaction);
  ASSERT_EQ(call.watched.size(), 2U);
  EXPECT_EQ(call.watched[0].key, KeyName(UINT32_MAX, "watched"));
  EXPECT_EQ(call.watched[0].version, UINT64_MAX);
  ASSERT_EQ(call.commands.size(), 2U);
  EXPECT_EQ(call.commands[1].row->name, "object|encoding");
  EXPECT_EQ(call.commands[1].db, 300U);
  EXPECT_EQ(call.commands[0].words[2], "v");
  EXPECT_EQ(Encoded(call), bytes);
}

TEST(ProgramCallTest, AMalformedCallIsRefused) {
  const auto taken = [](std::string_view bytes) {
    ProgramCall call;
    const bool decoded = DecodeCall(bytes, &call);
    // A refused call has no keys.
    EXPECT_EQ(decoded, !call.commands.empty());
    return decoded;
  };
  const std::string bytes = Encoded(LargeCall());
  for (size_t length = 0; length < bytes.size(); ++length) {
    EXPECT_FALSE(taken(std::string_view(bytes).substr(0, length))) << length;
  }
  EXPECT_FALSE(taken(bytes + "x"));
  // A call has one command, unless it is a transaction. The command must exist, and its arity must
  // fit.
  ProgramCall two = Transaction({{"get", "a"}, {"get", "b"}});
  EXPECT_TRUE(taken(Encoded(two)));
  two.transaction = false;
  EXPECT_FALSE(taken(Encoded(two)));
  std::string unknown = Encoded(CallOf({"get", "k"}));
  EXPECT_TRUE(taken(unknown));
  unknown[unknown.find("get")] = 'G';
  EXPECT_FALSE(taken(unknown));
  EXPECT_FALSE(taken(Encoded(CallOf({"get", "k", "v"}))));

  Random random(1);
  for (int round = 0; round < 20000; ++round) {
    std::string damaged = bytes;
    damaged[random.Below(damaged.size())] = static_cast<char>(random.Next());
    ProgramCall call;
    if (!DecodeCall(damaged, &call)) continue;
    EXPECT_LE(Encoded(call).size(), damaged.size());
  }
}

uint64_t GrowthBy(const Words& words, uint32_t db = 0) {
  ProgramCall call;
  call.commands.push_back(CommandOf(words, db));
  const std::string bytes = Encoded(call);
  return GrowthOf(bytes, kSettings) - bytes.size();
}

TEST(ProgramCallTest, GrowthIsWhatACommandMakesOfNothing) {
  EXPECT_EQ(GrowthBy({"setrange", "k", "10", "abc"}), 13U);
  EXPECT_EQ(GrowthBy({"setbit", "k", "80", "1"}), 11U);
  EXPECT_EQ(GrowthBy({"bitfield", "k", "SET", "u8", "80", "1"}), 11U);
  EXPECT_EQ(GrowthBy({"append", "k", "abc"}), 0U);
  EXPECT_EQ(GrowthBy({"set", "k", "abc"}), 0U);
  // Here the database's number, or the number of words, takes two bytes.
  EXPECT_EQ(GrowthBy({"setbit", "k", "80", "1"}, 200), 11U);
  Words many = {"bitfield", "k", "SET", "u8", "80", "1"};
  for (int i = 0; i < 50; ++i) many.insert(many.end(), {"GET", "u8", "0"});
  EXPECT_EQ(GrowthBy(many), 11U);
}

TEST(ProgramCallTest, OnlyCommandsThatMayWriteCountAsUpdates) {
  ProgramCall call;
  call.commands.push_back(CommandOf({"strlen", "k"}));
  EXPECT_EQ(CountUpdates(Encoded(call)), 0U);
  call.commands[0] = CommandOf({"append", "k", "abc"});
  EXPECT_EQ(CountUpdates(Encoded(call)), 1U);
  call.watched.push_back({{200, "watched"}, 7});
  EXPECT_EQ(CountUpdates(Encoded(call)), 1U);
  call.transaction = true;
  call.commands.push_back(CommandOf({"strlen", "k"}));
  call.commands.push_back(CommandOf({"incr", "k"}));
  EXPECT_EQ(CountUpdates(Encoded(call)), 2U);
}

TEST(ProgramCallTest, ACommandThatWillBeRefusedCountsNoGrowth) {
  EXPECT_EQ(GrowthBy({"setrange", "k", "61", "abc"}), kMaxValue);
  EXPECT_EQ(GrowthBy({"setrange", "k", "62", "abc"}), 0U);
  EXPECT_EQ(GrowthBy({"setrange", "k", "9223372036854775807", "abc"}), 0U);
  EXPECT_EQ(GrowthBy({"setrange", "k", "64", ""}), 0U);
  EXPECT_EQ(GrowthBy({"setrange", "k", "-5", "abc"}), 0U);
}

TEST(ProgramCallTest, ElementsCountTowardsTheBounds) {
  KeyRunner keys({{"a", {}}, {"b", {}}});
  const std::string half(33 << 20, 'v');
  ProgramCall call = CallOf({"hset", "a", "f", half});
  call.commands.push_back(CommandOf({"hset", "b", "f", half}));
  call.transaction = true;
  EXPECT_TRUE(keys.Run(call)->starts_with("-ERR a command may write no more"));
  EXPECT_EQ(keys.Run({"exists", "a", "b"}), Number(0));

  keys.Run({"sadd", "a", "member"});
  keys.settings.max_key_bytes = 5;
  EXPECT_TRUE(keys.Run({"smove", "a", "b", "member"}).starts_with("-"));
  EXPECT_EQ(keys.Run({"scard", "a"}), Number(1));
}

TEST(ProgramCallTest, ANewProgramRunsOnlyAtItsLevel) {
  CommandRow row = *FindProgram("incr");
  row.flags |= kFromLevel5;
  ProgramCall call;
  call.commands.push_back({0, &row, {"incr", "a"}});
  KeyRunner runner({{"a", Holding("1")}});
  runner.settings.level = kOldestLevel;
  EXPECT_EQ(runner.Run(call),
            ErrorLine("ERR INCR needs level 5, and this ring is at level 4: upgrade all nodes, and "
                      "send DYN.UPGRADE"));
  runner.settings.level = kHighestLevel;
  EXPECT_EQ(runner.Run(call), Number(2));
}

}  // namespace
}  // namespace cartwheel
