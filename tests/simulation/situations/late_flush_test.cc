// A node has missed a write, and hears of a flush later than its peers. They have dropped that
// write. The node must not take its own, replaced version for the newest.
#include <gtest/gtest.h>

#include <string>

#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

class ALateFlush : public testing::Test {
 protected:
  explicit ALateFlush(int64_t max_read_us = 0) : ring_(Options(max_read_us)) {
    world_.set_anti_entropy(false);
  }

  static WorldOptions Options(int64_t max_read_us) {
    WorldOptions options;
    options.nodes = 3;
    options.max_read_us = max_read_us;
    return options;
  }
  // Afterwards, the peers' own links bring the home neither writes nor states.
  void OverwriteWithoutTheHome() {
    world_.set_tamper({});
    EXPECT_TRUE(ring_.Set(home_, key_.bytes, "old"));
    PutOperation put;
    put.key = key_;
    put.bytes = "new";
    const Answer old = ring_.Ask(home_, {0, ReadOperation{key_}});
    put.context = std::get<ReadAnswer>(old.result).object.context;
    world_.set_tamper([this](Delivery* delivery) {
      const bool tells = delivery->Is(WritesRequest::kType) || delivery->Is(MergeRequest::kType) ||
                         delivery->Is(VoteRequest::kType) || delivery->Is(StatePush::kType);
      if (tells && delivery->to == home_ && !delivery->response) delivery->Lose();
    });
    EXPECT_TRUE(std::holds_alternative<PutAnswer>(ring_.Ask(peer_, {0, put}).result));
  }
  void Flush() {
    ring_.Begin(peer_, {0, FlushOperation{key_.db}});
    ring_.Run(15);
  }

  const Key key_{0, "k"};
  SmallWorld ring_;
  World& world_ = ring_.world;
  const int home_ = world_.IndexOf(
      world_.node(0).cluster().ring().Replicas(world_.node(0).keys().SlotOf(key_))[0]);
  const int peer_ = (home_ + 1) % 3;
};

TEST_F(ALateFlush, ShowsAReadNoReplacedValue) {
  for (int flush = 0; flush < 3; ++flush) {
    OverwriteWithoutTheHome();
    Flush();
    EXPECT_EQ(ring_.Get(home_, key_.bytes), "") << flush;
  }
}

TEST_F(ALateFlush, LetsNoProgramBuildOnAReplacedValue) {
  OverwriteWithoutTheHome();
  Flush();
  ring_.Ask(home_, {0, MakeProgram(key_, {"append", "k", "end"})});
  EXPECT_EQ(ring_.Get(peer_, key_.bytes), "end");
}

class ALateFlushOnSlowDisks : public ALateFlush {
 protected:
  ALateFlushOnSlowDisks() : ALateFlush(20'000) {}
};

TEST_F(ALateFlushOnSlowDisks, ShowsAWaitingReadNoReplacedValue) {
  for (int flush = 0; flush < 100; ++flush) {
    OverwriteWithoutTheHome();
    ring_.Begin(peer_, {0, FlushOperation{key_.db}});
    ASSERT_NE(ring_.Get(home_, key_.bytes), "old") << flush;
    world_.set_tamper({});
    ring_.Run(2000);
  }
}

}  // namespace
}  // namespace cartwheel::sim
