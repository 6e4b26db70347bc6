// A client reads the value of a SET that has no answer yet, and another write replaces it. The SET
// must not take effect again.
#include <gtest/gtest.h>

#include <string>

#include "cluster/messages/messages.h"
#include "tests/simulation/situations/home_and_witnesses.h"

namespace cartwheel::sim {
namespace {

class ReplacedSets : public HomeAndWitnesses, public testing::WithParamInterface<bool> {
 protected:
  ReplacedSets() : HomeAndWitnesses({.nodes = 3, .settings = {}, .programs = {}}) {
    ring_.Run(5000);
    ring_.world.set_anti_entropy(false);
  }

  // The two replicas that are not the first one, in both orders.
  int one() const { return GetParam() ? asked_ : 3 - home_ - asked_; }
  int other() const { return 3 - home_ - one(); }
  Object ReadAll(int node) {
    return std::get<ReadAnswer>(ring_.Ask(node, {0, ReadOperation{.key = key_, .r = 3}}).result)
        .object;
  }
  void ExpectAnswerAndOnlySecondValue() {
    ring_.Run(1500);
    const auto answers = ring_.Take();
    ASSERT_EQ(answers.size(), 1U);
    EXPECT_TRUE(std::holds_alternative<PutAnswer>(answers.begin()->second.result));
    ring_.world.set_tamper({});
    ring_.Run(5000);
    const Object read = ReadAll(other());
    ASSERT_EQ(read.siblings.size(), 1U);
    EXPECT_EQ(read.siblings[0].bytes.view(), "second");
  }
};

INSTANTIATE_TEST_SUITE_P(Coordinators, ReplacedSets, testing::Bool());

TEST_P(ReplacedSets, GetNoTwinIfTheirMintersAnswerIsLost) {
  bool is_replaced = false;
  ring_.world.set_tamper([&](Delivery* delivery) {
    const bool is_repair = delivery->Is(MergeRequest::kType) && !is_replaced;
    if (delivery->to == one() && (delivery->from == home_ || is_repair)) delivery->Lose();
  });
  ring_.Begin(one(), {0, PutOperation{.key = key_, .context = {}, .bytes = "first"}});
  ring_.Run(3);
  ASSERT_EQ(ReadAll(other()).siblings.size(), 1U);
  ring_.Ask(other(), {0, PutOperation{.key = key_, .context = {}, .bytes = "second"}});
  ASSERT_EQ(ring_.world.node(one()).status().counters().mint_retries, 0U);
  is_replaced = true;
  ExpectAnswerAndOnlySecondValue();
}

TEST_P(ReplacedSets, GetNoSecondVersionIfTheirDeltaComesLate) {
  ring_.world.set_tamper([&](Delivery* delivery) {
    const bool is_delta = delivery->Is(MergeRequest::kType) || delivery->Is(WritesRequest::kType);
    if (delivery->from == home_ && is_delta) delivery->Lose();
  });
  ring_.Begin(home_, {0, PutOperation{.key = key_, .context = {}, .bytes = "first"}});
  ring_.Run(3);
  const Object read = ReadAll(one());
  ASSERT_EQ(read.siblings.size(), 1U);
  // This node mints the write itself.
  ring_.Ask(one(), {0, PutOperation{.key = key_, .context = read.context, .bytes = "second"}});
  ring_.world.set_tamper({});
  ExpectAnswerAndOnlySecondValue();
}

}  // namespace
}  // namespace cartwheel::sim
