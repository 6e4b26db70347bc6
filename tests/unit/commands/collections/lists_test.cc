#include <gtest/gtest.h>

#include "commands/collections/bulk_batch.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

std::string ListReply(const std::vector<std::string>& elements) {
  std::string reply = "*" + std::to_string(elements.size()) + "\r\n";
  for (const std::string& element : elements) reply += Bulk(element);
  return reply;
}

class ListsTest : public testing::Test {
 protected:
  std::string Run(const Words& words) { return keys_.Run(words); }
  void Expect(const std::vector<std::string>& elements, std::string_view key = "l") {
    EXPECT_EQ(Run({"lrange", key, "0", "-1"}), ListReply(elements));
  }

  KeyRunner keys_{{{"l", {}}, {"m", {}}, {"s", Holding("x")}}};
};

TEST_F(ListsTest, ElementsComeAndGoAtBothEnds) {
  EXPECT_EQ(Run({"rpush", "l", "c", "d"}), Number(2));
  EXPECT_EQ(Run({"lpush", "l", "b", "a"}), Number(4));
  EXPECT_EQ(Run({"rpush", "l", "e"}), Number(5));
  Expect({"a", "b", "c", "d", "e"});
  EXPECT_EQ(Run({"lpop", "l"}), Bulk("a"));
  EXPECT_EQ(Run({"rpop", "l", "2"}), ListReply({"e", "d"}));
  EXPECT_EQ(Run({"lpop", "l", "0"}), ListReply({}));
  EXPECT_EQ(Run({"lpop", "l", "9"}), ListReply({"b", "c"}));
  EXPECT_EQ(Run({"exists", "l"}), Number(0));
  EXPECT_EQ(Run({"lpop", "l"}), kNull);
  EXPECT_EQ(Run({"lpop", "l", "1"}), "*-1\r\n");
  EXPECT_EQ(Run({"lpop", "l", "-1"}), ErrorLine("ERR value is out of range, must be positive"));
}

TEST_F(ListsTest, AMoveToAnotherTypeLeavesTheElement) {
  Run({"rpush", "l", "a"});
  EXPECT_EQ(Run({"rpoplpush", "l", "s"}), ErrorLine(kWrongType));
  EXPECT_EQ(Run({"lmove", "l", "s", "LEFT", "LEFT"}), ErrorLine(kWrongType));
  EXPECT_EQ(Run({"rpoplpush", "m", "s"}), kNull);
  Expect({"a"});
}

TEST_F(ListsTest, PushXNeedsAList) {
  EXPECT_EQ(Run({"rpushx", "l", "a"}), Number(0));
  Run({"rpush", "l", "a"});
  EXPECT_EQ(Run({"lpushx", "l", "b", "c"}), Number(3));
  Expect({"c", "b", "a"});
  EXPECT_EQ(Run({"rpush", "s", "a"}), ErrorLine(kWrongType));
}

TEST_F(ListsTest, InsertsStandBesideTheirPivot) {
  Run({"rpush", "l", "a", "b"});
  for (const char* element : {"1", "2", "3", "4", "5", "6", "7", "8"}) {
    Run({"linsert", "l", "BEFORE", "b", element});
  }
  EXPECT_EQ(Run({"linsert", "l", "after", "a", "0"}), Number(11));
  EXPECT_EQ(Run({"linsert", "l", "after", "b", "c"}), Number(12));
  EXPECT_EQ(Run({"linsert", "l", "before", "a", "-"}), Number(13));
  Expect({"-", "a", "0", "1", "2", "3", "4", "5", "6", "7", "8", "b", "c"});
  EXPECT_EQ(Run({"linsert", "l", "before", "z", "y"}), Number(-1));
  EXPECT_EQ(Run({"linsert", "m", "before", "z", "y"}), Number(0));
  EXPECT_EQ(Run({"linsert", "l", "at", "z", "y"}), ErrorLine("ERR syntax error"));
}

TEST_F(ListsTest, IndicesCountFromBothEnds) {
  EXPECT_EQ(Run({"lset", "l", "0", "x"}), ErrorLine("ERR no such key"));
  Run({"rpush", "l", "a", "b", "c", "b"});
  EXPECT_EQ(Run({"lindex", "l", "-1"}), Bulk("b"));
  EXPECT_EQ(Run({"lindex", "l", "4"}), kNull);
  EXPECT_EQ(Run({"lset", "l", "-2", "C"}), kOk);
  EXPECT_EQ(Run({"lset", "l", "4", "x"}), ErrorLine("ERR index out of range"));
  EXPECT_EQ(Run({"lrange", "l", "-3", "2"}), ListReply({"b", "C"}));
  EXPECT_EQ(Run({"lrem", "l", "-1", "b"}), Number(1));
  Expect({"a", "b", "C"});
  EXPECT_EQ(Run({"ltrim", "l", "1", "1"}), kOk);
  Expect({"b"});
  EXPECT_EQ(Run({"ltrim", "l", "5", "9"}), kOk);
  EXPECT_EQ(Run({"exists", "l"}), Number(0));
}

TEST_F(ListsTest, LPosFindsFromBothEnds) {
  Run({"rpush", "l", "a", "b", "c", "b", "b"});
  EXPECT_EQ(Run({"lpos", "l", "b"}), Number(1));
  EXPECT_EQ(Run({"lpos", "l", "b", "RANK", "-2"}), Number(3));
  EXPECT_EQ(Run({"lpos", "l", "b", "RANK", "2", "COUNT", "0"}), "*2\r\n" + Number(3) + Number(4));
  EXPECT_EQ(Run({"lpos", "l", "b", "RANK", "-1", "COUNT", "2"}), "*2\r\n" + Number(4) + Number(3));
  EXPECT_EQ(Run({"lpos", "l", "b", "MAXLEN", "1"}), kNull);
  EXPECT_EQ(Run({"lpos", "l", "z", "COUNT", "1"}), "*0\r\n");
}

TEST_F(ListsTest, ElementsMoveBetweenLists) {
  Run({"rpush", "l", "a", "b", "c"});
  EXPECT_EQ(Run({"lmove", "l", "m", "LEFT", "RIGHT"}), Bulk("a"));
  EXPECT_EQ(Run({"rpoplpush", "l", "m"}), Bulk("c"));
  EXPECT_EQ(Run({"lmove", "l", "l", "RIGHT", "LEFT"}), Bulk("b"));
  Expect({"b"});
  Expect({"c", "a"}, "m");
  EXPECT_EQ(Run({"lmpop", "2", "l", "m", "RIGHT", "COUNT", "5"}),
            "*2\r\n" + Bulk("l") + ListReply({"b"}));
  EXPECT_EQ(Run({"lmpop", "2", "l", "m", "LEFT"}), "*2\r\n" + Bulk("m") + ListReply({"c"}));
  EXPECT_EQ(Run({"rpoplpush", "l", "m"}), kNull);
}

TEST_F(ListsTest, ADumpBringsBackTheOrder) {
  Run({"rpush", "l", "b", "a", "b"});
  const std::string dump = Run({"dump", "l"});
  const size_t begin = dump.find('\n') + 1;
  const std::string payload = dump.substr(begin, dump.size() - begin - 2);
  EXPECT_EQ(Run({"restore", "m", "0", payload}), kOk);
  Expect({"b", "a", "b"}, "m");
}

TEST(BulkBatch, WritesWhatSingleBulksWould) {
  std::string batched;
  std::string single;
  {
    BulkBatch bulks(ReplyWriter(&batched, Resp::k2));
    for (size_t size = 0; size < 3000; ++size) {
      const std::string bytes(size % 1100, static_cast<char>(size));
      bulks.Add(bytes);
      ReplyWriter(&single, Resp::k2).Bulk(bytes);
    }
  }
  EXPECT_TRUE(batched == single);
}

}  // namespace
}  // namespace cartwheel
