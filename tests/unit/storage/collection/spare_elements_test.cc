#include "storage/collection/spare_elements.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "storage/collection/collection.h"
#include "storage/collection/journal.h"
#include "storage/collection/liveness.h"

namespace cartwheel {
namespace {

struct SpareSample {
  ElementKind kind = ElementKind::kHash;
  int count = 3;
  int64_t expires_at_ms = 0;
  int64_t deadline_ms = 0;
  Actor actor = {1, 2};

  Object Make() const {
    Object object;
    Events events{.next = {actor, 1}, .time = 70'000};
    Collection collection(kind, {}, &object, &events);
    for (int i = 0; i < count; ++i) {
      const std::string name = "a longer name " + std::to_string(i);
      kind == ElementKind::kSortedSet ? collection.PutScore(name, i)
                                      : collection.Put(name, "value", deadline_ms);
    }
    if (expires_at_ms != 0) collection.SetExpiry(expires_at_ms);
    return object;
  }
};

std::string StoredFormOf(const Object& object) {
  std::string bytes;
  EncodeObject(object, &bytes);
  return bytes;
}

Object DecodedWith(SpareElements* spares, const Object& object) {
  Object decoded;
  EXPECT_TRUE(DecodeIntactObject(StoredFormOf(object), &decoded, {}, spares));
  return decoded;
}

const char* FirstBlockOf(const Object& object, ElementKind kind) {
  return object.elements->Find(kind)->blocks()[{}].bytes().data();
}

TEST(SpareElements, LeaveNoTraceInTheNextCollection) {
  std::vector<Object> objects = {SpareSample{.deadline_ms = 9000}.Make()};
  for (const ElementKind kind : {ElementKind::kHash, ElementKind::kSortedSet, ElementKind::kList}) {
    for (const int count : {1, 40, 300}) {
      const Actor actor{1, static_cast<uint64_t>(count)};
      for (const int64_t expires_at_ms : {0, 5000 + count})
        objects.push_back(SpareSample{kind, count, expires_at_ms, 0, actor}.Make());
    }
  }
  objects.push_back(SpareSample().Make());
  objects.back().elements->cover.AddRun({{3, 4}, 1, 2});
  for (const Object& earlier : objects) {
    for (const Object& object : objects) {
      SpareElements spares;
      Object used = DecodedWith(&spares, earlier);
      if (used.elements->Count(ElementKind::kSortedSet) != 0) used.elements->OrderByScore(nullptr);
      spares.Keep(&used.elements);
      const Object decoded = DecodedWith(&spares, object);
      const Elements& elements = *decoded.elements;
      ASSERT_EQ(StoredFormOf(decoded), StoredFormOf(object));
      EXPECT_EQ(ByteSize(decoded), ByteSize(DecodedWith(nullptr, object)));
      EXPECT_EQ(KeyExpiryOf(elements), KeyExpiryOf(*object.elements));
      EXPECT_EQ(elements.FindScores(), nullptr);
      const size_t members = object.elements->Count(ElementKind::kSortedSet);
      EXPECT_EQ(members != 0 ? elements.OrderByScore(nullptr).size() : 0, members);
    }
  }
}

TEST(SpareElements, GiveTheirBlocksToTheNextCollection) {
  SpareElements spares;
  Object used = DecodedWith(&spares, SpareSample{.count = 20, .expires_at_ms = 5000}.Make());
  const char* const block = FirstBlockOf(used, ElementKind::kHash);
  spares.Keep(&used.elements);
  EXPECT_FALSE(used.elements);
  const Object next = DecodedWith(&spares, SpareSample{.kind = ElementKind::kList}.Make());
  EXPECT_EQ(static_cast<const void*>(FirstBlockOf(next, ElementKind::kList)), block);
}

TEST(SpareElements, TakeNoBlockThatACopyShares) {
  SpareElements spares;
  Object used = DecodedWith(&spares, SpareSample().Make());
  const Object copy = used;
  spares.Keep(&used.elements);
  EXPECT_FALSE(spares.Take());
  EXPECT_EQ(StoredFormOf(used), StoredFormOf(copy));
}

TEST(SpareElements, AreFewAndSmall) {
  SpareElements spares;
  Object large = SpareSample{.count = 300}.Make();
  spares.Keep(&large.elements);
  EXPECT_FALSE(spares.Take());
  for (size_t i = 0; i <= SpareElements::kMost; ++i) {
    Object small = SpareSample().Make();
    spares.Keep(&small.elements);
    EXPECT_EQ(bool(small.elements), i == SpareElements::kMost);
  }
}

TEST(LoneExpiry, FollowsWritesAndRollbacks) {
  for (const int64_t before_ms : {0, 5000}) {
    Object object = DecodedWith(nullptr, SpareSample{.expires_at_ms = before_ms}.Make());
    Journal journal;
    Events events{.next = {{5, 6}, 1}, .time = 80'000};
    ASSERT_TRUE(journal.Begin(object, events.next));
    events.journal = &journal;
    SetKeyExpiry(7000, &object, &events);
    EXPECT_EQ(object.elements->lone_expiry().expires_at_ms, 7000);
    journal.Undo(&object);
    EXPECT_EQ(object.elements->lone_expiry().expires_at_ms, before_ms);
    EXPECT_EQ(KeyExpiryOf(*object.elements), before_ms);
  }
}

}  // namespace
}  // namespace cartwheel
