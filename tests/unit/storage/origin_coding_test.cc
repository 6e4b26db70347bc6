// Origins and cuts that no write can have made are malformed, for an object and for a cell.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "base/random.h"
#include "storage/cell.h"
#include "storage/due.h"
#include "storage/record.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

constexpr Actor kCopier{1, 1};
constexpr Actor kSetter{2, 1};

// An INCR on a SET that has cut a part of its earlier increments.
Object CountedCopy() {
  Object object;
  object.context.AddRun({kCopier, 1, 9});
  object.context.AddRun({kSetter, 1, 3});
  const CounterPart part{{kCopier, 2}, 8, AmountOf(7), AmountOf(4), 11};
  object.siblings.push_back({.dot = {kCopier, 8},
                             .time = 500,
                             .operation = 6,
                             .bytes = "13",
                             .counter = Counter{5, {part}, true},
                             .origin = Origin{5, {kSetter, 3}, 400}});
  return object;
}

std::string EncodedCopy(const Object& object) {
  std::string bytes;
  EncodeObject(object, &bytes);
  return bytes;
}

TEST(OriginCoding, ACellReadsWhatTheObjectHas) {
  const Object object = CountedCopy();
  const std::string bytes = EncodedCopy(object);
  EXPECT_EQ(DecodeObject(bytes).value(), object);
  Cell cell;
  ASSERT_TRUE(cell.ReadChecked(bytes));
  EXPECT_EQ(cell.Copy(), CopyOf(object.siblings[0]));
  EXPECT_EQ(cell.VersionHash({}), VersionHash({}, object));
}

TEST(OriginCoding, ACounterMayBeTooLongForItsLength) {
  Object object = CountedCopy();
  for (uint64_t birth = 1; birth < 40; ++birth) {
    object.siblings[0].counter->Add({{7, birth}, 1}, AmountOf(1));
    const std::string bytes = EncodedCopy(object);
    EXPECT_EQ(DecodeObject(bytes).value(), object);
    Cell cell;
    ASSERT_TRUE(cell.Read(bytes));
    EXPECT_EQ(cell.Copy(), CopyOf(object.siblings[0]));
  }
}

TEST(OriginCoding, ImpossibleOriginsAndCutsAreMalformed) {
  const std::vector<std::function<void(Sibling*)>> faults{
      [](Sibling* one) { one->origin->dot.counter = 0; },
      [](Sibling* one) { one->origin->dot.counter = 4; },
      [](Sibling* one) { one->origin->dot.actor.node = 3; },
      [](Sibling* one) {
        one->origin->dot = {kCopier, 9};
      },
      [](Sibling* one) { one->origin->time = 501; },
      [](Sibling* one) { one->counter->parts[0].cut_at = 18; },
      [](Sibling* one) { one->counter->has_cuts = false; },
      [](Sibling* one) { one->counter->parts.clear(); },
      [](Sibling* one) { one->counter->parts.push_back(CounterPart(one->counter->parts[0])); },
      [](Sibling* one) {
        one->counter->parts[0] = {{kCopier, 0}, 8, AmountOf(7)};
      },
      [](Sibling* one) {
        one->counter->parts[0] = {{kCopier, 2}, 0, 0, 0, 0, true};
      },
      [](Sibling* one) {
        one->origin->is_orphan = true;
        one->counter = {};
      },
  };
  for (size_t i = 0; i < faults.size(); ++i) {
    Object object = CountedCopy();
    faults[i](object.siblings.data());
    const std::string bytes = EncodedCopy(object);
    EXPECT_FALSE(DecodeIntactObject(bytes, &object)) << i;
    EXPECT_FALSE(Cell().Read(bytes)) << i;
  }
}

TEST(OriginCoding, WhateverDecodesAlsoMergesAndUnites) {
  const Object intact = CountedCopy();
  const std::string good = EncodedCopy(intact);
  Random random(1);
  int decoded = 0;
  for (int i = 0; i < 50'000; ++i) {
    std::string bytes = good;
    for (int changes = 0; changes < 2; ++changes) {
      char& byte = bytes[random.Below(bytes.size())];
      byte = static_cast<char>(byte ^ 1 << random.Below(8));
    }
    Result<Object> object = DecodeObject(bytes);
    ASSERT_TRUE(object || !Cell().ReadChecked(bytes));
    if (!object) continue;
    ++decoded;
    ASSERT_EQ(EncodedCopy(*object), bytes);
    ASSERT_EQ(DueOf(EncodeRecord({}, 0, "k", *object, 0)), DueOf(*object));
    MergeInto(&*object, intact);
    ASSERT_TRUE(DecodeObject(EncodedCopy(*object)));
    UniteSiblings(&*object, {});
    ASSERT_TRUE(DecodeObject(EncodedCopy(*object)));
  }
  EXPECT_GT(decoded, 1000);
}

}  // namespace
}  // namespace cartwheel
