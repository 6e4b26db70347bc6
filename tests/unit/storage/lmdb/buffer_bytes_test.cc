#include <gtest/gtest.h>

#include <filesystem>

#include "storage/lmdb/lmdb_engine.h"

namespace cartwheel {
namespace {

TEST(BufferBytes, StaySmallOnATightDisk) {
  LmdbOptions options;
  options.dir = "/proc";  // it has no free bytes
  EXPECT_EQ(BufferBytesOf(options), uint64_t{32} << 20);
}

TEST(BufferBytes, DoubleOnARoomyDisk) {
  LmdbOptions options;
  options.dir = testing::TempDir();
  if (std::filesystem::space(options.dir).available < uint64_t{2} << 30) GTEST_SKIP();
  EXPECT_EQ(BufferBytesOf(options), uint64_t{64} << 20);
}

}  // namespace
}  // namespace cartwheel
