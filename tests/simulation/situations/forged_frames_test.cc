// Forged frames tell a whole ring about versions that nobody wrote.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

constexpr int kForgedNodes = 3;

class ForgedFramesTest : public testing::Test {
 protected:
  // Reads the key from all replicas.
  Object Read(const std::string& key) {
    const Answer answer = ring_.Ask(0, {0, ReadOperation{.key = {0, key}, .r = kForgedNodes}});
    return std::get<ReadAnswer>(answer.result).object;
  }
  // Each node hears from another node that the sender holds this object.
  void TellAll(const std::string& key, const Object& object) {
    std::string encoded;
    EncodeObject(object, &encoded);
    for (int to = 0; to < kForgedNodes; ++to) {
      const int from = (to + 1) % kForgedNodes;
      std::string frame;
      Encode(MergeRequest{.request = 0,
                          .epoch = ring_.world.node(from).cluster().state().epoch,
                          .stamp = ring_.world.StampOf(from),
                          .key = key,
                          .object = encoded},
             &frame);
      ring_.world.network().Send(ring_.world.now_us(), from, to, false, std::move(frame));
    }
    ring_.Run(10);
  }

  SmallWorld ring_{kForgedNodes};
};

TEST_F(ForgedFramesTest, ACounterThatNobodyReachesIsRefusedAndTheNextSetStays) {
  ASSERT_TRUE(ring_.Set(0, "k", "before"));
  Object forged = Read("k");
  forged.context.Add({forged.siblings[0].dot.actor, UINT64_MAX});
  TellAll("k", forged);
  for (int node = 0; node < kForgedNodes; ++node) {
    EXPECT_EQ(ring_.world.node(node).status().counters().messages_bad, 1U);
    const std::string value = "after" + std::to_string(node);
    ASSERT_TRUE(ring_.Set(node, "k", value));
    EXPECT_EQ(ring_.Get((node + 1) % kForgedNodes, "k"), value);
  }
}

// A DYN.DEL with a made-up context would spread such an object.
TEST_F(ForgedFramesTest, VersionsToComeThatAllReplicasHaveSeenDoNotHideSixtySets) {
  constexpr int kKeys = 60;
  std::vector<Actor> last;  // of each node
  for (int i = 0; last.size() < kForgedNodes; ++i) {
    const std::string key = "probe" + std::to_string(i);
    ASSERT_TRUE(ring_.Set(0, key, "v"));
    const Actor actor = Read(key).siblings[0].dot.actor;
    if (actor.node == World::IdOf(static_cast<int>(last.size()))) last.push_back(actor);
  }
  Object forged;
  for (const Actor& actor : last) {
    for (uint64_t ahead = 0; ahead < 1000; ++ahead) {
      forged.context.Add({{actor.node, actor.birth + ahead}, 1});
    }
  }
  for (int i = 0; i < kKeys; ++i) TellAll("k" + std::to_string(i), forged);
  for (int i = 0; i < kKeys; ++i) {
    ASSERT_TRUE(ring_.Set(i % kForgedNodes, "k" + std::to_string(i), "v" + std::to_string(i)));
  }
  for (int i = 0; i < kKeys; ++i) {
    EXPECT_EQ(Read("k" + std::to_string(i)).siblings.size(), 1U);
    EXPECT_EQ(ring_.Get((i + 1) % kForgedNodes, "k" + std::to_string(i)), "v" + std::to_string(i));
  }
}

}  // namespace
}  // namespace cartwheel::sim
