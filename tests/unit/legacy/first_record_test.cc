#include "legacy/first_record.h"

#include <gtest/gtest.h>

#include "tests/unit/legacy/first_writer.h"

namespace cartwheel::legacy {
namespace {

constexpr Actor kOtherWriter{7, 1};

FirstObject ObjectWithEveryField() {
  const Sibling retried{.dot = {kOtherWriter, 4},
                        .time = 30,
                        .operation = 2,
                        .expires_at_ms = 99,
                        .attempt = 3,
                        .bytes = "new",
                        .replaces = {{11, 1}, {12, 2}}};
  const Sibling deleted{
      .dot = {kWriter, 2}, .time = 20, .operation = 1, .kind = Kind::kTombstone, .bytes = ""};
  return {{{kWriter, 2}, {kOtherWriter, 0}},
          {{kWriter, 4}, {kWriter, 5}, {kWriter, 6}, {kWriter, 8}, {kOtherWriter, 4}},
          {retried, deleted}};
}

TEST(FirstRecordTest, EveryFieldIsKeptAndAdjacentDotsBecomeRuns) {
  const FirstObject old = ObjectWithEveryField();
  const std::string image = FirstRecordOf(3, "key", old, 42);
  const FirstRecord record = ReadFirstRecord(image).value();
  EXPECT_EQ(record.mark, 42U);
  EXPECT_EQ(record.db, 3U);
  EXPECT_EQ(record.key, "key");
  EXPECT_TRUE(std::ranges::equal(record.object.siblings, old.siblings));
  EXPECT_EQ(record.object.context,
            CausalContext::FromParts({{kWriter, 2}},
                                     {{kWriter, 4, 6}, {kWriter, 8, 8}, {kOtherWriter, 4, 4}}));
}

TEST(FirstRecordTest, AForgedCounterDoesNotCostTheValue) {
  FirstObject old = FirstValue("v");
  old.actors.push_back({kOtherWriter, UINT64_MAX});
  old.cloud.push_back({kWriter, UINT64_MAX});
  const std::string image = FirstRecordOf(0, "key", old);
  std::string encoded;
  EncodeObject(ReadFirstRecord(image).value().object, &encoded);
  EXPECT_EQ(DecodeObject(encoded).value().siblings.at(0).bytes, "v");
}

TEST(FirstRecordTest, EveryChangedOrMissingByteIsNoticed) {
  const std::string image = FirstRecordOf(3, "key", ObjectWithEveryField(), 42);
  for (size_t at = 0; at < image.size(); ++at) {
    std::string changed = image;
    changed[at] = static_cast<char>(changed[at] ^ 4);
    EXPECT_FALSE(ReadFirstRecord(changed)) << at;
    EXPECT_FALSE(ReadFirstRecord(image.substr(0, at))) << at;
  }
}

TEST(FirstRecordTest, SiblingsMustBeInOrderAndInTheContext) {
  FirstObject swapped = ObjectWithEveryField();
  std::swap(swapped.siblings[0], swapped.siblings[1]);
  EXPECT_FALSE(ReadFirstRecord(FirstRecordOf(0, "key", swapped)));
  FirstObject unseen = ObjectWithEveryField();
  unseen.siblings[1].dot.counter = 3;
  EXPECT_FALSE(ReadFirstRecord(FirstRecordOf(0, "key", unseen)));
  FirstObject twice = ObjectWithEveryField();
  twice.siblings[1].dot = twice.siblings[0].dot;
  EXPECT_FALSE(ReadFirstRecord(FirstRecordOf(0, "key", twice)));
}

TEST(FirstRecordTest, ARecordBelongsOnlyAtThePlacesOfItsKey) {
  const FirstRecord record{.db = 3, .key = "key", .object = {}};
  for (const Partitioner partitioner : {Partitioner::kSlot, Partitioner::kMd5}) {
    const Position key = PositionOf(3, "key", partitioner);
    EXPECT_EQ(KeyPositionOf(record, key), key);
    EXPECT_EQ(KeyPositionOf(record, HintPosition(8, key)), key);
    EXPECT_FALSE(KeyPositionOf(record, PositionOf(4, "key", partitioner)));
    EXPECT_FALSE(KeyPositionOf(record, {static_cast<uint16_t>(key.slot ^ 1), key.high, key.low}));
    EXPECT_FALSE(KeyPositionOf(record, HintPosition(8, {key.slot, key.high, key.low + 1})));
  }
}

}  // namespace
}  // namespace cartwheel::legacy
