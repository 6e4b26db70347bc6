// The rules of a cache hold for collections that the memory engine keeps decoded.
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "cluster/replica/scrub.h"
#include "storage/collection/collection.h"
#include "tests/heap_bytes.h"
#include "tests/unit/cluster/replica/replica_fixture.h"

namespace cartwheel {
namespace {

class OpenCacheTest : public ReplicaTest {
 protected:
  static constexpr int kFields = 5000;

  void Begin(Evicts evicts) {
    replica_->SetEvicts(evicts);
    engine_.Configure({{evicts, EvictionOrder::kLeastRecent}});
    Write(0, kFields);
    Merge(source_);
    ASSERT_NE(engine_.FindOpen(position_), nullptr);
  }
  // Another node writes fields, and perhaps an expiry. Returns the delta.
  Object Write(int first, int end, int64_t expires_at_ms = 0) {
    const Actor actor{0xb, 1};
    Events events{.next = {actor, source_.context.HighestCounter(actor) + 1}, .time = ++time_};
    Collection hash(ElementKind::kHash, view_, &source_, &events);
    for (int field = first; field < end; ++field) hash.Put(std::to_string(field), "value");
    if (expires_at_ms != 0) hash.SetExpiry(expires_at_ms);
    return std::move(events.delta);
  }
  void Merge(Object object) { ASSERT_TRUE(replica_->Merge(Ref("k"), std::move(object), view_)); }

  const Position position_ = Ref("k").position;
  Object source_;
  uint64_t time_ = uint64_t{kWall} << 16;
};

// The engine keeps an image that it has encoded until the turn ends, so the heap shows it.
TEST_F(OpenCacheTest, NoRuleEncodesTheCollection) {
  Begin(Evicts::kExpiring);
  replica_->floors()->NoteMissed(Floors::CellOf(position_), 1);
  EXPECT_FALSE(replica_->HoldsEvictable(position_));
  Merge(Write(0, 0, kWall + 1000));
  EXPECT_TRUE(replica_->key_notes()->Replaces(position_, time_ - 1));
  Merge(Write(7, 8));
  const int64_t before = HeapBytes();
  EXPECT_TRUE(replica_->HoldsEvictable(position_));
  replica_->TakeKeyNote(position_, time_);
  EXPECT_EQ(replica_->Head(Ref("k"))->hash, VersionHash(position_, source_));
  EXPECT_EQ(Get("k").object, source_);
  EXPECT_LT(HeapBytes() - before, kFields * 10);
}

TEST_F(OpenCacheTest, EvictionRaisesTheFloorAndNamesTheKey) {
  Begin(Evicts::kAll);
  engine_.set_max_bytes(1000);
  std::vector<Key> evicted;
  replica_->MakeRoom(&evicted);
  ASSERT_EQ(evicted.size(), 1U);
  EXPECT_EQ(evicted[0].bytes, "k");
  EXPECT_EQ(replica_->FloorAt(position_), time_);
}

TEST_F(OpenCacheTest, ADeltaWithoutItsBaseDropsTheCopy) {
  Begin(Evicts::kAll);
  Write(0, 1);
  Merge(Write(1, 2));
  EXPECT_EQ(Get("k").hash, 0U);
}

TEST_F(OpenCacheTest, AStaleCopyIsNotShown) {
  Begin(Evicts::kAll);
  replica_->floors()->NoteMissed(Floors::CellOf(position_), time_ + 1);
  EXPECT_EQ(Get("k").hash, 0U);
}

TEST_F(OpenCacheTest, TheSweepDropsAStaleCopy) {
  Begin(Evicts::kAll);
  replica_->floors()->NoteMissed(Floors::CellOf(position_), time_ + 1);
  Position from;
  replica_->SweepStale(10, &from);
  EXPECT_EQ(engine_.stats().records, 0U);
}

TEST_F(OpenCacheTest, TheScrubSetsAsideOnlyACopyWithAWrongHash) {
  Begin(Evicts::kAll);
  const auto scrub_once = [this] {
    Scrub scrub(&*replica_, &counters_);
    Effects effects;
    while (scrub.NextDeadline() < Scrub::kPassPauseUs) {
      scrub.Tick({scrub.NextDeadline(), kWall}, &effects);
    }
  };
  scrub_once();
  EXPECT_EQ(counters_.scrub_records, 1U);
  EXPECT_EQ(counters_.scrub_rot_found + counters_.leaf_sums_mended, 0U);
  OpenRecord wrong = *engine_.FindOpen(position_);
  ++wrong.version_hash;
  ASSERT_TRUE(engine_.PutOpen(position_, std::move(wrong)));
  scrub_once();
  EXPECT_EQ(counters_.scrub_rot_found, 1U);
}

}  // namespace
}  // namespace cartwheel
