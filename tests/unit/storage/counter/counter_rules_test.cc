// A model check that counters add up. Clients count on all sides of lost, late and repeated
// messages. Nodes restart and lose the end of their logs. Each schedule runs with the rules of
// storage/, and with one rule broken. The checks must find the broken rule.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "storage/object.h"
#include "storage/shown.h"
#include "tests/unit/storage/counting.h"

namespace cartwheel {
namespace {

constexpr size_t kCounterNodes = 3;
constexpr int kDigits = 34;
constexpr int kNoSet = -1;

// Each write adds a decimal digit of its own. So a number shows which writes it contains, and how
// often.
Amount Digit(int digit) {
  Amount amount = 1;
  while (digit-- > 0) amount *= 10;
  return amount;
}

// A node's stored object, and the dots that it has seen. (The object's context may be pruned.)
struct CounterCopy {
  Object object;
  CausalContext seen;
};

struct Schedule {
  bool sets = false;         // Clients write and delete the key, too.
  bool retried_set = false;  // The first write is a SET that its client retried at a second node.
  std::string_view broken = {};
};

class Ring {
 public:
  Ring(uint64_t seed, const Schedule& schedule) : random_(seed), schedule_(schedule) {
    for (size_t i = 0; i < kCounterNodes; ++i) actors_[i] = {i + 1, 1};
  }

  std::string Play() {
    if (schedule_.retried_set) SetTwice();
    for (int i = 0; i < 150 && failure_.empty(); ++i) Step();
    Meet();
    for (size_t i = 0; i < kCounterNodes; ++i) {
      Check(i);
      if (Number(i) != Number(0)) Fail("the nodes differ at the end");
    }
    return failure_;
  }

 private:
  struct Increment {
    Dot dot;
    int digit;
    int set_digit;  // of the SET from which it counts on
    bool replaced = false;
  };
  struct Message {
    size_t to;
    CounterCopy delta;
  };

  bool IsBroken(std::string_view rule) const { return schedule_.broken == rule; }
  void Fail(const std::string& what) {
    if (failure_.empty()) failure_ = what;
  }
  size_t AnyNode() { return random_.Below(kCounterNodes); }
  Dot NextDot(size_t node) { return {actors_[node], ++minted_[node]}; }
  void BeginBirth(size_t node) {
    ++actors_[node].birth;
    minted_[node] = 0;
  }

  void Step() {
    const size_t node = AnyNode();
    const uint64_t luck = random_.Below(100);
    if (luck < 70 || digits_ == kDigits) {
      Disturb(node);
    } else if (luck < 73 && schedule_.sets) {
      Sibling tombstone = Replacing(node, "");
      tombstone.kind = Kind::kTombstone;
      Spread(node, DeltaOf(node, tombstone));
    } else if (luck < 76 && schedule_.sets) {
      Spread(node, Set(node, ++operations_, 0, digits_++));
    } else if (luck < 77 && schedule_.sets) {
      SetTwice();
    } else {
      Count(node);
    }
    Check(node);
  }

  // Between the writes messages arrive late, or twice, and nodes restart.
  void Disturb(size_t node) {
    const uint64_t luck = random_.Below(100);
    if (luck < 50 && !late_.empty()) {
      const size_t index = random_.Below(late_.size());
      Receive(late_[index].to, late_[index].delta);
      if (random_.Chance(3, 4)) late_.erase(late_.begin() + static_cast<ptrdiff_t>(index));
    } else if (luck < 65) {
      Receive(node, copies_[AnyNode()]);
    } else if (luck < 80) {
      synced_[node] = copies_[node];
    } else if (luck < 90) {
      copies_[node] = synced_[node];
      BeginBirth(node);
    } else if (luck < 95) {
      if (!IsBroken("alone")) Meet();
      Prune();
    }
  }

  // Prunes as the reaper does when all nodes hold the same. Its message does not reach every node.
  void Prune() {
    for (size_t node = 0; node < kCounterNodes; ++node) {
      Object& object = copies_[node].object;
      if (random_.Chance(1, 3) || object.siblings.size() != 1) continue;
      const Sibling& only = object.siblings[0];
      CausalContext pruned;
      for (const auto& entry : object.context.vector()) {
        if (entry.actor != only.dot.actor) continue;
        for (uint64_t i = 1; i <= entry.counter; ++i) pruned.Add({entry.actor, i});
      }
      pruned.Add(only.dot);
      object.context = pruned;
      if (only.counter) AddUp(&*object.siblings[0].counter);
      BeginBirth(node);
      synced_[node] = copies_[node];
    }
  }
  void AddUp(Counter* counter) const {
    const CounterParts before = counter->parts;
    counter->AddUp();
    if (IsBroken("unmarked") && counter->parts != before) {
      counter->parts[0].latest = counter->parts[0].first.counter;
    }
  }

  // All nodes get the messages in flight, and all data of the others.
  void Meet() {
    for (const Message& message : late_) Receive(message.to, message.delta);
    late_.clear();
    for (size_t i = 0; i < 2 * kCounterNodes; ++i) {
      for (size_t other = 0; other < kCounterNodes; ++other)
        Receive(i % kCounterNodes, CounterCopy(copies_[other]));
    }
    synced_ = copies_;
  }

  Sibling Replacing(size_t node, std::string bytes) {
    for (Increment& old : increments_) {
      old.replaced = old.replaced || copies_[node].seen.Contains(old.dot);
    }
    return Plain(copies_[node].object, NextDot(node), std::move(bytes));
  }
  CounterCopy DeltaOf(size_t node, const Sibling& sibling) const {
    CounterCopy delta{cartwheel::DeltaOf(copies_[node].object.context, sibling),
                      copies_[node].seen};
    delta.seen.Add(sibling.dot);
    return delta;
  }
  CounterCopy Set(size_t node, uint64_t operation, uint8_t attempt, int digit) {
    Sibling sibling = Replacing(node, FormatAmount(Digit(digit)));
    sibling.operation = operation;
    sibling.attempt = attempt;
    if (IsBroken("dotbase")) sibling.counter = Counter{.base = node << 48 | sibling.dot.counter};
    sets_[sibling.base()] = digit;
    return DeltaOf(node, sibling);
  }
  // A client retries a SET at a second node. Each node hears of one of the two.
  void SetTwice() {
    if (digits_ == kDigits) return;
    const uint64_t operation = ++operations_;
    const int digit = digits_++;
    const CounterCopy deltas[] = {Set(0, operation, 0, digit), Set(1, operation, 1, digit)};
    for (size_t i = 0; i < kCounterNodes; ++i) Receive(i, deltas[i % 2]);
  }

  void Count(size_t node) {
    const CounterCopy& copy = copies_[node];
    const int digit = digits_++;
    Sibling sibling = Incremented(copy.object, NextDot(node), Digit(digit), {});
    if (IsBroken("naive")) {
      const Amount sum = Counted(0, {}, sibling.counter->parts);
      sibling.counter->parts = {{sibling.dot, sibling.dot.counter, sum}};
    }
    const int set_digit = SetDigit(sibling.base());
    for (Increment& old : increments_) {
      old.replaced = old.replaced || (copy.seen.Contains(old.dot) && old.set_digit != set_digit);
    }
    increments_.push_back({sibling.dot, digit, set_digit});
    Spread(node, DeltaOf(node, sibling));
  }

  void Receive(size_t node, const CounterCopy& copy) {
    std::string bytes;
    EncodeObject(copy.object, &bytes);
    MergeInto(&copies_[node].object, DecodeObject(bytes).value());
    copies_[node].seen.Join(copy.seen);
  }
  void Spread(size_t minter, const CounterCopy& delta) {
    for (size_t i = 0; i < kCounterNodes; ++i) {
      const uint64_t luck = i == minter ? 0 : random_.Below(100);
      if (luck < 55) Receive(i, delta);
      if (luck >= 55 && luck < 85) late_.push_back({i, delta});
    }
  }

  int SetDigit(uint64_t base) const {
    const auto set = sets_.find(base);
    return set == sets_.end() ? kNoSet : set->second;
  }
  // The number that clients see, and its base.
  std::pair<std::string, uint64_t> Number(size_t node) const {
    Object room;
    const Sibling* shown = ShownIn(copies_[node].object, {}, &room);
    if (shown == nullptr) return {"0", 0};
    return {std::string(shown->bytes), shown->base()};
  }
  void Check(size_t node) {
    const auto [bytes, base] = Number(node);
    const int set_digit = SetDigit(base);
    std::array<int, kDigits> times;
    Amount rest = ParseAmount(bytes).value();
    for (int& digit : times) {
      digit = static_cast<int>(rest % 10);
      rest /= 10;
      if (digit > 1) Fail("a number contains a write twice");
    }
    for (const auto& [other, digit] : sets_) {
      const bool is_in = times[static_cast<size_t>(digit)] != 0;
      if (is_in != (digit == set_digit)) Fail("a number does not contain its base alone");
    }
    for (const Increment& write : increments_) {
      const bool must =
          write.set_digit == set_digit && !write.replaced && copies_[node].seen.Contains(write.dot);
      if (must && times[static_cast<size_t>(write.digit)] == 0) {
        Fail("a number lacks an INCR that nothing replaced");
      }
    }
  }

  Random random_;
  const Schedule schedule_;
  std::array<Actor, kCounterNodes> actors_;
  std::array<uint64_t, kCounterNodes> minted_ = {};
  std::array<CounterCopy, kCounterNodes> copies_;
  std::array<CounterCopy, kCounterNodes> synced_;
  std::vector<Message> late_;
  int digits_ = 0;
  uint64_t operations_ = 0;
  std::map<uint64_t, int> sets_;  // base -> digit
  std::vector<Increment> increments_;
  std::string failure_;
};

SeedFailures Try(uint64_t seeds, const Schedule& schedule) {
  return RunSeeds(seeds, [&](uint64_t seed) { return Ring(seed, schedule).Play(); });
}

TEST(CounterRules, NumbersContainEachIncrOnce) {
  EXPECT_EQ(Try(2000, {}).example, "");
  EXPECT_EQ(Try(1000, {.retried_set = true}).example, "");
  EXPECT_EQ(Try(2000, {.sets = true}).example, "");
}

TEST(CounterRules, EveryBrokenRuleIsFound) {
  EXPECT_GT(Try(100, {.broken = "naive"}).failed, 0) << "one sum of all INCRs since the base";
  EXPECT_GT(Try(100, {.retried_set = true, .broken = "dotbase"}).failed, 0) << "the base is a dot";
  EXPECT_GT(Try(100, {.broken = "alone"}).failed, 0) << "a node adds up parts without the others";
  EXPECT_GT(Try(100, {.broken = "unmarked"}).failed, 0) << "what was added up counts as one part";
}

}  // namespace
}  // namespace cartwheel
