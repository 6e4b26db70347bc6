// Each option that a running node can change takes effect through Node::Reconfigure. A test also
// shows what the nodes do without the change.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "cluster/messages/messages.h"
#include "cluster/pubsub/ring_subscriptions.h"
#include "commands/notification.h"
#include "storage/memory/memory_engine.h"
#include "tests/releases.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class ChangingRing : public SmallWorld {
 public:
  explicit ChangingRing(const WorldOptions& options = Nodes(3)) : SmallWorld(options) {}

  static WorldOptions Nodes(int nodes) {
    WorldOptions options;
    options.nodes = nodes;
    options.spares = 1;
    options.settings.partitions = 16;
    return options;
  }
  void Change(const std::function<void(LiveOptions*)>& change) {
    for (int node = 0; node < world.size(); ++node) {
      if (world.IsUp(node)) world.Reconfigure(node, change);
    }
  }
  void Fill() {
    for (int i = 0; i < 50; ++i) CHECK(Set(0, std::to_string(i), std::string(2000, 'x')));
  }
  // The peers of node 0 stand still, and it begins a read.
  void ReadAlone() {
    for (const int peer : {1, 2}) world.Pause(peer, world.now_us() + 10 * kSecond);
    Begin(0, {0, ReadOperation{{0, "key"}}});
  }
  // The reply, or nothing if the ring has failed.
  std::string Reply(int node, const std::vector<std::string_view>& words) {
    const Answer answer = Ask(node, {0, MakeProgram({0, "key"}, words)});
    const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
    return program != nullptr ? TextOf(program->outcome.reply) : "";
  }
  const StatusCounters& CountersOf(int node) const { return world.node(node).status().counters(); }
};

TEST(Reconfigure, ChangesTheReplicaTimeout) {
  for (const bool changes : {false, true}) {
    ChangingRing ring;
    if (changes) ring.Change([](LiveOptions* options) { options->replica_timeout_ms = 50; });
    ring.ReadAlone();
    ring.Run(300);
    EXPECT_EQ(ring.Take().size(), changes ? 1U : 0U);
  }
}

TEST(Reconfigure, ChangesTheHedgeDelay) {
  for (const bool changes : {false, true}) {
    ChangingRing ring;
    if (changes) ring.Change([](LiveOptions* options) { options->hedge_delay_ms = 300; });
    ring.ReadAlone();
    ring.Run(100);
    EXPECT_EQ(ring.CountersOf(0).hedges == 0, changes);
  }
}

TEST(Reconfigure, LetsTheProgramOfALostHomeRunAgain) {
  for (const bool changes : {false, true}) {
    ChangingRing ring;
    if (changes) ring.Change([](LiveOptions* options) { options->at_least_once = true; });
    const Node& first = ring.world.node(0);
    const auto replicas = first.cluster().ring().Replicas(first.keys().SlotOf(Key{0, "key"}));
    const int home = ring.world.IndexOf(replicas[0]);
    const int asked = ring.world.IndexOf(replicas[2]);
    // No peer votes. The witnesses hear of the program, but the home never hears their answers.
    ProgramOperation incr = MakeProgram({0, "key"}, {"incr", "key"});
    incr.w = 1;
    ring.world.set_tamper([](Delivery* delivery) {
      if (delivery->Is(ConfirmResponse::kType)) delivery->Lose();
    });
    ring.Begin(asked, {0, std::move(incr)});
    ring.Run(15);
    ring.world.Crash(home, Loss::kNothing);
    ring.world.set_tamper(nullptr);
    ring.Run(1500);
    EXPECT_EQ(ring.CountersOf(asked).programs_repeated, changes ? 1U : 0U);
  }
}

TEST(Reconfigure, ChangesTheRateOfRepair) {
  ChangingRing ring;
  ring.Fill();
  ring.Change([](LiveOptions* options) { options->repair_rate_bytes = 100; });
  ring.world.Crash(2, Loss::kAll);
  ring.world.Start(2);
  ring.Run(15'000);
  EXPECT_TRUE(ring.world.MayHaveLost(2));
  ring.Change([](LiveOptions* options) { options->repair_rate_bytes = 0; });
  ring.Run(15'000);
  EXPECT_FALSE(ring.world.MayHaveLost(2));
}

TEST(Reconfigure, ChangesTheRateOfHints) {
  for (const bool changes : {false, true}) {
    WorldOptions four = ChangingRing::Nodes(4);
    four.anti_entropy = false;
    ChangingRing ring(four);
    if (changes) ring.Change([](LiveOptions* options) { options->repair_rate_bytes = 100; });
    // The first hints leave at once. The next ones wait until the rate has paid for those.
    for (int absence = 0; absence < 2; ++absence) {
      ring.world.Crash(3, Loss::kNothing);
      ring.Run(5000);
      ring.Fill();
      ring.world.Start(3);
      ring.Run(10'000);
    }
    uint64_t waiting = 0;
    for (const int node : {0, 1, 2}) {
      waiting += ring.CountersOf(node).hints_stored - ring.CountersOf(node).hints_delivered;
    }
    EXPECT_EQ(waiting > 0, changes);
  }
}

TEST(Reconfigure, ChangesTheRateOfTransfer) {
  for (const bool changes : {false, true}) {
    ChangingRing ring;
    ring.Fill();
    if (changes) ring.Change([](LiveOptions* options) { options->transfer_rate_bytes = 100; });
    ring.world.Start(3);
    ring.Run(15'000);
    ASSERT_EQ(ring.world.node(0).cluster().state().members.size(), 4U);
    EXPECT_EQ(ring.world.node(0).cluster().ring().in_motion(), changes);
  }
}

TEST(Reconfigure, SpeedsUpATransferThatHasBegun) {
  ChangingRing ring;
  ring.Fill();
  ring.Change([](LiveOptions* options) { options->transfer_rate_bytes = 0; });
  ring.world.Start(3);
  ring.world.Reconfigure(3, [](LiveOptions* options) { options->transfer_rate_bytes = 1; });
  ring.Run(15'000);
  EXPECT_TRUE(ring.world.node(0).cluster().ring().in_motion());
  ring.world.Reconfigure(3, [](LiveOptions* options) { options->transfer_rate_bytes = 64 << 20; });
  ring.Run(15'000);
  EXPECT_FALSE(ring.world.node(0).cluster().ring().in_motion());
}

TEST(Reconfigure, ChangesTheUpgradeDelay) {
  WorldOptions old = ChangingRing::Nodes(3);
  old.release = kLastRelease;
  ChangingRing ring(old);
  for (int node = 0; node < old.nodes; ++node) {
    ring.world.Install(node, kThisRelease);
    ring.world.Crash(node, Loss::kNothing);
    ring.world.Start(node);
    ring.Run(5000);
  }
  ring.Run(15'000);
  EXPECT_EQ(ring.world.node(0).cluster().state().level, kOldestLevel);
  ring.Change([](LiveOptions* options) { options->upgrade_delay_ms = 1000; });
  ring.Run(15'000);
  EXPECT_EQ(ring.world.node(0).cluster().state().level, kHighestLevel);
}

TEST(Reconfigure, MakesARingACache) {
  ChangingRing ring;
  int questions = 0;
  ring.world.set_tamper([&questions](Delivery* delivery) {
    if (delivery->Is(MissesRequest::kType)) ++questions;
  });
  ring.Run(3000);
  EXPECT_EQ(questions, 0);
  ring.Change([](LiveOptions* options) { options->evicts = Evicts::kAll; });
  ring.Run(3000);
  EXPECT_GT(questions, 0);
}

TEST(Reconfigure, ChangesTheSettingsOfProgramsAndKeepsTheirScripts) {
  ChangingRing ring;
  EXPECT_EQ(ring.Reply(0, {"append", "key", "abc"}), "3");
  ring.Change([](LiveOptions* options) { options->programs.max_value_bytes = 4; });
  EXPECT_TRUE(ring.Reply(0, {"append", "key", "abc"}).starts_with("ERR string exceeds"));
  EXPECT_EQ(ring.Reply(0, {"eval", "return 7", "1", "key"}), "7");
}

TEST(Reconfigure, ChangesTheKeyspaceEvents) {
  ChangingRing ring;
  EXPECT_EQ(ring.world.node(0).services().audience->event_flags(), 0U);
  ring.Change([](LiveOptions* options) { options->notifications = kNotifyKeyevent; });
  EXPECT_EQ(ring.world.node(0).services().audience->event_flags(), kNotifyKeyevent);
}

// The World drops the log, so this test drives a node itself.
TEST(Reconfigure, HidesKeysInTheLog) {
  for (const bool changes : {false, true}) {
    NodeOptions options;
    options.id = options.self.id = 1;
    options.bootstrap = true;
    options.siblings_warn = 1;
    const Now now{kSecond, 1'700'000'000'000};
    MemoryEngine engine;
    Effects effects;
    const auto node = Node::Start(options, &engine, {}, now, &effects).value();
    options.hides_keys_in_log = true;
    if (changes) node->Reconfigure(now, options);
    for (const uint64_t id : {1, 2}) {
      PutOperation put{
          .key = {0, "private"}, .context = CausalContext(), .bytes = std::to_string(id)};
      node->Step(now, ClientOp{id, std::move(put)}, &effects);
    }
    node->EndTurn(now, &effects);
    const std::string_view shown = changes ? "key '(redacted)'" : "key 'private'";
    EXPECT_TRUE(std::ranges::any_of(
        effects.log, [shown](const LogLine& line) { return line.text.starts_with(shown); }));
  }
}

}  // namespace
}  // namespace cartwheel::sim
