#include "base/bytes.h"

#include <gtest/gtest.h>

#include "base/coding.h"
#include "base/rope.h"

namespace cartwheel {
namespace {

TEST(BytesTest, KeepsItsTextThroughCopiesAndMoves) {
  for (const size_t size : {0, 1, 24, 25, 255, 256, 5000}) {
    const std::string text(size, 'x');
    Bytes first = std::string(text);
    Bytes second = "a text that is too long to stand inside";
    second = first;
    const Bytes third = std::move(first);
    EXPECT_TRUE(second == text && third == second) << size;
  }
}

TEST(BytesTest, SharesOnlyItsOwnLargeParts) {
  Bytes whole = std::string(2 * Bytes::kLarge, 'w');
  const std::string foreign(Bytes::kLarge, 'w');
  const Bytes part = whole.Keep(whole.view().substr(1, Bytes::kLarge));
  EXPECT_TRUE(whole.Contains(part));
  EXPECT_FALSE(whole.Contains(whole.Keep(whole.view().substr(1, 100))));
  EXPECT_FALSE(whole.Keep(foreign).Contains(foreign));
  whole.clear();
  EXPECT_TRUE(part == foreign);
}

TEST(RopeTest, JoinsSharedAndCopiedParts) {
  const Bytes large = std::string(Bytes::kLarge, 'l');
  Rope inner(large);
  inner.tail()->append("cd");
  Rope rope(Bytes("ab"));
  EXPECT_TRUE(rope.is_flat());
  rope.Append(inner);
  EXPECT_TRUE(rope.Flatten() == "ab" + std::string(large) + "cd");
  int shared = 0;
  rope.ForEach([&](std::string_view piece) { shared += large.Contains(piece) ? 1 : 0; });
  EXPECT_EQ(shared, 1);
  std::string range = "....";
  rope.CopyTo(Bytes::kLarge, 3, range.data());
  EXPECT_EQ(range, "llc.");
}

TEST(WriterTest, WritesWhatThePutFunctionsWrite) {
  std::string expected;
  std::string written;
  Writer out(&written);
  for (size_t size = 0; size < 300; ++size) {
    const std::string text(size, static_cast<char>(size));
    PutBytes(&expected, text);
    PutVarint(&expected, UINT64_MAX >> size % 64);
    PutFixed64(&expected, size);
    out.Bytes(text);
    out.Varint(UINT64_MAX >> size % 64);
    out.Fixed64(size);
  }
  out.Flush();
  EXPECT_TRUE(written == expected);
}

}  // namespace
}  // namespace cartwheel
