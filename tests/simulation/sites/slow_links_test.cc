// Transfers over a link of 10 Mbit/s: the data crosses once, also through a cut.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/random.h"
#include "cluster/messages/part_messages.h"
#include "cluster/messages/site_messages.h"
#include "tests/simulation/sites/link_speeds.h"
#include "tests/simulation/sites/two_sites.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

struct DataShape {
  const char* name;
  size_t keys;
  size_t fields;  // of each hash; 0: strings
  bool is_strict = false;
};

class SlowLink : public TwoSites {
 protected:
  static constexpr size_t kBytes = 8'000'000;
  static constexpr int64_t kSpeed = 10 * kMbit;

  explicit SlowLink(int64_t age_ms = 600'000) : TwoSites(0, 2, age_ms) {
    SetLinkSpeed(0, 1, kSpeed, &world_);
  }

  std::string Noise(size_t size) {
    std::string bytes;
    while (bytes.size() < size) PutFixed64(&bytes, random_.Next());
    return bytes;
  }
  void MakeStrict() { ASSERT_EQ(Await(kA, {0, StrictOperation{1, true}}), "done"); }
  void Fill(const DataShape& shape) {
    const uint32_t db = shape.is_strict ? 1 : 0;
    for (size_t number = 0; number < shape.keys; ++number) {
      std::vector<std::string> words{shape.fields == 0 ? "set" : "hset", std::to_string(number)};
      if (shape.fields == 0) words.push_back(Noise(kBytes / shape.keys));
      for (size_t field = 0; field < shape.fields; ++field) {
        words.push_back(std::to_string(field));
        words.push_back(Noise(kBytes / shape.keys / shape.fields));
      }
      ASSERT_EQ(Ask(kA, Words(words.begin(), words.end()), db),
                shape.fields == 0 ? "OK" : std::to_string(shape.fields));
    }
    ring_.Run(2000);
  }
  void StartB() {
    for (int node = kB; node < kB + 3; ++node) world_.Start(node);
  }
  void ExpectFirstOfList(const std::string& value) {
    const std::string reply = Ask(kB, {"lindex", "k", "0"}, 1);
    EXPECT_TRUE(reply == value) << reply.size() << " bytes: " << reply.substr(0, 40);
  }
  uint64_t Crossed() { return world_.network().wire_bytes(); }
  void RunToHalf() {
    ASSERT_TRUE(RunUntil([this] { return Crossed() > kBytes / 2; }, 10));
  }
  // A single value that began again after the cut would need 1.5 times its bytes.
  void ExpectCrossesOnce() {
    const int64_t began_us = world_.now_us();
    Rest();
    RecordProperty("percent", static_cast<int>(100 * Crossed() / kBytes));
    RecordProperty("ms", static_cast<int>((world_.now_us() - began_us) / kMs));
    EXPECT_LT(Crossed(), kBytes * 14 / 10);
  }

  Random random_{1};
};

class SlowTransfer : public SlowLink, public testing::WithParamInterface<DataShape> {
 protected:
  SlowTransfer() {
    if (GetParam().is_strict) MakeStrict();
  }
};

TEST_P(SlowTransfer, ReachesANewSiteThroughACut) {
  Fill(GetParam());
  StartB();
  RunToHalf();
  Cut();
  SetCutOff(&world_, 1, false);
  ExpectCrossesOnce();
}

TEST_P(SlowTransfer, ReachesANodeThatReplacesAnother) {
  const int spare = world_.size() - 1;
  Fill(GetParam());
  world_.network().SetSpeed({0, 1}, {spare}, kSpeed);
  world_.GoForGood(2);
  world_.Crash(2, Loss::kNothing);
  world_.StartInPlaceOf(spare, 2);
  RunToHalf();
  ExpectCrossesOnce();
}

TEST_P(SlowTransfer, ReachesANodeThatReturns) {
  world_.Crash(2, Loss::kNothing);
  ring_.Run(5000);
  Fill(GetParam());
  world_.network().SetSpeed({0, 1}, {2}, kSpeed);
  world_.Start(2);
  ExpectCrossesOnce();
}

INSTANTIATE_TEST_SUITE_P(Shapes, SlowTransfer,
                         testing::Values(DataShape{"Strings", 500, 0}, DataShape{"OneString", 1, 0},
                                         DataShape{"Hashes", 8, 250}, DataShape{"OneHash", 1, 2000},
                                         DataShape{"StrictStrings", 500, 0, true},
                                         DataShape{"StrictHash", 1, 2000, true}),
                         [](const auto& shape) { return shape.param.name; });

TEST_F(SlowLink, ALargeCallAndItsAnswerTakeTheirTime) {
  StartB();
  Rest();
  ASSERT_EQ(Home(kA, "a"), "done");
  ring_.Run(500);
  const std::string value(kBytes / 2, 'v');  // calls are not compressed
  const uint64_t lost = Sum(&StatusCounters::nodes_lost);
  EXPECT_EQ(Ask(kB, {"rpush", "k", value}, 1), "1");
  ExpectFirstOfList(value);
  MakeStrict();
  Rest();
  ExpectFirstOfList(value);
  EXPECT_EQ(Ask(kB, {"set", "other", value}, 1), "OK");
  EXPECT_EQ(Sum(&StatusCounters::nodes_lost), lost);
}

TEST_F(SlowLink, StrictBatchesCrossOnce) {
  StartB();
  Rest();
  ASSERT_EQ(Home(kA, "a"), "done");
  MakeStrict();
  ring_.Run(2000);
  Fill({"", 8, 0, true});
  ExpectCrossesOnce();
}

TEST_F(SlowLink, ATransferToANewSiteFollowsANewRate) {
  const auto set_rate = [this](uint64_t rate) {
    for (int node = kA; node < kB; ++node) {
      world_.Reconfigure(node, [rate](LiveOptions* live) { live->transfer_rate_bytes = rate; });
    }
  };
  Fill({"Strings", 800, 0});
  set_rate(1);
  StartB();
  ring_.Run(30'000);
  EXPECT_LT(Crossed(), kBytes / 2);
  set_rate(64 << 20);
  Rest();
}

// A node misses a write of its own site while it pulls the same key from the other site.
TEST_F(SlowLink, ALocalRepairDoesNotWaitForAFarPull) {
  StartB();
  Rest();
  SetLinkSpeed(0, 1, kMbit, &world_);
  const auto add = [this](int node, size_t members) {
    std::vector<std::string> words{"sadd", "k"};
    while (words.size() < members + 2) words.push_back(Noise(1000));
    EXPECT_EQ(Ask(node, Words(words.begin(), words.end())), std::to_string(members));
  };
  int puller = -1;
  int near_questions = 0;
  world_.set_tamper([&](Delivery* delivery) {
    if (!delivery->Is(PartsRequest::kType) || world_.SiteOf(delivery->from) != 1) return;
    if (world_.SiteOf(delivery->to) == 0) puller = delivery->from;
    if (world_.SiteOf(delivery->to) == 1 && delivery->from == puller) ++near_questions;
  });
  Cut();
  add(kA, 8000);
  ring_.Run(2000);
  SetCutOff(&world_, 1, false);
  ASSERT_TRUE(RunUntil([&] { return puller >= 0; }));

  for (int node = kB; node < kB + 3; ++node) world_.network().Swallow(node, puller, true);
  add(puller == kB ? kB + 1 : kB, 2000);
  for (int node = kB; node < kB + 3; ++node) world_.network().Swallow(node, puller, false);
  EXPECT_FALSE(HasRecord(puller, "k"));
  ring_.Run(10'000);
  EXPECT_TRUE(HasRecord(puller, "k"));
  EXPECT_GT(near_questions, 0);
  world_.set_tamper({});
}

class SlowLinkAndShortAge : public SlowLink {
 protected:
  SlowLinkAndShortAge() : SlowLink(8000) {}
};

TEST_F(SlowLinkAndShortAge, AValueThatArrivesTooLateDoesNotCrossAgain) {
  Fill({"", 1, 0});
  StartB();
  ExpectCrossesOnce();
  EXPECT_GT(Sum(&StatusCounters::merges_too_late), 0U);
}

// The first pull breaks, and the offer is old at its next try. No later comparison helps.
class OldOffer : public SlowLink {
 protected:
  OldOffer() : SlowLink(1500) {
    StartB();
    Rest();
    Cut();
    world_.set_tamper([this](Delivery* delivery) {
      if (world_.SiteOf(delivery->from) == world_.SiteOf(delivery->to)) return;
      if (delivery->Is(SiteQuestion::kType) && questions_ > 0) delivery->Lose();
      if (delivery->Is(PartsRequest::kType) && ++questions_ == 1) delivery->Lose();
    });
    std::vector<std::string> words{"sadd", "k"};
    while (words.size() < 502) words.push_back(Noise(1000));
    EXPECT_EQ(Ask(kA, Words(words.begin(), words.end())), "500");
    ring_.Run(2000);
    SetCutOff(&world_, 1, false);
    EXPECT_TRUE(RunUntil([this] { return questions_ == 1; }));
  }

  int questions_ = 0;
};

TEST_F(OldOffer, IsPulledWhileItsSenderHoldsTheVersion) {
  ring_.Run(20'000);
  EXPECT_EQ(Ask(kB, {"scard", "k"}), "500");
}

TEST_F(OldOffer, IsRefusedAfterADeletion) {
  EXPECT_EQ(Ask(kA, {"del", "k"}), "1");
  ring_.Run(20'000);
  EXPECT_GT(Sum(&StatusCounters::merges_too_late), 0U);
  EXPECT_EQ(Ask(kB, {"scard", "k"}), "0");
}

}  // namespace
}  // namespace cartwheel::sim
