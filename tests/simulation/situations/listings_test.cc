// A listing agrees with TYPE, although each of its replicas has missed something.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"
#include "storage/collection/liveness.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

class AListing : public testing::Test {
 protected:
  AListing() { world_.set_anti_entropy(false); }

  int ReplicaAt(size_t rank) const {
    const Node& node = world_.node(0);
    return world_.IndexOf(node.cluster().ring().PreferenceList(node.keys().SlotOf(key_))[rank]);
  }
  // The node `deaf` gets no message meanwhile.
  void Write(const std::vector<std::string_view>& words, int deaf = -1) {
    world_.set_tamper([deaf](Delivery* delivery) {
      if (delivery->to == deaf) delivery->Lose();
    });
    ProgramOperation program = MakeProgram(key_, words);
    program.r = program.w = 1;  // a vote or a confirmation would repair the replica
    const Answer answer = ring_.Ask(home_, {0, std::move(program)});
    EXPECT_TRUE(std::get<ProgramAnswer>(answer.result).outcome.changed);
    ring_.Run(5);
    world_.set_tamper({});
  }
  void LoseHome() {
    world_.Crash(home_, Loss::kNothing);
    ring_.Run(200);
  }
  void LoseReads() {
    world_.set_tamper([](Delivery* delivery) {
      if (delivery->Is(ReadRequest::kType)) delivery->Lose();
    });
  }
  std::string List(int node, uint64_t cursor = 0) {
    const Answer answer = ring_.Ask(node, {0, ScanOperation{key_.db, cursor}});
    std::string listed;
    for (const auto& [key, type] : std::get<ScanAnswer>(answer.result).keys)
      listed.append(key).append(":").append(NameOf(type));
    return listed;
  }
  void ExpireBehindTheBackOfOne() {
    Write({"hset", "k", "a", "1"});
    Write({"pexpire", "k", "100"}, second_);
    Write({"hset", "k", "b", "1"}, third_);
    LoseHome();
  }

  const Key key_{1, "k"};
  SmallWorld ring_{3};
  World& world_ = ring_.world;
  const int home_ = ReplicaAt(0);
  const int second_ = ReplicaAt(1);
  const int third_ = ReplicaAt(2);
};

TEST_F(AListing, LacksAHashWhoseExpiryOneReplicaMissed) {
  ExpireBehindTheBackOfOne();
  EXPECT_EQ(List(second_), "");
}

TEST_F(AListing, EndsItsPageBeforeADisputedKeyIfReadsAreSlow) {
  for (const std::string_view key : {"k", "l"}) {
    Write({"hset", key, "a", "1"}, second_);
    Write({"hset", key, "b", "1"}, third_);
  }
  LoseHome();
  LoseReads();
  const auto first = std::get<ScanAnswer>(ring_.Ask(second_, {0, ScanOperation{key_.db}}).result);
  ASSERT_EQ(first.keys.size(), 1U);
  world_.set_tamper({});
  ring_.Run(2000);
  EXPECT_EQ(List(second_, first.cursor), first.keys[0].key == "k" ? "l:hash" : "k:hash");
}

TEST_F(AListing, KeepsADisputedKeyThatItCannotRead) {
  ExpireBehindTheBackOfOne();
  LoseReads();
  EXPECT_EQ(List(second_), "k:hash");
}

TEST_F(AListing, LacksAHashOfWhichEachReplicaKeepsAnotherField) {
  Write({"hset", "k", "a", "1", "b", "1"});
  Write({"hdel", "k", "a"}, third_);
  Write({"hpexpire", "k", "100", "fields", "1", "b"}, second_);
  LoseHome();
  EXPECT_EQ(List(second_), "");
}

TEST_F(AListing, HasAHashOfWhichOneReplicaGotOnlyARemoval) {
  Write({"hset", "k", "a", "1", "b", "1"}, second_);
  Write({"hdel", "k", "a"});
  EXPECT_EQ(List(second_), "k:hash");
}

TEST_F(AListing, HasTheNewTypeOfAKeyWithoutARead) {
  Write({"hset", "k", "a", "1"});
  Write({"del", "k"}, second_);
  Write({"sadd", "k", "a"}, second_);
  const uint64_t reads = world_.node(second_).status().counters().reads;
  EXPECT_EQ(List(second_), "k:set");
  EXPECT_EQ(world_.node(second_).status().counters().reads, reads);
}

TEST_F(AListing, LacksAHashWhoseFlushOneReplicaMissed) {
  Write({"hset", "k", "a", "1"});
  bool is_asked = false;
  world_.set_tamper([&](Delivery* delivery) {
    is_asked = is_asked || delivery->Is(ScanRequest::kType);
    if (!is_asked && delivery->to == home_ && delivery->Is(StatePush::kType)) delivery->Lose();
  });
  ASSERT_TRUE(std::holds_alternative<Done>(ring_.Ask(second_, {0, FlushOperation{}}).result));
  EXPECT_EQ(List(second_), "");
}

TEST_F(AListing, LacksAHashWhoseTombstoneIsFlushedMeanwhile) {
  for (int64_t delay_us = 0; delay_us < 4000; delay_us += 100) {
    Write({"hset", "k", "a", "1"});
    Write({"del", "k"}, second_);
    ring_.Begin(home_, {0, FlushOperation{}});
    world_.RunUntil(world_.now_us() + delay_us);
    ASSERT_EQ(List(second_), "") << delay_us;
    ring_.Run(1000);
  }
}

}  // namespace
}  // namespace cartwheel::sim
