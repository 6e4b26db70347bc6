// The EXPIRE family, GETEX, DEL; RENAME, COPY and their kin.
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

std::string At(int64_t after_ms) { return std::to_string(kWall + after_ms); }

TEST(KeyProgramsTest, ExpireRewritesTheTtl) {
  Expect(Apply({"pexpire", "k", "100"}, Holding("v")), Number(1), One("v", kWall + 100));
  Expect(Apply({"pexpireat", "k", At(100)}, Holding("v", kWall + 5)), Number(1),
         One("v", kWall + 100));
  Expect(Apply({"pexpire", "k", "100"}, {}), Number(0), kLeft);
}

TEST(KeyProgramsTest, ExpireInThePastDeletesAndAnswersOne) {
  for (const std::string& at : {At(0), At(-1), std::string("0"), std::string("-5")}) {
    Expect(Apply({"pexpireat", "k", at}, Holding("v")), Number(1), kRemoved);
  }
}

TEST(KeyProgramsTest, ExpireConditions) {
  const Object none = Holding("v");
  const Object some = Holding("v", kWall + 100);
  struct Case {
    Words conditions;
    const Object& object;
    int64_t after_ms;
    int64_t answer;
  };
  const Case cases[] = {
      {{"NX"}, none, 50, 1},
      {{"NX"}, some, 50, 0},
      {{"XX"}, none, 50, 0},
      {{"XX"}, some, 50, 1},
      {{"GT"}, none, 50, 0},
      {{"GT"}, some, 100, 0},
      {{"GT"}, some, 101, 1},
      {{"LT"}, none, 50, 1},
      {{"LT"}, some, 100, 0},
      {{"LT"}, some, 99, 1},
      {{"XX", "GT"}, some, 101, 1},
      {{"XX", "LT"}, none, 50, 0},
      // A time in the past deletes the key only if the condition holds.
      {{"GT"}, some, -1, 0},
      {{"LT"}, some, -1, 1},
  };
  for (const Case& c : cases) {
    const std::string at = At(c.after_ms);
    Words words = {"pexpireat", "k", at};
    words.insert(words.end(), c.conditions.begin(), c.conditions.end());
    const Effect effect = Apply(words, c.object);
    EXPECT_EQ(effect.reply, Number(c.answer)) << c.conditions[0] << " " << c.after_ms;
    EXPECT_EQ(effect.written.has_value(), c.answer == 1) << c.conditions[0] << " " << c.after_ms;
  }
}

TEST(KeyProgramsTest, PersistTakesTheTtlAway) {
  Expect(Apply({"persist", "k"}, Holding("v", kWall + 100)), Number(1), One("v"));
  Expect(Apply({"persist", "k"}, Holding("v")), Number(0), kLeft);
  Expect(Apply({"persist", "k"}, {}), Number(0), kLeft);
}

TEST(KeyProgramsTest, GetExAnswersTheValueAndChangesTheTtlOnly) {
  Expect(Apply({"getex", "k", "PX", "100"}, Holding("v")), Bulk("v"), One("v", kWall + 100));
  Expect(Apply({"getex", "k", "PX", "100"}, {}), kNull, kLeft);
  Expect(Apply({"getex", "k", "PXAT", At(-1)}, Holding("v")), Bulk("v"), kRemoved);
  Expect(Apply({"getex", "k", "PERSIST"}, Holding("v", kWall + 100)), Bulk("v"), One("v"));
  Expect(Apply({"getex", "k", "PERSIST"}, Holding("v")), Bulk("v"), kLeft);
  Expect(Apply({"getex", "k"}, Holding("v", kWall + 100)), Bulk("v"), kLeft);
}

// Three versions, of which one is over.
Object ThreeVersions() {
  Object object = Holding("older", kWall + 10);
  PutInto(&object, {}, MakeSibling(2, 20, "newer"));
  PutInto(&object, {}, MakeSibling(3, 30, "over", kWall));
  return object;
}

TEST(KeyProgramsTest, ExpireMergesNoVersions) {
  const Versions wanted = {{kWall + 100, "newer"}, {kWall + 100, "older"}};
  Expect(Apply({"pexpire", "k", "100"}, ThreeVersions()), Number(1), wanted);
}

TEST(KeyProgramsTest, DelCountsAKeyOnce) {
  KeyRunner runner({{"a", Holding("v")}, {"b", Object()}});
  EXPECT_EQ(runner.Run({"del", "a", "b", "a"}), Number(1));
  EXPECT_EQ(runner.WrittenTo("a"), kRemoved);
  EXPECT_EQ(runner.WrittenTo("b"), kLeft);
}

TEST(KeyCopyProgramsTest, RenameAndCopyCarryAllLiveVersions) {
  const Versions wanted = {{0, "newer"}, {kWall + 10, "older"}};
  KeyRunner copied({{"from", ThreeVersions()}, {"to", Holding("old", kWall + 100)}});
  EXPECT_EQ(copied.Run({"copy", "from", "to"}), Number(0));
  EXPECT_EQ(copied.WrittenTo("to"), kLeft);
  EXPECT_EQ(copied.Run({"copy", "from", "to", "REPLACE"}), Number(1));
  EXPECT_EQ(copied.WrittenTo("to"), wanted);
  EXPECT_EQ(copied.WrittenTo("from"), kLeft);

  KeyRunner renamed({{"from", ThreeVersions()}, {"to", Holding("old")}});
  EXPECT_EQ(renamed.Run({"renamenx", "from", "to"}), Number(0));
  EXPECT_EQ(renamed.Run({"rename", "from", "to"}), kOk);
  EXPECT_EQ(renamed.WrittenTo("to"), wanted);
  EXPECT_EQ(renamed.WrittenTo("from"), kRemoved);
  EXPECT_EQ(renamed.Run({"rename", "from", "to"}), ErrorLine("ERR no such key"));
}

TEST(KeyCopyProgramsTest, AKeyThatHasExpiredIsFree) {
  KeyRunner runner({{"from", Holding("v")}, {"to", Holding("old", kWall)}});
  EXPECT_EQ(runner.Run({"renamenx", "from", "to"}), Number(1));
  EXPECT_EQ(runner.WrittenTo("to"), One("v"));
}

TEST(KeyCopyProgramsTest, OverwriteTakesOnlyCopies) {
  const Versions copies = {{0, "a"}, {kWall + 5, "b"}};
  Expect(Apply({"|overwrite", "k", EncodeCopies(copies).Flatten()}, Holding("v")), kOk, copies);
  Expect(Apply({"|overwrite", "k", "garbage"}, Holding("v")), ErrorLine("ERR malformed versions"),
         kLeft);
}

TEST(KeyCopyProgramsTest, OverwriteDropsWhatHasExpiredOnTheWay) {
  const std::string one = EncodeCopies(Versions{{kWall, "a"}, {kWall + 1, "b"}}).Flatten();
  Expect(Apply({"|overwrite", "k", one}, Holding("v")), kOk, One("b", kWall + 1));
  const std::string none = EncodeCopies(Versions{{kWall, "a"}}).Flatten();
  Expect(Apply({"|overwrite", "k", none}, Holding("v")), kOk, kRemoved);
}

}  // namespace
}  // namespace cartwheel
