// Programs run at all nodes of a ring that loses, delays and repeats their messages. In the end
// every node must show the same. Numbers must contain each HINCRBY once, and the orders must fit
// the elements.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "storage/collection/collection.h"
#include "storage/collection/liveness.h"
#include "storage/collection/merge.h"
#include "tests/unit/storage/counting.h"

namespace cartwheel {
namespace {

constexpr size_t kMembers = 3;
constexpr int kFigures = 17;
constexpr std::array<ElementKind, 3> kKinds = {ElementKind::kHash, ElementKind::kSet,
                                               ElementKind::kSortedSet};

class Replicas {
 public:
  explicit Replicas(uint64_t seed) : random_(seed) {
    for (size_t i = 0; i < kMembers; ++i) next_[i] = {{i + 1, 1}, 1};
  }

  // Clients count on all sides. Nothing else writes, so nothing may be lost.
  std::string Count(ElementKind kind) {
    int64_t digit = 1;
    int64_t sum = 0;
    for (int i = 0; i < 120; ++i) {
      const size_t node = random_.Below(kMembers);
      if (random_.Chance(1, 4) && i / 7 < kFigures) {
        if (random_.Chance(1, 2)) digit = std::min<int64_t>(digit * 10, 100'000'000'000'000);
        sum += digit;
        Run(node, kind, [&](Collection* numbers) { Increment(kind, digit, numbers); });
      }
      Disturb();
    }
    Meet();
    for (const Object& object : copies_) {
      Object copy = object;
      Collection numbers(kind, {}, &copy);
      const int64_t shown = ValueOf(kind, &numbers);
      if (shown != sum) {
        return "a number is " + std::to_string(shown) + " and not " + std::to_string(sum);
      }
    }
    return {};
  }

  // Clients put each element once, and remove some that their node shows.
  std::string PutAndRemove(ElementKind kind) {
    std::set<std::string> expected;
    for (int i = 0; i < 120; ++i) {
      const size_t node = random_.Below(kMembers);
      const std::string name = std::to_string(i);
      if (random_.Chance(1, 5)) {
        expected.insert(name);
        Run(node, kind, [&](Collection* elements) { elements->Put(name); });
      } else if (random_.Chance(1, 4)) {
        Run(node, kind, [&](Collection* elements) {
          if (elements->Count() == 0) return;
          const std::string last(elements->AtRank(elements->Count() - 1).name());
          expected.erase(last);
          elements->Remove(last);
        });
      }
      Disturb();
    }
    Meet();
    for (Object& object : copies_) {
      Collection elements(kind, {}, &object);
      std::set<std::string> shown;
      for (auto at = elements.First(); !at.AtEnd(); at.Next()) shown.emplace(at.name());
      if (shown != expected) {
        return std::to_string(shown.size()) + " elements, not " + std::to_string(expected.size());
      }
    }
    return {};
  }

  // Clients use the key for all types.
  std::string PlayAll() {
    for (int i = 0; i < 120; ++i) {
      now_ms_ += 5;
      const size_t node = random_.Below(kMembers);
      if (random_.Chance(1, 2)) WriteAny(node);
      Disturb();
      const std::string failure = CheckOrders(copies_[node]);
      if (!failure.empty()) return failure;
    }
    Meet();
    for (const Object& object : copies_) {
      if (VersionHash({}, object) != VersionHash({}, copies_[0])) return "the nodes differ";
      if (TypeOf(object, ViewNow()) != TypeOf(copies_[0], ViewNow())) return "the types differ";
      if (Show(object) != Show(copies_[0])) return "the nodes show different elements";
      const std::string failure = CheckOrders(object);
      if (!failure.empty()) return failure;
    }
    return {};
  }

 private:
  struct Message {
    size_t to;
    Object delta;
  };

  View ViewNow() const { return {.wall_ms = now_ms_, .flushed_before = flushed_before_}; }

  static int64_t ValueOf(ElementKind kind, Collection* numbers) {
    if (kind == ElementKind::kSortedSet) {
      return static_cast<int64_t>(numbers->GetScore("n").value_or(0));
    }
    return std::stoll(std::string(numbers->Get("n").value_or("0")));
  }
  static void Increment(ElementKind kind, int64_t amount, Collection* numbers) {
    const int64_t sum = ValueOf(kind, numbers) + amount;
    if (kind == ElementKind::kSortedSet) {
      numbers->PutScoreSum("n", static_cast<double>(sum), AmountOf(amount));
    } else {
      numbers->PutSum("n", std::to_string(sum), AmountOf(amount));
    }
  }

  template <typename Program>
  void Run(size_t node, ElementKind kind, const Program& program) {
    Events events{.next = next_[node], .time = ++time_, .operation = time_};
    {
      Collection collection(kind, ViewNow(), &copies_[node], &events);
      program(&collection);
    }
    Spread(node, events);
  }
  void Spread(size_t node, const Events& events) {
    next_[node] = events.next;
    if (events.empty()) return;
    for (size_t i = 0; i < kMembers; ++i) {
      const uint64_t luck = i == node ? 99 : random_.Below(100);
      if (luck < 50) MergeInto(&copies_[i], events.delta);
      if (luck >= 50 && luck < 80) late_.push_back({i, events.delta});
    }
  }

  void WriteAny(size_t node) {
    const ElementKind kind = kKinds[random_.Below(kKinds.size())];
    const std::string name = std::to_string(random_.Below(6));
    const uint64_t luck = random_.Below(100);
    if (luck < 5) {
      Events events{.next = next_[node], .time = ++time_, .operation = time_};
      Sibling sibling;
      sibling.kind = luck < 3 ? Kind::kValue : Kind::kTombstone;
      ReplaceAll(std::move(sibling), &copies_[node], &events);
      return Spread(node, events);
    }
    if (luck < 7) flushed_before_ = time_;
    Run(node, kind, [&](Collection* collection) {
      const uint64_t writes = 1 + random_.Below(4);
      for (uint64_t i = 0; i < writes; ++i) {
        if (luck < 35) {
          collection->Remove(name);
        } else if (luck < 45) {
          collection->SetExpiry(luck < 38 ? 0 : now_ms_ + 50);
        } else if (kind == ElementKind::kSortedSet) {
          collection->PutScore(name, static_cast<double>(random_.Below(3)));
        } else {
          collection->Put(name, kind == ElementKind::kHash ? "value" : "");
        }
      }
    });
  }

  void Disturb() {
    const uint64_t luck = random_.Below(100);
    const size_t node = random_.Below(kMembers);
    if (luck < 50 && !late_.empty()) {
      const size_t index = random_.Below(late_.size());
      MergeInto(&copies_[late_[index].to], late_[index].delta);
      if (random_.Chance(3, 4)) late_.erase(late_.begin() + static_cast<ptrdiff_t>(index));
    } else if (luck < 60) {
      MergeInto(&copies_[node], copies_[random_.Below(kMembers)]);
    } else if (luck < 65) {
      next_[node] = {{next_[node].actor.node, next_[node].actor.birth + 1}, 1};
    }
  }
  void Meet() {
    for (size_t i = 0; i < 2 * kMembers; ++i) {
      for (const Object& other : copies_) MergeInto(&copies_[i % kMembers], Object(other));
    }
  }

  std::string Show(Object object) const {
    std::string text;
    for (const ElementKind kind : kKinds) {
      Collection collection(kind, ViewNow(), &object);
      for (auto at = collection.First(); !at.AtEnd(); at.Next()) {
        text += std::string(at.name()) + "=" + std::string(at.value()) + " ";
      }
    }
    return text;
  }
  std::string CheckOrders(Object object) const {
    Collection set(ElementKind::kSortedSet, ViewNow(), &object);
    size_t count = 0;
    double last = 0;
    for (auto at = set.First(Collection::Order::kScore); !at.AtEnd(); at.Next(), ++count) {
      if (at.score() != set.GetScore(at.name()) || at.score() < last) return "a score is misplaced";
      last = at.score();
    }
    if (count != set.Count()) return "the order by score lacks elements";
    return {};
  }

  Random random_;
  std::array<Object, kMembers> copies_;
  std::array<Dot, kMembers> next_;
  std::vector<Message> late_;
  uint64_t time_ = 0;
  uint64_t flushed_before_ = 0;
  int64_t now_ms_ = 1000;
};

TEST(CollectionRing, NumbersContainEachIncrementOnce) {
  for (const ElementKind kind : {ElementKind::kHash, ElementKind::kSortedSet}) {
    const auto play = [kind](uint64_t seed) { return Replicas(seed).Count(kind); };
    EXPECT_EQ(RunSeeds(1000, play).example, "");
  }
}

TEST(CollectionRing, ElementsStayUntilTheyAreRemoved) {
  const auto play = [](uint64_t seed) { return Replicas(seed).PutAndRemove(ElementKind::kSet); };
  EXPECT_EQ(RunSeeds(1000, play).example, "");
}

TEST(CollectionRing, NodesShowTheSameWhateverTheKeyWasUsedFor) {
  EXPECT_EQ(RunSeeds(2000, [](uint64_t seed) { return Replicas(seed).PlayAll(); }).example, "");
}

}  // namespace
}  // namespace cartwheel
