#include <gtest/gtest.h>

#include "commands/streams/stream.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

// The entries of a test have the field "f" and the value "v".
std::string EntriesReply(const Words& ids) {
  std::string reply = "*" + std::to_string(ids.size()) + "\r\n";
  for (const std::string_view id : ids)
    reply += "*2\r\n" + Bulk(std::string(id)) + "*2\r\n" + Bulk("f") + Bulk("v");
  return reply;
}

class StreamsTest : public testing::Test {
 protected:
  std::string Run(const Words& words) { return keys_.Run(words); }
  void Add(const Words& ids) {
    for (const std::string_view id : ids) Run({"xadd", "s", id, "f", "v"});
  }
  void Expect(const Words& ids, std::string_view key = "s") {
    EXPECT_EQ(Run({"xrange", key, "-", "+"}), EntriesReply(ids));
    EXPECT_EQ(Run({"xlen", key}), Number(static_cast<int64_t>(ids.size())));
  }

  KeyRunner keys_{{{"s", {}}, {"t", {}}, {"string", Holding("x")}}};
};

TEST_F(StreamsTest, IdsGrowAlsoWhenTheClockGoesBack) {
  EXPECT_EQ(Run({"xadd", "s", "*", "f", "v"}), Bulk("1000000-0"));
  EXPECT_EQ(Run({"xadd", "s", "*", "f", "v"}), Bulk("1000000-1"));
  EXPECT_EQ(Run({"xadd", "s", "2000000-*", "f", "v"}), Bulk("2000000-0"));
  EXPECT_EQ(Run({"xadd", "s", "*", "f", "v"}), Bulk("2000000-1"));
  const std::string too_small =
      ErrorLine("ERR The ID specified in XADD is equal or smaller than the target stream top item");
  EXPECT_EQ(Run({"xadd", "s", "2000000-1", "f", "v"}), too_small);
  EXPECT_EQ(Run({"xadd", "s", "1-*", "f", "v"}), too_small);
  EXPECT_EQ(Run({"xadd", "string", "*", "f", "v"}), ErrorLine(kWrongType));
  EXPECT_EQ(Run({"xadd", "t", "NOMKSTREAM", "*", "f", "v"}), kNull);
  EXPECT_EQ(Run({"exists", "t"}), Number(0));
}

TEST_F(StreamsTest, AStreamOutlivesItsEntries) {
  Add({"1-1", "1-2"});
  EXPECT_EQ(Run({"xdel", "s", "1-1", "1-2", "1-3"}), Number(2));
  Expect({});
  EXPECT_EQ(Run({"exists", "s"}), Number(1));
  EXPECT_EQ(Run({"xadd", "s", "1-*", "f", "v"}), Bulk("1-3"));
  EXPECT_EQ(Run({"del", "s"}), Number(1));
  EXPECT_EQ(Run({"xadd", "s", "1-1", "f", "v"}), Bulk("1-1"));
}

TEST_F(StreamsTest, RangesHaveOpenEnds) {
  Add({"1-1", "1-2", "2-0", "3-0"});
  EXPECT_EQ(Run({"xrange", "s", "1", "2"}), EntriesReply({"1-1", "1-2", "2-0"}));
  EXPECT_EQ(Run({"xrange", "s", "(1-1", "(3-0"}), EntriesReply({"1-2", "2-0"}));
  EXPECT_EQ(Run({"xrange", "s", "-", "+", "COUNT", "1"}), EntriesReply({"1-1"}));
  EXPECT_EQ(Run({"xrevrange", "s", "+", "(1-1", "COUNT", "2"}), EntriesReply({"3-0", "2-0"}));
  EXPECT_EQ(Run({"xrevrange", "s", "1", "-"}), EntriesReply({"1-2", "1-1"}));
  EXPECT_EQ(Run({"xrange", "s", "x", "+"}), ErrorLine(kInvalidStreamId));
  EXPECT_EQ(Run({"xread", "STREAMS", "string", "x"}), ErrorLine(kWrongType));
  EXPECT_EQ(Run({"xread", "STREAMS", "s", "t", "2-0", "0"}),
            "*1\r\n*2\r\n" + Bulk("s") + EntriesReply({"3-0"}));
}

TEST_F(StreamsTest, TrimsExactlyOrByNodes) {
  keys_.settings.values.stream_node_max_entries = 4;
  for (int i = 1; i <= 10; ++i) Add({std::to_string(i)});
  EXPECT_EQ(Run({"xtrim", "s", "MAXLEN", "~", "7"}), Number(0));
  EXPECT_EQ(Run({"xtrim", "s", "MAXLEN", "~", "5", "LIMIT", "3"}), Number(0));
  EXPECT_EQ(Run({"xtrim", "s", "MAXLEN", "~", "5"}), Number(4));
  EXPECT_EQ(Run({"xtrim", "s", "MINID", "6"}), Number(1));
  EXPECT_EQ(Run({"xtrim", "s", "MINID", "~", "9"}), Number(3));
  Expect({"9-0", "10-0"});
  EXPECT_EQ(Run({"xadd", "s", "MAXLEN", "=", "1", "11", "f", "v"}), Bulk("11-0"));
  Expect({"11-0"});
}

TEST_F(StreamsTest, AGroupSharesEntriesAndForgetsThemWhenTheyAreDone) {
  Add({"1-0", "2-0", "3-0"});
  EXPECT_EQ(Run({"xgroup|create", "create", "s", "g", "0"}), kOk);
  const auto read = [&](std::string_view consumer, std::string_view from) {
    return Run({"xreadgroup", "GROUP", "g", consumer, "COUNT", "2", "STREAMS", "s", from});
  };
  const auto reply = [](const Words& ids) {
    return "*1\r\n*2\r\n" + Bulk("s") + EntriesReply(ids);
  };
  EXPECT_EQ(read("a", ">"), reply({"1-0", "2-0"}));
  EXPECT_EQ(read("b", ">"), reply({"3-0"}));
  EXPECT_EQ(read("b", ">"), "*-1\r\n");
  EXPECT_EQ(read("a", "0"), reply({"1-0", "2-0"}));
  EXPECT_EQ(Run({"xack", "s", "g", "1-0", "1-0", "9-0"}), Number(1));
  EXPECT_EQ(read("a", "0"), reply({"2-0"}));
  EXPECT_EQ(Run({"xclaim", "s", "g", "b", "0", "2-0", "JUSTID"}), "*1\r\n" + Bulk("2-0"));
  EXPECT_EQ(read("a", "0"), reply({}));
  EXPECT_EQ(read("b", "0"), reply({"2-0", "3-0"}));
  EXPECT_EQ(Run({"xgroup|destroy", "destroy", "s", "g"}), Number(1));
  EXPECT_EQ(keys_.ObjectOf("s").elements->size(), 4U);  // the head and three entries
}

TEST_F(StreamsTest, AnEmptyPollWorksOnAFullDisk) {
  Run({"xgroup|create", "create", "s", "g", "0", "MKSTREAM"});
  keys_.workspace().set_room(Workspace::Room::kNone);
  EXPECT_EQ(Run({"xreadgroup", "GROUP", "g", "a", "STREAMS", "s", ">"}), "*-1\r\n");
  EXPECT_EQ(Run({"xclaim", "s", "g", "a", "0", "1"}), "*0\r\n");
  EXPECT_EQ(Run({"xinfo|consumers", "consumers", "s", "g"}), "*0\r\n");
}

TEST_F(StreamsTest, ACopyGoesOnAsTheOriginalWould) {
  Add({"1-0", "2-0"});
  Run({"xgroup|create", "create", "s", "g", "0"});
  Run({"xreadgroup", "GROUP", "g", "a", "STREAMS", "s", ">"});
  EXPECT_EQ(Run({"copy", "s", "t"}), Number(1));
  EXPECT_EQ(Run({"xreadgroup", "GROUP", "g", "a", "STREAMS", "t", ">"}), "*-1\r\n");
  EXPECT_EQ(Run({"xadd", "t", "2-*", "f", "v"}), Bulk("2-1"));
  EXPECT_EQ(Run({"xpending", "t", "g"}), Run({"xpending", "s", "g"}));
}

TEST_F(StreamsTest, ADumpBringsBackEntriesAndGroups) {
  Add({"1-0", "2-0", "3-0"});
  Run({"xadd", "s", "4-0", "other", "1", "fields", "2"});
  Run({"xgroup|create", "create", "s", "g", "0"});
  Run({"xreadgroup", "GROUP", "g", "a", "COUNT", "1", "STREAMS", "s", ">"});
  Run({"xreadgroup", "GROUP", "g", "b", "COUNT", "2", "STREAMS", "s", ">"});
  Run({"xdel", "s", "2-0"});
  const std::string dump = Run({"dump", "s"});
  const size_t begin = dump.find('\n') + 1;
  const std::string payload = dump.substr(begin, dump.size() - begin - 2);
  EXPECT_EQ(Run({"restore", "t", "0", payload}), kOk);
  EXPECT_EQ(Run({"xinfo|stream", "stream", "t", "FULL", "COUNT", "0"}),
            Run({"xinfo|stream", "stream", "s", "FULL", "COUNT", "0"}));
  EXPECT_EQ(Run({"dump", "t"}), dump);
  for (size_t i = 0; i + 10 < payload.size(); ++i) {
    std::string cut = payload.substr(0, i);
    EXPECT_EQ(Run({"restore", "t", "0", cut, "REPLACE"}),
              ErrorLine("ERR DUMP payload version or checksum are wrong"));
  }
}

TEST_F(StreamsTest, AnIdThatIsUsedAgainIsPendingOnceInAnyGroup) {
  const Words groups = {"a", std::string_view("a\0", 2), "b", "c"};
  for (const std::string_view reader : groups) {
    Run({"del", "s"});
    Add({"1-0"});
    for (const std::string_view group : groups) {
      Run({"xgroup|create", "create", "s", group, "0"});
      if (group != "b") Run({"xreadgroup", "GROUP", group, "c", "STREAMS", "s", ">"});
    }
    Add({"2-0"});
    Run({"xreadgroup", "GROUP", reader, "c", "STREAMS", "s", ">"});
    Run({"xtrim", "s", "MAXLEN", "0"});
    Run({"xsetid", "s", "1-0"});
    KeyRunner home({{"s", keys_.ObjectOf("s")}}, kView, {77, 1});
    EXPECT_EQ(home.Run({"xadd", "s", "2-0", "f", "v"}), Bulk("2-0"));
    home.Run({"xgroup|setid", "setid", "s", reader, "1-0"});
    home.Run({"xreadgroup", "GROUP", reader, "other", "STREAMS", "s", ">"});
    EXPECT_EQ(home.Run({"xpending", "s", reader, "2", "2", "9", "c"}), "*0\r\n");
    EXPECT_EQ(home.Run({"xack", "s", reader, "2-0", "2-0"}), Number(1));
  }
}

TEST_F(StreamsTest, ANameBehindTheEntriesIsNoEntry) {
  Add({"1-0", "2-0"});
  Object object = keys_.ObjectOf("s");
  Elements& elements = *object.elements;
  elements.Set(ElementKind::kStream, KeyOf(ElementKind::kStream, "\xf0 malformed name of a peer"),
               keys_.ObjectOf("s").elements->At(ElementKind::kStream, {}));
  Collection collection(ElementKind::kStream, kView, &object);
  EXPECT_EQ(Stream(&collection).Length(), 2U);
  EXPECT_EQ(Stream(&collection).LastId(), (StreamId{2, 0}));
}

}  // namespace
}  // namespace cartwheel
