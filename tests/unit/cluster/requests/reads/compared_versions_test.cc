#include "cluster/requests/reads/compared_versions.h"

#include <gtest/gtest.h>

#include "tests/times.h"

namespace cartwheel {
namespace {

TEST(ComparedVersions, AreFreshForAWhile) {
  ComparedVersions compared;
  EXPECT_FALSE(compared.Noted(0x123456789abcdef0, 50 * kSecond));
  EXPECT_TRUE(compared.Noted(0x123456789abcdef0, 50 * kSecond));
  EXPECT_TRUE(compared.Noted(0x123456789abcdef0, 59 * kSecond));
  EXPECT_FALSE(compared.Noted(0x123456789abcdef0, 60 * kSecond));
  EXPECT_TRUE(compared.Noted(0x123456789abcdef0, 61 * kSecond));
}

TEST(ComparedVersions, TheFifthOfOnePlacePushesTheOldestOut) {
  ComparedVersions compared;
  const auto hash = [](uint64_t number) { return number << 60 | 0xdef0; };
  for (int i = 1; i <= 5; ++i) EXPECT_FALSE(compared.Noted(hash(i), i * kSecond));
  for (int i = 2; i <= 5; ++i) EXPECT_TRUE(compared.Noted(hash(i), 6 * kSecond));
  EXPECT_FALSE(compared.Noted(hash(1), 6 * kSecond));
}

TEST(ComparedVersions, AreForgotten) {
  ComparedVersions compared;
  EXPECT_FALSE(compared.Noted(0x123456789abcdef0, kSecond));
  compared.Forget();
  EXPECT_FALSE(compared.Noted(0x123456789abcdef0, kSecond));
}

}  // namespace
}  // namespace cartwheel
