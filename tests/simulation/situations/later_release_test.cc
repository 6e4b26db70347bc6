// A node meets messages that only a later release knows.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "cluster/membership/control_messages.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

TEST(LaterRelease, HearsThatItsRequestIsUnsupported) {
  for (const char type : {'\x31', '\x7f'}) {  // a control message, and a data message
    SmallWorld ring(3);
    const std::string head = {type, '\x07'};
    bool sent = false;
    std::vector<std::string> answers;
    ring.world.set_tamper([&](Delivery* delivery) {
      if (delivery->from == 0 && delivery->to == 1 && !sent) {
        delivery->frame = "*2\r\n$2\r\n" + head + "\r\n$3\r\nnew\r\n";
        sent = true;
      }
      if (delivery->from == 1 && delivery->to == 0) answers.push_back(delivery->frame);
    });
    ring.Run(5000);
    EXPECT_EQ(std::count(answers.begin(), answers.end(), EncodeControl(Unsupported{head})), 1);
    EXPECT_EQ(ring.world.node(1).status().counters().messages_unknown, 1);
    EXPECT_EQ(ring.world.node(0).status().counters().messages_unknown, 0);
  }
}

}  // namespace
}  // namespace cartwheel::sim
