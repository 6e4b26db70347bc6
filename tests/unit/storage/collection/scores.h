// A sorted set that the tests of pages and parts change at random, and tiny blocks for it.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/random.h"
#include "storage/collection/collection.h"

namespace cartwheel {

// A few dozen elements make a tree of several levels.
inline constexpr BlockShape kTinyBlocks{.block_bytes = 160, .most_on_shelf = 6};

using ScoreMap = std::map<std::string, double>;

// Long names with one beginning, so that searches among equal scores need all their bytes.
inline std::string MemberName(uint64_t number) {
  return std::string(number % 3 * 20, 'm') + std::to_string(number);
}

// Adds, moves or removes members, as the node `writer`. Returns the delta.
inline Object ChangeScores(uint64_t writer, int count, uint64_t members, Random* random,
                           Object* object, ScoreMap* model = nullptr) {
  const Actor actor{writer, 1};
  Events events{.next = {actor, object->context.HighestCounter(actor) + 1},
                .time = object->LatestTime() + 1};
  Collection set(ElementKind::kSortedSet, {}, object, &events);
  for (; count > 0; --count) {
    const std::string name = MemberName(random->Below(members));
    if (set.Count() > 1 && random->Chance(1, 3) && set.Remove(name)) {
      if (model != nullptr) model->erase(name);
      continue;
    }
    const auto score = static_cast<double>(random->Below(4));
    set.PutScore(name, score);
    if (model != nullptr) (*model)[name] = score;
  }
  return std::move(events.delta);
}

// Checks both orders, and the search in each.
inline void ExpectScores(Object object, const ScoreMap& model) {
  Collection set(ElementKind::kSortedSet, {}, &object);
  ASSERT_EQ(set.Count(), model.size());
  std::set<std::pair<double, std::string>> by_score;
  for (const auto& [name, score] : model) by_score.emplace(score, name);
  size_t rank = 0;
  for (const auto& [score, name] : by_score) {
    ASSERT_EQ(set.Find(name, Collection::Order::kScore).rank(), rank) << name;
    ASSERT_EQ(set.AtRank(rank++, Collection::Order::kScore).name(), name);
    ASSERT_EQ(set.GetScore(name), score);
  }
}

}  // namespace cartwheel
