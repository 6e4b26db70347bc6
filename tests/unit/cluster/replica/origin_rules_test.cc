// Three sides write one key at random, and their deltas come late, twice or never. After each step,
// a side must show what a reference makes of the writes that it knows. The reference has no
// origins, orphans or cuts: it only asks which write has seen which.
#include <gtest/gtest.h>

#include <array>
#include <bitset>
#include <deque>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/unit/cluster/replica/side.h"

namespace cartwheel {
namespace {

constexpr size_t kMostWrites = 40;
using Known = std::bitset<kMostWrites>;

// An INCR adds its own bit, and a SET writes its number above all of those.
struct Written {
  enum class Verb : uint8_t { kIncr, kExpire, kPersist, kSet, kDel };
  Verb verb = Verb::kIncr;
  Known seen = {};
  int64_t expires_at_ms = 0;
  Known values = {};        // the SETs whose values it has
  bool is_counted = false;  // the first of those has increments

  std::array<int64_t, kMostWrites> inherited_ms = {};  // an INCR leaves each value its expiry
};

class Reference {
 public:
  struct Shown {
    std::vector<size_t> sets;  // the latest first
    uint64_t increments = 0;
  };
  static uint64_t ValueOf(size_t set) { return uint64_t{set + 1} << kMostWrites; }

  Shown ShownTo(const Known& known) const {
    Known reset;
    for (size_t i = 0; i < writes.size(); ++i) {
      if (known[i] && writes[i].verb >= Written::Verb::kSet) reset |= writes[i].seen;
    }
    Shown shown;
    for (size_t i = writes.size(); i-- > 0;) {
      if (!known[i] || reset[i]) continue;
      if (writes[i].verb == Written::Verb::kSet) shown.sets.push_back(i);
      if (writes[i].verb == Written::Verb::kIncr) shown.increments |= uint64_t{1} << i;
    }
    return shown;
  }

  std::vector<std::string> Values(const Known& known) const {
    const Shown shown = ShownTo(known);
    std::vector<std::string> values;
    values.reserve(shown.sets.size());
    for (const size_t set : shown.sets)
      values.push_back(std::to_string(ValueOf(set) + (values.empty() ? shown.increments : 0)));
    if (values.empty() && shown.increments != 0) values.push_back(std::to_string(shown.increments));
    return values;
  }

  // Of the SET's value: it is decided by the writes with that value that no other has seen.
  int64_t ExpiryOf(size_t set, const Known& known) const {
    Known heads = known;
    for (size_t i = 0; i < writes.size(); ++i) heads &= known[i] ? ~writes[i].seen : ~Known();
    int64_t latest_ms = 0;
    bool persists = false;
    bool is_counted = false;
    for (size_t i = 0; i < writes.size(); ++i) {
      if (!heads[i] || !writes[i].values[set]) continue;
      const int64_t at_ms = std::max(writes[i].expires_at_ms, writes[i].inherited_ms[set]);
      latest_ms = std::max(latest_ms, at_ms);
      persists = persists || (writes[i].verb < Written::Verb::kSet && at_ms == 0);
      is_counted = is_counted || (writes[i].is_counted && (writes[i].values >> (set + 1)).none());
    }
    return persists && !is_counted ? 0 : latest_ms;
  }

  std::vector<Written> writes;  // in the order of their times
};

enum class Shape : uint8_t { kString, kField, kScore };

class History {
 public:
  History(uint64_t seed, Shape shape) : random_(seed), shape_(shape), counts_(seed % 4 != 0) {
    for (NodeId id = 1; id <= 3; ++id) sides_.emplace_back(id);
  }

  void Play() {
    while (reference_.writes.size() < kMostWrites && !testing::Test::HasFailure()) {
      for (Side& side : sides_) ++side.wall_ms;
      const size_t at = random_.Below(sides_.size());
      if (random_.Chance(1, 20)) sides_[at].Restart();
      random_.Chance(2, 5) ? Write(at) : Deliver(at);
      Check(at);
      states_.push_back(sides_[at].Stored());
    }
    CheckAlgebra();
    for (int round = 0; round < 2; ++round) {
      for (size_t at = 0; at < sides_.size(); ++at) Repair(at, (at + 1) % sides_.size());
    }
    for (size_t at = 0; at < sides_.size(); ++at) Check(at);
  }

 private:
  using Verb = Written::Verb;
  struct Delta {
    Object object;
    Known known;
  };

  Side::Command CommandOf(const Written& write, size_t id) {
    const std::string bit = std::to_string(uint64_t{1} << id);
    const std::string value = std::to_string(Reference::ValueOf(id));
    const std::string time = std::to_string(write.expires_at_ms);
    const bool adds = write.verb == Verb::kIncr;
    if (shape_ == Shape::kField) return {adds ? "hincrby" : "hset", "k", "f", adds ? bit : value};
    if (shape_ == Shape::kScore) return {adds ? "zincrby" : "zadd", "k", adds ? bit : value, "f"};
    switch (write.verb) {
      case Verb::kIncr: return {"incrby", "k", bit};
      case Verb::kExpire: return {"pexpireat", "k", time};
      case Verb::kPersist: return {"persist", "k"};
      case Verb::kDel: return {random_.Chance(1, 2) ? "del" : "getdel", "k"};
      case Verb::kSet: break;
    }
    if (write.expires_at_ms == 0) return {"getset", "k", value};
    return {"set", "k", value, "pxat", time};
  }

  Verb DrawVerb() {
    if (shape_ != Shape::kString) return random_.Chance(1, 4) ? Verb::kSet : Verb::kIncr;
    if (counts_ && random_.Chance(2, 5)) return Verb::kIncr;
    constexpr Verb kOthers[] = {Verb::kExpire, Verb::kExpire, Verb::kPersist,
                                Verb::kSet,    Verb::kSet,    Verb::kDel};
    return kOthers[random_.Below(std::size(kOthers))];
  }

  void Write(size_t at) {
    const size_t id = reference_.writes.size();
    const Reference::Shown shown = reference_.ShownTo(known_[at]);
    Written write{DrawVerb(), known_[at]};
    if (write.verb == Verb::kExpire || (write.verb == Verb::kSet && random_.Chance(1, 2)))
      write.expires_at_ms = 2 * Side::kStartMs + static_cast<int64_t>(random_.Below(1000));
    if (write.verb == Verb::kSet) write.values.set(id);
    for (size_t i = 0; i < shown.sets.size() && write.verb < Verb::kSet; ++i) {
      const size_t set = shown.sets[i];
      write.values.set(set);
      if (write.verb == Verb::kIncr) write.inherited_ms[set] = reference_.ExpiryOf(set, known_[at]);
    }
    write.is_counted =
        write.verb == Verb::kIncr || (write.verb < Verb::kSet && shown.increments != 0);

    Side& side = sides_[at];
    const bool is_plain =
        write.verb == Verb::kSet && shape_ == Shape::kString && random_.Chance(1, 2);
    if (is_plain) {
      side.Set(std::to_string(Reference::ValueOf(id)), write.expires_at_ms);
    } else {
      side(CommandOf(write, id));
    }
    if (side.sent.empty()) return;
    reference_.writes.push_back(write);
    deltas_.push_back({std::exchange(side.sent, {}).front(), known_[at].set(id)});
    states_.push_back(deltas_.back().object);
  }

  // Most often one of the last deltas.
  void Deliver(size_t at) {
    if (random_.Chance(1, 10)) return Repair(at, random_.Below(sides_.size()));
    if (deltas_.empty()) return;
    const size_t back =
        random_.Below(std::min<size_t>(deltas_.size(), random_.Chance(1, 5) ? kMostWrites : 5));
    const Delta& delta = deltas_[deltas_.size() - 1 - back];
    sides_[at].Merge(delta.object);
    known_[at] |= delta.known;
  }

  void Repair(size_t at, size_t from) {
    sides_[at].Merge(sides_[from].Stored());
    known_[at] |= known_[from];
  }

  void Check(size_t at) {
    Side& side = sides_[at];
    const std::vector<std::string> values = reference_.Values(known_[at]);
    const std::string first = values.empty() ? std::string(Side::kNil) : values[0];
    if (shape_ != Shape::kString) {
      EXPECT_EQ(side({shape_ == Shape::kField ? "hget" : "zscore", "k", "f"}), first);
      return;
    }
    EXPECT_EQ(side.Get(), first);
    EXPECT_EQ(side.Values(), values);
    EXPECT_EQ(HoldsValue(side.Stored()), !values.empty());
    CheckListing(side.Stored());
    const std::vector<size_t> sets = reference_.ShownTo(known_[at]).sets;
    if (sets.empty()) return;
    const int64_t expiry_ms = reference_.ExpiryOf(sets[0], known_[at]);
    EXPECT_EQ(side({"pexpiretime", "k"}), std::to_string(expiry_ms == 0 ? -1 : expiry_ms));
  }

  // SCAN and the reaper do not unite the siblings. They must agree with GET as versions expire.
  static void CheckListing(const Object& stored) {
    for (const Sibling& sibling : stored.siblings) {
      const View later{sibling.expires_at_ms};
      Object united = stored;
      UniteSiblings(&united, later);
      EXPECT_EQ(WithoutBytes(stored).Newest(later) == nullptr, CopiesOf(united, later).empty());
    }
  }

  static Object Merged(Object one, const Object& other) {
    MergeInto(&one, other);
    return one;
  }

  void CheckAlgebra() {
    // The numbers of a collection's actors depend on the order of merges.
    const auto are_equal = [](const Object& a, const Object& b) {
      return a.siblings == b.siblings && VersionHash({}, a) == VersionHash({}, b);
    };
    for (int i = 0; i < 60; ++i) {
      const size_t first = random_.Below(states_.size());
      const auto near = [&] { return states_[(first + random_.Below(25)) % states_.size()]; };
      const Object a = near();
      const Object b = near();
      const Object c = near();
      const Object ab = Merged(a, b);
      EXPECT_TRUE(are_equal(ab, Merged(b, a))) << "not commutative";
      EXPECT_TRUE(are_equal(Merged(ab, c), Merged(a, Merged(b, c)))) << "not associative";
      EXPECT_TRUE(are_equal(Merged(ab, b), ab) && are_equal(Merged(ab, ab), ab))
          << "not idempotent";
      const bool has_same_hash = VersionHash({}, a) == VersionHash({}, ab);
      EXPECT_TRUE(!has_same_hash || a.siblings == ab.siblings) << "no repair would notice";
    }
  }

  Random random_;
  const Shape shape_;
  const bool counts_;
  std::deque<Side> sides_;
  std::array<Known, 3> known_;
  Reference reference_;
  std::vector<Delta> deltas_;
  std::vector<Object> states_;
};

void PlayHistories(Shape shape, uint64_t seeds) {
  for (uint64_t seed = 1; seed <= seeds && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    History(seed, shape).Play();
  }
}

TEST(OriginRules, AStringAgreesWithItsHistory) { PlayHistories(Shape::kString, 1500); }
TEST(OriginRules, AFieldAgreesWithItsHistory) { PlayHistories(Shape::kField, 200); }
TEST(OriginRules, AScoreAgreesWithItsHistory) { PlayHistories(Shape::kScore, 200); }

}  // namespace
}  // namespace cartwheel
