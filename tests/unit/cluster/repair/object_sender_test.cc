#include <gtest/gtest.h>

#include <string>

#include "tests/unit/cluster/repair/replica_peers.h"

namespace cartwheel {
namespace {

// Its head is intact, so the comparison lists it.
TEST(ObjectSenderTest, ALargeRecordWithADamagedValueIsNotSent) {
  ReplicaPeers peers;
  peers.Set(1, "rotten", std::string(4 * kLargeObjectBytes, 'v'));
  const Position position = ReplicaPeers::At("rotten").position;
  std::string image((*peers[1].engine.Get(position))->image);
  image[image.size() / 2] ^= 1;
  peers[1].engine.Put(position, image);
  peers.Repair(1, 1);
  peers.Run(2000);
  EXPECT_LT(peers.wire_bytes, kLargeObjectBytes);
}

}  // namespace
}  // namespace cartwheel
