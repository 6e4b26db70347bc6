#include "cluster/sites/pacer.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <string_view>

namespace cartwheel::sites {
namespace {

// Each parcel is one letter, and takes half a slice.
class PacedParcels : public testing::Test {
 protected:
  void Handle(const NodeStep& step, NodeId from) {
    pacer_.OnParcel(step, from, [&] {
      stored_ += step.fields[0];
      Clock() += Pacer::kSliceUs / 2;
    });
  }
  void Receive(std::string_view letters, Waited waited = Waited::kNot) {
    for (const char letter : letters) {
      const std::string_view field(&letter, 1);
      Handle({{}, nullptr, {}, Fields(&field, 1), waited}, 1);
    }
  }
  void Tick() {
    stored_ += ' ';
    pacer_.Tick({{}, nullptr}, std::bind_front(&PacedParcels::Handle, this));
  }
  static int64_t& Clock() {
    static int64_t now_us = 0;
    return now_us;
  }

  Pacer pacer_{[] { return Clock(); }};
  std::string stored_;
};

TEST_F(PacedParcels, ABurstTakesSeveralTurnsAndKeepsItsOrder) {
  Receive("abcde");
  EXPECT_NE(pacer_.NextDeadline(), INT64_MAX);
  Tick();
  Receive("f");
  Tick();
  EXPECT_EQ(stored_, "ab cd ef");
  EXPECT_EQ(pacer_.NextDeadline(), INT64_MAX);
}

TEST_F(PacedParcels, OneThatHasWaitedGoesFirst) {
  Receive("abf");
  Receive("de", Waited::kForDisk);
  Receive("c", Waited::kForValue);
  Tick();
  Tick();
  EXPECT_EQ(stored_, "abc de f");
}

}  // namespace
}  // namespace cartwheel::sites
