#include "cluster/api/run_plan.h"

#include <absl/strings/str_split.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "base/feature.h"
#include "base/random.h"
#include "cluster/api/write_kind.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

class RunPlanTest : public testing::Test {
 protected:
  // A key's first letter is its slot.
  void Add(const std::string& line) {
    using Way = CommandRun::Way;
    const auto first = static_cast<uint32_t>(run_.words.size());
    for (const absl::string_view word : absl::StrSplit(lines_.emplace_back(line), ' '))
      run_.words.emplace_back(word.data(), word.size());
    const auto words = std::span(run_.words).subspan(first);
    const CommandRow* const row = FindProgram(words[0]);
    const NamedKeys keys = KeysOf(*row, words);
    const Way of_others = row->name == "set" ? Way::kPut : Way::kProgram;
    run_.commands.push_back({.row = row,
                             .at = {static_cast<uint8_t>(words[keys.first][0]), 0, 0},
                             .first_word = first,
                             .words = static_cast<uint32_t>(words.size()),
                             .keys = keys,
                             .way = row->name == "get" ? Way::kGet : of_others,
                             .only_reads = (row->flags & kReadonly) != 0});
  }

  // Lists the commands of each wave. A spare has a "?", and a read that may be repeated an "r".
  std::string Plan(const std::vector<std::string>& lines, RunPlace place = RunPlace::kInBatches) {
    run_.Clear();
    for (const std::string& line : lines) Add(line);
    plan_.Make({place}, &run_);
    std::string text;
    std::vector<bool> is_sent(lines.size());
    while (plan_.HasNextWave()) {
      if (!text.empty()) text += '|';
      const SentRun wave = plan_.NextWave(0);
      for (size_t i = 0; i < wave.commands.size(); ++i) {
        const RunPlan::Step step = plan_[wave.id + i];
        text += std::to_string(step.command) + (step.is_spare ? "?" : "");
        if (wave.commands[i].Has(CommandRun::kMayRepeat)) text += 'r';
        if (!step.is_spare) is_sent[step.command] = true;
      }
      for (size_t i = 0; i < lines.size(); ++i)
        EXPECT_EQ(plan_.IsSent(i), is_sent[i]) << testing::PrintToString(lines) << text << ' ' << i;
    }
    return text;
  }

  bool ShareKey(const CommandRun::Command& one, const CommandRun::Command& other) const {
    bool share = one.RunsScript() || other.RunsScript();
    run_.ForEachKey(one, [&](std::string_view own) {
      run_.ForEachKey(other, [&](std::string_view key) { share = share || own == key; });
    });
    return share;
  }

  bool AreInOrder(const RunPlan::Step& earlier, const RunPlan::Step& later) const {
    const CommandRun::Command& first = run_.commands[earlier.command];
    const CommandRun::Command& second = run_.commands[later.command];
    const bool both_write = !first.only_reads && !second.only_reads;
    if (both_write && first.at.slot != second.at.slot &&
        WaitsBehind(WriteKindOf(*second.row, false), BitOf(WriteKindOf(*first.row, false))))
      return earlier.wave < later.wave;
    if (first.at.slot != second.at.slot || (!both_write && !ShareKey(first, second))) return true;
    const auto home_orders = [](const CommandRun::Command& command) {
      return command.only_reads ? command.Has(CommandRun::kKeepsOrder) : command.GoesHome();
    };
    // A spare misses only the writes that go to the home with its command.
    if (later.is_spare) return first.only_reads || earlier.wave != later.wave;
    if (earlier.wave != later.wave) return earlier.wave < later.wave;
    return (first.only_reads && second.only_reads) || (home_orders(first) && home_orders(second));
  }

  std::deque<std::string> lines_;
  CommandRun run_;
  RunPlan plan_;
};

TEST_F(RunPlanTest, IndependentCommandsAreOneWave) {
  EXPECT_EQ(Plan({"get a", "set b 1", "incr c", "get c2", "incr c"}), "01234");
}

TEST_F(RunPlanTest, ReadsGoBeforeAndBehindTheWritesOfTheirKeys) {
  EXPECT_EQ(Plan({"get a", "incr a", "get b", "incr b", "get b"}), "02|13|4");
}

TEST_F(RunPlanTest, APlainSetBesideReadsNeedsNoHome) {
  EXPECT_EQ(Plan({"get a", "set a 1", "get a", "set a 2", "get b"}), "04|1|2|3");
  EXPECT_TRUE(std::ranges::none_of(run_.commands, &CommandRun::Command::GoesHome));
}

TEST_F(RunPlanTest, AGetBesideAScriptThatReadsNeedsNoHome) {
  EXPECT_EQ(Plan({"get a", "eval_ro x 1 a", "eval_ro x 1 a", "get b", "get a"}), "0|123|4");
  EXPECT_FALSE(run_.commands[0].GoesHome());
}

TEST_F(RunPlanTest, AWriteBehindSeparatedReadsLeavesWithTheSecond) {
  EXPECT_EQ(Plan({"eval_ro x 1 a", "get a", "incr b"}), "0|12");
}

TEST_F(RunPlanTest, AChainOfSetsGoesHome) {
  EXPECT_EQ(Plan({"set a 1", "set a 2", "set a2 3"}), "0|12");
  EXPECT_EQ(run_.commands[2].way, CommandRun::Way::kPutAtHome);
}

TEST_F(RunPlanTest, AReadBetweenWritesHasASpareForTheCaseThatTheFirstFails) {
  EXPECT_EQ(Plan({"incr a", "incr a2", "get a", "incr a"}), "2?|0123");
  EXPECT_TRUE(plan_.MayUseSpare(2, [](size_t command) { return command == 0; }));
  EXPECT_FALSE(plan_.MayUseSpare(2, [](size_t command) { return command != 0; }));
}

TEST_F(RunPlanTest, PushesTakeOneWaveBehindTheirData) {
  EXPECT_EQ(Plan({"hset a f 1", "rpush q a", "hset b f 1", "rpush q b", "llen q"}), "02|13|4");
  EXPECT_EQ(Plan({"zadd a 1 m", "zadd b 1 m", "incr c"}), "012");
  EXPECT_EQ(Plan({"incr a", "zadd b 1 m", "eval x 1 c", "eval x 1 d"}), "0|1|23");
  EXPECT_EQ(Plan({"hset a f 1", "rpush a2 a", "xadd a3 * f 1"}), "012");
}

TEST_F(RunPlanTest, ALaneStoresOnlyTheReadsThatAWriteFollows) {
  const std::vector<std::string> lines = {"get a", "get c", "mget a b", "incr b", "get b"};
  EXPECT_EQ(Plan(lines, RunPlace::kInLane), "01r234r");
}

TEST_F(RunPlanTest, RandomRunsKeepTheirOrder) {
  const std::vector<std::string> all = {"get a",     "get a2",     "get b",      "set a 1",
                                        "set a2 1",  "set b 1",    "incr a",     "incr a2",
                                        "incr b",    "mget a a2",  "eval x 1 a", "eval_ro x 1 b",
                                        "rpush a 1", "rpush b2 1", "zadd c 1 m"};
  Random random(1);
  for (uint32_t round = 0; round < 5000; ++round) {
    std::vector<std::string> lines(1 + random.Below(12));
    for (std::string& line : lines) line = all[random.Below(all.size())];
    const std::string text = Plan(lines);
    ASSERT_EQ(plan_.size(), lines.size() + std::ranges::count(text, '?'));
    for (size_t pair = 0; pair < plan_.size() * plan_.size(); ++pair) {
      const RunPlan::Step earlier = plan_[pair / plan_.size()];
      const RunPlan::Step later = plan_[pair % plan_.size()];
      if (earlier.is_spare || earlier.command >= later.command) continue;
      ASSERT_TRUE(AreInOrder(earlier, later)) << testing::PrintToString(lines) << text;
    }
  }
}

}  // namespace
}  // namespace cartwheel
