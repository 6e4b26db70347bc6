// Two sides write one key without knowing of each other. These are the rows of the table in
// docs/reference/merges.md, and their corners.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "storage/due.h"
#include "storage/successor.h"
#include "tests/unit/cluster/replica/side.h"

namespace cartwheel {
namespace {

using Listed = std::vector<std::string>;
using Commands = std::vector<Side::Command>;

class TwoSides : public testing::Test {
 protected:
  // Both sides begin with what the first has written.
  void Begin(const Commands& commands) {
    for (const Side::Command& command : commands) a_(command);
    Meet(&a_, &b_);
  }
  // The second side writes later.
  void Apart(const Commands& first, const Commands& second) {
    Pass(1);
    for (const Side::Command& command : first) a_(command);
    Pass(1);
    for (const Side::Command& command : second) b_(command);
    Meet(&a_, &b_);
  }
  void Pass(int64_t ms) { a_.wall_ms = b_.wall_ms += ms; }
  std::string Both(const Side::Command& read = {"get", "k"}) {
    std::string reply = a_(read);
    EXPECT_EQ(b_(read), reply);
    EXPECT_EQ(VersionHash({}, a_.Stored()), VersionHash({}, b_.Stored()));
    return reply;
  }
  void GrowContext() {
    for (size_t i = 0; i <= kLongContext; ++i) {
      a_.Restart();
      a_({"incr", "k"});
    }
  }

  Side a_{1};
  Side b_{2};
};

TEST_F(TwoSides, NoChangeOfTheExpiryUndoesASetOrADel) {
  const Commands changes{{"expire", "k", "900"}, {"persist", "k"}, {"getex", "k", "ex", "900"}};
  for (const Side::Command& change : changes) {
    Begin({{"set", "k", "old", "ex", "600"}});
    Apart({{"set", "k", "new", "ex", "60"}}, {change});
    EXPECT_EQ(a_.Values(), Listed{"new"}) << change[0];
    EXPECT_EQ(Both({"ttl", "k"}), "60");
    Apart({{"del", "k"}}, {change});
    EXPECT_EQ(Both(), Side::kNil) << change[0];
    EXPECT_FALSE(HoldsValue(a_.Stored())) << "DBSIZE would count it";
    EXPECT_LT(DueOf(a_.Stored())[DueKind::kReaping], a_.wall_ms + 1000);
  }
}

TEST_F(TwoSides, AnExpiryOfAChunkedStringUndoesNothing) {
  a_.chunks_from = b_.chunks_from = 1;
  Begin({{"set", "k", std::string(100, 'o')}});
  Apart({{"expire", "k", "60"}}, {{"expire", "k", "30"}});
  EXPECT_EQ(a_.Values(), Listed{std::string(100, 'o')});
  Begin({{"append", "k", "!"}});
  ASSERT_TRUE(IsChunked(b_.Stored()));
  Apart({{"setrange", "k", "0", "n"}}, {{"expire", "k", "600"}});
  EXPECT_EQ(Both({"getrange", "k", "0", "1"}), "no");
  EXPECT_EQ(a_.Values().size(), 1U);
}

TEST_F(TwoSides, AnExpiryOfAStringDoesNotHideTheHashThatHasReplacedIt) {
  Begin({{"set", "k", "old"}});
  Apart({{"del", "k"}, {"hset", "k", "f", "v"}}, {{"expire", "k", "60"}});
  EXPECT_EQ(Both({"type", "k"}), "hash");
}

TEST_F(TwoSides, AnExpiryOfAStringDoesNotHideALaterHash) {
  b_({"set", "k", "earlier"});
  Apart({{"hset", "k", "f", "v"}}, {{"expire", "k", "60"}});
  EXPECT_EQ(Both({"hget", "k", "f"}), "v");
}

TEST_F(TwoSides, TwoExpiriesAreOneVersionWithTheLaterTime) {
  Begin({{"set", "k", "v"}});
  for (int i = 0; i < 10; ++i) {
    Apart({{"expire", "k", "600"}}, {{"expire", "k", "60"}});
    EXPECT_EQ(a_.Values(), Listed{"v"});
    EXPECT_EQ(a_.Stored().siblings.size(), 2U);
    EXPECT_EQ(Both({"ttl", "k"}), "600");
  }
}

TEST_F(TwoSides, AnExtensionOutlivesTheOtherSidesExpiry) {
  Begin({{"set", "k", "5", "px", "10"}});
  a_({"pexpire", "k", "1000"});
  b_({"incr", "k"});
  Pass(100);
  ASSERT_TRUE(b_.replica()->EmptyExpired(b_.key(), false, b_.wall_ms));
  a_.Merge(b_.Stored());
  b_.Merge(a_.Stored());
  EXPECT_EQ(Both(), "6");
}

TEST_F(TwoSides, PersistBeatsAnExpiryExceptInACounter) {
  for (const std::string value : {"text", "10"}) {
    Begin({{"set", "k", value, "ex", "60"}});
    Apart({{"persist", "k"}}, {{"expire", "k", "600"}});
    EXPECT_EQ(Both({"ttl", "k"}), "-1") << value;
  }
  Apart({{"expire", "k", "600"}}, {{"incrby", "k", "0"}});
  EXPECT_EQ(Both({"ttl", "k"}), "600") << "an INCR only inherits";
  Apart({{"expire", "k", "60"}}, {{"persist", "k"}});
  EXPECT_EQ(Both({"ttl", "k"}), "60");
}

TEST_F(TwoSides, RealSiblingsKeepTheirOrderAndNumberThroughExpiries) {
  Apart({{"set", "k", "older"}}, {{"set", "k", "newer"}});
  for (int i = 0; i < 5; ++i) Apart({{"expire", "k", "60"}}, {{"expire", "k", "600"}});
  EXPECT_EQ(a_.Values(), (Listed{"newer", "older"}));
  EXPECT_EQ(CountVersions(a_.Stored()), 2U);
}

TEST_F(TwoSides, CopiesDoNotCountTowardsSiblingsMax) {
  a_.limits.siblings_max = 3;
  a_.Restart();
  Apart({{"set", "k", "one"}}, {{"set", "k", "two"}});
  Apart({{"expire", "k", "60"}}, {{"expire", "k", "600"}});
  a_.Put("three", CausalContext());
  EXPECT_EQ(a_.Values(), (Listed{"three", "two", "one"}));
}

TEST_F(TwoSides, AResetTakesOnlyTheIncrementsThatItHasSeen) {
  const std::vector<std::pair<Side::Command, std::string>> resets{{{"getdel", "k"}, "3"},
                                                                  {{"del", "k"}, "3"},
                                                                  {{"getset", "k", "0"}, "3"},
                                                                  {{"set", "k", "40"}, "43"}};
  for (const auto& [reset, shown] : resets) {
    Begin({{"set", "k", "1000"}, {"incrby", "k", "100"}});
    b_({"incrby", "k", "10"});
    Meet(&a_, &b_);
    Apart({reset}, {{"incr", "k"}, {"incrby", "k", "2"}});
    EXPECT_EQ(Both(), shown) << reset[0];
    EXPECT_EQ(a_.Values().size(), 1U);
  }
}

TEST_F(TwoSides, ADelCutsWhatItsReadHasSeenAndItsMinterLacks) {
  b_({"incrby", "k", "100"});
  a_.Delete(b_.Stored());
  b_({"incr", "k"});
  Meet(&a_, &b_);
  EXPECT_EQ(Both(), "1");
}

TEST_F(TwoSides, IncrementsStayBesideAValueThatIsNoNumber) {
  Begin({{"incrby", "k", "100"}});
  Apart({{"set", "k", "text"}}, {{"incr", "k"}});
  EXPECT_EQ(a_.Values(), (Listed{"text", "1"}));
  Apart({{"expire", "k", "60"}}, {{"expire", "k", "60"}});
  EXPECT_EQ(a_.Values(), (Listed{"text", "1"}));
}

TEST_F(TwoSides, AllIncrementsCountAfterEachSideHasSetZero) {
  a_.Run({{"set", "k", "0", "nx"}, {"incrby", "k", "3"}});
  b_({"set", "k", "0", "nx"});
  b_({"incrby", "k", "4"});
  Meet(&a_, &b_);
  EXPECT_EQ(Both(), "7");
}

TEST_F(TwoSides, AnExpiryOfADeletedCounterSparesTheNextOne) {
  Begin({{"incrby", "k", "100"}});
  Apart({{"del", "k"}, {"incr", "k"}}, {{"expire", "k", "1"}});
  Pass(5000);
  EXPECT_EQ(Both(), "1");
}

TEST_F(TwoSides, AnExpiryOfAnOrphanUndoesNoDel) {
  Begin({{"set", "k", "100"}});
  Apart({{"del", "k"}}, {{"incr", "k"}});
  Apart({{"del", "k"}}, {{"expire", "k", "60"}});
  EXPECT_EQ(Both(), Side::kNil);
}

TEST_F(TwoSides, ALateIncrementOfAnExpiredCounterDoesNotCountInTheNext) {
  Begin({{"set", "k", "0", "px", "100"}, {"incrby", "k", "50"}});
  b_({"incr", "k"});
  Pass(200);
  Apart({{"incr", "k"}}, {});
  EXPECT_EQ(Both(), "1");
}

TEST_F(TwoSides, AnOrphanEndsAndReturnsWithTheNumberThatHasTakenItsIncrements) {
  Begin({{"set", "k", "100", "ex", "600"}});
  a_({"set", "k", "0", "ex", "10"});
  b_({"incr", "k"});
  a_.Merge(b_.Stored());
  EXPECT_EQ(a_({"incr", "k"}), "2");
  Side late(3);
  late.Merge(a_.Stored());
  late({"expire", "k", "60"});
  Apart({}, {{"persist", "k"}});
  Pass(20'000);
  EXPECT_EQ(Both(), Side::kNil);
  EXPECT_EQ(WithoutBytes(b_.Stored()).Newest(b_.view()), nullptr) << "SCAN would list it";
  EXPECT_TRUE(a_.replica()->EmptyExpired(a_.key(), false, a_.wall_ms)) << "it would never go";
  for (Side* const side : {&a_, &b_}) side->Merge(late.Stored());
  EXPECT_EQ(Both(), "2");
}

TEST_F(TwoSides, HugeIncrementsBetweenResetsAddNoParts) {
  const std::string huge = std::to_string(INT64_MAX);
  for (int i = 0; i < 9; ++i) Begin({{"incrby", "k", huge}, {"del", "k"}});
  Begin({{"incrby", "k", "7"}});
  EXPECT_EQ(a_.Stored().siblings[0].counter->parts.size(), 1U);
  Apart({{"incr", "k"}}, {{"getset", "k", "0"}});
  EXPECT_EQ(Both(), "1");
}

TEST_F(TwoSides, APutWithAContextLeavesAConcurrentNumberWhole) {
  Begin({{"set", "k", "100"}, {"incrby", "k", "5"}});
  const CausalContext read = a_.Stored().context;
  b_({"incr", "k"});
  a_.Put("210", read);
  Meet(&a_, &b_);
  EXPECT_EQ(a_.Values(), (Listed{"210", "106"}));
  Apart({{"expire", "k", "60"}}, {{"expire", "k", "60"}});
  EXPECT_EQ(b_.Values(), (Listed{"210", "106"}));
  b_.Put("7", b_.Stored().context);
  EXPECT_EQ(b_.Values(), Listed{"7"});
}

TEST_F(TwoSides, AnExpiryOfSuchANumberUndoesNothing) {
  const auto leave_whole_number = [this] {
    Begin({{"set", "k", "100"}, {"incrby", "k", "5"}});
    b_({"incr", "k"});
    a_.Put("210", a_.Stored().context);
    Meet(&a_, &b_);
    EXPECT_EQ(a_.Values(), (Listed{"210", "106"}));
  };
  leave_whole_number();
  Apart({{"del", "k"}}, {{"expire", "k", "60"}});
  EXPECT_EQ(Both(), Side::kNil);

  leave_whole_number();
  const CausalContext read = a_.Stored().context;
  a_({"expire", "k", "60"});
  a_.Put("7", read);
  EXPECT_EQ(a_.Values(), Listed{"7"});
}

TEST_F(TwoSides, APutWithTheEmptyContextTakesNoIncrements) {
  Begin({{"incrby", "k", "5"}});
  a_.Put("7", CausalContext());
  EXPECT_EQ(a_.Values(), (Listed{"7", "5"}));
}

TEST_F(TwoSides, APutWithTheEmptyContextBringsNoCollectedValueBack) {
  Begin({{"set", "k", "100"}});
  Apart({{"getdel", "k"}}, {{"incr", "k"}});
  a_.Put("x", CausalContext());
  EXPECT_EQ(a_.Values(), (Listed{"x", "1"}));
}

TEST_F(TwoSides, TheRoundingOfFloatsIsNoSibling) {
  Apart({{"set", "k", "0"}}, Commands(7, {"incrbyfloat", "k", "1000.1"}));
  EXPECT_EQ(a_.Values().size(), 1U);
}

TEST_F(TwoSides, APutReplacesTheCopiesOfWhatItHasRead) {
  for (const Side::Command& write : Commands{{"set", "k", "old"}, {"incr", "k"}}) {
    Begin({{"del", "k"}, write});
    const CausalContext read = a_.Stored().context;
    a_({"expire", "k", "60"});
    a_.Put("new", read);
    Meet(&a_, &b_);
    EXPECT_EQ(a_.Values(), Listed{"new"});
    EXPECT_EQ(Both(), "new");
  }
}

TEST_F(TwoSides, CopiesOfTwinsAreOneVersionAndEndTogether) {
  a_.Set("v", 0, {77, 0});
  Pass(1);
  b_.Set("v", 0, {77, 1});
  a_({"expire", "k", "60"});
  b_({"expire", "k", "600"});
  Side both(3);
  both.Merge(a_.Stored());
  both.Merge(b_.Stored());
  EXPECT_EQ(both.Values(), Listed{"v"});
  Apart({}, {{"del", "k"}});
  EXPECT_EQ(Both(), Side::kNil);
}

TEST_F(TwoSides, PruningKeepsTheOrigin) {
  b_({"set", "k", "0"});
  Meet(&a_, &b_);
  GrowContext();
  Meet(&a_, &b_);
  const size_t before = a_.RecordBytes();
  ASSERT_TRUE(a_.Prune() && b_.Prune());
  EXPECT_LT(a_.RecordBytes(), before / 10);
  Apart({{"del", "k"}}, {{"expire", "k", "60"}});
  EXPECT_EQ(Both(), Side::kNil);
}

TEST_F(TwoSides, AResetCountsOnceIfOneSideHasMissedThePruning) {
  for (Side* const resets : {&a_, &b_}) {
    // The total takes the name of a part that has a cut.
    Begin({{"incrby", "k", "1000"}, {"set", "k", "0"}, {"incr", "k"}});
    GrowContext();
    Meet(&a_, &b_);
    ASSERT_TRUE(a_.Prune());
    EXPECT_EQ((*resets)({"getdel", "k"}), std::to_string(kLongContext + 2));
    (resets == &a_ ? b_ : a_)({"incrby", "k", "2"});
    Meet(&a_, &b_);
    EXPECT_EQ(Both(), "2");
  }
}

TEST_F(TwoSides, AResetOfAnElementTakesOnlyWhatItHasSeen) {
  Begin({{"hincrby", "k", "f", "100"}});
  Apart({{"hset", "k", "f", "40"}}, {{"hincrby", "k", "f", "1"}});
  EXPECT_EQ(Both({"hget", "k", "f"}), "41");
  Apart({{"hdel", "k", "f"}}, {{"hincrby", "k", "f", "1"}});
  EXPECT_EQ(Both({"hget", "k", "f"}), "1") << "a removal keeps its cuts";
  Apart({{"hdel", "k", "f"}}, {{"hexpire", "k", "60", "fields", "1", "f"}});
  EXPECT_EQ(Both({"hget", "k", "f"}), "0") << "an extension survives a removal, which resets";
  Begin({{"del", "k"}, {"zincrby", "k", "100", "m"}});
  Apart({{"zadd", "k", "0.5", "m"}}, {{"zincrby", "k", "2", "m"}});
  EXPECT_EQ(Both({"zscore", "k", "m"}), "2.5");
}

TEST_F(TwoSides, ARecordWithAnImpossibleOriginIsSetAsideAndRepaired) {
  Begin({{"set", "k", "1"}, {"incr", "k"}});
  Object forged = a_.Stored();
  forged.siblings[0].origin->dot.counter = 99;
  a_.engine()->Put(a_.key().position, EncodeRecord(a_.key().position, 0, "k", forged, 0));
  TakenKey taken;
  Object object;
  EXPECT_FALSE(a_.replica()->Take(a_.key(), true, &taken, &object));
  EXPECT_EQ(a_.replica()->TakeSetAside().size(), 1U);
  a_.Merge(b_.Stored());
  EXPECT_EQ(Both(), "2");
}

TEST(RecordSize, ASetAddsNothingAndACopyAtMost24Bytes) {
  constexpr int64_t kTenYearsMs = int64_t{10} * 365 * 86'400'000;
  const Commands writes{{"set", "k", "2"}, {"expire", "k", "60"}, {"incr", "k"}};
  for (const Side::Command& write : writes) {
    Side side(1);
    side({"set", "k", write[0] == "incr" ? "1" : "text"});
    side.wall_ms += kTenYearsMs;
    side(write);
    Object bare = side.Stored();
    Sibling& version = bare.siblings[0];
    version.origin = {};
    if (version.counter) version.counter->has_cuts = false;
    std::string bytes[2];
    EncodeObject(bare, &bytes[0]);
    EncodeObject(side.Stored(), &bytes[1]);
    const size_t added = bytes[1].size() - bytes[0].size();
    EXPECT_LE(added, write[0] == "set" ? 0U : 24U) << write[0];
    RecordProperty(write[0], static_cast<int>(added));
  }
}

TEST(RecordSize, ARestartAdds23BytesToACounter) {
  Side side(1);
  side({"incr", "k"});
  const size_t before = side.RecordBytes();
  side.Restart();
  side({"incr", "k"});
  EXPECT_EQ(side.RecordBytes() - before, 23U);
}

}  // namespace
}  // namespace cartwheel
