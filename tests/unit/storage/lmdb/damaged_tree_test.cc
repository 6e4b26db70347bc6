// The disk changes bits of LMDB's own file. A read reports the damage, finds nothing, or finds a
// record whose checksum fails. No read ends the process with a signal or shows bytes that nobody
// wrote.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <string>
#include <string_view>

#include "storage/lmdb/tree/tree.h"
#include "tests/unit/storage/engine_harness.h"
#include "tests/unit/storage/records.h"

namespace cartwheel {
namespace {

constexpr int kRecords = 300;
// The step is large enough for a unit test. It is odd, so that it hits all places of a page.
constexpr size_t kStep = 331;

std::string KeyOf(int i) { return "key" + std::to_string(i); }

std::string RecordOf(int i) {
  // Some are large: LMDB keeps those in pages of their own.
  return TestRecord(KeyOf(i), 1, std::string(i % 97 == 0 ? 9000 : 60, 'v'));
}

std::string MakeTree(const std::string& path) {
  {
    ObjectBuffer buffer;
    for (int i = 0; i < kRecords; ++i) buffer.Set(TestPosition(KeyOf(i)), Image(RecordOf(i)), 1);
    const auto tree = Tree::Open(path, 1 << 24);
    EXPECT_TRUE(tree);
    const auto entries = buffer.InOrder();
    const LeafChanges leaves;
    const auto outcome = (*tree)->WriteBatch({entries, &leaves, LogMark{1, 1}}, {});
    EXPECT_TRUE(outcome && *outcome == Tree::BatchOutcome::kDone);
  }
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

struct Tally {
  int errors = 0;
  int missing = 0;
  int damaged = 0;
  int wrong = 0;
};

void ReadAll(Tree* tree, Tally* seen) {
  for (int i = 0; i < kRecords; ++i) {
    const auto found = tree->Get(TestPosition(KeyOf(i)));
    if (!found) {
      ++seen->errors;
    } else if (!found->has_value()) {
      ++seen->missing;
    } else if (!RecordIntact(**found)) {
      ++seen->damaged;
    } else {
      seen->wrong += **found == RecordOf(i) ? 0 : 1;
    }
  }
  auto cursor = tree->Seek({0, 0, 0}, kLastPosition);
  if (!cursor) {
    ++seen->errors;
    return;
  }
  // A damaged branch may lead in a circle.
  for (int steps = 0; (*cursor)->valid() && steps < 2 * kRecords; ++steps) {
    const std::string_view image = (*cursor)->image();
    seen->damaged += RecordIntact(image) ? 0 : 1;
    if (!(*cursor)->Next()) {
      ++seen->errors;
      return;
    }
  }
}

TEST(DamagedTree, IsReadWithoutASignalAndWithoutWrongBytes) {
  ScratchDirectory directory;
  const std::string path = directory.path() + "/tree.mdb";
  const std::string whole = MakeTree(path);
  ASSERT_GT(whole.size(), 100'000U);
  Tally seen;
  for (size_t at = 0; at < whole.size(); at += kStep) {
    SCOPED_TRACE(at);
    std::string bytes = whole;
    bytes[at] = static_cast<char>(bytes[at] ^ 1 << at % 8);
    std::filesystem::remove(path + "-lock");
    std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
    const auto tree = Tree::Open(path, 1 << 24);
    if (!tree) continue;
    LeafTable leaves;
    if ((*tree)->LoadLeaves(&leaves)) (void)(*tree)->LoadMark();
    ReadAll(tree->get(), &seen);
  }
  EXPECT_EQ(seen.wrong, 0);
  EXPECT_GT(seen.errors, 0);
  EXPECT_GT(seen.damaged, 100);
}

// Reading an unreadable page through a map raises a signal. Here the file ends before the page.
TEST(DamagedTree, SaysWhenAPageCannotBeRead) {
  ScratchDirectory directory;
  const std::string path = directory.path() + "/tree.mdb";
  const std::string whole = MakeTree(path);
  const auto tree = Tree::Open(path, 1 << 24);
  ASSERT_TRUE(tree);
  Tally before;
  ReadAll(tree->get(), &before);
  ASSERT_EQ(before.errors + before.missing + before.damaged + before.wrong, 0);
  std::filesystem::resize_file(path, 8192);
  Tally after;
  ReadAll(tree->get(), &after);
  EXPECT_GE(after.errors, kRecords);
  EXPECT_EQ(after.missing + after.damaged + after.wrong, 0);
  std::filesystem::resize_file(path, whole.size());
}

TEST(DamagedTree, ATreeOfAnotherFormatIsRefusedInOneLine) {
  ScratchDirectory directory;
  const std::string path = directory.path() + "/tree.mdb";
  std::string bytes = MakeTree(path);
  constexpr std::string_view kKey = "format";
  const std::string first("\x01\0\0\0\0\0\0\0", 8);
  // In every version of its page.
  for (size_t at = 0; (at = bytes.find(kKey, at)) != std::string::npos;) {
    at += kKey.size();
    bytes.replace(at, first.size(), first);
  }
  std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
  const auto tree = Tree::Open(path, 1 << 24);
  ASSERT_FALSE(tree);
  EXPECT_EQ(tree.error().message, path + ": was written by another version of Cartwheel");
}

}  // namespace
}  // namespace cartwheel
