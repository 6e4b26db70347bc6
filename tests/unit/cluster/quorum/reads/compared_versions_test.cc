#include "cluster/quorum/reads/compared_versions.h"

#include <gtest/gtest.h>

#include "tests/times.h"

namespace cartwheel {
namespace {

bool Noted(ComparedVersions* compared, uint64_t hash, int64_t mono_us) {
  const bool has = compared->Has(hash, mono_us);
  if (!has) compared->Note(hash, mono_us);
  return has;
}

TEST(ComparedVersions, MayBeNotedForASecond) {
  ComparedVersions compared;
  compared.Note(0x123456789abcdef0, 50 * kSecond, kSecond);
  EXPECT_TRUE(compared.Has(0x123456789abcdef0, 51 * kSecond - 1));
  EXPECT_FALSE(compared.Has(0x123456789abcdef0, 51 * kSecond));
}

TEST(ComparedVersions, AreFreshForAWhile) {
  ComparedVersions compared;
  EXPECT_FALSE(Noted(&compared, 0x123456789abcdef0, 50 * kSecond));
  EXPECT_TRUE(Noted(&compared, 0x123456789abcdef0, 50 * kSecond));
  EXPECT_TRUE(Noted(&compared, 0x123456789abcdef0, 59 * kSecond));
  EXPECT_FALSE(Noted(&compared, 0x123456789abcdef0, 60 * kSecond));
  EXPECT_TRUE(Noted(&compared, 0x123456789abcdef0, 61 * kSecond));
}

TEST(ComparedVersions, TheFifthOfOnePlacePushesTheOldestOut) {
  ComparedVersions compared;
  const auto hash = [](uint64_t number) { return number << 60 | 0xdef0; };
  for (int i = 1; i <= 5; ++i) EXPECT_FALSE(Noted(&compared, hash(i), i * kSecond));
  for (int i = 2; i <= 5; ++i) EXPECT_TRUE(Noted(&compared, hash(i), 6 * kSecond));
  EXPECT_FALSE(Noted(&compared, hash(1), 6 * kSecond));
}

TEST(ComparedVersions, AreForgotten) {
  ComparedVersions compared;
  EXPECT_FALSE(Noted(&compared, 0x123456789abcdef0, kSecond));
  compared.Forget();
  EXPECT_FALSE(Noted(&compared, 0x123456789abcdef0, kSecond));
}

}  // namespace
}  // namespace cartwheel
