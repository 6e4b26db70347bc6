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

TEST(ComparedVersions, TwoOfOnePlaceAreTold) {
  ComparedVersions compared;
  EXPECT_FALSE(compared.Noted(0x123456789abcdef0, kSecond));
  EXPECT_FALSE(compared.Noted(0x223456789abcdef0, kSecond));
  EXPECT_FALSE(compared.Noted(0x123456789abcdef0, kSecond));
}

TEST(ComparedVersions, AreForgotten) {
  ComparedVersions compared;
  EXPECT_FALSE(compared.Noted(0x123456789abcdef0, kSecond));
  compared.Forget();
  EXPECT_FALSE(compared.Noted(0x123456789abcdef0, kSecond));
}

}  // namespace
}  // namespace cartwheel
