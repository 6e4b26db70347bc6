// Clients that wait for elements at any node of a ring, one situation at a time. queues.h has the
// long runs.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <type_traits>
#include <vector>

#include "cluster/messages/messages.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"
#include "tests/times.h"
#include "tests/unit/cluster/messages/frame_reader.h"

namespace cartwheel::sim {
namespace {

constexpr int kWaitNodes = 4;
const Key kQueue = {0, "queue"};

class WaitingClients : public testing::Test {
 protected:
  static ProgramOperation BLPop(const Key& key, const std::string& timeout = "0") {
    ProgramCall call;
    call.may_wait = true;
    call.commands.push_back({key.db, FindProgram("blpop"), {"blpop", key.bytes, timeout}});
    ProgramOperation program{key, {}};
    std::string encoded;
    EncodeCall(call, &encoded);
    program.call = std::move(encoded);
    return program;
  }

  uint64_t Wait(int node, const std::string& timeout = "0") {
    const uint64_t id = ring_.Begin(node, {0, BLPop(kQueue, timeout)});
    ring_.Run(20);
    return id;
  }
  void Push(int node, const std::string& element) {
    const Answer answer = ring_.Ask(node, {0, MakeProgram(kQueue, {"rpush", "queue", element})});
    ASSERT_TRUE(std::holds_alternative<ProgramAnswer>(answer.result));
  }
  // The clients that got an answer since the last call, each with its element or error.
  std::map<uint64_t, std::string> Served() {
    std::map<uint64_t, std::string> served;
    for (const auto& [id, answer] : ring_.Take()) {
      const auto* program = std::get_if<ProgramAnswer>(&answer.result);
      if (program == nullptr) {
        served[id] = "answer " + std::to_string(answer.result.index());
      } else if (const std::string& reply = program->outcome.reply; reply.starts_with("*2")) {
        served[id] = TextsOf(reply)[1];
      } else {
        served[id] = TextOf(reply);
      }
    }
    return served;
  }
  // The nodes of the queue's slot, its home first.
  std::vector<int> Nodes() {
    std::vector<int> nodes;
    const Ring& ring = ring_.world.node(0).cluster().ring();
    const uint16_t slot = PositionOf(0, kQueue.bytes, ring_.world.keys()).slot;
    for (const NodeId id : ring.PreferenceList(slot)) nodes.push_back(ring_.world.IndexOf(id));
    return nodes;
  }
  using Replies = std::map<uint64_t, std::string>;

  SmallWorld ring_{kWaitNodes};
};

TEST_F(WaitingClients, TheLongestWaitIsServedFirst) {
  std::vector<uint64_t> ids;
  for (int i = 0; i < 2 * kWaitNodes; ++i) ids.push_back(Wait(i % kWaitNodes));
  for (int i = 0; i < 2 * kWaitNodes; ++i) {
    Push((i + 1) % kWaitNodes, std::to_string(i));
    ring_.Run(20);
    EXPECT_EQ(Served(), (Replies{{ids[static_cast<size_t>(i)], std::to_string(i)}}));
  }
}

TEST_F(WaitingClients, TheyGoOnWaitingAtTheNextHome) {
  const std::vector<int> nodes = Nodes();
  const uint64_t first = Wait(nodes[3]);
  const uint64_t second = Wait(nodes[1]);
  ring_.world.Crash(nodes[0], Loss::kNothing);
  ring_.Run(3000);
  EXPECT_EQ(Served(), Replies{});
  Push(nodes[2], "a");
  ring_.Run(20);
  EXPECT_EQ(Served(), (Replies{{first, "a"}}));
  ring_.world.Start(nodes[0]);
  ring_.Run(5000);
  EXPECT_EQ(Served(), Replies{});
  Push(nodes[0], "b");
  ring_.Run(20);
  EXPECT_EQ(Served(), (Replies{{second, "b"}}));
}

TEST_F(WaitingClients, AHomeThatEndsHandsThemOver) {
  const std::vector<int> nodes = Nodes();
  const uint64_t id = Wait(nodes[3]);
  const uint64_t own = Wait(nodes[0]);
  ring_.world.End(nodes[0]);
  ring_.Run(100);
  EXPECT_EQ(Served(), (Replies{{own,
                                "UNBLOCKED force unblock from blocking operation, this node "
                                "stops"}}));
  Push(nodes[2], "a");
  ring_.Run(300);  // by then it waits at the next home
  EXPECT_EQ(Served(), (Replies{{id, "a"}}));
}

TEST_F(WaitingClients, AWaitEndsInTimeAndKeepsNothing) {
  const std::vector<int> nodes = Nodes();
  const uint64_t id = Wait(nodes[3], "0.5");
  ring_.Run(450);
  EXPECT_EQ(Served(), Replies{});
  ring_.Run(60);
  EXPECT_EQ(Served(), (Replies{{id, "(nil)"}}));
  const uint64_t other = Wait(nodes[2]);
  Push(nodes[1], "a");
  ring_.Run(20);
  EXPECT_EQ(Served(), (Replies{{other, "a"}}));
}

TEST_F(WaitingClients, AClientThatIsGoneTakesNothing) {
  const std::vector<int> nodes = Nodes();
  const uint64_t gone = Wait(nodes[3]);
  const uint64_t unblocked = Wait(nodes[3]);
  const uint64_t stays = Wait(nodes[2]);
  ring_.world.Submit(nodes[3], {0, EndWaitOperation{gone, WaitEnd::kGone}});
  ring_.world.Submit(nodes[3], {0, EndWaitOperation{unblocked, WaitEnd::kUnblocked}});
  const Replies ended = Served();
  EXPECT_EQ(ended.size(), 2);
  EXPECT_EQ(ended.at(unblocked), "UNBLOCKED client unblocked via CLIENT UNBLOCK");
  Push(nodes[0], "a");
  ring_.Run(20);
  EXPECT_EQ(Served(), (Replies{{stays, "a"}}));
}

// The node of the client that waits longest does not answer. The next client gets the element soon.
TEST_F(WaitingClients, AClientWhoseNodeStandsStillDoesNotHoldUpOthers) {
  const std::vector<int> nodes = Nodes();
  const uint64_t late = Wait(nodes[3]);
  const uint64_t next = Wait(nodes[1]);
  ring_.world.Pause(nodes[3], ring_.world.now_us() + 2 * kSecond);
  Push(nodes[0], "a");
  ring_.Run(100);
  EXPECT_EQ(Served(), (Replies{{next, "a"}}));
  ring_.Run(4000);
  Push(nodes[0], "b");
  ring_.Run(20);
  EXPECT_EQ(Served(), (Replies{{late, "b"}}));
}

TEST_F(WaitingClients, AClientThatGoesWhileItPopsLeavesAllInItsPlace) {
  const int node = Nodes()[3];
  const auto ask = [&](const std::vector<std::string_view>& words) {
    const Answer answer = ring_.Ask(node, {0, MakeProgram(kQueue, words)});
    return TextsOf(std::get<ProgramAnswer>(answer.result).outcome.reply);
  };
  const auto pop_and_go = [&](const std::vector<std::string_view>& words) {
    const uint64_t id = ring_.Begin(node, {0, MakeProgram(kQueue, words, true)});
    ring_.world.Submit(node, {0, EndWaitOperation{id, WaitEnd::kGone}});
    ring_.Run(100);
  };
  ask({"rpush", "queue", "a", "b", "c"});
  pop_and_go({"blpop", "queue", "0"});
  pop_and_go({"brpop", "queue", "0"});
  pop_and_go({"blmpop", "0", "1", "queue", "left", "count", "2"});
  pop_and_go({"blmpop", "0", "1", "queue", "right", "count", "2"});
  EXPECT_EQ(ask({"lpop", "queue", "9"}), (std::vector<std::string>{"a", "b", "c"}));
  ask({"zadd", "queue", "1.5", "a", "2", "b"});
  pop_and_go({"bzpopmax", "queue", "0"});
  pop_and_go({"bzmpop", "0", "1", "queue", "min", "count", "2"});
  EXPECT_EQ(ask({"zpopmin", "queue", "9"}), (std::vector<std::string>{"a", "1.5", "b", "2"}));
}

// A real try passes the gate when it runs in slices. This one passes it by way of another slot.
TEST(WokenClients, AGateOpensAlthoughAnotherTryHasTakenItsTicket) {
  SmallWorld ring(3);
  const Node& node = ring.world.node(0);
  const auto home_of = [&](const Key& key) {
    return node.cluster().ring().Replicas(node.keys().SlotOf(key))[0];
  };
  const auto ask = [&](const Key& key, const std::vector<std::string_view>& words) {
    const Answer answer = ring.Ask(0, {0, MakeProgram(key, words)});
    const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
    return ran != nullptr ? TextOf(ran->outcome.reply) : "failed";
  };
  const Key queue{0, "queue"};
  Key other{0, "other"};
  while (home_of(other) != home_of(queue)) other.bytes += '+';
  ASSERT_EQ(ask(other, {"rpush", other.bytes, "a"}), "1");
  ring.Begin((ring.world.IndexOf(home_of(queue)) + 1) % 3,
             {0, MakeProgram(queue, {"blpop", "queue", "0"}, true)});
  ring.Run(20);

  const ProgramOperation detour = MakeProgram(other, {"blpop", other.bytes, "0"}, true);
  ring.world.set_tamper([&](Delivery* delivery) {
    const std::string frame = delivery->frame;
    DecodeData(FrameReader(frame).fields(), [&](const auto& message) {
      if constexpr (std::is_same_v<decltype(message), const ProgramRequest&>) {
        if (message.ticket.number == 0) return;
        ProgramRequest request = message;
        request.slot = node.keys().SlotOf(other);
        request.call = detour.call;
        delivery->frame.clear();
        Encode(request, &delivery->frame);
      }
    });
  });
  ASSERT_EQ(ask(queue, {"rpush", "queue", "b"}), "1");
  EXPECT_EQ(ask(queue, {"lpop", "queue"}), "b");
  EXPECT_EQ(ask(other, {"llen", other.bytes}), "0");
}

}  // namespace
}  // namespace cartwheel::sim
