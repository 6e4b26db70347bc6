#include "commands/scripting/script_table.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

namespace cartwheel {
namespace {

class ScriptTableTest : public testing::Test {
 protected:
  static constexpr size_t kScriptBytes = 10'000;
  static constexpr int kFitting = 100;

  ScriptTableTest() { table_.set_most_bytes(kFitting * kScriptBytes); }

  // As the engine does.
  void Load(int number, bool is_pinned = false) {
    if (table_.IsFull())
      table_.TakeOldest([](const Script& script) { return script.pinned_until != 0; });
    auto script = std::make_unique<Script>();
    script->sha = std::to_string(number);
    script->text = script->sha;
    script->code_bytes = kScriptBytes;
    script->pinned_until = is_pinned ? 1 : 0;
    table_.Add(std::move(script));
  }
  int CountBelow(int end) const {
    int count = 0;
    for (int number = 0; number < end; ++number)
      count += table_.Has(std::to_string(number)) ? 1 : 0;
    return count;
  }

  ScriptTable table_;
};

TEST_F(ScriptTableTest, TheLeastRecentlyUsedScriptsGo) {
  for (int number = 0; number < 1000; ++number) {
    Load(number);
    ASSERT_NE(table_.FindSha("0"), nullptr);
    ASSERT_LE(CountBelow(number + 1), kFitting + 1);
  }
  EXPECT_EQ(CountBelow(1000 - kFitting), 1);
  EXPECT_NE(table_.FindText("960"), nullptr);
}

TEST_F(ScriptTableTest, PinnedScriptsOutlastNewerOnes) {
  for (int number = 0; number < 1000; ++number) Load(number, number < 2 * kFitting);
  EXPECT_EQ(CountBelow(2 * kFitting), 2 * kFitting);
}

TEST_F(ScriptTableTest, PinnedScriptsHaveABoundToo) {
  for (int number = 0; number < 1000; ++number) Load(number, true);
  EXPECT_LE(CountBelow(1000), 4 * kFitting);
  EXPECT_EQ(CountBelow(1000 - 4 * kFitting), 0);
}

}  // namespace
}  // namespace cartwheel
