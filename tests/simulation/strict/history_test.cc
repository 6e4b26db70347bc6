#include "tests/simulation/strict/history.h"

#include <gtest/gtest.h>

namespace cartwheel::sim::strict {
namespace {

using Does = Transaction::Verb;

// Operation i begins in second i.
Span SpanAt(uint64_t id, int64_t lasts_ms = 1, uint64_t lane = 0) {
  const auto began_us = static_cast<int64_t>(id) * 1'000'000;
  return {id, lane, began_us, began_us + lasts_ms * 1000, Fate::kDone};
}
Span Slow(uint64_t id, uint64_t lane = 0) { return SpanAt(id, 100'000, lane); }
Span With(Fate fate, Span span) {
  span.fate = fate;
  return span;
}
Transaction Adds(Span span) { return {span, {{Does::kAdd, 0}, {Does::kAdd, 1}}}; }
Transaction Sees(Span span, const Names& names) { return {span, {{Does::kShow, 1, 0, names}}}; }
Access Sets(Span span, int64_t lasts_ms = 0) { return {span, {}, span.id, lasts_ms * 1000}; }
Finding OfRegister(const std::vector<Access>& history, bool has_right_clocks = true) {
  return RegisterCheck(history, has_right_clocks).Check();
}

TEST(StrictHistory, AWriteTakesEffectAsOftenAsItsAnswerSays) {
  EXPECT_FALSE(CheckTransactions({Adds(SpanAt(1))}, {1}));
  EXPECT_TRUE(CheckTransactions({Adds(SpanAt(1))}, {}));
  EXPECT_TRUE(CheckTransactions({Adds(SpanAt(1))}, {1, 1}));
  EXPECT_TRUE(CheckTransactions({Adds(SpanAt(1))}, {1, 2}));
  EXPECT_TRUE(CheckTransactions({Adds(With(Fate::kRefused, SpanAt(1)))}, {1}));
  EXPECT_FALSE(CheckTransactions({Adds(With(Fate::kUnknown, SpanAt(1)))}, {}));
  EXPECT_FALSE(CheckTransactions({Adds(With(Fate::kUnknown, SpanAt(1))), Adds(SpanAt(2))}, {2, 1}));
}

TEST(StrictHistory, TimeAndLanesOrderOperations) {
  EXPECT_FALSE(CheckTransactions({Adds(Slow(1, 7)), Adds(Slow(2, 8))}, {2, 1}));
  EXPECT_TRUE(CheckTransactions({Adds(Slow(1, 7)), Adds(Slow(2, 7))}, {2, 1}));
  EXPECT_TRUE(CheckTransactions({Adds(SpanAt(1)), Adds(SpanAt(2))}, {2, 1}));
  EXPECT_TRUE(CheckTransactions({Adds(Slow(1, 7)), Sees(Slow(2, 7), {})}, {1}));
  EXPECT_TRUE(CheckTransactions({Sees(Slow(1, 7), {2}), Adds(Slow(2, 7))}, {2}));
}

TEST(StrictHistory, AReadIsNeitherStaleNorDirtyNorTorn) {
  EXPECT_FALSE(CheckTransactions({Adds(Slow(1)), Sees(SpanAt(2), {}), Sees(SpanAt(3), {1})}, {1}));
  EXPECT_TRUE(CheckTransactions({Adds(Slow(1)), Sees(SpanAt(2), {1}), Sees(SpanAt(3), {})}, {1}));
  EXPECT_TRUE(CheckTransactions({Adds(SpanAt(1)), Sees(SpanAt(2), {})}, {1}));
  EXPECT_TRUE(CheckTransactions({Adds(With(Fate::kUnknown, SpanAt(1))), Sees(SpanAt(2), {1})}, {}));
  const Transaction torn{SpanAt(2), {{Does::kShow, 0, 0, {1}}, {Does::kShow, 1}}};
  EXPECT_TRUE(CheckTransactions({Adds(Slow(1)), torn}, {1}));
  const Transaction blind{SpanAt(2), {{Does::kAdd, 0}, {Does::kCount, 1, 0, {0}}}};
  EXPECT_FALSE(CheckTransactions({Adds(Slow(1)), blind}, {2, 1}));
  EXPECT_TRUE(CheckTransactions({Adds(Slow(1)), blind}, {1, 2}));
}

TEST(StrictHistory, AReplacedValueNeverReturns) {
  EXPECT_FALSE(OfRegister({Sets(SpanAt(1)), Sets(Slow(2)), {SpanAt(3), 1}, {SpanAt(4), 2}}));
  EXPECT_TRUE(OfRegister({Sets(SpanAt(1)), Sets(Slow(2)), {SpanAt(3), 2}, {SpanAt(4), 1}}));
  EXPECT_TRUE(OfRegister({Sets(SpanAt(1)), {SpanAt(2), Access::kNothing}}));
  EXPECT_TRUE(OfRegister(
      {Sets(SpanAt(1)), {SpanAt(2), {}, Access::kNothing}, {SpanAt(3), Access::kSomething}}));
  EXPECT_TRUE(OfRegister({Sets(With(Fate::kRefused, SpanAt(1))), {SpanAt(2), 1}}));
}

TEST(StrictHistory, AKeyExpiresInTimeAndForGood) {
  EXPECT_FALSE(OfRegister({Sets(SpanAt(1), 1500), {SpanAt(2), 1}, {SpanAt(3), 0}, {SpanAt(4), 0}}));
  EXPECT_TRUE(OfRegister({Sets(SpanAt(1), 1500), {SpanAt(2), 0}}));
  EXPECT_TRUE(OfRegister({Sets(SpanAt(1), 1500), {SpanAt(3), 1}}));
  EXPECT_FALSE(OfRegister({Sets(SpanAt(1), 1500), {SpanAt(2), 0}}, false));
  EXPECT_TRUE(OfRegister({Sets(SpanAt(1), 1500), {SpanAt(2), 0}, {SpanAt(3), 1}}, false));
}

TEST(StrictHistory, ALockHasOneHolder) {
  EXPECT_FALSE(OfRegister({{SpanAt(1, 1500), 0, 1, 900'000}, {SpanAt(2), 0, 2, 9'000'000}}));
  EXPECT_TRUE(OfRegister({{SpanAt(1, 1500), 0, 1, 9'000'000}, {SpanAt(2), 0, 2, 9'000'000}}));
}

TEST(StrictHistory, IncrementsAndKeysCountOnce) {
  EXPECT_FALSE(CheckCounter({{Slow(1), true, 2}, {SpanAt(2), true, 1}, {SpanAt(3), false, 1}}));
  EXPECT_TRUE(CheckCounter({{Slow(1), true, 1}, {SpanAt(2), true, 1}}));
  EXPECT_TRUE(CheckCounter({{SpanAt(1), true, 1}, {SpanAt(2), false, 0}}));
  EXPECT_TRUE(CheckCounter({{SpanAt(1), true, 2}}));
  const std::vector<RegisterCheck> keys{{{Sets(SpanAt(1))}, true}, {{Sets(Slow(2))}, true}};
  for (const uint64_t size : {0, 1, 2, 3}) {
    EXPECT_EQ(CheckSizes({{SpanAt(3), false, size}}, keys).has_value(), size == 0 || size == 3);
  }
}

TEST(StrictHistory, AnElementComesOnceUnlessItsCoordinatorFails) {
  EXPECT_FALSE(
      CheckElements({SpanAt(1), With(Fate::kUnknown, SpanAt(2))}, {{1, true}, {1, false}}));
  EXPECT_TRUE(CheckElements({SpanAt(1)}, {{1, false}, {1, false}}));
  EXPECT_FALSE(CheckElements({SpanAt(1)}, {{1}, {1}}, 1));
  EXPECT_TRUE(CheckElements({SpanAt(1), SpanAt(2)}, {{1}, {1}, {2}, {2}}, 1));
  EXPECT_TRUE(CheckElements({SpanAt(1)}, {}));
  EXPECT_TRUE(CheckElements({With(Fate::kRefused, SpanAt(1))}, {{1, false}}));
  EXPECT_TRUE(CheckElements({}, {{1, false}}));
}

}  // namespace
}  // namespace cartwheel::sim::strict
