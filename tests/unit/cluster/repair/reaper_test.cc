#include "cluster/repair/reaper.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "cluster/node/full_context.h"
#include "cluster/quorum/replica_service.h"
#include "storage/collection/collection.h"
#include "tests/unit/cluster/membership/peer_network.h"
#include "tests/unit/cluster/replica/fragile_engine.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {
namespace {

constexpr int64_t kAgeMs = 20'000;

struct ReaperPeer {
  ReaperPeer(NodeOptions options, const ClusterState& ring_state)
      : state(ring_state),
        context(std::move(options), &engine, Births(0, PeerNetwork<ReaperPeer>::kWallMs)),
        service(&context),
        handoff(&context),
        reaper(&context, &handoff) {
    context.state = &state;
    context.ring.emplace(state);
    context.liveness.SetMembers(state.members, 0);
  }
  int64_t NextDeadline() const { return reaper.NextDeadline(); }
  void Tick(const NodeStep& step) { reaper.Tick(step); }

  ClusterState state;
  FragileEngine engine;
  FullContext context;
  ReplicaService service;
  Handoff handoff;
  Reaper reaper;
  uint64_t starts = 1;
  bool up = true;
};

// Three nodes that replicate all and only reap. Commits take half a second.
class ReaperTest : public PeerNetwork<ReaperPeer>, public testing::Test {
 protected:
  using PeerNetwork::Run;

  ReaperTest() {
    const ClusterState state = RingOf(3);
    for (NodeId id = 1; id <= 3; ++id) {
      NodeOptions options;
      options.id = options.seed = id;
      options.tombstone_min_age_ms = kAgeMs;
      options.node_timeout_ms = 1'000'000'000;
      peers_[id] = std::make_unique<ReaperPeer>(std::move(options), state);
    }
  }

  // An object with `siblings` siblings. Its context knows `actors` more actors.
  static Object WithLongContext(uint64_t siblings, uint64_t actors, Kind kind = Kind::kValue) {
    Object object;
    for (uint64_t birth = 1; birth <= siblings; ++birth) {
      Sibling sibling;
      sibling.dot = {{9, birth}, 1};
      sibling.time = HybridClock::FromWall(kWallMs) - birth;
      sibling.operation = birth;
      sibling.kind = kind;
      object.context.Add(sibling.dot);
      object.siblings.push_back(std::move(sibling));
    }
    for (uint64_t birth = 1; birth <= actors; ++birth) object.context.Add({{8, birth}, 1});
    return object;
  }
  void Merge(NodeId id, const Object& object) {
    EXPECT_TRUE((*this)[id].context.replica.Merge(At("k"), Object(object), {now().wall_ms, 0}));
  }
  size_t ContextOf(NodeId id) {
    StoredVersion version;
    EXPECT_TRUE((*this)[id].context.replica.Load(At("k"), &version).has_value());
    return version.object.context.size();
  }
  const StatusCounters& Counters(NodeId id) { return (*this)[id].context.counters; }
  uint64_t Pruned() {
    return Counters(1).contexts_pruned + Counters(2).contexts_pruned + Counters(3).contexts_pruned;
  }
  uint64_t Dropped() {
    return Counters(1).tombstones_dropped + Counters(2).tombstones_dropped +
           Counters(3).tombstones_dropped;
  }
  NodeId FirstWith(uint64_t StatusCounters::*counter) {
    NodeId id = 1;
    while (Counters(id).*counter == 0) ++id;
    return id;
  }

 private:
  int64_t TakesUs(const std::string& frame) override {
    return FrameType(FrameReader(frame).fields()) == ReapCommit::kType ? 500'000 : 1000;
  }
  void Deliver(const Packet& packet) override {
    ReaperPeer& peer = (*this)[packet.to];
    const FrameReader reader(packet.frame);
    Call(packet.to, [&](const NodeStep& step) {
      const auto on = [&](const auto& message) { On(step, &peer, packet.from, message); };
      EXPECT_EQ(DecodeData(reader.fields(), on), Decoding::kDone);
    });
  }
  static void On(const NodeStep& step, ReaperPeer* peer, NodeId from, const ReapRequest& m) {
    peer->reaper.OnRequest(step, from, m);
  }
  static void On(const NodeStep& step, ReaperPeer* peer, NodeId from, const ReapResponse& m) {
    peer->reaper.OnResponse(step, from, m);
  }
  static void On(const NodeStep& step, ReaperPeer* peer, NodeId from, const ReapCommit& m) {
    peer->reaper.OnCommit(step, from, m);
  }
  template <typename Other>
  static void On(const NodeStep&, ReaperPeer*, NodeId, const Other&) {
    ADD_FAILURE() << "a message of type " << static_cast<int>(Other::kType);
  }
};

TEST_F(ReaperTest, ARepairBetweenThePruningsDoesNotLengthenAContextAgain) {
  const Object object = WithLongContext(1, 60);
  for (NodeId id = 1; id <= 3; ++id) Merge(id, object);
  ASSERT_TRUE(RunUntil(10 * kAgeMs, [&] { return Pruned() == 1; }));
  const NodeId first = FirstWith(&StatusCounters::contexts_pruned);
  EXPECT_EQ(ContextOf(first), 1U);
  Merge(first, object);
  EXPECT_EQ(ContextOf(first), 1U);
  Run(1000);
  EXPECT_EQ(Pruned(), 3U);
  EXPECT_TRUE(HoldTheSame(1, 2) && HoldTheSame(2, 3));
}

TEST_F(ReaperTest, ARepairBetweenTheDropsDoesNotBringATombstoneBack) {
  const Object object = WithLongContext(1, 0, Kind::kTombstone);
  for (NodeId id = 1; id <= 3; ++id) Merge(id, object);
  ASSERT_TRUE(RunUntil(10 * kAgeMs, [&] { return Dropped() == 1; }));
  const NodeId first = FirstWith(&StatusCounters::tombstones_dropped);
  Merge(first, object);
  EXPECT_EQ(ContextOf(first), 0U);
  Run(1000);
  EXPECT_EQ(Dropped(), 3U);
  for (NodeId id = 1; id <= 3; ++id) EXPECT_EQ(ContextOf(id), 0U);
}

Object DeltaOfJsonPut(const Dot& dot, std::string_view name, Object* document) {
  constexpr int64_t kWallMs = PeerNetwork<ReaperPeer>::kWallMs;
  Events events{.next = dot, .time = HybridClock::FromWall(kWallMs)};
  Collection(ElementKind::kJson, {kWallMs, 0}, document, &events).Put(name, "1");
  return events.delta;
}

TEST_F(ReaperTest, APatchStaysWhileAnAbsentSiteMayHaveItsRoot) {
  struct AbsentSite final : OtherSites {
    void Send(int64_t /*mono_us*/, const Rope& /*writes*/, uint16_t /*first_slot*/) override {}
    bool HasSent(int64_t /*mono_us*/) const override { return true; }
    Set Absent() const override { return 1U << 5; }
    bool IsUnknownTo(Set /*sites*/, const CausalContext& context) const override {
      return !context.Contains(known);
    }
    Dot known{{9, 1}, 1};
  } site;
  Object document;
  DeltaOfJsonPut(site.known, kRootName, &document);
  const Object patch = DeltaOfJsonPut({{9, 2}, 1}, "12345678m", &document);
  for (NodeId id = 1; id <= 3; ++id) {
    (*this)[id].context.other_sites = &site;
    Merge(id, patch);
  }
  Run(10 * kAgeMs);
  EXPECT_EQ(Dropped(), 0U);
  for (NodeId id = 1; id <= 3; ++id) (*this)[id].context.other_sites = nullptr;
  EXPECT_TRUE(RunUntil(10 * kAgeMs, [&] { return Dropped() == 3; }));
}

TEST_F(ReaperTest, APatchGoesOnlyWhenNoNodeHasItsRoot) {
  Object document;
  const Object root = DeltaOfJsonPut({{9, 1}, 1}, kRootName, &document);
  const Object patch = DeltaOfJsonPut({{9, 1}, 2}, "12345678m", &document);
  for (NodeId id = 1; id <= 3; ++id) Merge(id, patch);
  Replica& fallback = (*this)[3].context.replica;
  const std::string key = "k";
  KeyRef hint = At(key);
  hint.hint_for = 2;
  const auto head = fallback.Merge(hint, Object(root), {kWallMs, 0});
  ASSERT_TRUE(head);
  Run(10 * kAgeMs);
  EXPECT_EQ(Dropped(), 0U);
  ASSERT_TRUE(fallback.Drop(hint, head->hash));
  EXPECT_TRUE(RunUntil(10 * kAgeMs, [&] { return Dropped() == 3; }));
}

TEST_F(ReaperTest, AValueThatIsNotHereIsTakenThoughItWasReaped) {
  const Object object = WithLongContext(1, 60);
  Merge(1, object);
  (*this)[1].context.replica.reaped()->Note(At("k").position, VersionHash(At("k").position, object),
                                            INT64_MAX);
  (*this)[1].context.replica.SetAside(At("k").position);
  Merge(1, object);
  EXPECT_EQ(ContextOf(1), 61U);
}

TEST_F(ReaperTest, AReplicaWithoutTheKeyKeepsItFromBeingPruned) {
  const Object object = WithLongContext(1, 60);
  Merge(1, object);
  Merge(2, object);
  Run(10 * kAgeMs);
  EXPECT_EQ(Pruned(), 0U);
  Merge(3, object);
  Run(10 * kAgeMs);
  EXPECT_EQ(Pruned(), 3U);
}

TEST_F(ReaperTest, AReplicaWithoutTheKeyAgreesToDropADeadVersion) {
  const Object object = WithLongContext(1, 0, Kind::kTombstone);
  Merge(1, object);
  Merge(2, object);
  Run(10 * kAgeMs);
  EXPECT_EQ(Dropped(), 2U);
}

// A queue leaves such tombstones in a database that stays together. One node proposes them all.
TEST_F(ReaperTest, ManyTombstonesOfOneSlotGoAtOnce) {
  constexpr uint64_t kKeys = 40'000;
  const Object object = WithLongContext(1, 0, Kind::kTombstone);
  for (uint64_t i = 0; i < kKeys; ++i) {
    const std::string key = "{queue}" + std::to_string(i);
    for (NodeId id = 1; id <= 3; ++id) {
      ASSERT_TRUE((*this)[id].context.replica.Merge(At(key), Object(object), {now().wall_ms, 0}));
    }
  }
  Run(kAgeMs + 25'000);
  EXPECT_EQ(Dropped(), 3 * kKeys);
}

TEST_F(ReaperTest, ReadsNoRecordWhileNoneIsDue) {
  for (NodeId id = 1; id <= 3; ++id) Merge(id, WithLongContext(1, 0));
  (*this)[1].engine.reads = 0;
  Run(10 * kAgeMs);
  EXPECT_EQ((*this)[1].engine.reads, 0U);
}

TEST_F(ReaperTest, CountsWhatWaitsForAMemberAndDropsItLater) {
  constexpr uint64_t kKeys = 5000;
  const Object object = WithLongContext(1, 0, Kind::kTombstone);
  for (NodeId id = 1; id <= 3; ++id) {
    for (uint64_t i = 0; i < kKeys; ++i) {
      const std::string key = std::to_string(i);
      ASSERT_TRUE((*this)[id].context.replica.Merge(At(key), Object(object), {now().wall_ms, 0}));
    }
    (*this)[id].context.liveness.Suspect(id % 3 + 1);
  }
  Run(4 * kAgeMs);
  EXPECT_EQ(Counters(1).tombstones_pending, kKeys);
  EXPECT_EQ(Dropped(), 0U);
  for (NodeId id = 1; id <= 3; ++id) {
    (*this)[id].context.liveness.Answered(id % 3 + 1, now().mono_us);
  }
  Run(2 * kAgeMs);
  EXPECT_EQ(Dropped(), 3 * kKeys);
  EXPECT_EQ(Counters(1).tombstones_pending, 0U);
}

TEST_F(ReaperTest, AMemberThatGoesBetweenThePollsKeepsADeadVersion) {
  for (NodeId id = 1; id <= 3; ++id) Merge(id, WithLongContext(1, 0, Kind::kTombstone));
  ASSERT_TRUE(RunUntil(10 * kAgeMs, [&] { return sent[ReapResponse::kType] == 2; }));
  for (NodeId id = 1; id <= 3; ++id) (*this)[id].context.liveness.Suspect(id % 3 + 1);
  Run(10 * kAgeMs);
  EXPECT_EQ(Dropped(), 0U);
}

TEST_F(ReaperTest, AMemberForWhichADeadVersionIsYoungKeepsIt) {
  for (NodeId id = 1; id <= 3; ++id) Merge(id, WithLongContext(1, 0, Kind::kTombstone));
  (*this)[2].context.options.tombstone_min_age_ms = 10 * kAgeMs;
  Run(9 * kAgeMs);
  EXPECT_EQ(Dropped(), 0U);
  Run(30 * kAgeMs);
  EXPECT_EQ(Dropped(), 3U);
}

TEST_F(ReaperTest, AVoteWaitsForTheVotersDisk) {
  Merge(2, WithLongContext(1, 0, Kind::kTombstone));
  ReaperPeer& voter = (*this)[2];
  Effects effects;
  voter.reaper.OnRequest({now(), &effects}, 1,
                         {.request = 1, .epoch = voter.state.epoch, .entries = {}});
  ASSERT_EQ(effects.outbox.sends.size(), 1U);
  EXPECT_TRUE(effects.outbox.sends[0].synced);
  EXPECT_EQ(effects.outbox.sends[0].after, voter.engine.sequences().applied);
}

TEST_F(ReaperTest, ManySiblingsAreNotPrunedAgainAndAgain) {
  const Object object = WithLongContext(60, 1);
  for (NodeId id = 1; id <= 3; ++id) Merge(id, object);
  Run(20 * kAgeMs);
  EXPECT_EQ(Pruned(), 3U);
  EXPECT_EQ(ContextOf(1), 60U);
}

TEST_F(ReaperTest, APrunedCounterHasOnePart) {
  Object object = WithLongContext(1, 60);
  Counter counter;
  for (const auto& entry : object.context.vector()) counter.Add({entry.actor, 1}, AmountOf(2));
  object.siblings[0].counter = counter;
  for (NodeId id = 1; id <= 3; ++id) Merge(id, object);
  Run(10 * kAgeMs);
  for (NodeId id = 1; id <= 3; ++id) {
    StoredVersion version;
    ASSERT_TRUE((*this)[id].context.replica.Load(At("k"), &version).has_value());
    const Counter& pruned = *version.object.siblings[0].counter;
    ASSERT_EQ(pruned.parts.size(), 1U);
    EXPECT_EQ(pruned.parts[0].sum, AmountOf(2 * 61));
  }
}

TEST(ReapedVersions, AreForgottenInTheirTime) {
  ReapedVersions reaped;
  const Position a{1, 0, 0};
  const Position b{2, 0, 0};
  reaped.Note(a, 11, 100);
  reaped.Note(b, 22, 200);
  reaped.Note(a, 33, 300);
  reaped.Forget(100);
  EXPECT_EQ(reaped.Find(a), 33U);
  EXPECT_EQ(reaped.Find(b), 22U);
  reaped.Forget(299);
  EXPECT_EQ(reaped.Find(a), 33U);
  EXPECT_EQ(reaped.Find(b), 0U);
  reaped.Forget(300);
  EXPECT_TRUE(reaped.empty());
}

TEST(ReapedVersions, AreNotMoreThanTheirBound) {
  ReapedVersions reaped;
  for (uint64_t i = 0; i <= ReapedVersions::kMost; ++i) reaped.Note({1, 0, i}, 1, 100);
  EXPECT_EQ(reaped.Find({1, 0, 0}), 0U);
  EXPECT_EQ(reaped.Find({1, 0, 1}), 1U);
}

}  // namespace
}  // namespace cartwheel
