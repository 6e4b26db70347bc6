#include "storage/shown.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/unit/storage/counting.h"
#include "tests/unit/storage/random_objects.h"

namespace cartwheel {
namespace {

constexpr View kNow{1000, 0};
constexpr Actor kLeft{1, 5};
constexpr Actor kRight{2, 5};

Dot Next(const Object& object, const Actor& actor) {
  return {actor, object.context.HighestCounter(actor) + 1};
}
Object Set(const Object& object, const Actor& actor, std::string bytes) {
  return DeltaOf(object.context, Plain(object, Next(object, actor), std::move(bytes)));
}
Object Count(const Object& object, const Actor& actor, std::string_view amount) {
  const Amount by = ParseAmount(amount).value();
  return DeltaOf(object.context, Incremented(object, Next(object, actor), by, kNow));
}

TEST(Shown, TwoSidesOfAPartitionAddUp) {
  const Object five = Set({}, kLeft, "5");
  const Object ten = Count(Count(five, kLeft, "2"), kLeft, "3");
  const Object twenty = Count(five, kRight, "15");
  const Object both = Merged(ten, twenty);
  EXPECT_EQ(Shown(both, kNow), "25");
  EXPECT_EQ(Shown(Merged(twenty, ten), kNow), "25");
  EXPECT_EQ(both.siblings.size(), 2u) << "both are stored";
  const Object next = Count(both, kRight, "0.5");
  EXPECT_EQ(Shown(next, kNow), "25.5");
  EXPECT_EQ(Merged(both, next), next) << "it replaces both";
}

TEST(Shown, OneNumberIsOneVersionBesideOthers) {
  const Object five = Set({}, kLeft, "5");
  Object all = Merged(Count(five, kLeft, "1"), Count(five, kRight, "1"));
  MergeInto(&all, Set({}, {3, 5}, "other"));
  Object shown = all;
  UniteSiblings(&shown, kNow);
  ASSERT_EQ(shown.siblings.size(), 2u);
  EXPECT_EQ(shown.siblings[0].bytes, "7");
  EXPECT_EQ(shown.siblings[1].bytes, "other");
  EXPECT_EQ(shown.context, all.context);
  const Object once = shown;
  UniteSiblings(&shown, kNow);
  EXPECT_EQ(shown, once);
}

// A client retried a SET at a second node, and each side counts on from one of the two versions.
TEST(Shown, ARetriedSetIsOneBase) {
  Object here = Set({}, kLeft, "5");
  Object there = Set({}, kRight, "5");
  there.siblings[0].operation = here.siblings[0].operation;
  there.siblings[0].attempt = 1;
  EXPECT_EQ(Shown(Merged(Count(here, kLeft, "1"), Count(there, kRight, "1")), kNow), "7");
  EXPECT_EQ(Shown(Merged(here, Count(there, kRight, "1")), kNow), "6");
  Object shown = Merged(Count(here, kLeft, "1"), there);
  const std::vector<Replaced> replaced = ReplacedWith(shown);
  UniteSiblings(&shown, kNow);
  ASSERT_EQ(shown.siblings.size(), 1u);
  EXPECT_EQ(ReplacedWith(shown), replaced) << "what replaces the number replaces the retried SET";
}

TEST(Shown, ANumberStaysInRange) {
  const Object most = Set({}, kLeft, "9223372036854775806");
  EXPECT_EQ(Shown(Merged(Count(most, kLeft, "1"), Count(most, kRight, "1")), kNow),
            "9223372036854775807");
}

// The object that EXPIRE writes.
Object Expiring(const Object& one, const Actor& actor, int64_t expires_at_ms) {
  Sibling sibling = one.siblings[0];
  sibling.dot = Next(one, actor);
  ++sibling.time;
  sibling.expires_at_ms = expires_at_ms;
  return DeltaOf(one.context, sibling);
}

TEST(Shown, SiblingsOfOneNumberEndTogether) {
  const Object one = Count({}, kLeft, "1");
  const Object both = Merged(Expiring(one, kLeft, 2000), Count(one, kRight, "1"));
  ASSERT_EQ(both.siblings.size(), 2u);
  EXPECT_EQ(Shown(both, {1999, 0}), "2");
  EXPECT_EQ(Shown(both, {2000, 0}), "nothing");
  EXPECT_EQ(Shown(Merged(Expiring(one, kLeft, 2000), Expiring(one, kRight, 3000)), {2999, 0}), "1");
}

TEST(Shown, AnEmptiedNumberStaysOverAndGivesTheNextItsBase) {
  const Object one = Count({}, kLeft, "1");
  const Object both = Merged(Expiring(one, kLeft, 2000), Count(one, kRight, "1"));
  Object emptied = both;
  DropDeadBytes(&emptied, {1999, 0});
  EXPECT_EQ(emptied, both);
  DropDeadBytes(&emptied, {2000, 0});
  EXPECT_EQ(emptied.Newest(kNow), nullptr) << "a slower clock must not revive it";
  EXPECT_EQ(NewCounter(emptied, {2000, 0}).base, 2000u);
  EXPECT_EQ(Merged(emptied, both), emptied);
  EXPECT_EQ(Merged(both, emptied), emptied);
}

// One side's expiry passes before it hears that the other side has given the number a later one.
TEST(Shown, AnEmptiedSideCountsAgainUnderALaterExpiry) {
  const Object one = Count({}, kLeft, "1");
  for (const Actor& first : {kLeft, kRight}) {
    const Actor& second = first == kLeft ? kRight : kLeft;
    const Object here = Count(Expiring(one, first, 2000), first, "4");
    const Object there = Count(Expiring(one, second, 3000), second, "2");
    Object emptied = here;
    DropDeadBytes(&emptied, {2000, 0});
    EXPECT_EQ(Shown(emptied, {1999, 0}), "nothing");
    EXPECT_EQ(Shown(Merged(here, there), {2500, 0}), "7");
    EXPECT_EQ(Shown(Merged(emptied, there), {2500, 0}), "7") << "as where nobody has emptied it";
    EXPECT_EQ(Shown(Merged(there, emptied), {3000, 0}), "nothing");
  }
}

// Two of three sides are emptied before they hear of the third, which is older and lives on.
TEST(Shown, AllEmptiedSidesCountAgain) {
  const Actor c{3, 5};
  const Object one = Count({}, kLeft, "1");
  const Object a = Count(Count(Expiring(one, kLeft, 2000), kLeft, "4"), kLeft, "1");
  const Object b = Count(Count(Expiring(one, kRight, 2000), kRight, "10"), kRight, "10");
  const Object later = Count(Expiring(one, c, 3000), c, "300");
  Object emptied = Merged(a, b);
  DropDeadBytes(&emptied, {2000, 0});
  EXPECT_EQ(Shown(Merged(Merged(a, b), later), {2500, 0}), "326");
  EXPECT_EQ(Shown(Merged(emptied, later), {2500, 0}), "326");
}

// The simulator found this with seed 513246.
TEST(Shown, RepairSeesANumberThatEndedWithAReplacedSibling) {
  const Object one = Count({}, kLeft, "1");
  const Object expiring = Expiring(one, kLeft, 2000);
  const Object both = Merged(expiring, Count(one, kRight, "1"));
  Object emptied = both;
  DropDeadBytes(&emptied, {2000, 0});
  EXPECT_EQ(VersionHash({}, emptied), VersionHash({}, both)) << "every clock finds this out";

  const Object replacing = Set(expiring, kLeft, "x");
  const Object here = Merged(emptied, replacing);
  const Object there = Merged(both, replacing);
  EXPECT_NE(VersionHash({}, here), VersionHash({}, there));
  EXPECT_EQ(Merged(there, here), here);
}

TEST(Shown, RepairSeesAPlainWriteThatEndedWithItsNumber) {
  const Object five = Set({}, kLeft, "5");
  Object twin = Set({}, kRight, "5");
  twin.siblings[0].operation = five.siblings[0].operation;
  const Object expiring = Expiring(Count(five, kLeft, "1"), kLeft, 2000);
  const Object both = Merged(expiring, twin);
  Object emptied = both;
  ASSERT_TRUE(DropDeadBytes(&emptied, {2000, 0}));

  const Object replacing = Set(expiring, kLeft, "x");
  const Object here = Merged(emptied, replacing);
  const Object there = Merged(both, replacing);
  EXPECT_NE(VersionHash({}, here), VersionHash({}, there));
  EXPECT_EQ(Merged(there, here), here);
  EXPECT_EQ(Merged(here, there), here);
}

TEST(Shown, ANumberAfterAFlushIsAnotherOne) {
  const Object old = Count({}, kLeft, "5");
  const View flushed{kNow.wall_ms, old.siblings[0].time + 1};
  EXPECT_EQ(NewCounter(old, flushed).base, flushed.flushed_before);
  EXPECT_EQ(NewCounter({}, flushed).base, flushed.flushed_before) << "wherever it begins";
}

// --- how numbers are stored ---

std::string BytesOf(const Object& object) {
  std::string bytes;
  EncodeObject(object, &bytes);
  return bytes;
}

TEST(CounterCoding, NumbersReadBackAndPlainValuesGrowByNothing) {
  const Object plain = Set({}, kLeft, "5");
  EXPECT_EQ(BytesOf(plain).size(), 1 + 17 + 1 + 1 + 2 + 8 + 8 + 1 + 1 + 2u);
  Object number = Count(Count(plain, kLeft, "-0.25"), kRight, "12345");
  EXPECT_EQ(DecodeObject(BytesOf(number)).value(), number);
  number.siblings[0].counter->parts[0].first.actor.birth = 4;  // which the context has forgotten
  EXPECT_EQ(DecodeObject(BytesOf(number)).value(), number);
  number.siblings[0].counter->AddUp();
  EXPECT_EQ(DecodeObject(BytesOf(number)).value(), number);
}

TEST(CounterCoding, ListingsCarryNoParts) {
  const Object number = Count(Count({}, kLeft, "1"), kRight, "2");
  const Object listed = WithoutBytes(number);
  EXPECT_EQ(listed.siblings[0].counter, Counter{.base = number.siblings[0].base()});
  EXPECT_EQ(Merged(listed, number), number);
  EXPECT_EQ(Merged(number, listed), number);
}

TEST(CounterCoding, RefusesPartsThatNobodyWrites) {
  const Object number = Count(Count({}, kLeft, "1.5"), kRight, "2");
  const auto taken = [&](auto change) {
    Object other = number;
    change(&other.siblings[0].counter->parts);
    return DecodeObject(BytesOf(other)).has_value();
  };
  using PartList = CounterParts;
  EXPECT_TRUE(taken([](PartList*) {}));
  EXPECT_FALSE(taken([](PartList* parts) { std::swap((*parts)[0], (*parts)[1]); })) << "unsorted";
  EXPECT_FALSE(taken([](PartList* parts) { (*parts)[1] = (*parts)[0]; })) << "a part twice";
  EXPECT_FALSE(taken([](PartList* parts) { (*parts)[1].sum = kMostAmount + 1; })) << "out of range";
  EXPECT_FALSE(taken([](PartList* parts) { (*parts)[0].first.counter = 0; })) << "no dot";
  const std::string bytes = BytesOf(number);
  for (size_t i = 0; i < bytes.size(); ++i) {
    EXPECT_FALSE(DecodeObject(std::string_view(bytes).substr(0, i)).has_value());
    for (int bit = 0; bit < 8; ++bit) {
      std::string damaged = bytes;
      damaged[i] = static_cast<char>(damaged[i] ^ (1 << bit));
      const auto decoded = DecodeObject(damaged);
      if (decoded) {
        EXPECT_EQ(BytesOf(*decoded), damaged);
      }
    }
  }
}

}  // namespace
}  // namespace cartwheel
