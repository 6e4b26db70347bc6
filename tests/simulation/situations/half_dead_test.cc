// A node runs, but its syncs hang or its bus port is closed. Or an operator moves a strict home.
#include <gtest/gtest.h>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

// Nodes count in the order of the preference list, so node 0 is the first home.
class SickRing {
 public:
  static constexpr uint32_t kDb = 1;

  static WorldOptions Options(bool is_strict, int nodes = 3) {
    WorldOptions options;
    options.nodes = nodes;
    options.sync = SyncPolicy::kAlways;
    options.settings.partitions = 16;
    options.settings.keys.together = {kDb, kDb};
    if (is_strict) options.strict = {kDb, kDb};
    return options;
  }
  explicit SickRing(const WorldOptions& options = Options(true)) : small_(options) {
    const Node& first = world().node(0);
    for (const NodeId id : first.cluster().ring().PreferenceList(first.keys().SlotOf({kDb, {}})))
      order_.push_back(world().IndexOf(id));
  }

  World& world() { return small_.world; }
  int at(size_t node) const { return order_.at(node); }
  NodeId id(size_t node) const { return World::IdOf(at(node)); }
  const Node& node(size_t node) { return world().node(at(node)); }
  StrictStatus StatusAt(size_t one) { return node(one).status().StrictDatabases().at(0); }
  uint64_t Elections() {
    uint64_t count = 0;
    for (const int one : order_) count += world().node(one).status().counters().strict_elections;
    return count;
  }

  void Run(int64_t ms) { small_.Run(ms); }
  void Hang(size_t node, int64_t ms = 60'000) {
    world().HangSyncs(at(node), world().now_us() + ms * 1000);
  }
  void Close(size_t dialler, size_t node) { world().network().ClosePort(at(dialler), at(node)); }

  std::string Ask(size_t node, ClientOp op) {
    const Answer answer = small_.Ask(at(node), std::move(op), 5000);
    if (const auto* ran = std::get_if<ProgramAnswer>(&answer.result))
      return TextOf(ran->outcome.reply);
    if (const auto* status = std::get_if<Status>(&answer.result)) return status->message;
    const bool is_done = std::holds_alternative<Done>(answer.result) ||
                         std::holds_alternative<PutAnswer>(answer.result);
    return is_done ? "OK" : "failed";
  }
  std::string Incr(size_t node) { return Ask(node, {0, MakeProgram({kDb, "n"}, {"incr", "n"})}); }
  std::string Set(size_t node) {
    PutOperation put;
    put.key = {kDb, "k"};
    return Ask(node, {0, std::move(put)});
  }
  std::string Move(size_t node, NodeId home, uint32_t db = kDb) {
    return Ask(node, {0, StrictOperation{.db = db, .home = home}});
  }

 private:
  SmallWorld small_;
  std::vector<int> order_;
};

bool NamesCause(const std::string& text, const char* cause) {
  return text.find(cause) != std::string::npos;
}

TEST(LateCheckpoint, AHomeThatHoldsItsPeersGivesWayBeforeTheyReplaceIt) {
  SickRing ring(SickRing::Options(false));
  EXPECT_EQ(ring.Incr(0), "1");
  ring.world().HoldWrites(ring.at(0), WriteHold::kPeers);
  EXPECT_EQ(ring.Set(0), "OK");  // the write that has filled the buffer
  for (const size_t peer : {1, 2}) ring.Close(peer, 0);
  ring.Run(400);
  const int64_t began_us = ring.world().now_us();
  EXPECT_EQ(ring.Incr(1), "2");
  EXPECT_LT(ring.world().now_us() - began_us, 200'000);
  ring.world().HoldWrites(ring.at(0), WriteHold::kNone);
  ring.world().network().Heal();
  EXPECT_EQ(ring.Incr(0), "3");
  ring.Run(10'000);
  EXPECT_EQ(ring.Incr(2), "4");
}

TEST(HungSyncs, AStrictHomeGivesWayAndStillServesItsClients) {
  SickRing ring(SickRing::Options(true));
  const uint64_t before = ring.Elections();
  ring.Hang(0);
  EXPECT_EQ(ring.Incr(2), "1");
  ring.Run(5000);
  EXPECT_EQ(ring.Incr(0), "2");
  ring.world().ResumeAll();
  ring.Run(5000);
  EXPECT_TRUE(ring.StatusAt(0).behind.empty());
  EXPECT_EQ(ring.Elections(), before + 1);
}

TEST(HungSyncs, AFollowerThatStoresNothingIsBehind) {
  SickRing ring;
  ring.Hang(1);
  EXPECT_EQ(ring.Incr(2), "1");
  ring.Run(2500);
  EXPECT_EQ(ring.StatusAt(2).behind, std::vector{ring.id(1)});
  EXPECT_NE(ring.node(2).status().JudgeHealth().why_not_safe, "");
  EXPECT_EQ(ring.node(1).status().JudgeHealth().why_not_safe, "");
  EXPECT_PRED2(NamesCause, ring.Move(2, ring.id(1)), "is behind");
}

TEST(HungSyncs, NobodyGivesWayIfAllDisksStall) {
  SickRing ring;
  const uint64_t before = ring.Elections();
  for (int64_t count = 1; count <= 8; ++count) {
    for (size_t node = 0; node < 3; ++node)
      ring.Hang(node, 1200 + 100 * count + (node == 0 ? 100 : 0));
    EXPECT_EQ(ring.Incr(1), std::to_string(count));
  }
  for (size_t node = 0; node < 3; ++node) ring.Hang(node);
  EXPECT_EQ(ring.Incr(1), "failed");
  ring.Run(500);
  EXPECT_EQ(ring.StatusAt(1).state, StrictStatus::State::kNoMajority);
  EXPECT_EQ(ring.Elections(), before);
}

TEST(HungSyncs, AnotherHomeOrMinterGivesWayAndReturns) {
  SickRing ring(SickRing::Options(false));
  ring.Hang(0);
  EXPECT_EQ(ring.Set(2), "OK");
  ring.Run(1500);
  const int64_t began_us = ring.world().now_us();
  for (int count = 1; count <= 4; ++count) {
    EXPECT_EQ(ring.Incr(2), std::to_string(count));
    EXPECT_EQ(ring.Set(2), "OK");
  }
  EXPECT_LT(ring.world().now_us() - began_us, 400'000);
  EXPECT_NE(ring.node(2).status().JudgeHealth().why_not_safe, "");
  EXPECT_PRED2(NamesCause, ring.node(0).status().JudgeHealth().why_not_ready, "disk stalls");
  ring.world().ResumeAll();
  ring.Run(5000);
  EXPECT_EQ(ring.node(0).status().JudgeHealth().why_not_ready, "");
  EXPECT_EQ(ring.Incr(0), "5");
}

TEST(ClosedPort, AStrictHomeGivesWay) {
  SickRing ring(SickRing::Options(true));
  const uint64_t before = ring.Elections();
  ring.Close(1, 0);
  ring.Close(2, 0);
  for (size_t count = 1; count <= 9; ++count, ring.Run(1000))
    EXPECT_EQ(ring.Incr(count % 3), std::to_string(count));
  EXPECT_EQ(ring.Elections(), before + 1);
}

TEST(ClosedPort, CallsFindARelayThatReachesTheHome) {
  WorldOptions options = SickRing::Options(true, 5);
  options.settings.n = 5;
  for (size_t pair = 0; pair < 16; ++pair) {
    const size_t first = 1 + pair / 4;
    const size_t second = 1 + pair % 4;
    if (first == second) continue;
    SickRing ring(options);
    ring.Close(first, 0);
    ring.Close(second, 0);
    EXPECT_EQ(ring.Incr(first), "1");
    EXPECT_EQ(ring.Incr(second), "2");
    EXPECT_EQ(ring.StatusAt(first).home, ring.id(0));
  }
}

TEST(ClosedPort, TheHomeServesAgainIfTheOthersCannotElect) {
  SickRing ring;
  for (const size_t node : {size_t{1}, size_t{2}}) {
    ring.Close(node, 0);
    ring.Close(node, 3 - node);
  }
  ring.Run(6000);
  const uint64_t before = ring.Elections();
  for (int count = 1; count <= 10; ++count, ring.Run(1000))
    EXPECT_EQ(ring.Incr(0), std::to_string(count));
  EXPECT_EQ(ring.Elections(), before);
}

TEST(ClosedPort, AHomeThatWonWhileUnfitGivesWayAtItsNextFault) {
  SickRing ring;
  for (const size_t node : {size_t{1}, size_t{2}}) {
    ring.Close(node, 0);
    ring.Close(node, 3 - node);
  }
  ring.Run(6000);
  EXPECT_EQ(ring.Incr(0), "1");
  ring.world().network().Heal();
  ring.Run(10'000);
  ASSERT_EQ(ring.StatusAt(1).home, ring.id(0));
  ring.Close(1, 0);
  ring.Close(2, 0);
  EXPECT_EQ(ring.Incr(1), "2");
}

TEST(ChosenHome, AnyNodeMovesItToAnyReplicaByOneElection) {
  SickRing ring(SickRing::Options(true, 4));
  const uint64_t before = ring.Elections();
  for (size_t count = 1; count <= 12; ++count) {
    EXPECT_EQ(ring.Move(count % 4, ring.id(count % 3)), "OK");
    EXPECT_EQ(ring.Incr(3), std::to_string(count));
    ring.Run(2000);
    EXPECT_EQ(ring.StatusAt(3).home, ring.id(count % 3));
  }
  EXPECT_EQ(ring.Move(1, ring.id(0)), "OK");
  EXPECT_EQ(ring.Elections(), before + 12);
}

TEST(ChosenHome, ARefusalNamesItsCauseAndChangesNothing) {
  SickRing ring(SickRing::Options(true, 4));
  const uint64_t before = ring.Elections();
  EXPECT_PRED2(NamesCause, ring.Move(1, ring.id(3)), "is no replica");
  EXPECT_PRED2(NamesCause, ring.Move(1, 7), "is no member");
  EXPECT_PRED2(NamesCause, ring.Move(1, ring.id(1), 2), "is not strict");
  ring.world().SetFull(ring.at(2), true);
  EXPECT_PRED2(NamesCause, ring.Move(1, ring.id(2)), "disk is full");
  ring.world().SetFull(ring.at(2), false);
  ring.Hang(2);
  EXPECT_EQ(ring.Incr(1), "1");
  EXPECT_PRED2(NamesCause, ring.Move(1, ring.id(2)), "or slow");
  EXPECT_EQ(ring.Incr(1), "2");
  EXPECT_EQ(ring.Elections(), before);
}

}  // namespace
}  // namespace cartwheel::sim
