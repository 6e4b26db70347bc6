#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "commands/node_programs.h"
#include "storage/due.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

// The key "k" at one home. Each command is a round of its own, at the time `now_ms`.
struct FieldHome {
  Actor actor = {1, 1};
  int64_t now_ms = kWall;
  Object object = {};
  Object delta = {};
  std::string events = {};
  uint64_t work = 0;

  // The words of the reply, without those of the protocol.
  std::string Run(const std::string& line) {
    std::vector<std::string> words;
    std::istringstream in(line);
    for (std::string word; in >> word;) words.push_back(word);
    return RunWords({words.begin(), words.end()});
  }
  std::string RunWords(const Words& words) {
    Workspace workspace;
    workspace.Add({0, "k"}, {now_ms, 0}, std::move(object));
    workspace.Seed(++runs);
    workspace.set_minter([this](const Workspace::Entry& entry) {
      return Events{.next = {actor, entry.object.context.HighestCounter(actor) + 1},
                    .time = std::max(entry.object.LatestTime() + 1, uint64_t(now_ms) << 16),
                    .operation = actor.node << 32 | runs << 8};
    });
    ProgramCall call = CallOf(words);
    call.wants_events = true;
    ProgramOutcome outcome;
    EXPECT_TRUE(RunCall(call, {}, now_ms, &workspace, &outcome));
    Workspace::Entry& entry = workspace.entries().front();
    object = std::move(entry.object);
    delta = entry.events ? entry.events->delta : Object();
    work = workspace.meter()->spent();
    events.clear();
    for (const KeyspaceEvent& event : outcome.events) {
      events += (events.empty() ? "" : " ") + event.name;
    }
    return Plain(outcome.reply);
  }
  static std::string Plain(const std::string& reply) {
    std::string plain;
    std::istringstream lines(reply);
    for (std::string line; std::getline(lines, line);) {
      line.pop_back();
      if (line == "$-1") line = "nil";
      if (line.starts_with('*') || line.starts_with('$')) continue;
      plain += (plain.empty() ? "" : " ") + line.substr(line.find_first_not_of(":+"));
    }
    return plain;
  }
  FieldHome OtherSide() const { return {{2, 1}, now_ms, object}; }

  uint64_t runs = 0;
};

class FieldExpiry : public testing::Test {
 protected:
  FieldExpiry() {
    home_.Run("hset k a 1 b 2 c 3");
    home_.Run("hexpire k 10 fields 1 b");
  }
  FieldHome home_;
};

TEST_F(FieldExpiry, CommandsReplyAndNotifyAsRedisDoes) {
  const std::string_view cases[][3] = {
      {"hexpire k 5 fields 3 a b z", "1 1 -2", "hexpire"},
      {"hexpire k 5 nx fields 2 a b", "1 0", "hexpire"},
      {"hexpire k 5 fields 2 a b xx", "0 1", "hexpire"},
      {"hexpire k 10 gt fields 2 a b", "0 0", ""},
      {"hpexpire k 10001 gt fields 2 a b", "0 1", "hexpire"},
      {"hexpireat k 1010 lt fields 2 a b", "1 0", "hexpire"},
      {"hexpire k 0 fields 2 a a", "2 -2", "hdel"},
      {"hpexpireat k 1 fields 3 a b c", "2 2 2", "hdel del"},
      {"httl k fields 3 a b z", "-1 10 -2", ""},
      {"hpttl k fields 1 b", "10000", ""},
      {"hexpiretime k fields 1 b", "1010", ""},
      {"hpexpiretime k fields 1 b", "1010000", ""},
      {"hpersist k fields 4 a b b z", "-1 1 -1 -2", "hpersist"},
      {"hgetdel k fields 3 a a z", "1 nil nil", "hdel"},
      {"hgetdel k fields 3 a b c", "1 2 3", "hdel del"},
      {"hgetex k fields 2 a z", "1 nil", ""},
      {"hgetex k ex 5 fields 2 a a", "1 1", "hexpire"},
      {"hgetex k pxat 0 fields 2 a a", "1 nil", "hdel"},
      {"hgetex k persist fields 1 a", "1", ""},
      {"hgetex k persist fields 1 b", "2", "hpersist"},
      {"hsetex k ex 5 fields 1 z 1", "1", "hset hexpire"},
      {"hsetex k ex 0 fields 1 z 1", "1", "hset hdel"},
      {"hsetex k fnx fields 2 z 1 a 1", "0", ""},
      {"hsetex k fxx fields 2 a 1 z 1", "0", ""},
      {"hsetex k fxx keepttl fields 1 b 1", "1", "hset"},
      {"object|encoding encoding k", "listpackex", ""},
  };
  for (const auto& [line, reply, events] : cases) {
    FieldHome home = home_;
    EXPECT_EQ(home.Run(std::string(line)), reply) << line;
    EXPECT_EQ(home.events, events) << line;
  }
}

TEST_F(FieldExpiry, BadWordsGetRedisErrorsAndWriteNothing) {
  const std::string_view cases[][2] = {
      {"hexpire k x fields 1 a", "value is not an integer or out of range"},
      {"hexpire k -1 fields 1 a", "invalid expire time, must be >= 0"},
      {"hpexpireat k 70368744177664 fields 1 a", "invalid expire time in 'hpexpireat' command"},
      {"hexpire k 9223372036854775807 fields 1 a", "invalid expire time in 'hexpire' command"},
      {"hexpire k 1 nx xx fields 1 a", "Multiple condition flags specified"},
      {"hexpire k 1 fields 0 a", "Parameter `numFields` should be greater than 0"},
      {"hexpire k 1 fields 2 a", "wrong number of arguments"},
      {"hexpire k 1 fields 1 a b", "unknown argument: b"},
      {"hexpire k 1 nx nx nx", "missing FIELDS argument"},
      {"hexpire k 1 nx fields 1", "FIELDS requires at least numfields and one field argument"},
      {"hexpire k 1 fields 1 a fields", "FIELDS keyword specified multiple times"},
      {"httl k field 1 a", "Mandatory argument FIELDS is missing or not at the right position"},
      {"hpersist k fields x a", "Number of fields must be a positive integer"},
      {"hgetdel k fields 2 a", "The `numfields` parameter must match the number of arguments"},
      {"hgetex k fields 1 a ex", "missing expire time"},
      {"hgetex k ex 1 fields", "wrong number of arguments for 'hgetex' command"},
      {"hgetex k ex 1 persist",
       "Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified"},
      {"hsetex k fnx fxx fields 1 a 1", "Only one of FXX or FNX arguments can be specified"},
      {"hsetex k fields 4611686018427387905 a 1", "invalid number of fields"},
      {"hsetex k ex 1 fields 1 a", "wrong number of arguments"},
  };
  for (const auto& [line, error] : cases) {
    EXPECT_EQ(home_.Run(std::string(line)), "-ERR " + std::string(error)) << line;
    EXPECT_EQ(home_.delta, Object()) << line;
  }
}

TEST_F(FieldExpiry, ANewValueClearsTheDeadlineAndAnIncrementKeepsIt) {
  const std::string_view cases[][2] = {
      {"hset k b 2", "-1"},    {"hsetex k fields 1 b 2", "-1"},
      {"hincrby k b 1", "10"}, {"hincrbyfloat k b 0.5", "10"},
      {"hsetnx k b 5", "10"},  {"hsetex k keepttl fields 1 b 5", "10"},
      {"expire k 100", "10"}};
  for (const auto& [line, ttl] : cases) {
    FieldHome home = home_;
    home.Run(std::string(line));
    EXPECT_EQ(home.Run("httl k fields 1 b"), ttl) << line;
    EXPECT_EQ(home.Run("hkeys k"), "a b c") << line;
  }
}

TEST_F(FieldExpiry, AnExpiredFieldIsHiddenAtOnce) {
  home_.now_ms += 9'999;
  EXPECT_EQ(home_.Run("httl k fields 1 b"), "1");
  const uint64_t watched = WatchedVersion(home_.object, {home_.now_ms, 0});
  home_.now_ms += 1;
  EXPECT_TRUE(HasChangedSince(watched, home_.object, {home_.now_ms, 0}));
  const std::string_view cases[][2] = {{"hget k b", "nil"},
                                       {"hlen k", "2"},
                                       {"hgetall k", "a 1 c 3"},
                                       {"hscan k 0", "0 a 1 c 3"},
                                       {"hrandfield k 5", "a c"},
                                       {"hexists k b", "0"},
                                       {"hdel k b", "0"},
                                       {"hpersist k fields 1 b", "-2"},
                                       {"httl k fields 1 b", "-2"},
                                       {"hexpire k 100 fields 1 b", "-2"},
                                       {"object|encoding encoding k", "listpack"}};
  for (const auto& [line, reply] : cases) EXPECT_EQ(home_.Run(std::string(line)), reply) << line;
  EXPECT_EQ(home_.Run("hrandfield k -50").find('b'), std::string::npos);
  EXPECT_EQ(home_.Run("hincrby k b 7"), "7");
  EXPECT_EQ(home_.events, "hexpired hincrby");
  EXPECT_EQ(home_.Run("hgetall k"), "a 1 c 3 b 7");
  EXPECT_EQ(home_.Run("httl k fields 1 b"), "-1");
}

TEST_F(FieldExpiry, TheKeyGoesWithItsLastFieldAndTakesItsExpiryAlong) {
  home_.Run("expire k 100");
  home_.Run("hexpire k 5 fields 2 a c");
  home_.now_ms += 10'000;
  EXPECT_EQ(home_.Run("exists k") + home_.Run("type k") + home_.Run("ttl k"), "0none-2");
  for (const std::string command : {"hset k z 1", "sadd k z"}) {
    FieldHome home = home_;
    EXPECT_EQ(home.Run(command), "1");
    EXPECT_EQ(home.events, "hexpired del new " + command.substr(0, 4));
    EXPECT_EQ(home.Run("ttl k"), "-1");
  }
  home_.Run("|expire-fields k");
  EXPECT_EQ(home_.events, "hexpired del");
  EXPECT_FALSE(home_.object.elements);
  EXPECT_NE(DueOf(home_.object)[DueKind::kReaping], kNotDue);
}

TEST_F(FieldExpiry, TheSweepRemovesOnlyWhatHasExpired) {
  EXPECT_EQ(DueOf(home_.object)[DueKind::kFields], 1'010'000);
  EXPECT_EQ(DueOf(home_.object)[DueKind::kExpiry], kNotDue);
  home_.Run("|expire-fields k");
  EXPECT_EQ(home_.delta, Object());
  home_.now_ms += 10'000;
  home_.Run("|expire-fields k");
  EXPECT_EQ(home_.events, "hexpired");
  EXPECT_FALSE(DueOf(home_.object).any());
  home_.now_ms = kWall;
  EXPECT_EQ(home_.Run("hgetall k"), "a 1 c 3");
}

TEST_F(FieldExpiry, TheSweepSparesAStringFromTheOtherSide) {
  home_.Run("hexpire k 10 fields 2 a c");
  MergeInto(&home_.object, DeltaOf({}, MakeSibling(2, home_.object.LatestTime() + 1, "text")));
  home_.now_ms += 10'000;
  home_.Run("|expire-fields k");
  EXPECT_FALSE(DueOf(home_.object).any());
  EXPECT_EQ(home_.Run("get k"), "text");
}

TEST_F(FieldExpiry, ACopyToAnotherSlotKeepsDeadlines) {
  KeyRunner runner({{"k", home_.object}, {"to", {}}});
  runner.workspace().set_minter(nullptr);
  runner.Run({"copy", "k", "to"});
  const Object& delta = runner.workspace().Find({0, "to"})->events->delta;
  FieldHome other;
  other.RunWords({"|change", "k", EncodeChanges(delta, ElementKind::kHash)});
  EXPECT_EQ(other.Run("hgetall k"), "a 1 b 2 c 3");
  EXPECT_EQ(other.Run("httl k fields 3 a b c"), "-1 10 -1");
}

// The field b has the value 2, and ten seconds. The right side writes later.
TEST_F(FieldExpiry, AfterAPartitionTheLatestValueShowsUntilTheLastDeadline) {
  // Left, right, and then b's value and TTL after 5 s, and its value after 15 s.
  const std::string_view cases[][3] = {
      {"hexpire k 100 fields 1 b", "hdel k b", "2 95 2"},
      {"hexpire k 100 fields 1 b", "hexpire k 7 fields 1 b", "2 95 2"},
      {"hpersist k fields 1 b", "hexpire k 7 fields 1 b", "2 -1 2"},
      {"hexpire k 100 fields 1 b", "hincrby k b 5", "7 95 7"},
      {"hincrby k b 5", "hexpire k 100 fields 1 b", "7 95 7"},
      {"hset k b new", "hgetex k ex 100 fields 1 b", "new -1 new"},
      {"hset k b old", "hsetex k ex 10 fields 1 b new", "new -1 old"},
      {"hincrby k b 1", "hincrby k b 5", "8 5 nil"},
  };
  for (const auto& [first, second, expected] : cases) {
    FieldHome left = home_;
    FieldHome right = home_.OtherSide();
    left.Run(std::string(first));
    ++right.now_ms;
    right.Run(std::string(second));
    MergeInto(&left.object, right.delta);
    left.now_ms += 5'001;
    std::string found = left.Run("hget k b");
    found += " " + left.Run("httl k fields 1 b");
    left.now_ms += 10'000;
    left.Run("|expire-fields k");
    EXPECT_EQ(found + " " + left.Run("hget k b"), expected) << first << ", " << second;
  }
}

TEST_F(FieldExpiry, AnExtensionSurvivesTheSweepOfTheOtherSide) {
  home_.Run("hdel k a c");
  FieldHome other = home_.OtherSide();
  other.Run("hexpire k 100 fields 1 b");
  home_.now_ms += 20'000;
  home_.Run("|expire-fields k");
  MergeInto(&home_.object, other.delta);
  EXPECT_EQ(home_.Run("httl k fields 1 b"), "80");
}

TEST_F(FieldExpiry, ACountThatBeginsAnewTakesNoIncrementsOfTheExpiredOne) {
  home_.Run("hincrby k n 1");
  home_.Run("hexpire k 10 fields 1 n");
  FieldHome other = home_.OtherSide();
  other.Run("hincrby k n 5");
  home_.now_ms += 10'000;
  home_.Run("hincrby k n 100");
  MergeInto(&home_.object, other.delta);
  EXPECT_EQ(home_.Run("hget k n"), "100");
}

TEST_F(FieldExpiry, DecodingBuildsTheOrderAndChecksTheHeadAgainstIt) {
  std::string bytes;
  EncodeObject(home_.object, &bytes);
  Object intact;
  ASSERT_TRUE(DecodeIntactObject(bytes, &intact));
  EXPECT_EQ(intact.elements->CountExpired(kWall + 10'000), 1U);
  EXPECT_EQ(DecodeObject(bytes).value().elements->CountExpired(kWall + 10'000), 1U);
  std::string deadline;
  PutVarint(&deadline, kWall + 10'000);
  ++bytes[bytes.find(deadline)];
  EXPECT_FALSE(DecodeObject(bytes));
}

TEST(FieldExpiryOfALargeHash, CommandsCostWhatTheyTouch) {
  constexpr int kFields = 30'000;
  FieldHome home;
  Events events{.next = {home.actor, 1}, .time = 1};
  Collection hash(ElementKind::kHash, kView, &home.object, &events);
  for (int i = 1; i <= kFields; ++i) hash.Put(std::to_string(i), "v", kWall + i);
  home.now_ms += kFields / 2;
  for (const char* const line : {"hlen k", "exists k", "hget k 1", "hrandfield k", "hrandfield k 3",
                                 "hrandfield k -3", "hscan k 0", "hset k 1 v", "hdel k 30000"}) {
    home.Run(line);
    EXPECT_LT(home.work, 100 * kReadElementWork) << line;
  }
  EXPECT_EQ(home.Run("hlen k"), "15000");
  const auto stored = [&] { return home.object.elements->Count(ElementKind::kHash); };
  const size_t before = stored();
  home.Run("hsetex k ex 100 fields 1 new v");
  EXPECT_EQ(stored(), before - 1) << "a writer helps a sweep that is far behind";
  home.Run("|expire-fields k");
  EXPECT_EQ(stored(), before - 1 - Collection::kSweptTogether);

  home.Run("hdel k 1 new");
  home.now_ms += kFields;
  home.Run("|expire-fields k");
  EXPECT_LT(home.work, 100 * kReadElementWork);
  EXPECT_FALSE(home.object.elements);
}

}  // namespace
}  // namespace cartwheel
