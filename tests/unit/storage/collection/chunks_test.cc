#include "storage/collection/chunks.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "storage/collection/liveness.h"
#include "storage/collection/open_record.h"
#include "storage/due.h"
#include "storage/excerpt.h"
#include "tests/unit/storage/collection/chunked.h"
#include "tests/unit/storage/collection/sent.h"

namespace cartwheel {
namespace {

std::string Noise(Random* random, size_t size) {
  std::string bytes(size, 0);
  for (char& byte : bytes) byte = static_cast<char>(random->Next());
  return bytes;
}

Object Chunked(size_t size) {
  Object object;
  EditString(1, {0, std::string(size, 'x')}, &object);
  return object;
}

TEST(Chunks, PatchesAndLoggedChangesGiveWhatTheHomeHas) {
  Random random(1);
  std::string model(3000, 'x');
  Object home = Chunked(model.size());
  Object replica = Sent(home);
  OpenRecord logged{.version_hash = VersionHash({}, home), .key = {}, .object = Sent(home)};
  for (int i = 0; i < 300; ++i) {
    const std::string bytes = Noise(&random, 1 + random.Below(i % 10 == 0 ? 3000 : 8));
    const size_t offset = random.Below(model.size() + 2000);
    model.resize(std::max(model.size(), offset + bytes.size()));
    model.replace(offset, bytes.size(), bytes);
    const OpenRecord before{.version_hash = VersionHash({}, home), .key = {}, .object = home};
    const Events events = EditString(1, {offset, bytes}, &home);
    ASSERT_EQ(Unchunked(home).siblings.front().bytes, model);

    const std::string patch = EncodePatch(VersionHash({}, home), events);
    ASSERT_LT(patch.size(), bytes.size() + 110);
    ASSERT_TRUE(Patch::Decode(patch).value().Apply(&replica));
    ASSERT_EQ(Sent(replica), home);

    std::string change;
    const OpenRecord after{.version_hash = VersionHash({}, home), .key = {}, .object = home};
    ASSERT_TRUE(EncodeChange(before, after, SIZE_MAX, &change));
    const bool has_grown = home.elements->size() != before.object.elements->size();
    ASSERT_TRUE(has_grown || change.size() < bytes.size() + 200) << change.size();
    ASSERT_TRUE(ApplyChange(change, &logged));
    ASSERT_EQ(Sent(logged.object), home);
  }
}

TEST(Chunks, APatchAppliesOnlyToItsParent) {
  Object home = Chunked(3000);
  Object missed_one = home;
  EditString(1, {5, "a"}, &home);
  Object plain_parent = Unchunked(home);
  const std::string patch = EncodePatch(1, EditString(1, {6, "b"}, &home));
  EXPECT_FALSE(Patch::Decode(patch).value().Apply(&missed_one));
  EXPECT_FALSE(Patch::Decode(patch).value().Apply(&plain_parent));
  EXPECT_FALSE(Patch::Decode(patch.substr(0, patch.size() - 1)));
}

// Three nodes write, delete, and merge. Their twins do the same with plain bytes.
TEST(Chunks, TheFormChangesNoMergeAndNoHash) {
  Random random(2);
  std::vector<Object> chunked(3);
  std::vector<Object> plain(3);
  int concurrent = 0;
  for (uint64_t step = 1; step <= 2000; ++step) {
    const size_t node = random.Below(3);
    Object& own = chunked[node];
    if (const size_t other = random.Below(6); other < 3) {
      MergeInto(&own, Sent(random.Chance(1, 4) ? plain[other] : chunked[other]));
      MergeInto(&plain[node], Object(plain[other]));
      concurrent += own.siblings.size() > 1 ? 1 : 0;
    } else if (random.Chance(1, 8)) {
      Sibling sibling;
      sibling.dot = {{9, step}, 1};
      sibling.time = own.LatestTime() + 1;
      sibling.operation = step;
      sibling.kind = random.Chance(1, 2) ? Kind::kValue : Kind::kTombstone;
      const CausalContext given = random.Chance(1, 2) ? own.context : CausalContext();
      PutInto(&own, given, sibling);
      PutInto(&plain[node], given, sibling);
    } else {
      EditString(node + 1, {random.Below(5000), Noise(&random, 20)}, &own);
      plain[node] = Unchunked(own);
    }
    ASSERT_EQ(Unchunked(Sent(own)), plain[node]);
    ASSERT_EQ(VersionHash({}, own), VersionHash({}, plain[node]));
    ASSERT_EQ(TypeOf(own, {}), TypeOf(plain[node], {}));
  }
  EXPECT_GT(concurrent, 100);
}

TEST(Chunks, AnExpiredStringLosesThemAndKeepsItsHash) {
  Object object = Chunked(3000);
  object.siblings.front().expires_at_ms = 5000;
  const uint64_t hash = VersionHash({}, object);
  EXPECT_EQ(KeyExpiryOf(object), 5000);
  EXPECT_EQ(DueOf(EncodeRecord({}, 0, "k", object, 0))[DueKind::kExpiry], 5000);
  EXPECT_TRUE(DropDeadBytes(&object, {5000, 0}));
  EXPECT_FALSE(object.elements);
  EXPECT_EQ(VersionHash({}, Sent(object)), hash);
}

TEST(Chunks, ANodeRefusesAStringWhoseChunksDoNotFit) {
  const auto decodes = [](const Object& object) {
    std::string bytes;
    EncodeObject(object, &bytes);
    return DecodeObject(bytes).has_value();
  };
  for (const uint32_t length : {0U, 1000U, 4000U, UINT32_MAX}) {
    Object object = Chunked(3000);
    object.siblings.front().chunked_bytes = length;
    EXPECT_FALSE(decodes(object)) << length;
  }
  Object object = Chunked(3000);
  object.elements = {};
  EXPECT_FALSE(decodes(object));
}

TEST(Excerpt, HasTheWantedBytesAndNeedsOnlyTheirPieces) {
  Random random(3);
  for (const size_t size : {kLargeObjectBytes, size_t{(2 << 20) - 1}, size_t{2 << 20}}) {
    const std::string value = Noise(&random, size);
    Object object;
    Sibling sibling;
    sibling.dot = {{1, 1}, 1};
    sibling.attempt = 1;
    sibling.replaces = {{7, 1}};
    sibling.bytes = value;
    PutInto(&object, {}, sibling);
    const std::string image = EncodeRecord({}, 0, "k", object, 0);
    const LoneString string = LoneString::Of(ReadOutline(image).value()).value();
    ASSERT_EQ(string.length(), size);
    const std::vector<StringRange> ranges = {{0, 1}, {990, 5}, {size - 3, 3}, {size, 0}};
    const Object excerpt = string.Excerpt(ranges);
    EXPECT_LT(ByteSize(excerpt), 5000U);
    for (const StringRange& range : ranges) {
      std::string bytes;
      ReadChunks(excerpt, range.offset, range.count, nullptr, &bytes);
      EXPECT_EQ(bytes, value.substr(range.offset, range.count));
    }
    EXPECT_EQ(string.PiecesOf({&ranges[2], 2}), std::vector<size_t>{(size - 1) >> 20});
  }
}

}  // namespace
}  // namespace cartwheel
