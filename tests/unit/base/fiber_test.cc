#include "base/fiber.h"

#include <gtest/gtest.h>

namespace cartwheel {
namespace {

TEST(Fiber, MayEndWithoutHavingBegun) {
  bool has_run = false;
  {
    const Fiber fiber([&has_run] { has_run = true; });
  }
  EXPECT_FALSE(has_run);
}

}  // namespace
}  // namespace cartwheel
