#include "cluster/strict/shared/bundle.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

namespace cartwheel::strict {
namespace {

class BundleTest : public testing::Test {
 protected:
  using Texts = std::vector<std::string>;

  std::string Write(const Texts& batches) {
    BundleWriter writer;
    writer.AddMate(7);
    for (const std::string& batch : batches) writer.Add(Rope(Bytes(batch)));
    return writer.Finish(&compressor_).Flatten();
  }
  // The first batch follows one of an earlier ballot.
  std::optional<Texts> Read(std::string_view bytes, uint64_t count) {
    FeedRequest bundle;
    Serial at = bundle.previous = {{1, 1, 1}, 10};
    bundle.serial = {{1, 2, 1}, 10 + count};
    bundle.batch = bytes;
    Texts batches;
    const bool is_sound = ForEachBatchOf(bundle, &compressor_, [&](const FeedRequest& one) {
      EXPECT_EQ(one.previous, at);
      at = {bundle.serial.ballot, at.number + 1};
      EXPECT_EQ(one.serial, at);
      batches.emplace_back(one.batch);
    });
    return is_sound ? std::optional(batches) : std::nullopt;
  }

  Compressor compressor_;
};

TEST_F(BundleTest, HasItsFormat) {
  EXPECT_EQ(Write({"x", "yz"}), std::string("\10\7\0\0\0\0\0\0\0\0\1x\2yz", 15));
}

TEST_F(BundleTest, KeepsBatchesOfAnySize) {
  for (const size_t size : {0, 1, 1000, 100'000, 2 << 20}) {
    const Texts batches{"first", std::string(size, 'b'), "last"};
    EXPECT_TRUE(Read(Write(batches), 3) == batches) << size;
  }
}

TEST_F(BundleTest, RefusesMissingBytesAndAWrongCount) {
  for (const size_t size : {1, 1000}) {
    const std::string bytes = Write({std::string(size, 'a'), "b"});
    EXPECT_FALSE(Read(bytes, 1));
    EXPECT_FALSE(Read(bytes, 3));
    for (size_t kept = 0; kept < bytes.size(); ++kept)
      EXPECT_FALSE(Read(bytes.substr(0, kept), 2)) << kept;
  }
}

TEST_F(BundleTest, ExpandsToNoMoreThanAWriterCompresses) {
  std::string batches;
  PutBytes(&batches, std::string(2 << 20, 'b'));
  EXPECT_FALSE(Read(std::string("\0\1", 2).append(compressor_.Compress(batches)), 1));
}

}  // namespace
}  // namespace cartwheel::strict
