#include "base/compression.h"

#include <gtest/gtest.h>

#include <string>

namespace cartwheel {
namespace {

TEST(CompressorTest, BytesComeBack) {
  Compressor compressor;
  for (const std::string& bytes : {std::string(), std::string("a"), std::string(100'000, 'x')}) {
    std::string expanded = "old";
    const std::string compressed(compressor.Compress(bytes));
    EXPECT_LT(compressed.size(), 100U);
    ASSERT_TRUE(compressor.Expand(compressed, bytes.size(), &expanded));
    EXPECT_EQ(expanded, bytes);
  }
}

TEST(CompressorTest, RefusesWhatIsMalformedOrTooLarge) {
  Compressor compressor;
  const std::string compressed(compressor.Compress(std::string(1000, 'x')));
  std::string expanded;
  EXPECT_FALSE(compressor.Expand(compressed, 999, &expanded));
  for (size_t size = 0; size < compressed.size(); ++size) {
    EXPECT_FALSE(compressor.Expand(compressed.substr(0, size), 1000, &expanded)) << size;
  }
  EXPECT_FALSE(compressor.Expand(compressed + compressed, 10'000, &expanded));
}

}  // namespace
}  // namespace cartwheel
