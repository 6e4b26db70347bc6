// A vote on a string that keeps its value does not carry those bytes.
#include <gtest/gtest.h>

#include <string>

#include "cluster/messages/messages.h"
#include "storage/renewal.h"
#include "tests/simulation/situations/home_and_witnesses.h"

namespace cartwheel::sim {
namespace {

class VotedRenewals : public HomeAndWitnesses {
 protected:
  VotedRenewals() : HomeAndWitnesses(Options()) {
    ring_.Run(5000);  // the first rounds after a start confirm their keys
    ring_.world.set_anti_entropy(false);
  }

  static WorldOptions Options() {
    WorldOptions options;
    options.nodes = 3;
    options.expects_forgeries = true;
    return options;
  }
  int second() const { return 3 - home_ - asked_; }
  // `missed` does not get it, and the home is the minter.
  void Set(std::initializer_list<int> missed = {}) {
    ring_.world.set_tamper([&](Delivery* delivery) {
      if (std::ranges::contains(missed, delivery->to) && delivery->frame.contains(value_))
        delivery->Lose();
    });
    ring_.Ask(home_, {0, PutOperation{.key = key_, .context = {}, .bytes = Bytes(value_), .w = 1}});
    ring_.Run(100);
    Watch();
  }
  void Watch() {
    ring_.world.set_tamper([this](Delivery* delivery) {
      values_sent_ += delivery->frame.contains(value_) ? 1 : 0;
      renewals_sent_ += delivery->frame.contains(kRenewalMagic) ? 1 : 0;
    });
  }
  // Whether the node's own copy has the value, and an expiry.
  bool HasRenewed(int node) {
    const Answer answer = ring_.Ask(node, {0, ReadOperation{.key = key_, .r = 1}});
    const auto& siblings = std::get<ReadAnswer>(answer.result).object.siblings;
    return siblings.size() == 1 && siblings[0].bytes.view() == value_ &&
           siblings[0].expires_at_ms != 0;
  }
  // Leaves the node alone, so that no read repairs it.
  bool HasRenewedAlone(int node) {
    for (int other = 0; other < 3; ++other) {
      if (other != node && ring_.world.IsUp(other)) ring_.world.Crash(other, Loss::kNothing);
    }
    return HasRenewed(node);
  }

  const std::string value_ = std::string(1500, 'v');
  int values_sent_ = 0;
  int renewals_sent_ = 0;
};

TEST_F(VotedRenewals, CarryNoValue) {
  Set();
  EXPECT_EQ(Ask({"expire", "key", "100"}), "1");
  EXPECT_EQ(Ask({"persist", "key"}), "1");
  EXPECT_EQ(Ask({"pexpire", "key", "100000"}), "1");
  EXPECT_EQ(values_sent_, 0);
  EXPECT_EQ(renewals_sent_, 6);
  EXPECT_TRUE(HasRenewedAlone(asked_));
}

TEST_F(VotedRenewals, APeerWithoutTheParentGetsTheWholeRound) {
  Set({asked_});
  Begin({"expire", "key", "100"});
  ring_.Run(100);
  EXPECT_EQ(renewals_sent_, 2);
  EXPECT_GT(values_sent_, 0);
  EXPECT_TRUE(HasRenewedAlone(asked_));
}

TEST_F(VotedRenewals, AfterARefusalTheNextVotesAreWholeForAWhile) {
  Set({asked_});
  Begin({"expire", "key", "100"});
  Begin({"expire", "key", "200"});
  ring_.Run(100);
  EXPECT_EQ(renewals_sent_, 2);
  Begin({"expire", "key", "300"});
  EXPECT_EQ(Answers(), "1 1 1");
  EXPECT_EQ(renewals_sent_, 4);
}

TEST_F(VotedRenewals, ARoundRunsAgainIfNoPeerHasTheParent) {
  Set({asked_, second()});
  EXPECT_EQ(Ask({"expire", "key", "100"}), "1");
  EXPECT_EQ(renewals_sent_, 2);
  EXPECT_TRUE(HasRenewedAlone(second()));
}

TEST_F(VotedRenewals, TheOnlyVoterHandsTheWholeRoundOn) {
  Set({asked_});
  ring_.world.network().Swallow(home_, asked_, true);
  Begin({"expire", "key", "100"});
  KillHome();
  EXPECT_EQ(Answers(), "1");
  EXPECT_TRUE(HasRenewedAlone(asked_));
}

TEST_F(VotedRenewals, AVoterRefusesAMalformedOne) {
  Set();
  // The parent, the value's length, and the count of the cell's actors.
  for (const size_t offset : {0, 8, 10}) {
    ring_.world.set_tamper([&](Delivery* delivery) {
      const size_t at = delivery->frame.find(kRenewalMagic);
      if (at == std::string::npos) return;
      delivery->frame[at + kRenewalMagic.size() + offset] ^= 0x40;
      ++renewals_sent_;
    });
    EXPECT_EQ(Ask({"expire", "key", std::to_string(100 + offset)}), "1");
  }
  EXPECT_EQ(renewals_sent_, 6);
  EXPECT_TRUE(HasRenewedAlone(asked_));
}

}  // namespace
}  // namespace cartwheel::sim
