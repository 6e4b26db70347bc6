#include "storage/collection/collection.h"

#include <gtest/gtest.h>

#include <limits>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "storage/collection/liveness.h"
#include "storage/collection/merge.h"

namespace cartwheel {
namespace {

constexpr auto kByScore = Collection::Order::kScore;

// A node and its copy of the key.
struct Node {
  explicit Node(uint64_t id) : next{{id, 1}, 1} {}

  // Runs a program, and returns its delta.
  template <typename Program>
  Object Run(ElementKind kind, const Program& program) {
    Events events{.next = next, .time = ++time, .operation = time};
    {
      Collection collection(kind, view, &object, &events);
      program(&collection);
    }
    next = events.next;
    return events.delta;
  }
  Object Put(std::string_view name, std::string_view value) {
    return Run(ElementKind::kHash, [&](Collection* hash) { hash->Put(name, value); });
  }
  Object Remove(std::string_view name) {
    return Run(ElementKind::kHash, [&](Collection* hash) { EXPECT_TRUE(hash->Remove(name)); });
  }
  Object Expire(int64_t expires_at_ms) {
    return Run(ElementKind::kHash, [&](Collection* hash) { hash->SetExpiry(expires_at_ms); });
  }
  Object Delete() {
    Events events{.next = next, .time = ++time, .operation = time};
    DeleteAll(0, &object, &events);
    next = events.next;
    return events.delta;
  }
  void Receive(const Object& delta) { MergeInto(&object, delta); }
  std::string Show(ElementKind kind = ElementKind::kHash) {
    Object copy = object;
    Collection collection(kind, view, &copy);
    std::map<std::string, std::string> sorted;
    for (auto at = collection.First(); !at.AtEnd(); at.Next())
      sorted.emplace(at.name(), at.value());
    std::string text;
    for (const auto& [name, value] : sorted) text += name + "=" + value + " ";
    return text;
  }
  KeyType Type() const { return TypeOf(object, view); }

  Object object;
  Dot next;
  View view{.wall_ms = 1000, .flushed_before = 0};
  uint64_t time = 0;
};

// DYN.DEL, or a DEL whose minter has no copy, after a read of only this delta.
Object TombstoneOver(const Object& read, uint64_t time) {
  Sibling tombstone;
  tombstone.dot = {{9, 1}, 1};
  tombstone.time = time;
  tombstone.kind = Kind::kTombstone;
  return DeltaOf(read.context, std::move(tombstone));
}

TEST(Collection, ReplicasConvergeAfterADeletionOfACopyWithGaps) {
  Node a(1);
  Node b(2);
  b.Receive(a.Put("other", "1"));
  b.Receive(a.Put("field", "old"));
  const Object tombstone = TombstoneOver(a.Put("field", "new"), 0);
  a.Receive(tombstone);
  b.Receive(tombstone);
  ASSERT_EQ(a.object.context, b.object.context);
  a.Receive(b.object);
  b.Receive(a.object);
  EXPECT_EQ(a.Show(), "other=1 ");
  EXPECT_EQ(b.Show(), "other=1 ");
}

TEST(Collection, ADeletionOfACopyWithGapsBringsNoReplacedEntryBack) {
  Node a(1);
  Node b(2);
  b.Receive(a.Put("field", "old"));
  b.Receive(TombstoneOver(a.Put("field", "new"), 9));
  const Object before = a.object;
  a.Receive(b.object);
  b.Receive(before);
  EXPECT_EQ(a.Show(), "");
  EXPECT_EQ(b.Show(), "");
}

TEST(Collection, ALargeCopySkipsLateDeltasButSpreadsNoReplacedEntry) {
  Node a(1);
  Node b(2);
  for (int field = 0; field < 1100; ++field) b.Receive(a.Put(std::to_string(field), "v"));
  b.Receive(a.Put("field", "old"));
  const Object tombstone = TombstoneOver(a.Put("field", "new"), 5000);
  a.Receive(tombstone);
  b.Receive(tombstone);
  EXPECT_TRUE(NeedsNoMerge(b.object, tombstone));
  b.time = 6000;
  b.Put("x", "1");
  a.Receive(b.Put("y", "1"));
  a.Receive(b.object);
  b.Receive(a.object);
  EXPECT_EQ(a.Show().find("field"), std::string::npos);
  EXPECT_EQ(b.Show().find("field"), std::string::npos);
}

TEST(Collection, BothSidesOfAPartitionAddToOneCart) {
  Node a(1);
  Node b(2);
  b.Receive(a.Put("book", "1"));
  const Object pen = a.Put("pen", "2");
  const Object cup = b.Put("cup", "3");
  const Object gone = b.Remove("book");
  a.Receive(gone);
  a.Receive(cup);
  b.Receive(pen);
  EXPECT_EQ(a.Show(), "cup=3 pen=2 ");
  EXPECT_EQ(b.Show(), "cup=3 pen=2 ");
  EXPECT_EQ(VersionHash({}, a.object), VersionHash({}, b.object));
}

TEST(Collection, AnAddSurvivesWhatDidNotKnowOfIt) {
  Node a(1);
  Node b(2);
  b.Receive(a.Put("book", "old"));
  const Object fresh = a.Put("book", "new");
  for (const Object& ending : {Node(b).Remove("book"), Node(b).Delete()}) {
    Node c(3);
    c.Receive(ending);
    c.Receive(fresh);
    EXPECT_EQ(c.Show(), "book=new ");
  }
}

TEST(Collection, TheKeyGoesWithItsLastElement) {
  Node a(1);
  a.Put("book", "1");
  a.Expire(5000);
  a.Remove("book");
  EXPECT_EQ(a.Type(), KeyType::kNone);
  EXPECT_FALSE(a.object.elements) << "nothing but a tombstone is left";
  EXPECT_EQ(a.object.siblings.size(), 1U);
  a.Put("pen", "1");
  EXPECT_EQ(Collection(ElementKind::kHash, a.view, &a.object).expires_at_ms(), 0);
}

TEST(Collection, AnUnseenElementSurvivesTheRemovalOfTheLastOne) {
  Node a(1);
  Node b(2);
  a.Put("book", "1");
  a.Expire(5000);
  b.Receive(a.Put("pen", "1"));
  b.Expire(3000);
  const Object removal = b.Remove("pen");
  EXPECT_EQ(b.Type(), KeyType::kNone);
  EXPECT_EQ(Collection(ElementKind::kHash, b.view, &b.object).expires_at_ms(), 0);
  a.Receive(removal);
  EXPECT_EQ(a.Show(), "book=1 ");
  b.Receive(a.object);
  EXPECT_EQ(b.Show(), "book=1 ");
  b.Remove("book");
  EXPECT_FALSE(b.object.elements) << "nothing but a tombstone is left";
}

TEST(Collection, AReplicaThatHasOnlyARemovalDeletesNoOtherElement) {
  Node a(1);
  Node b(2);
  a.Put("book", "1");
  a.Put("pen", "1");
  b.Receive(a.Remove("pen"));
  ASSERT_TRUE(LacksTombstone(b.object));
  a.Receive(b.Run(ElementKind::kHash, [](Collection* hash) { hash->DeleteIfOver(); }));
  EXPECT_FALSE(LacksTombstone(b.object));
  EXPECT_EQ(a.Show(), "book=1 ");
}

TEST(Collection, TwoSidesThatRemoveTheRestOfEachOtherLeaveATombstoneInTheEnd) {
  for (const bool expires : {false, true}) {
    Node a(1);
    Node b(2);
    a.Put("book", "1");
    a.Put("pen", "1");
    if (expires) a.Expire(5000);
    b.Receive(a.object);
    a.Remove("book");
    b.Remove("pen");
    EXPECT_FALSE(LacksTombstone(a.object));
    a.Receive(b.object);
    EXPECT_TRUE(LacksTombstone(a.object));
    const auto end = [](Collection* hash) { hash->DeleteIfOver(); };
    b.Receive(a.Run(ElementKind::kHash, end));
    for (const Node* node : {&a, &b}) {
      EXPECT_FALSE(node->object.elements);
      EXPECT_EQ(node->object.siblings.size(), 1U);
    }
  }
}

TEST(Collection, TheKeyHasTheTypeOfItsNewestVersion) {
  Node a(1);
  Node b(2);
  b.time = 10;
  const Object hash = a.Put("book", "1");
  const Object set = b.Run(ElementKind::kSet, [](Collection* members) { members->Put("member"); });
  Events events{.next = {{3, 1}, 1}, .time = 5, .operation = 5};
  Object string;
  Sibling value;
  value.bytes = "value";
  ReplaceAll(std::move(value), &string, &events);
  a.Receive(events.delta);
  EXPECT_EQ(a.Type(), KeyType::kString);
  a.Receive(set);
  EXPECT_EQ(a.Type(), KeyType::kSet);
  // The next write ends the hidden elements. They must not turn up when the set is gone.
  a.time = 20;
  const Object delta = a.Run(ElementKind::kSet, [](Collection* members) {
    members->Put("other");
    members->Remove("member");
  });
  b.Receive(hash);
  b.Receive(string);
  b.Receive(delta);
  for (Node* node : {&a, &b}) {
    EXPECT_EQ(node->Type(), KeyType::kSet);
    EXPECT_EQ(node->Show(), "");
    EXPECT_EQ(node->Show(ElementKind::kSet), "other= ");
    EXPECT_TRUE(node->object.siblings.empty());
  }
}

// --- expiry

TEST(CollectionExpiry, BelongsToTheKey) {
  Node a(1);
  a.Put("book", "1");
  a.Expire(5000);
  a.Put("pen", "1");
  a.view.wall_ms = 4999;
  EXPECT_EQ(a.Show(), "book=1 pen=1 ");
  a.view.wall_ms = 5000;
  EXPECT_EQ(a.Show(), "");
  EXPECT_EQ(a.Type(), KeyType::kNone);
  // The next write deletes the ended elements, by an event.
  Node b(2);
  b.Receive(a.object);
  b.Receive(a.Put("cup", "1"));
  EXPECT_EQ(a.Show(), "cup=1 ");
  EXPECT_EQ(b.Show(), "cup=1 ");
  b.view.wall_ms = 4000;
  EXPECT_EQ(b.Show(), "cup=1 ") << "its clock does not matter";
}

TEST(CollectionExpiry, APersistHoldsForElementsThatNotedAnExpiry) {
  Node a(1);
  a.Put("book", "1");
  a.Expire(5000);
  a.Put("pen", "1");
  a.Expire(0);
  a.view.wall_ms = 9000;
  EXPECT_EQ(a.Show(), "book=1 pen=1 ");
}

TEST(CollectionExpiry, TheLaterOneWinsAndAnyBeatsNone) {
  Node a(1);
  a.Put("book", "1");
  Node b(2);
  b.Receive(a.object);
  const Object later = b.Expire(7000);
  a.Expire(5000);
  a.Receive(later);
  EXPECT_EQ(KeyExpiryOf(*a.object.elements), 7000);
  Node c(3);
  c.Receive(b.object);
  const Object never = c.Expire(0);
  b.Receive(a.Expire(6000));
  b.Receive(never);
  EXPECT_EQ(KeyExpiryOf(*b.object.elements), 6000);
}

TEST(CollectionExpiry, AnElementThatSurvivesADeleteStillExpires) {
  Node a(1);
  a.Put("session", "1");
  a.Expire(5000);
  Node b(2);
  b.Receive(a.object);
  b.time = 10;
  const Object seen = b.Put("seen", "now");
  a.Delete();
  const Object fresh = a.Put("fresh", "1");
  a.Receive(seen);
  b.Receive(a.object);
  for (Node* node : {&a, &b}) {
    EXPECT_EQ(node->Show(), "fresh=1 seen=now ");
    node->view.wall_ms = 5000;
    EXPECT_EQ(node->Show(), "fresh=1 ") << "was written when the key had no expiry";
  }
}

TEST(CollectionExpiry, FlushedElementsAreGone) {
  Node a(1);
  a.Put("old", "1");
  a.time = 100;
  a.Put("new", "1");
  a.view.flushed_before = 50;
  EXPECT_EQ(a.Show(), "new=1 ");
  a.view.flushed_before = 200;
  EXPECT_EQ(a.Show(), "");
  EXPECT_EQ(a.Type(), KeyType::kNone);
}

// --- the interface, compared with a map

TEST(Collection, IsAMapWithTwoOrders) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    Random random(seed);
    Node node(1);
    std::map<std::string, double> model;
    const uint64_t names = 1 + random.Below(200);
    for (int program = 0; program < 60; ++program) {
      node.Run(ElementKind::kSortedSet, [&](Collection* set) {
        const uint64_t writes = random.Below(20);
        for (uint64_t i = 0; i < writes; ++i) {
          if (random.Chance(1, 5)) (void)set->First(kByScore);
          const std::string name = std::to_string(random.Below(names));
          if (random.Chance(1, 3)) {
            ASSERT_EQ(set->Remove(name), model.erase(name) == 1);
          } else {
            const double score = static_cast<double>(random.Below(9)) / 4 - 1;
            set->PutScore(name, score);
            model[name] = score;
          }
          ASSERT_EQ(set->Count(), model.size());
        }
        std::set<std::pair<double, std::string>> by_score;
        for (const auto& [name, score] : model) by_score.emplace(score, name);
        size_t rank = 0;
        auto at = set->First(kByScore);
        for (const auto& [score, name] : by_score) {
          ASSERT_EQ(at.name(), name);
          ASSERT_EQ(at.score(), score);
          ASSERT_EQ(at.rank(), rank);
          ASSERT_EQ(set->Find(name, kByScore).rank(), rank);
          ASSERT_EQ(set->AtRank(rank++, kByScore).name(), name);
          at.Next();
        }
        ASSERT_TRUE(at.AtEnd());
        ASSERT_EQ(at.Back(), !model.empty());
        const double bound = static_cast<double>(random.Below(9)) / 4 - 1;
        const auto expected = by_score.lower_bound({bound, ""});
        auto found = set->AtScore(bound);
        ASSERT_EQ(found.AtEnd(), expected == by_score.end());
        if (expected != by_score.end()) {
          ASSERT_EQ(found.name(), expected->second);
        }
        size_t count = 0;
        for (auto by_name = set->First(); !by_name.AtEnd(); by_name.Next(), ++count) {
          ASSERT_EQ(by_name.score(), model.at(std::string(by_name.name())));
          ASSERT_EQ(set->AtHash(by_name.hash()).name(), by_name.name());
          ASSERT_EQ(by_name.rank(), count);
        }
        ASSERT_EQ(count, model.size());
      });
    }
  }
}

std::string ByScore(Object object) {
  Collection set(ElementKind::kSortedSet, {}, &object);
  std::string names;
  for (auto at = set.First(kByScore); !at.AtEnd(); at.Next()) names += at.name();
  return names;
}

TEST(Collection, TheOrderByScoreOutlastsItsReaderAndFollowsMerges) {
  Node a(1);
  Node b(2);
  b.Receive(a.Run(ElementKind::kSortedSet, [](Collection* set) {
    set->PutScore("x", 1);
    set->PutScore("y", 4);
    set->PutScore("z", 9);
  }));
  EXPECT_EQ(a.object.elements->FindScores(), nullptr);
  EXPECT_EQ(ByScore(a.object), "xyz");
  EXPECT_NE(a.object.elements->FindScores(), nullptr);
  const Object before = a.object;
  const auto add_two = [](Collection* set) { set->PutScoreSum("x", 3, ParseAmount("2")); };
  a.Run(ElementKind::kSortedSet, add_two);
  a.Receive(b.Run(ElementKind::kSortedSet, add_two));
  EXPECT_EQ(ByScore(a.object), "yxz") << "x has 5";
  a.Receive(b.Run(ElementKind::kSortedSet, [](Collection* set) { set->Remove("y"); }));
  EXPECT_NE(a.object.elements->FindScores(), nullptr);
  EXPECT_EQ(ByScore(a.object), "xz");
  EXPECT_EQ(ByScore(before), "xyz");
}

TEST(Collection, ScoresSortAsNumbers) {
  Node node(1);
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const std::vector<double> scores = {-kInfinity, -1e300, -2, -1e-300,  0,
                                      1e-300,     0.1,    2,  kInfinity};
  node.Run(ElementKind::kSortedSet, [&](Collection* set) {
    for (size_t i = scores.size(); i-- > 0;) set->PutScore(std::to_string(i), scores[i]);
    set->PutScore("zero", -0.0);
    EXPECT_EQ(set->Find("zero", kByScore).rank(), 5U);
    set->Remove("zero");
    for (size_t i = 0; i < scores.size(); ++i) {
      EXPECT_EQ(set->AtRank(i, kByScore).score(), scores[i]);
      EXPECT_EQ(set->GetScore(std::to_string(i)), scores[i]);
    }
  });
}

TEST(Collection, ListsAreInTheOrderOfTheirIdentifiers) {
  Node node(1);
  const std::vector<std::string> identifiers = {std::string(8, '\0'), "aaaaaaaa", "aaaaaaaab",
                                                "baaaaaaa",
                                                "\xff"
                                                "aaaaaaa"};
  node.Run(ElementKind::kList, [&](Collection* list) {
    for (const size_t i : {3, 0, 4, 2, 1}) list->Put(identifiers[i], std::to_string(i));
    for (size_t i = 0; i < identifiers.size(); ++i) {
      EXPECT_EQ(list->AtRank(i).name(), identifiers[i]);
      EXPECT_EQ(list->AtRank(i).value(), std::to_string(i));
      EXPECT_EQ(list->AtIdentifier(identifiers[i]).rank(), i);
    }
    EXPECT_EQ(list->AtIdentifier("aaaaaaaaa").name(), "aaaaaaaab");
  });
}

TEST(Collection, RanksSkipElementsThatHaveOnlyACover) {
  Node a(1);
  Node b(2);
  a.Put("gone", "1");
  const Object removal = a.Remove("gone");
  const Object others = a.Put("x", "1");
  // The removal arrives before the put that it removed. The last element's DEL covers the whole
  // key.
  Node c(3);
  c.Receive(a.Put("y", "1"));
  const Object gone = c.Put("z", "1");
  c.Receive(gone);
  b.Receive(others);
  b.Receive(removal);
  b.Receive(c.Remove("z"));
  ASSERT_TRUE(b.object.elements->HasCovers());
  Collection hash(ElementKind::kHash, b.view, &b.object);
  EXPECT_EQ(hash.Count(), 1U);
  EXPECT_EQ(hash.AtRank(0).name(), "x");
  EXPECT_EQ(hash.AtRank(0).rank(), 0U);
  EXPECT_TRUE(hash.AtRank(1).AtEnd());
  auto skipping = hash.First();
  skipping.Skip(0);
  EXPECT_EQ(skipping.name(), "x");
  skipping.Skip(SIZE_MAX);
  EXPECT_TRUE(skipping.AtEnd());
  auto end = hash.AtRank(1);
  EXPECT_TRUE(end.Back());
  EXPECT_EQ(end.name(), "x");
  EXPECT_FALSE(end.Back());
}

}  // namespace
}  // namespace cartwheel
