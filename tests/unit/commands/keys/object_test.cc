// OBJECT and MEMORY USAGE of collections.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/decimal.h"
#include "tests/unit/commands/key_runner.h"
#include "values/rdb/dump_writer.h"

namespace cartwheel {
namespace {

// Each name with the same value, or the score 1.
std::string Dumped(uint8_t type, const std::vector<std::string>& names, std::string_view value) {
  DumpWriter out(type);
  out.Count(names.size());
  for (const std::string& name : names) {
    out.String(name);
    if (type == kDumpedHash) out.String(value);
    if (type == kDumpedSortedSet) out.Score(1);
  }
  return out.Finish();
}

class ObjectTest : public testing::Test {
 protected:
  std::string EncodingOf(uint8_t type, const std::vector<std::string>& names,
                         std::string_view value = "v") {
    EXPECT_EQ(keys_.Run({"restore", "k", "0", Dumped(type, names, value), "replace"}), kOk);
    return keys_.Run({"object|encoding", "encoding", "k"});
  }

  KeyRunner keys_{{{"k", {}}}};
};

TEST_F(ObjectTest, SetsOfIntegers) {
  EXPECT_EQ(EncodingOf(kDumpedSet, {"1", "-9223372036854775808"}), Bulk("intset"));
  EXPECT_EQ(EncodingOf(kDumpedSet, {"1", "01"}), Bulk("listpack"));
  EXPECT_EQ(EncodingOf(kDumpedSet, {"1", "9223372036854775808"}), Bulk("listpack"));
  keys_.settings.values.set_max_intset_entries = 1;
  EXPECT_EQ(EncodingOf(kDumpedSet, {"1", "2"}), Bulk("listpack"));
  EXPECT_EQ(EncodingOf(kDumpedSet, {"1"}), Bulk("intset"));
}

TEST_F(ObjectTest, SmallSetsOfTexts) {
  std::vector<std::string> names = {std::string(64, 'x')};
  while (names.size() < 128) names.push_back(std::to_string(names.size()));
  EXPECT_EQ(EncodingOf(kDumpedSet, names), Bulk("listpack"));
  names.emplace_back("more");
  EXPECT_EQ(EncodingOf(kDumpedSet, names), Bulk("hashtable"));
  EXPECT_EQ(EncodingOf(kDumpedSet, {std::string(65, 'x')}), Bulk("hashtable"));
}

TEST_F(ObjectTest, AListIsAListpackUpToItsBytes) {
  keys_.settings.max_value_bytes = 1 << 20;
  const std::pair<std::string, size_t> most_of_each[] = {{"127", 4092},
                                                         {"-4096", 2728},
                                                         {"4096", 2046},
                                                         {"32768", 1637},
                                                         {"-8388609", 1364},
                                                         {"2147483648", 818},
                                                         {"a", 2728},
                                                         {std::string(64, 'x'), 122},
                                                         {std::string(126, 'x'), 62},
                                                         {std::string(8178, 'x'), 1}};
  for (const auto& [element, most] : most_of_each) {
    EXPECT_EQ(EncodingOf(kDumpedList, std::vector(most, element)), Bulk("listpack")) << element;
    EXPECT_EQ(EncodingOf(kDumpedList, std::vector(most + 1, element)), Bulk("quicklist"))
        << element;
  }
  keys_.settings.values.list_max_listpack_size = -1;
  EXPECT_EQ(EncodingOf(kDumpedList, {std::string(4090, 'x')}), Bulk("quicklist"));
  keys_.settings.values.list_max_listpack_size = INT32_MIN;
  EXPECT_EQ(EncodingOf(kDumpedList, {std::string(65000, 'x')}), Bulk("listpack"));
  EXPECT_EQ(EncodingOf(kDumpedList, {std::string(66000, 'x')}), Bulk("quicklist"));
}

TEST_F(ObjectTest, APositiveSizeCountsTheElementsOfAList) {
  keys_.settings.max_value_bytes = 1 << 20;
  keys_.settings.values.list_max_listpack_size = 2;
  EXPECT_EQ(EncodingOf(kDumpedList, {"a", "b"}), Bulk("listpack"));
  EXPECT_EQ(EncodingOf(kDumpedList, {"a", "b", "c"}), Bulk("quicklist"));
  EXPECT_EQ(EncodingOf(kDumpedList, {std::string(8192, 'x')}), Bulk("quicklist"));
  keys_.settings.values.list_max_listpack_size = 0;
  EXPECT_EQ(EncodingOf(kDumpedList, {"a"}), Bulk("listpack"));
}

TEST_F(ObjectTest, SmallHashes) {
  const std::string most(64, 'x');
  const std::string more(65, 'x');
  EXPECT_EQ(EncodingOf(kDumpedHash, {"a", most}, most), Bulk("listpack"));
  EXPECT_EQ(EncodingOf(kDumpedHash, {"a", more}), Bulk("hashtable"));
  EXPECT_EQ(EncodingOf(kDumpedHash, {"a"}, more), Bulk("hashtable"));
  keys_.settings.values.hash_max_listpack_value = 65;
  EXPECT_EQ(EncodingOf(kDumpedHash, {"a", "b"}, more), Bulk("listpack"));
  keys_.settings.values.hash_max_listpack_entries = 1;
  EXPECT_EQ(EncodingOf(kDumpedHash, {"a", "b"}), Bulk("hashtable"));
}

TEST_F(ObjectTest, SmallSortedSets) {
  EXPECT_EQ(EncodingOf(kDumpedSortedSet, {"a", std::string(64, 'x')}), Bulk("listpack"));
  EXPECT_EQ(EncodingOf(kDumpedSortedSet, {"a", std::string(65, 'x')}), Bulk("skiplist"));
  keys_.settings.values.zset_max_listpack_entries = 1;
  EXPECT_EQ(EncodingOf(kDumpedSortedSet, {"a", "b"}), Bulk("skiplist"));
  keys_.settings.values.zset_max_listpack_value = 0;
  EXPECT_EQ(EncodingOf(kDumpedSortedSet, {"a"}), Bulk("skiplist"));
}

TEST_F(ObjectTest, OneOwnerAndAllBytes) {
  EXPECT_EQ(EncodingOf(kDumpedSet, {"1"}), Bulk("intset"));
  EXPECT_EQ(keys_.Run({"object|refcount", "refcount", "k"}), Number(1));
  const auto bytes = [this] {
    const std::string reply = keys_.Run({"memory|usage", "usage", "k", "samples", "5"});
    return ParseInteger(std::string_view(reply).substr(1, reply.size() - 3)).value_or(0);
  };
  const int64_t before = bytes();
  EXPECT_GT(before, 0);
  EncodingOf(kDumpedSet, {"1", std::string(1000, 'x')});
  EXPECT_GE(bytes(), before + 1000);
}

}  // namespace
}  // namespace cartwheel
