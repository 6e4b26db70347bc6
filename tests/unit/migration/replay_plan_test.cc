#include "migration/replay_plan.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/text.h"

namespace cartwheel {
namespace {

// The steps for a command whose keys are `keys`, in a spread database. "5" held shows as "+5".
std::string PlanOf(std::string_view line, const std::vector<std::string>& keys = {"k"}) {
  const auto words = SplitAt(line, " ");
  std::vector<PlannedStep> steps;
  PlanCommand({{words.begin(), words.end()}, 0, 0}, keys, true, &steps);
  std::string text;
  for (const PlannedStep& step : steps) {
    if (step.kind == PlannedStep::Kind::kFetch) text += "fetch: ";
    for (const std::string& word : step.words) {
      const int64_t number = ParseInteger(word).value_or(0);
      text += IsHeld(number) ? fmt::format("+{} ", TrueDeadline(number)) : word + " ";
    }
    if (!step.push.empty()) text += "then " + step.push + " ";
    text.back() = ';';
  }
  return text;
}

TEST(ReplayPlanTest, DeadlinesAreHeldWhereverTheyStand) {
  EXPECT_EQ(PlanOf("set k PXAT IFEQ PXAT PXAT 5"), "set k PXAT PXAT +5;");
  EXPECT_EQ(PlanOf("pexpireat k 5 GT"), "pexpireat k +5 GT;");
  EXPECT_EQ(PlanOf("hsetex k FIELDS 1 PXAT 7 PXAT 5"), "hsetex k FIELDS 1 PXAT 7 PXAT +5;");
  EXPECT_EQ(PlanOf("hsetex k PXAT 5 FIELDS 1 EX 7"), "hsetex k PXAT +5 FIELDS 1 EX 7;");
  EXPECT_EQ(PlanOf("msetex 1 k PXAT PXAT 5"), "msetex 1 k PXAT PXAT +5;");
  EXPECT_EQ(PlanOf("restore k 5 dump ABSTTL"), "fetch: restore k +5 dump ABSTTL;");
  EXPECT_EQ(PlanOf("restore k 0 dump ABSTTL"), "fetch: restore k 0 dump ABSTTL;");
  EXPECT_EQ(PlanOf("set k v EX 5"), "fetch: set k v EX 5;");
}

TEST(ReplayPlanTest, HeldDeadlinesKeepTheirOrderAndNeverComeEarlier) {
  int64_t last_ms = 0;
  for (const int64_t ms : {int64_t{1}, kHoldMs - 2, kHoldMs - 1, kHoldMs + 1, kEndOfHeldMs - 1,
                           kEndOfHeldMs, INT64_MAX}) {
    EXPECT_GE(HeldDeadline(ms), last_ms) << ms;
    last_ms = HeldDeadline(ms);
    EXPECT_GE(TrueDeadline(HeldDeadline(ms)), ms);
  }
  EXPECT_EQ(TrueDeadline(HeldDeadline(kHoldMs - 2)), kHoldMs - 2);
}

TEST(ReplayPlanTest, MovesOverTwoSlotsAreTakenApart) {
  EXPECT_EQ(PlanOf("lmove a b LEFT RIGHT", {"a", "b"}), "lpop a then rpush;");
  EXPECT_EQ(PlanOf("rpoplpush {a}1 {a}2", {"{a}1", "{a}2"}), "rpoplpush {a}1 {a}2;");
  EXPECT_EQ(PlanOf("smove a b m", {"a", "b"}), "srem a m;sadd b m;");
}

TEST(ReplayPlanTest, AnExactTrimLosesItsLimit) {
  EXPECT_EQ(PlanOf("xadd k KEEPREF MAXLEN = 9 LIMIT 5 1-1 LIMIT 7"),
            "xadd k MAXLEN = 9 1-1 LIMIT 7;");
  EXPECT_EQ(PlanOf("xtrim k MINID 9 LIMIT 5"), "xtrim k MINID 9;");
  EXPECT_EQ(PlanOf("xtrim k ACKED MAXLEN = 9 LIMIT 5"), "xtrim k ACKED MAXLEN = 9;");
}

TEST(ReplayPlanTest, AComparisonThatHeldAtTheSourceIsDropped) {
  EXPECT_EQ(PlanOf("set k IFNE KEEPTTL IFDNE a IFDNE b"), "set k IFNE KEEPTTL;");
  EXPECT_EQ(PlanOf("delex k IFEQ a"), "del k;");
}

TEST(ReplayPlanTest, AJsonPathThatBranchesIsFetched) {
  EXPECT_EQ(PlanOf("json.set k $.a[0].b 1"), "json.set k $.a[0].b 1;");
  EXPECT_EQ(PlanOf("json.numincrby k $..n 1"), "fetch: json.numincrby k $..n 1;");
  EXPECT_EQ(PlanOf("json.mset k $ 1 k $.*.c 2"), "json.set k $ 1;fetch: json.set k $.*.c 2;");
  EXPECT_EQ(PlanOf("json.del k $..n"), "json.del k $..n;");
}

TEST(ReplayPlanTest, OptionsChangeSoThatTheReplyShowsTheEffect) {
  EXPECT_EQ(PlanOf("set get get get NX"), "set get get NX;");
  EXPECT_EQ(PlanOf("zadd k XX 1 m"), "zadd k CH XX 1 m;");
  EXPECT_EQ(PlanOf("zadd k 1 m"), "zadd k 1 m;");
}

TEST(ReplayPlanTest, AReplyTellsWhetherTheWriteIsLost) {
  struct Case {
    std::string_view line;
    std::string_view reply;
    ReplayEffect effect;
  };
  constexpr auto kApplied = ReplayEffect::kApplied;
  constexpr auto kIdle = ReplayEffect::kIdle;
  constexpr auto kLost = ReplayEffect::kLost;
  for (const Case& c : std::vector<Case>{
           {"json.set k $.a.b 1", "+OK", kApplied},
           {"json.set k $.a.b 1", "$-1", kLost},
           {"json.mset k $.a.b 1", "$-1", kLost},
           {"json.arrappend k $.a 1", "*0", kLost},
           {"json.arrappend k $.a 1", "*1\r\n$-1", kIdle},
           {"json.arrappend k $..a 1", "*2\r\n$-1\r\n:1", kApplied},
           {"json.numincrby k $.a 1", "$2\r\n[]", kLost},
           {"json.numincrby k $.a 1", "$6\r\n[null]", kIdle},
           {"json.numincrby k $.a 1", "$3\r\n[0]", kApplied},
           {"json.toggle k $.a", "*1\r\n:0", kApplied},
           {"json.del k $.a", ":0", kIdle},
           {"lpop k", "$2\r\n[]", kApplied},
           {"lpop k 2", "*-1", kLost},
           {"linsert k BEFORE a b", ":-1", kLost},
           {"hpersist k FIELDS 2 a b", "*2\r\n:-2\r\n:-1", kLost},
           {"hpersist k FIELDS 2 a b", "*2\r\n:-2\r\n:1", kApplied},
           {"zadd k GT 1 m", ":0", kLost},
           {"zadd k 1 m", ":0", kApplied},
           {"del k", ":0", kApplied},
           {"getset k v", "$-1", kApplied},
       }) {
    const auto words = SplitAt(c.line, " ");
    std::vector<PlannedStep> steps;
    PlanCommand({{words.begin(), words.end()}, 0, 0}, {"k"}, true, &steps);
    ReplyParser parser;
    parser.Feed(fmt::format("{}\r\n", c.reply));
    Reply reply;
    ASSERT_EQ(parser.Next(&reply), ReplyParser::Outcome::kReply) << c.reply;
    EXPECT_EQ(steps.at(0).effect.Judge(reply), c.effect) << c.line << " with " << c.reply;
  }
}

TEST(CommandStreamTest, ATransactionComesWholeOrNotAtAll) {
  CommandStream stream(100, 2);
  std::vector<StreamCommand> commands;
  const auto feed = [&](std::string_view bytes) {
    stream.Commit(bytes.copy(stream.Prepare().data(), bytes.size()));
    while (stream.Next(&commands).value_or(false)) continue;
  };
  feed("#TS:1\r\nINCR a\r\nMULTI\r\nSELECT 3\r\nINCR b\r\n");
  ASSERT_EQ(commands.size(), 1U);
  EXPECT_EQ(stream.offset(), 115U);
  EXPECT_EQ(stream.db(), 2U);
  feed("EXEC\r\n");
  ASSERT_EQ(commands.size(), 2U);
  EXPECT_EQ(commands[1].words, OwnedCommand({"incr", "b"}));
  EXPECT_EQ(commands[1].db, 3U);
  EXPECT_EQ(stream.offset(), stream.fed());
}

}  // namespace
}  // namespace cartwheel
