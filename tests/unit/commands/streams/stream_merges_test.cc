// Streams that two sides of a network partition have used.
#include <gtest/gtest.h>

#include <set>

#include "base/random.h"
#include "storage/collection/events.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

using Ids = std::vector<std::string>;

// One node after another is the home of the stream "s".
class Side {
 public:
  explicit Side(uint64_t node, const Object& object = {})
      : keys_({{"s", object}, {"t", {}}}, kView, {node, 1}) {}

  std::string Run(const Words& words) { return keys_.Run(words); }
  void Add(const Ids& ids) {
    for (const std::string& id : ids) Run({"xadd", "s", id, "f", "v" + id});
  }
  // The values that a consumer gets.
  Ids Read(std::string_view count = "100") {
    return Values(Run({"xreadgroup", "GROUP", "g", "c", "COUNT", count, "STREAMS", "s", ">"}));
  }
  // The values that a consumer takes over from consumers that are gone.
  Ids Claim(std::string_view count) {
    return Values(Run({"xautoclaim", "s", "g", "c", "0", "0", "COUNT", count}));
  }
  Ids ReadAndClaim(std::string_view least_idle_ms) {
    return Values(
        Run({"xreadgroup", "GROUP", "g", "c", "CLAIM", least_idle_ms, "STREAMS", "s", ">"}));
  }
  std::string Release(std::string_view id) {
    return Run({"xnack", "s", "g", "FAIL", "IDS", "1", id});
  }
  Ids Entries() { return Values(Run({"xrange", "s", "-", "+"})); }
  Ids Pending() {
    Ids ids;
    for (const std::string& bulk : BulksIn(Run({"xpending", "s", "g", "-", "+", "100"}))) {
      if (bulk != "c") ids.push_back(bulk);
    }
    return ids;
  }
  const Object& object() { return keys_.ObjectOf("s"); }
  // The delta that the other replicas get for the last command.
  Object Delta() {
    const auto& events = keys_.workspace().Find({0, "s"})->events;
    return events ? events->delta : Object();
  }

 private:
  static Ids Values(const std::string& reply) {
    Ids values;
    for (const std::string& bulk : BulksIn(reply)) {
      if (bulk.starts_with('v')) values.push_back(bulk.substr(1));
    }
    return values;
  }

  KeyRunner keys_;
};

Object Meet(Side& a, Side& b) {
  Object object = a.object();
  MergeInto(&object, Object(b.object()));
  return object;
}

// Both sides know of the entries 1 and 2; the group has got 1.
Object Before() {
  Side home(1);
  home.Add({"1-0", "2-0"});
  home.Run({"xgroup|create", "create", "s", "g", "0"});
  home.Read("1");
  home.Run({"xack", "s", "g", "1-0"});
  return home.object();
}

TEST(StreamMerges, EntriesOfBothSidesStay) {
  Side a(1, Before());
  Side b(2, Before());
  a.Add({"3-0", "5-0"});
  b.Add({"3-0", "4-0"});
  Side met(3, Meet(a, b));
  EXPECT_EQ(met.Entries(), Ids({"1-0", "2-0", "3-0", "3-0", "4-0", "5-0"}));
  EXPECT_EQ(met.Run({"xlen", "s"}), Number(6));
  EXPECT_EQ(met.Run({"xadd", "s", "5-*", "f", "v"}), Bulk("5-1"));
  EXPECT_NE(met.Run({"xinfo|stream", "stream", "s"}).find(Bulk("entries-added") + Number(7)),
            std::string::npos);
  EXPECT_EQ(met.Run({"xdel", "s", "3-0"}), Number(2));
}

TEST(StreamMerges, AckedSparesLateEntries) {
  Side a(1, Before());
  Side b(2, Before());
  a.Add({"5-0"});
  a.Read();
  a.Run({"xack", "s", "g", "2-0", "5-0"});
  b.Add({"3-0", "4-0"});
  Side met(3, Meet(a, b));
  EXPECT_EQ(met.Run({"xtrim", "s", "MAXLEN", "0", "ACKED"}), Number(3));
  EXPECT_EQ(met.Read("1"), Ids({"3-0"}));
  EXPECT_EQ(met.Run({"xdelex", "s", "ACKED", "IDS", "1", "4-0"}), "*1\r\n:2\r\n");
  EXPECT_EQ(met.Read(), Ids({"4-0"}));
}

TEST(StreamMerges, AReleasedEntryOutlivesTheDeletionOfAnotherWithItsId) {
  Side a(1, Before());
  Side b(2, Before());
  a.Run({"xadd", "s", "3-0", "f", "va"});
  b.Run({"xadd", "s", "3-0", "f", "vb"});
  Side met(3, Meet(a, b));
  const Ids got = met.Read();
  ASSERT_EQ(got.size(), 3U);
  EXPECT_EQ(met.Release("3-0"), Number(1));
  EXPECT_EQ(met.Run({"xackdel", "s", "g", "DELREF", "IDS", "1", "3-0"}), "*1\r\n:1\r\n");
  EXPECT_EQ(met.ReadAndClaim("1000"), Ids({got[1]}));
}

TEST(StreamMerges, AReleasedEntryIsClaimedOnceWhateverTheOtherSideDid) {
  Side home(1, Before());
  home.Read();
  for (const Words& other :
       {Words{"xack", "s", "g", "2-0"}, Words{"xclaim", "s", "g", "d", "0", "2-0"},
        Words{"xnack", "s", "g", "FAIL", "IDS", "2", "2-0", "2-0"}}) {
    for (const uint64_t node : {2U, 4U}) {
      Side a(3, home.object());
      Side b(node, home.object());
      a.Release("2-0");
      b.Run(other);
      Side met(5, Meet(a, b));
      EXPECT_EQ(met.ReadAndClaim("0"), Ids({"2-0"})) << other[0];
      EXPECT_EQ(met.ReadAndClaim("1000"), Ids());
      EXPECT_EQ(met.Run({"xinfo|stream", "stream", "s", "full"}).find("nacked"), std::string::npos);
    }
  }
}

TEST(StreamMerges, ACopyStillDeliversTheLateEntries) {
  Side a(1, Before());
  Side b(2, Before());
  a.Add({"5-0"});
  a.Read();
  b.Add({"3-0", "4-0"});
  Side met(3, Meet(a, b));
  for (const char* late : {"3-0", "4-0"}) {
    met.Run({"rename", "s", "t"});
    met.Run({"rename", "t", "s"});
    EXPECT_EQ(met.Read("1"), Ids({late}));
  }
  EXPECT_EQ(met.Read(), Ids());
  EXPECT_EQ(met.Pending(), Ids({"2-0", "3-0", "4-0", "5-0"}));
}

TEST(StreamMerges, AGroupSkipsNoEntryOfTheOtherSide) {
  Side a(1, Before());
  Side b(2, Before());
  a.Add({"7-0"});
  EXPECT_EQ(a.Read(), Ids({"2-0", "7-0"}));
  b.Add({"3-0", "4-0", "8-0"});
  for (const uint64_t home : {1, 2, 3}) {
    Side met(home, Meet(a, b));
    EXPECT_EQ(met.Read("1"), Ids({"3-0"}));
    Side next(4, met.object());
    EXPECT_EQ(next.Read(), Ids({"4-0", "8-0"}));
    EXPECT_EQ(next.Read(), Ids());
    EXPECT_EQ(next.Pending(), Ids({"2-0", "3-0", "4-0", "7-0", "8-0"}));
  }
}

TEST(StreamMerges, AnAcknowledgedEntryDoesNotComeBack) {
  Side a(1, Before());
  Side b(2, Before());
  a.Add({"7-0"});
  b.Add({"3-0", "8-0"});
  EXPECT_EQ(a.Read(), Ids({"2-0", "7-0"}));
  EXPECT_EQ(b.Read("2"), Ids({"2-0", "3-0"}));
  a.Run({"xack", "s", "g", "2-0", "7-0"});
  b.Run({"xack", "s", "g", "3-0"});
  Side met(3, Meet(a, b));
  // Both sides have delivered 2-0, and only one of them knows that it is done.
  EXPECT_EQ(met.Pending(), Ids({"2-0"}));
  EXPECT_EQ(met.Read(), Ids({"8-0"}));
  EXPECT_EQ(met.Read(), Ids());
}

TEST(StreamMerges, AGroupBeyondTheEndSkipsTheEntriesOfEachNewHome) {
  for (const bool is_renamed : {false, true}) {
    Side first(1, Before());
    first.Run({"xgroup|setid", "setid", "s", "g", "5-0"});
    if (is_renamed) {
      first.Run({"rename", "s", "t"});
      first.Run({"rename", "t", "s"});
    }
    Side second(2, first.object());
    second.Add({"3-0"});
    EXPECT_EQ(second.Read(), Ids());
    Side third(3, second.object());
    third.Add({"4-0", "7-0"});
    EXPECT_EQ(third.Read(), Ids({"7-0"}));
    second.Add({"5-0", "6-0"});
    Side met(4, Meet(second, third));
    EXPECT_EQ(met.Read(), Ids({"6-0"}));
    met.Run({"xgroup|setid", "setid", "s", "g", "4-0"});
    EXPECT_EQ(met.Read(), Ids({"5-0", "6-0", "7-0"}));
  }
}

TEST(StreamMerges, AGroupThatOneSideHasSetBackSkipsNothing) {
  Side first(1, Before());
  first.Run({"xgroup|setid", "setid", "s", "g", "100-0"});
  Side a(1, first.object());
  Side b(2, first.object());
  a.Add({"101-0"});
  EXPECT_EQ(a.Read(), Ids({"101-0"}));
  b.Run({"xgroup|setid", "setid", "s", "g", "2-0"});
  b.Add({"50-0"});
  EXPECT_EQ(Side(3, Meet(a, b)).Read(), Ids({"50-0"}));
}

TEST(StreamMerges, AGroupThatWasBeyondTheEndDoesNotGrowWithEachMerge) {
  Side first(1, Before());
  first.Run({"xgroup|setid", "setid", "s", "g", "5-0"});
  Object object = first.object();
  for (int round = 10; round < 22; ++round) {
    Side a(1, object);
    Side b(2, object);
    for (Side* const side : {&a, &b}) {
      side->Run({"xadd", "s", "MAXLEN", "1", std::to_string(round) + "-0", "f", "v"});
      side->Run({"xreadgroup", "GROUP", "g", "c", "NOACK", "STREAMS", "s", ">"});
    }
    object = Meet(a, b);
  }
  std::string bytes;
  EncodeObject(object, &bytes);
  EXPECT_LT(bytes.size(), 2000U);
}

TEST(StreamMerges, ANewHomeDeliversNothingTwice) {
  Object object = Before();
  Ids got;
  for (uint64_t home = 2; home < 8; ++home) {
    Side side(home, object);
    const std::string ms = std::to_string(home * 10);
    side.Add({ms + "-0", ms + "-1", ms + "-2"});
    for (const std::string& id : side.Read("2")) got.push_back(id);
    object = side.object();
  }
  Side last(2, object);
  for (const std::string& id : last.Read()) got.push_back(id);
  Ids expected = last.Entries();
  expected.erase(expected.begin());  // done before
  EXPECT_EQ(got, expected);
}

// Some nodes have all earlier data. Others know only the data that they get from now on. That is
// single events in any order, and now and then another node's whole object.
class RandomSides {
 public:
  explicit RandomSides(uint64_t seed) : random_(seed), objects_(3, Before()) { objects_.resize(5); }

  void Step(uint64_t step) {
    const uint64_t node = random_.Below(objects_.size());
    if (random_.Chance(1, 6)) return Hear(node, objects_[random_.Below(objects_.size())]);
    Side side(node + 1, objects_[node]);
    const uint64_t dice = random_.Below(10);
    if (dice < 5) {
      const std::string value =
          std::to_string(3 + step / 4 + random_.Below(4)) + "-" + std::to_string(step);
      const std::string text = "v" + value;
      if (side.Run({"xadd", "s", value, "f", text}).starts_with('$')) added.insert(value);
    } else if (dice < 8) {
      side.Run({"xgroup|create", "create", "s", "g", "0", "MKSTREAM"});
      Take(side.Read(random_.Chance(1, 2) ? "1" : "3"));
    } else if (dice < 9) {
      Take(side.Claim("2"));
    } else {
      const Ids pending = side.Pending();
      for (const std::string& id : pending) {
        if (got.contains(id) && random_.Chance(1, 2)) side.Run({"xack", "s", "g", id});
      }
    }
    objects_[node] = side.object();
    const Object delta = side.Delta();
    for (uint64_t other = 0; other < objects_.size(); ++other) {
      if (random_.Chance(1, 2)) Hear(other, delta);
    }
  }

  Object Met() {
    for (const Object& other : objects_) Hear(0, other);
    return objects_[0];
  }

  std::set<std::string> added = {"2-0"};
  std::set<std::string> got = {"1-0"};

 private:
  void Hear(uint64_t node, const Object& object) { MergeInto(&objects_[node], Object(object)); }
  // Some consumers die before they have done anything.
  void Take(const Ids& ids) {
    if (random_.Chance(4, 5)) got.insert(ids.begin(), ids.end());
  }

  Random random_;
  std::vector<Object> objects_;
};

TEST(StreamMerges, WhateverTheSidesDoEachEntryIsDelivered) {
  for (uint64_t seed = 0; seed < 60; ++seed) {
    RandomSides sides(seed);
    for (uint64_t step = 0; step < 60; ++step) sides.Step(step);
    Side last(1 + seed % 6, sides.Met());
    for (const Ids& ids : {last.Claim("1000"), last.Read()}) {
      sides.got.insert(ids.begin(), ids.end());
    }
    sides.added.insert("1-0");
    EXPECT_EQ(sides.got, sides.added) << seed;
    EXPECT_EQ(last.Read(), Ids()) << seed;
    // Consumers can acknowledge all entries. Then only the head, the group and its consumer remain.
    for (const std::string& id : last.Pending()) last.Run({"xack", "s", "g", id});
    EXPECT_EQ(last.Pending(), Ids()) << seed;
    EXPECT_EQ(last.object().elements->size(), last.Entries().size() + 3) << seed;
    if (HasFailure()) return;
  }
}

TEST(StreamMerges, AnEntryWithTwoConsumersIsDoneOnce) {
  Side a(1, Before());
  a.Read();
  Object shared = a.object();
  Side left(1, shared);
  Side right(2, shared);
  left.Run({"xclaim", "s", "g", "left", "0", "2-0"});
  right.Run({"xclaim", "s", "g", "right", "0", "2-0"});
  Side met(3, Meet(left, right));
  EXPECT_EQ(met.Run({"xack", "s", "g", "2-0"}), Number(1));
  EXPECT_EQ(met.Run({"xpending", "s", "g"}), "*4\r\n:0\r\n$-1\r\n$-1\r\n*-1\r\n");
  for (const char* consumer : {"left", "right", "c"}) {
    EXPECT_EQ(met.Run({"xgroup|delconsumer", "delconsumer", "s", "g", consumer}), Number(0));
  }
}

TEST(StreamMerges, APollThatADeletionMissedDoesNotKeepTheKey) {
  const Words poll = {"xreadgroup", "GROUP", "g", "new", "STREAMS", "s", ">"};
  Side home(2, Before());
  home.Read();
  Object object = home.object();
  Events deletion{.next = {{3, 1}, 1}, .time = object.LatestTime() + 1};
  DeleteAll(0, &object, &deletion);
  Side polled(4, home.object());
  EXPECT_EQ(polled.Run(poll), "*-1\r\n");
  MergeInto(&object, Object(polled.object()));
  for (const Words& next : {poll, Words{"xautoclaim", "s", "g", "new", "0", "0"}}) {
    Side met(5, object);
    EXPECT_EQ(met.Run({"exists", "s"}), Number(1));
    EXPECT_TRUE(met.Run(next).starts_with("-NOGROUP"));
    EXPECT_EQ(met.Run({"exists", "s"}), Number(0));
  }
}

TEST(StreamMerges, DeletingAFinishedEntrySparesAnotherOfItsId) {
  Side a(2, Before());
  Side b(3, Before());
  a.Add({"3-0"});
  a.Read();
  b.Run({"xadd", "s", "3-0", "f", "vother"});
  Side met(4, Meet(a, b));
  met.Run({"xack", "s", "g", "3-0"});
  EXPECT_EQ(met.Run({"xdel", "s", "3-0"}), Number(1));
  EXPECT_EQ(met.Read(), Ids{"other"});
}

}  // namespace
}  // namespace cartwheel
