#include "storage/collection/parts.h"

#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/collection/merge.h"
#include "tests/unit/storage/collection/scores.h"
#include "tests/unit/storage/collection/sent.h"

namespace cartwheel {
namespace {

constexpr Slicing kSlicing{.slice_work = 20'000};

struct Pulled {
  std::optional<Object> object;
  size_t bytes = 0;
};

Pulled Pull(const Object& offered, const Object& own,
            const std::function<void(std::string*)>& on_link = {}) {
  const std::string offer = PartGiver::EncodeOffer(VersionHash({}, offered), offered);
  Pulled pulled{.object = {}, .bytes = offer.size()};
  PartTaker taker(PartTaker::DecodeOffer(offer).value(), own, kSlicing);
  for (;;) {
    const PartTaker::State state = taker.Work();
    if (state == PartTaker::State::kDone) pulled.object = taker.TakeObject();
    if (state == PartTaker::State::kDone || state == PartTaker::State::kFailed) return pulled;
    if (state == PartTaker::State::kWorks) continue;
    PartGiver giver(*offered.elements, taker.question(), kSlicing);
    while (!giver.Work()) continue;
    std::string answer(giver.answer());
    if (on_link) on_link(&answer);
    pulled.bytes += taker.question().size() + answer.size();
    taker.TakeAnswer(answer);
  }
}

// Three writers lose a third of their deltas, so the copies have gaps, covers and several entries.
TEST(Parts, APullGivesTheOfferedVersionAndMergesAsTheWholeObjectDoes) {
  Random random(1);
  std::vector<Object> copies(3);
  for (int round = 0; round < 600; ++round) {
    const size_t writer = random.Below(3);
    const Object delta = ChangeScores(writer + 1, 1 + round % 7, 150, &random, &copies[writer]);
    for (Object& copy : copies) {
      if (!random.Chance(1, 3)) MergeInto(&copy, Sent(delta));
      if (copy.elements) copy.elements->Reshape(kTinyBlocks);
    }
    if (round % 3 != 0) continue;
    Object& own = copies[(writer + 1) % 3];
    const Object pulled = Pull(copies[writer], own).object.value();
    ASSERT_EQ(Sent(pulled), copies[writer]);
    ASSERT_EQ(VersionHash({}, pulled), VersionHash({}, copies[writer]));
    ASSERT_EQ(SeenIn(pulled), SeenIn(Sent(pulled)));
    Object expected = own.context.empty() ? own : Sent(own);
    MergeInto(&expected, Sent(copies[writer]));
    MergeInto(&own, pulled);
    ASSERT_EQ(Sent(own), expected);
    ASSERT_EQ(SeenIn(own), SeenIn(Sent(own)));
  }
}

TEST(Parts, TenDifferencesCostAFewKilobytes) {
  Random random(2);
  Object own;
  ScoreMap model;
  for (int i = 0; i < 50; ++i) ChangeScores(1, 1000, 1'000'000, &random, &own, &model);
  Object offered = Sent(own);
  ChangeScores(2, 10, 1'000'000, &random, &offered, &model);
  const Pulled pulled = Pull(offered, own);
  EXPECT_LT(pulled.bytes, 30'000U);
  ExpectScores(pulled.object.value(), model);
  EXPECT_GT(Pull(offered, {}).bytes, ByteSize(offered) * 9 / 10);
}

// Two nodes have written the same member with the same counter, time and score.
TEST(Parts, EqualPrintsHideNoDifference) {
  Random random(3);
  Object own;
  ChangeScores(1, 300, 1000, &random, &own);
  Object offered = own;
  Random same = random;
  ChangeScores(2, 1, 1'000'000, &random, &own);
  ChangeScores(3, 1, 1'000'000, &same, &offered);
  const Pulled pulled = Pull(offered, own);
  EXPECT_EQ(pulled.object, offered);
  EXPECT_GT(pulled.bytes, ByteSize(offered) / 2);
}

TEST(Parts, AChangedAnswerGivesNothingOrASoundObject) {
  Random random(4);
  Object own;
  ChangeScores(1, 100, 100, &random, &own);
  own.elements->Reshape(kTinyBlocks);
  Object offered = own;
  ChangeScores(2, 30, 100, &random, &offered);
  int failed = 0;
  for (int run = 0; run < 500; ++run) {
    const Pulled pulled = Pull(offered, run % 2 == 0 ? own : Object(), [&](std::string* answer) {
      if (answer->empty() || !random.Chance(1, 8)) return;
      const size_t at = random.Below(answer->size());
      if (random.Chance(1, 4)) {
        answer->resize(at);
      } else {
        (*answer)[at] = static_cast<char>((*answer)[at] ^ 1 << random.Below(8));
      }
    });
    failed += pulled.object ? 0 : 1;
    if (!pulled.object) continue;
    ASSERT_EQ(VersionHash({}, Sent(*pulled.object)), VersionHash({}, offered));
  }
  EXPECT_GT(failed, 100);
}

TEST(Parts, APullThatBreaksOffChangesNothing) {
  Random random(5);
  Object own;
  ScoreMap model;
  ChangeScores(1, 3000, 5000, &random, &own, &model);
  Object offered = own;
  ChangeScores(2, 3000, 5000, &random, &offered);
  for (int answers = 0; answers < 3; ++answers) {
    const auto cut = [left = answers](std::string* answer) mutable {
      if (left-- <= 0) answer->clear();
    };
    EXPECT_FALSE(Pull(offered, own, cut).object);
  }
  const std::string offer = PartGiver::EncodeOffer(VersionHash({}, offered), offered);
  EXPECT_EQ(PartTaker(PartTaker::DecodeOffer(offer).value(), own, {.slice_work = 1}).Work(),
            PartTaker::State::kAsks);
  ExpectScores(own, model);
  EXPECT_FALSE(DecodeObject(offer));
}

}  // namespace
}  // namespace cartwheel
