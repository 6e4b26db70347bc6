// Removals in collections, on several sides (docs/internals/removals.md). The seeded tests compare
// the real programs with a reference that knows what each side has seen.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/random.h"
#include "storage/collection/removal.h"
#include "storage/due.h"
#include "tests/unit/cluster/replica/side.h"

namespace cartwheel {
namespace {

// Three sides with skewed clocks. `Known` is the reference's state of a side, and has a Join.
template <typename Known>
struct RemovingSides {
  RemovingSides(uint64_t seed, bool notes_removals)
      : random(seed), sides{Side(1), Side(2), Side(3)} {
    for (Side& side : sides) side.replica()->set_notes_removals(notes_removals);
    for (Side& side : sides) side.wall_ms += static_cast<int64_t>(random.Below(20));
  }
  void Send(size_t from, size_t to) {
    sides[to].Merge(sides[from].Stored());
    known[to].Join(known[from]);
  }
  // Returns the side that acts next.
  size_t Stir() {
    for (Side& side : sides) side.wall_ms += static_cast<int64_t>(random.Below(2));
    const size_t at = random.Below(sides.size());
    if (random.Chance(1, 3)) Send(random.Below(sides.size()), at);
    if (random.Chance(1, 20)) sides[at].Restart();
    return at;
  }
  // Gives everything to the first side. The deltas in any order must have the same result.
  bool Converge() {
    Side late(4);
    std::vector<Object> deltas;
    for (size_t at = 0; at < sides.size(); ++at) {
      Send(at, 0);
      for (const Object& delta : sides[at].sent)
        deltas.insert(deltas.begin() + static_cast<ptrdiff_t>(random.Below(deltas.size() + 1)),
                      delta);
    }
    for (const Object& delta : deltas) late.Merge(delta);
    return late.Stored() == sides[0].Stored();
  }

  Random random;
  std::array<Side, 3> sides;
  std::array<Known, 3> known = {};
};

// Each increment is one bit.
struct KnownBits {
  std::array<int64_t, 2> added = {};
  int64_t removed = 0;

  void Join(const KnownBits& other) {
    for (size_t i = 0; i < added.size(); ++i) added[i] |= other.added[i];
    removed |= other.removed;
  }
};

bool CountsAsTheReference(uint64_t seed, bool notes_removals) {
  RemovingSides<KnownBits> all(seed, notes_removals);
  const bool is_hash = seed % 2 == 0;
  int64_t bit = 1;
  const auto write = [&](size_t at, size_t element, bool adds) {
    const std::string name = std::to_string(element);
    const std::string amount = std::to_string(bit);
    is_hash ? all.sides[at]({adds ? "hincrby" : "hset", "k", name, amount})
            : all.sides[at]({adds ? "zincrby" : "zadd", "k", amount, name});
    all.known[at].added[element] |= bit;
    bit *= 2;
  };
  const auto is_right = [&](size_t at) {
    int count = 0;
    for (const size_t element : {0U, 1U}) {
      const int64_t left = all.known[at].added[element] & ~all.known[at].removed;
      count += left != 0 ? 1 : 0;
      if (all.sides[at]({is_hash ? "hget" : "zscore", "k", std::to_string(element)}) !=
          (left != 0 ? std::to_string(left) : "nil"))
        return false;
    }
    return std::to_string(count) ==
           (is_hash ? all.sides[at]({"hlen", "k"}) : all.sides[at]({"zcount", "k", "-inf", "inf"}));
  };
  // One element grows from a plain value, and the other from nothing.
  for (const bool adds : {false, true}) write(0, 0, adds);
  for (const size_t to : {1U, 2U}) all.Send(0, to);
  for (int step = 0; step < 40; ++step) {
    const size_t at = all.Stir();
    Side& side = all.sides[at];
    KnownBits& known = all.known[at];
    const size_t element = all.random.Below(2);
    const uint64_t luck = all.random.Below(10);
    if (luck < 6) {
      write(at, element, true);
    } else if (luck < 8) {
      side({is_hash ? "hdel" : "zrem", "k", std::to_string(element)});
      known.removed |= known.added[element];
    } else {
      luck == 8 ? side.Delete(side.Stored()) : void(side({"del", "k"}));
      known.removed |= known.added[0] | known.added[1];
    }
    if (!is_right(at)) return false;
  }
  return all.Converge() && is_right(0);
}

struct KnownValue {
  int value = 0;  // counts the values of the key
  int64_t expires_at = -1;

  void Join(const KnownValue& other) {
    if (std::pair(other.value, other.expires_at) > std::pair(value, expires_at)) *this = other;
  }
};

// A side that knows the latest value may replace it. Any side extends the value that it knows.
bool ExpiresAsTheReference(uint64_t seed, bool notes_removals) {
  const std::array<std::array<Side::Command, 2>, 5> types{{
      {{{"hincrby", "k", "f", "1"}, {"hdel", "k", "f"}}},
      {{{"sadd", "k", "m"}, {"spop", "k"}}},
      {{{"zadd", "k", "1", "m"}, {"zpopmin", "k"}}},
      {{{"rpush", "k", "v"}, {"lpop", "k"}}},
      {{{"xadd", "k", "*", "f", "v"}, {"del", "k"}}},
  }};
  const auto& [write, remove] = types[seed % types.size()];
  RemovingSides<KnownValue> all(seed, notes_removals);
  const auto is_right = [&](size_t at) {
    return all.sides[at]({"expiretime", "k"}) == std::to_string(all.known[at].expires_at);
  };
  all.sides[0](write);
  for (const size_t to : {1U, 2U}) all.Send(0, to);
  int latest = 0;
  for (int step = 0; step < 30; ++step) {
    const size_t at = all.Stir();
    Side& side = all.sides[at];
    KnownValue& known = all.known[at];
    if (known.value != latest || all.random.Chance(1, 2)) {
      known.expires_at = std::max(known.expires_at, Side::kStartMs / 1000 + 60) +
                         static_cast<int64_t>(all.random.Below(100));
      side({"expireat", "k", std::to_string(known.expires_at)});
    } else {
      const bool deletes = all.random.Chance(1, 2);
      if (deletes) side.Delete(side.Stored());
      deletes ? side(write) : side.Run({remove, write});
      known = {++latest};
    }
    if (!is_right(at)) return false;
  }
  return all.Converge() && is_right(0);
}

TEST(RemovalRules, ARemovalTakesOffTheIncrementsThatItHasSeen) {
  for (uint64_t seed = 0; seed < 200; ++seed) ASSERT_TRUE(CountsAsTheReference(seed, true)) << seed;
}

TEST(RemovalRules, AnExpiryBelongsToTheValueThatItHasSeen) {
  for (uint64_t seed = 0; seed < 200; ++seed)
    ASSERT_TRUE(ExpiresAsTheReference(seed, true)) << seed;
}

TEST(RemovalRules, TheReferenceRefusesSidesThatNoteNoRemovals) {
  for (const auto play : {CountsAsTheReference, ExpiresAsTheReference}) {
    int wrong = 0;
    for (uint64_t seed = 0; seed < 20; ++seed) wrong += play(seed, false) ? 0 : 1;
    EXPECT_GT(wrong, 10);
  }
}

class RemovedField : public testing::Test {
 protected:
  RemovedField() {
    a_.Run({{"hset", "k", "f", "5"}, {"hincrby", "k", "f", "1"}});
    Meet(&a_, &b_);
  }
  std::string Merged() {
    Meet(&a_, &b_);
    EXPECT_EQ(a_({"hget", "k", "f"}), b_({"hget", "k", "f"}));
    return a_({"hget", "k", "f"});
  }
  size_t StoredElements() { return a_.Stored().elements->size(); }

  Side a_{1};
  Side b_{2};
};

TEST_F(RemovedField, SparesAnUnseenPlainWrite) {
  for (const char* value : {"100", "text"}) {
    b_({"hset", "k", "f", value});
    a_.wall_ms += 10;
    a_.Run({{"hset", "k", "f", "7"}, {"hincrby", "k", "f", "1"}});
    a_({"hdel", "k", "f"});
    EXPECT_EQ(Merged(), value);
  }
}

TEST_F(RemovedField, KeepsItsCutsUnderANewValue) {
  a_.Run({{"del", "k"}, {"hset", "k", "f", "100"}});
  b_({"hincrby", "k", "f", "2"});
  EXPECT_EQ(Merged(), "102");
}

TEST_F(RemovedField, IsResetByAWriteOfTheExpiredKey) {
  a_({"pexpire", "k", "10"});
  b_.wall_ms = a_.wall_ms += 20;
  a_({"hincrby", "k", "f", "10"});
  b_({"hincrby", "k", "f", "2"});
  EXPECT_EQ(Merged(), "12");
}

TEST_F(RemovedField, EndsWithTheDeadlineOfAnUnseenIncrement) {
  a_({"hdel", "k", "f"});
  b_.Run({{"hincrby", "k", "f", "2"}, {"hpexpire", "k", "10", "fields", "1", "f"}});
  EXPECT_EQ(Merged(), "2");
  b_.wall_ms = a_.wall_ms += 20;
  EXPECT_EQ(Merged(), "nil");
  EXPECT_EQ(a_({"exists", "k"}), "0");
}

TEST_F(RemovedField, ComesBackAtTheEndOfTheOrder) {
  a_({"hset", "k", "g", "v"});
  a_({"hdel", "k", "f"});
  EXPECT_EQ(a_({"hkeys", "k"}), "1\r\n$1\r\ng");
  EXPECT_EQ(a_({"hsetnx", "k", "f", "v"}), "1");
  EXPECT_EQ(a_({"hkeys", "k"}), "2\r\n$1\r\ng\r\n$1\r\nf");
}

TEST_F(RemovedField, LeavesOnlyTheKeysTombstoneInTheEnd) {
  a_({"del", "k"});
  Object object = a_.Stored();
  const int64_t end_ms = a_.wall_ms + kRemnantsStayMs;
  EXPECT_EQ(DueOf(object)[DueKind::kExpiry], end_ms);
  for (const int64_t wall_ms : {end_ms - 1, end_ms}) {
    EXPECT_TRUE(object.elements);
    Events events{.next = {{9, 9}, 1}, .time = object.LatestTime() + 1, .notes_removals = true};
    Collection(ElementKind::kHash, {wall_ms}, &object, &events).DeleteIfOver();
  }
  EXPECT_NE(DueOf(object)[DueKind::kReaping], kNotDue);
}

TEST_F(RemovedField, ASweepSparesAnExpiryThatHasOvertakenTheElements) {
  a_({"pexpire", "k", "60"});
  Object object = a_.sent.back();
  Events events{.next = {{9, 9}, 1}, .time = object.LatestTime() + 1};
  Collection(ElementKind::kHash, a_.view(), &object, &events).DeleteIfOver();
  a_.Merge(object);
  EXPECT_EQ(a_({"pttl", "k"}), "60");
}

TEST_F(RemovedField, TombstonesDoNotPileUp) {
  for (int i = 0; i < 600; ++i) {
    a_.wall_ms += 1000;
    a_.Run({{"hincrby", "k", std::to_string(i), "1"}, {"hdel", "k", std::to_string(i)}});
  }
  EXPECT_LT(StoredElements(), 150U);
  for (int i = 0; i < 100; ++i) a_.Run({{"hincrby", "k", std::to_string(i), "1"}, {"del", "k"}});
  EXPECT_LT(StoredElements(), 20U);
}

TEST_F(RemovedField, LeavesNoNoteInARingOfOne) {
  a_.replica()->set_notes_removals(false);
  a_({"del", "k"});
  a_({"hset", "k", "g", "v"});
  EXPECT_EQ(StoredElements(), 1U);
  a_({"expire", "k", "60"});
  EXPECT_EQ(a_.Stored().elements->Get(ElementKind::kExpiry, {}).entries.at(0).value, "");
}

}  // namespace
}  // namespace cartwheel
