#include "storage/collection/roots.h"

#include <gtest/gtest.h>

#include <string>

#include "storage/collection/collection.h"
#include "storage/collection/liveness.h"
#include "storage/due.h"

namespace cartwheel {
namespace {

class Roots : public testing::Test {
 protected:
  static constexpr std::string_view kPatch = "12345678m";

  // Runs one program of that node on its copy, a second later. Returns the delta.
  Object Write(uint64_t node, Object* copy, absl::FunctionRef<void(Collection&)> program) {
    view_.wall_ms += 1000;
    const Actor actor{node, 1};
    Events events{.next = {actor, copy->context.HighestCounter(actor) + 1},
                  .time = static_cast<uint64_t>(view_.wall_ms) << 16,
                  .operation = static_cast<uint64_t>(view_.wall_ms),
                  .notes_removals = true};
    Collection elements(ElementKind::kJson, view_, copy, &events);
    program(elements);
    return events.delta;
  }
  Object Put(uint64_t node, Object* copy, std::string_view name, std::string_view value = "1") {
    return Write(node, copy, [&](Collection& elements) { elements.Put(name, value); });
  }
  void SweepLater(Object* copy) {
    view_.wall_ms += 60'000;
    Write(3, copy, &Collection::DeleteIfOver);
  }
  Collection Read(Object* copy) const { return {ElementKind::kJson, view_, copy}; }

  View view_{1'000'000, 0};
  Object a_;
  Object b_;
};

TEST_F(Roots, APatchThatOutlivesADeletionIsNoKeyAndIsSwept) {
  b_ = Put(1, &a_, kRootName);
  Write(1, &a_, [](Collection& elements) { elements.Remove(kRootName); });
  MergeInto(&a_, Put(2, &b_, kPatch));
  EXPECT_EQ(TypeOf(a_, view_), KeyType::kNone);
  EXPECT_FALSE(HoldsValue(a_));
  EXPECT_NE(DueOf(a_)[DueKind::kExpiry], kNotDue);
  SweepLater(&a_);
  EXPECT_FALSE(a_.elements);
}

TEST_F(Roots, APatchWaitsForItsRoot) {
  Object root = Put(1, &a_, kRootName);
  b_ = Put(1, &a_, kPatch);
  EXPECT_TRUE(AddsData(b_));
  SweepLater(&b_);
  SweepLater(&b_);
  MergeInto(&b_, std::move(root));
  EXPECT_EQ(TypeOf(b_, view_), KeyType::kJson);
  EXPECT_TRUE(Read(&b_).Has(kPatch));
}

TEST_F(Roots, ATombstoneSparesThePatchesOfAMissingRoot) {
  b_ = Put(1, &a_, kRootName, "old");
  Put(1, &a_, kRootName, "new");
  MergeInto(&b_, Put(1, &a_, kPatch));
  EXPECT_FALSE(SparingContextOf(a_));
  Sibling tombstone;
  tombstone.dot = {{2, 1}, 1};
  tombstone.kind = Kind::kTombstone;
  PutInto(&b_, SparingContextOf(b_).value(), tombstone);
  EXPECT_EQ(TypeOf(b_, view_), KeyType::kNone);
  MergeInto(&a_, std::move(b_));
  EXPECT_EQ(Read(&a_).Count(), 2);
}

TEST_F(Roots, ASparingTombstoneNamesNoEventWithAMissingCause) {
  b_ = Put(1, &a_, kRootName, "old");
  Put(1, &a_, kRootName, "new");
  MergeInto(&b_, Put(1, &a_, kPatch));
  const CausalContext before = SparingContextOf(b_).value();
  MergeInto(&b_, Write(1, &a_, [](Collection& elements) { elements.SetExpiry(9'000'000); }));
  EXPECT_EQ(SparingContextOf(b_), before);
  MergeInto(&b_, Write(1, &a_, [](Collection& elements) { elements.Remove(kPatch); }));
  EXPECT_FALSE(SparingContextOf(b_));
}

TEST_F(Roots, ALatePatchOutlivesNeitherAnExpiryNorAFlush) {
  b_ = Put(1, &a_, kRootName);
  const int64_t end_ms = view_.wall_ms + 1500;
  Write(1, &a_, [&](Collection& elements) { elements.SetExpiry(end_ms); });
  MergeInto(&a_, Put(2, &b_, kPatch));
  EXPECT_EQ(KeyExpiryOf(a_), end_ms);
  ASSERT_TRUE(DropFlushedRoot(1, &b_));
  EXPECT_TRUE(HoldsValue(b_));
  ASSERT_TRUE(DropFlushedRoot(static_cast<uint64_t>(end_ms) << 16, &b_));
  EXPECT_FALSE(HoldsValue(b_));
}

TEST_F(Roots, ALaterRootOutlivesAFlushedRootAndItsExpiry) {
  Put(1, &a_, kRootName, "old");
  Write(1, &a_, [](Collection& elements) { elements.SetExpiry(9'000'000); });
  Put(2, &b_, kRootName, "new");
  MergeInto(&b_, a_);
  a_ = b_;
  ASSERT_TRUE(DropFlushedRoot(b_.LatestTime(), &b_));
  EXPECT_EQ(Read(&b_).Get(kRootName), "new");
  EXPECT_EQ(b_.elements->Get(ElementKind::kJson, {}).entries.size(), 1U);
  EXPECT_EQ(KeyExpiryOf(b_), 0);
  MergeInto(&a_, b_);
  EXPECT_EQ(VersionHash({}, a_), VersionHash({}, b_));
}

TEST_F(Roots, AnExpiredRootGoesWithItsExpiryAndSparesAConcurrentRoot) {
  Put(1, &a_, kRootName, "old");
  Write(1, &a_, [&](Collection& elements) { elements.SetExpiry(view_.wall_ms + 500); });
  Object lacks_new = a_;
  const Object fresh = Put(2, &b_, kRootName, "new");
  MergeInto(&a_, fresh);
  Object peer = a_;
  const Object delta = Put(1, &a_, kPatch);
  MergeInto(&peer, delta);
  MergeInto(&lacks_new, delta);
  EXPECT_EQ(TypeOf(lacks_new, view_), KeyType::kNone);
  MergeInto(&lacks_new, fresh);
  const Object deletion = Write(2, &b_, [](Collection& elements) { elements.Remove(kRootName); });
  for (Object* const copy : {&a_, &peer, &lacks_new}) {
    EXPECT_EQ(Read(copy).Get(kRootName), "new");
    MergeInto(copy, deletion);
    EXPECT_EQ(TypeOf(*copy, view_), KeyType::kNone);
    EXPECT_EQ(VersionHash({}, *copy), VersionHash({}, a_));
  }
}

TEST_F(Roots, AKeyWithGapsIsDueForTheReaperOnceItsRootHasExpired) {
  Put(1, &a_, kRootName);
  Put(2, &b_, kRootName);
  MergeInto(&b_, Put(1, &a_, kPatch));
  EXPECT_EQ(DueOf(b_)[DueKind::kReaping], kNotDue);
  Write(2, &b_, [&](Collection& elements) { elements.SetExpiry(view_.wall_ms + 500); });
  MergeInto(&b_, Put(1, &a_, kPatch));
  ASSERT_EQ(DueOf(b_)[DueKind::kExpiry], kNotDue);
  EXPECT_EQ(DueOf(b_)[DueKind::kReaping], view_.wall_ms);
}

TEST_F(Roots, AMergedSumOfFloatsStaysAFloat) {
  b_ = Put(1, &a_, kRootName);
  const auto add = [](Collection& elements) { elements.PutSum(kPatch, "2.5", kAmountOfOne / 2); };
  Write(1, &a_, add);
  MergeInto(&a_, Write(2, &b_, add));
  EXPECT_EQ(Read(&a_).Get(kPatch), "3.0");
}

TEST_F(Roots, NewNeighboursDoNotCopyALargeRoot) {
  Put(1, &a_, kRootName, std::string(1 << 20, '1'));
  Put(1, &a_, "99999999");  // the table gets its first shelf
  Object before = a_;
  for (int name = 999; name > 500; --name) Put(1, &a_, std::to_string(name) + "45678");
  EXPECT_TRUE(Read(&a_).Get(kRootName)->data() == Read(&before).Get(kRootName)->data());
  for (int name = 999; name > 500; --name)
    EXPECT_TRUE(Read(&a_).Has(std::to_string(name) + "45678"));
}

}  // namespace
}  // namespace cartwheel
