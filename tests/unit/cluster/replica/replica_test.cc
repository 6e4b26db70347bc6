#include "cluster/replica/replica.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/replica/sweeps.h"
#include "storage/collection/collection.h"
#include "storage/collection/merge.h"
#include "storage/memory/memory_engine.h"
#include "storage/record.h"
#include "tests/times.h"
#include "tests/unit/cluster/replica/fragile_engine.h"
#include "tests/unit/cluster/replica/replica_fixture.h"
#include "tests/unit/cluster/replica/sweep_expired.h"

namespace cartwheel {
namespace {

Dot OnlyDot(const Object& object) {
  EXPECT_EQ(object.siblings.size(), 1U);
  return object.siblings[0].dot;
}

TEST_F(ReplicaTest, MintingOnOwnRecordGoesOnCounting) {
  const Dot first = OnlyDot(Put("k", Value("1")));
  const Dot second = OnlyDot(Put("k", Value("2")));
  EXPECT_EQ(first.actor, second.actor);
  EXPECT_EQ(first.counter, 1U);
  EXPECT_EQ(second.counter, 2U);
  EXPECT_EQ(Get("k").object.siblings.size(), 2U);
}

TEST_F(ReplicaTest, AFallbackMintsNoDotTwiceBesideItsLeftOver) {
  constexpr NodeId kOwners[] = {0xb};
  Put("k", Value("left over"));
  KeyRef hint = Ref("k");
  hint.hint_for = kOwners[0];
  const auto mint_and_hand_over = [&] {
    StoredVersion kept;
    EXPECT_TRUE(replica_->LoadKept(hint, kOwners, &kept).has_value());
    const uint64_t time = replica_->TimeAbove(kept.object.LatestTime(), kWall);
    const Minted minted =
        replica_->Overwrite(hint, std::move(kept), {++operation_, time, {}}, view_);
    EXPECT_TRUE(replica_->Drop(hint, replica_->Head(hint)->hash));
    return OnlyDot(minted.delta);
  };
  const Dot first = mint_and_hand_over();
  EXPECT_NE(mint_and_hand_over(), first);
}

TEST_F(ReplicaTest, PlainWriteReplacesAllThatIsHeld) {
  Put("k", Value("1"));
  Put("k", Value("2"));
  const Object delta = Put("k", Value("3", {}, true));
  EXPECT_EQ(delta, Get("k").object);
  EXPECT_EQ(OnlyDot(delta).counter, 3U);
}

TEST_F(ReplicaTest, APlainDeletionOfAPatchEndsItsMissingRoot) {
  Object document;
  const auto put = [&](uint64_t counter, std::string_view name) {
    Events events{.next = {{9, 1}, counter}, .time = HybridClock::FromWall(kWall)};
    Collection(ElementKind::kJson, view_, &document, &events).Put(name, "1");
    return events.delta;
  };
  put(1, kRootName);
  ASSERT_TRUE(replica_->Merge(Ref("k"), put(2, "12345678m"), view_));
  NewVersion deletion = Value("", {}, true);
  deletion.kind = Kind::kTombstone;
  MergeInto(&document, Put("k", std::move(deletion)));
  EXPECT_FALSE(document.elements);
}

TEST_F(ReplicaTest, DeltaOfAContextWriteCoversNoMoreThanWasGiven) {
  const Object first = Put("k", Value("1"));
  Put("k", Value("2"));
  const Object third = Put("k", Value("3", first.context));
  EXPECT_TRUE(third.context.Contains(OnlyDot(first)));
  EXPECT_FALSE(third.context.Contains({OnlyDot(first).actor, 2}));
  EXPECT_EQ(Get("k").object.siblings.size(), 2U);
}

TEST_F(ReplicaTest, ANewEraBeginsANewBirth) {
  const Dot before = OnlyDot(Put("k", Value("1")));
  Restart();
  const Dot after = OnlyDot(Put("k", Value("2")));
  EXPECT_EQ(after.counter, 1U);
  EXPECT_GT(after.actor.birth, before.actor.birth);
}

TEST_F(ReplicaTest, ACopyFromElsewhereIsNotCountedOn) {
  Object copy = DeltaOf({}, {.dot = {{kReplica, 77}, 5}, .time = 1, .operation = 99, .bytes = "x"});
  ASSERT_TRUE(replica_->Merge(Ref("k"), Object(copy), view_).has_value());
  EXPECT_EQ(Get("k").mark, 0U);
  const Dot next = OnlyDot(Put("k", Value("2", {}, true)));
  EXPECT_NE(next.actor.birth, 77U);
  EXPECT_EQ(next.counter, 1U);
}

TEST_F(ReplicaTest, AFlushedNumberIsStoredUnderItsOwnHash) {
  Put("k", Value("1"));
  const Sibling number{
      .dot = {{0xb, 1}, 1}, .time = 1, .operation = 99, .bytes = "2", .counter = Counter{}};
  const auto head = replica_->Merge(Ref("k"), DeltaOf({}, number), {kWall, 2});
  EXPECT_EQ(head.value().hash, VersionHash(Ref("k").position, Get("k").object));
}

TEST_F(ReplicaTest, GivenBytesAreStoredOnlyIfTheMergeIsJustThatObject) {
  const auto merge = [this](const Object& object) {
    std::string bytes;
    EncodeObject(object, &bytes);
    EXPECT_TRUE(replica_->Merge(Ref("k"), Object(object), view_, bytes).has_value());
    return Get("k").object;
  };
  const Object first = DeltaOf({}, {.dot = {{0xb, 1}, 1}, .operation = 1, .bytes = "1"});
  Object next = DeltaOf(first.context, {.dot = {{0xb, 1}, 2}, .operation = 2, .bytes = "2"});
  EXPECT_EQ(merge(first), first);
  EXPECT_EQ(merge(next), next);
  EXPECT_EQ(merge(first), next);
  next = DeltaOf(next.context,
                 {.dot = {{0xb, 1}, 3}, .operation = 3, .expires_at_ms = 1, .bytes = "3"});
  EXPECT_EQ(merge(next).siblings[0].kind, Kind::kTombstone);
  EXPECT_EQ(
      merge(DeltaOf({}, {.dot = {{0xc, 1}, 1}, .operation = 4, .bytes = "4"})).siblings.size(), 2U);
}

TEST_F(ReplicaTest, ReplicasCountTheElementsInWhichTheyDiffer) {
  const auto put = [this](Object* object, const Actor& actor, std::string_view name) {
    Events events{.next = {actor, object->context.HighestCounter(actor) + 1}, .time = 1};
    Collection(ElementKind::kHash, view_, object, &events).Put(name, "v");
  };
  Object here;
  put(&here, {0xa, 1}, "same");
  Object there = here;
  EXPECT_EQ(DifferentElements(here.elements, there.elements), 0U);
  for (const char* name : {"both", "here"}) put(&here, {0xa, 1}, name);
  for (const char* name : {"both", "there"}) put(&there, {0xb, 1}, name);
  EXPECT_EQ(DifferentElements(here.elements, there.elements), 3U);
}

TEST_F(ReplicaTest, AnArrivingObjectThatKnowsMoreOfUsClearsTheMark) {
  const Dot first = OnlyDot(Put("k", Value("1")));
  Object copy = DeltaOf({}, {.dot = {first.actor, 7}, .time = 1, .operation = 99, .bytes = "x"});
  ASSERT_TRUE(replica_->Merge(Ref("k"), Object(copy), view_).has_value());
  EXPECT_EQ(Get("k").mark, 0U);
  EXPECT_EQ(counters_.clock_amnesia, 1U);
  EXPECT_NE(OnlyDot(Put("k", Value("2", {}, true))).actor, first.actor);
}

TEST_F(ReplicaTest, AContextThatKnowsMoreOfUsBeginsANewBirth) {
  const Dot first = OnlyDot(Put("k", Value("1")));
  CausalContext context;
  context.Add({first.actor, 1});
  context.Add({first.actor, 2});
  const Object delta = Put("k", Value("2", context));
  EXPECT_NE(OnlyDot(delta).actor, first.actor);
  EXPECT_EQ(counters_.clock_amnesia, 1U);
}

TEST_F(ReplicaTest, AnOperationIsMintedOnce) {
  NewVersion version = Value("1");
  const NewVersion again = version;
  const Object first = Put("k", std::move(version));
  const Object second = Put("k", again);
  EXPECT_EQ(first, second);
  EXPECT_EQ(Get("k").object.siblings.size(), 1U);
}

// The replica does not read the bytes of a replaced large value. Values that stay must be whole.
TEST_F(ReplicaTest, LargeValuesThatAreNotReplacedKeepTheirBytes) {
  const std::string large(100 << 10, 'x');
  const Object first = Put("k", Value(large + "1"));
  Put("k", Value(large + "2"));
  EXPECT_EQ(Get("k").object.siblings.at(1).bytes, large + "1");
  Put("k", Value("3", first.context));
  ASSERT_EQ(Get("k").object.siblings.size(), 2U);
  EXPECT_EQ(Get("k").object.siblings[1].bytes, large + "2");

  // Another node has replaced "3", and gives its copy of the large one.
  Object incoming = Get("k").object;
  incoming.siblings.erase(incoming.siblings.begin());
  ASSERT_TRUE(replica_->Merge(Ref("k"), Object(incoming), view_));
  EXPECT_EQ(Get("k").object, incoming);
  // An object that knows less changes nothing.
  ASSERT_TRUE(replica_->Merge(Ref("k"), Object(first), view_));
  EXPECT_EQ(Get("k").object, incoming);
}

TEST_F(ReplicaTest, ALargeValueThatIsMintedAgainIsGivenBackWhole) {
  NewVersion version = Value(std::string(100 << 10, 'x'), {}, true);
  const Object delta = Put("k", version);
  EXPECT_EQ(Put("k", std::move(version)), delta);
  EXPECT_EQ(Get("k").object, delta);
}

TEST_F(ReplicaTest, MergingWhatIsKnownWritesNothing) {
  const Object delta = Put("k", Value("1"));
  const uint64_t sequence = engine_.sequences().applied;
  const auto merged = replica_->Merge(Ref("k"), Object(delta), view_);
  ASSERT_TRUE(merged.has_value());
  EXPECT_EQ(engine_.sequences().applied, sequence);
}

TEST_F(ReplicaTest, APutPastSiblingsMaxIsRefused) {
  Restart(
      {.siblings_warn = 2, .siblings_max = 3, .object_max_bytes = 1000, .max_clock_skew_ms = 1000});
  for (int i = 0; i < 2; ++i) Put("k", Value("v"));
  EXPECT_FALSE(replica_->sibling_watch()->TakeNews().many);
  Put("k", Value("v"));
  const auto many = replica_->sibling_watch()->TakeNews().many;
  ASSERT_TRUE(many);
  EXPECT_EQ(many->key, "k");
  EXPECT_EQ(many->versions, 3U);
  EXPECT_EQ(counters_.siblings_past_warn, 1U);
  const auto refused = replica_->Mint(Ref("k"), Value("v"), view_);
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, ErrorCode::kTooMany);
  EXPECT_EQ(Get("k").object.siblings.size(), 3U);
  Put("k", Value("merged", Get("k").object.context));
  EXPECT_EQ(Get("k").object.siblings.size(), 1U);
}

TEST_F(ReplicaTest, APutPastObjectMaxBytesIsRefused) {
  Restart(
      {.siblings_warn = 2, .siblings_max = 3, .object_max_bytes = 1000, .max_clock_skew_ms = 1000});
  EXPECT_FALSE(replica_->Mint(Ref("k"), Value(std::string(2000, 'x')), view_).has_value());
  EXPECT_FALSE(
      replica_->Mint(Ref("k"), Value(std::string(2000, 'x'), {}, true), view_).has_value());
  EXPECT_EQ(Get("k").hash, 0U);
}

TEST_F(ReplicaTest, AWriteIsLaterThanWhatItCoversEvenWhenAClockRanAhead) {
  const uint64_t far = HybridClock::FromWall(kWall + 3'600'000);
  Object copy = DeltaOf({}, {.dot = {{0xb, 1}, 1}, .time = far, .operation = 9, .bytes = "x"});
  ASSERT_TRUE(replica_->Merge(Ref("k"), Object(copy), view_).has_value());
  EXPECT_EQ(counters_.clock_skew_refused, 1U);
  EXPECT_LT(clock_.last(), far);
  const Object delta = Put("k", Value("2", {}, true));
  EXPECT_GT(delta.siblings[0].time, far);
}

TEST_F(ReplicaTest, AContextThatNamesBirthsToComeHidesNoLaterWrite) {
  const Actor last = OnlyDot(Put("a", Value("1"))).actor;
  Object forged = DeltaOf({}, {.dot = {{0xb, 1}, 1}, .time = 1, .operation = 99, .bytes = "x"});
  for (uint64_t birth = last.birth + 1; birth < last.birth + 100; ++birth) {
    forged.context.Add({{kReplica, birth}, 1});
  }
  // It comes from a peer that merges, and from one that asks for a mint.
  ASSERT_TRUE(replica_->Merge(Ref("merged"), Object(forged), view_).has_value());
  EXPECT_FALSE(forged.context.Contains(OnlyDot(Put("merged", Value("v", {}, true)))));
  const Object delta = Put("minted", Value("v", forged.context));
  EXPECT_FALSE(forged.context.Contains(OnlyDot(delta)));
  // A replica that knows only the forged context accepts the write.
  MergeInto(&forged, delta);
  EXPECT_NE(forged.Find(operation_), nullptr);
}

TEST_F(ReplicaTest, AWriteOverTheLatestTimeIsLiveAndCanBeRead) {
  Object copy =
      DeltaOf({}, {.dot = {{0xb, 1}, 1}, .time = kLatestTime, .operation = 9, .bytes = "x"});
  ASSERT_TRUE(replica_->Merge(Ref("k"), Object(copy), view_).has_value());
  Put("k", Value("2", {}, true));
  Overwrite("k", {{0, "a"}, {0, "b"}});
  const Object object = Get("k").object;
  ASSERT_EQ(object.siblings.size(), 2U);
  EXPECT_EQ(object.Newest({kWall, clock_.last()})->bytes, "a");
}

TEST_F(ReplicaTest, VersionsThatFitInNoRecordTogetherAreNotMerged) {
  Restart({.record_max_bytes = 1500});
  const std::string large(1000, 'x');
  Put("k", Value(large));
  const Object copy =
      DeltaOf({}, {.dot = {{0xb, 1}, 1}, .time = 1, .operation = 9, .bytes = large});
  const auto refused = replica_->Merge(Ref("k"), Object(copy), view_);
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, ErrorCode::kTooMany);
  EXPECT_EQ(Get("k").object.siblings.size(), 1U);
}

TEST_F(ReplicaTest, SeveralSiblingsReplaceAllThatIsThere) {
  Put("k", Value("1"));
  Put("k", Value("2"));
  const Object before = Get("k").object;
  const Minted minted = Overwrite("k", {{0, "a"}, {kWall + 5, "b"}});
  const Object object = Get("k").object;
  EXPECT_EQ(object, minted.delta);
  EXPECT_TRUE(object.context.Covers(before.context));
  ASSERT_EQ(object.siblings.size(), 2U);
  EXPECT_EQ(object.siblings[0].bytes, "a");
  EXPECT_EQ(object.siblings[0].expires_at_ms, 0);
  EXPECT_EQ(object.siblings[1].bytes, "b");
  EXPECT_EQ(object.siblings[1].expires_at_ms, kWall + 5);
  EXPECT_EQ(object.siblings[0].time, object.siblings[1].time);
  EXPECT_GT(object.siblings[1].time, before.siblings[0].time);
  EXPECT_NE(object.siblings[0].operation, object.siblings[1].operation);
  for (const Sibling& sibling : object.siblings) {
    EXPECT_FALSE(before.context.Contains(sibling.dot));
    EXPECT_TRUE(object.context.Contains(sibling.dot));
  }
}

TEST_F(ReplicaTest, SeveralSiblingsHaveDotsThatAreNotUsedAgain) {
  std::vector<Dot> dots;
  const auto take = [&](const Object& object) {
    for (const Sibling& sibling : object.siblings) dots.push_back(sibling.dot);
  };
  take(Put("k", Value("0")));
  for (int i = 0; i < 3; ++i) {
    take(Overwrite("k", {{0, "a"}, {0, "b"}}).delta);
    take(Put("k", Value("1", {}, true)));
    if (i == 1) Restart();
  }
  std::sort(dots.begin(), dots.end());
  EXPECT_EQ(dots.size(), 10U);
  EXPECT_EQ(std::unique(dots.begin(), dots.end()), dots.end());
  // The counters go on without a gap: one actor for each run of the node.
  EXPECT_EQ(Get("k").object.context.vector().size(), 2U);
  EXPECT_TRUE(Get("k").object.context.cloud().empty());
}

TEST_F(ReplicaTest, EachOfSeveralSiblingsTakesTheTwinOfWhatTheyReplace) {
  Sibling retried{.dot = {{0xb, 1}, 1}, .time = 5, .operation = 9, .attempt = 1, .bytes = "x"};
  ASSERT_TRUE(replica_->Merge(Ref("k"), DeltaOf({}, retried), view_).has_value());
  Overwrite("k", {{0, "a"}, {0, "b"}});
  for (const Sibling& sibling : Get("k").object.siblings) {
    EXPECT_NE(sibling.FindReplaced(9), nullptr);
  }
  // The first attempt turns up, which nobody here has seen.
  Sibling twin = retried;
  twin.dot = {{0xc, 1}, 1};
  twin.attempt = 0;
  ASSERT_TRUE(replica_->Merge(Ref("k"), DeltaOf({}, twin), view_).has_value());
  EXPECT_EQ(Get("k").object.siblings.size(), 2U);
  EXPECT_TRUE(Get("k").object.context.Contains(twin.dot));
}

TEST_F(ReplicaTest, ManySiblingsOfOneProgramAreWarnedOf) {
  Restart({.siblings_warn = 1});
  Overwrite("k", {{0, "a"}, {0, "b"}});
  const auto warned = replica_->sibling_watch()->TakeNews().many;
  ASSERT_TRUE(warned.has_value());
  EXPECT_EQ(warned->versions, 2U);
}

TEST_F(ReplicaTest, AProgramThatDeletesLeavesATombstone) {
  Put("k", Value("1"));
  const Minted minted = Overwrite("k", {});
  EXPECT_FALSE(minted.fresh);
  ASSERT_EQ(Get("k").object.siblings.size(), 1U);
  EXPECT_EQ(Get("k").object.siblings[0].kind, Kind::kTombstone);
}

TEST_F(ReplicaTest, CollectionsMergeUntilAPlainWriteReplacesThem) {
  const auto put = [&](uint64_t node, std::string_view name) {
    Object object;
    Events events{.next = {{node, 1}, 1}, .time = uint64_t{kWall} << 16, .operation = node};
    Collection(ElementKind::kHash, view_, &object, &events).Put(name, "1");
    return events.delta;
  };
  const KeyRef cart = Ref("cart");
  const Object book = put(1, "book");
  ASSERT_TRUE(replica_->Merge(cart, Object(book), view_).has_value());
  ASSERT_TRUE(replica_->Merge(cart, put(2, "pen"), view_).has_value());
  Object object = Get("cart").object;
  EXPECT_EQ(Collection(ElementKind::kHash, view_, &object).Count(), 2U);
  EXPECT_EQ(engine_.ValueCount(0, cart.position.slot), 1U);
  Position from;
  EXPECT_FALSE(SweepFlushed(&engine_, 0, uint64_t{kWall} << 16, 100, &from));
  EXPECT_NE(Get("cart").hash, 0U) << "written after the flush";

  const Object delta = Put("cart", Value("string", {}, true));
  EXPECT_FALSE(Get("cart").object.elements);
  ASSERT_TRUE(replica_->Merge(cart, Object(book), view_).has_value());
  EXPECT_FALSE(Get("cart").object.elements) << "an old delta brings nothing back";
  MergeInto(&object, delta);
  EXPECT_FALSE(object.elements);
  EXPECT_EQ(object.Newest(view_)->bytes, "string");
}

TEST_F(ReplicaTest, ADamagedRecordIsSetAsideAndAnswersNothingUntilItIsRepaired) {
  const Object whole = Put("k", Value("1"));
  Put("other", Value("2"));
  engine_.Put(Ref("k").position, "no record");
  StoredVersion version;
  for (int i = 0; i < 2; ++i) {
    const auto loaded = replica_->Load(Ref("k"), &version);
    ASSERT_FALSE(loaded.has_value());
    EXPECT_EQ(loaded.error().code, ErrorCode::kDamaged);
    const auto head = replica_->Head(Ref("k"));
    ASSERT_FALSE(head.has_value());
    EXPECT_EQ(head.error().code, ErrorCode::kDamaged);
  }
  EXPECT_EQ(counters_.records_set_aside, 1U);
  EXPECT_EQ(replica_->TakeSetAside(), std::vector<Position>{Ref("k").position});
  EXPECT_TRUE(replica_->TakeSetAside().empty());
  EXPECT_EQ(engine_.stats().records, 1U);
  ASSERT_TRUE(replica_->Merge(Ref("k"), Object(whole), view_).has_value());
  EXPECT_EQ(Get("k").object, whole);
  EXPECT_EQ(Get("k").mark, 0U);
}

TEST_F(ReplicaTest, OverADamagedRecordANewBirthIsMinted) {
  const Dot lost = OnlyDot(Put("k", Value("1")));
  engine_.Put(Ref("k").position, "no record");
  const Dot next = OnlyDot(Put("k", Value("2", {}, true)));
  EXPECT_EQ(counters_.records_set_aside, 1U);
  EXPECT_GT(next.actor.birth, lost.actor.birth);
  EXPECT_EQ(next.counter, 1U);
  EXPECT_EQ(Get("k").object.siblings.size(), 1U);
}

TEST_F(ReplicaTest, AnotherKeyAtThePositionIsACollision) {
  Put("k", Value("1"));
  const KeyRef forged{Ref("k").position, 0, "other"};
  const auto refused = replica_->Mint(forged, Value("2"), view_);
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, ErrorCode::kCollision);
}

TEST(ReplicaOnAFullDisk, RefusesTombstonesAndDropsNothing) {
  FragileEngine engine;
  HybridClock clock;
  StatusCounters counters;
  Replica replica(kReplica, &engine, &clock, Births(0, kWall), {}, &counters);
  const KeyRef key{PositionOf(0, "k", Partitioner::kSlot), 0, "k"};
  const View view{kWall, 0};
  const auto put = [&](uint64_t operation, Kind kind) {
    NewVersion version{.operation = operation,
                       .context = {},
                       .plain = true,
                       .kind = kind,
                       .expires_at_ms = kind == Kind::kValue ? kWall + 1 : 0,
                       .bytes = ""};
    return replica.Mint(key, std::move(version), view);
  };
  ASSERT_TRUE(put(1, Kind::kValue));
  const uint64_t before = engine.sequences().applied;
  engine.takes_nothing = true;
  for (const Kind kind : {Kind::kValue, Kind::kTombstone}) {
    const auto minted = put(2, kind);
    ASSERT_FALSE(minted);
    EXPECT_EQ(minted.error().code, ErrorCode::kFull);
  }
  SweepExpired(&replica, kWall + 5000);
  Position from;
  EXPECT_TRUE(SweepFlushed(&engine, 0, UINT64_MAX, 1000, &from));
  EXPECT_EQ(engine.sequences().applied, before);
  engine.takes_nothing = false;
  EXPECT_TRUE(put(2, Kind::kTombstone));
  EXPECT_FALSE(SweepFlushed(&engine, 0, UINT64_MAX, 1000, &from));
}

}  // namespace
}  // namespace cartwheel
