// DUMP and RESTORE. tests/unit/values/rdb/ tests the forms of their payloads.
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/commands/key_runner.h"
#include "tests/unit/values/rdb/rdb_files.h"
#include "values/rdb/dump_writer.h"

namespace cartwheel {
namespace {

std::string DumpOf(std::string_view text) {
  DumpWriter out(kDumpedString);
  out.String(text);
  return out.Finish();
}

// The bytes between the header and the end of a bulk reply.
std::string BytesOf(const std::string& bulk) {
  const size_t begin = bulk.find('\n') + 1;
  return bulk.substr(begin, bulk.size() - begin - 2);
}

TEST(DumpsTest, ADumpHasTheNewestVersionAlone) {
  Expect(Apply({"dump", "k"}, Siblings("b", "a")), Bulk(DumpOf("a")), kLeft);
  Expect(Apply({"dump", "k"}, {}), kNull, kLeft);
}

TEST(DumpsTest, RestoreMakesWhatDumpGave) {
  const std::string dump = DumpOf("a");
  Expect(Apply({"restore", "k", "5", dump}, {}), kOk, One("a", kWall + 5));
  Expect(Apply({"restore", "k", "5", dump}, Holding("v")),
         ErrorLine("BUSYKEY Target key name already exists."), kLeft);
  Expect(Apply({"restore", "k", "0", dump, "REPLACE"}, Holding("v", kWall + 9)), kOk, One("a"));
  // A value that has already expired deletes the value that it would have replaced.
  Expect(Apply({"restore", "k", "5", dump, "REPLACE", "ABSTTL"}, Holding("v")), kOk, kRemoved);
  Expect(Apply({"restore", "k", "5", dump, "ABSTTL"}, {}), kOk, kLeft);
}

TEST(DumpsTest, ADumpOfALaterVersionIsJudgedByItsType) {
  DumpWriter out(kDumpedString);
  out.String("a");
  const std::string dump = out.Finish(kNewestRedisRdb + 1);
  KeyRunner keys({{"k", Holding("old")}});
  EXPECT_EQ(keys.Run({"restore", "k", "0", dump, "REPLACE"}), kOk);
  EXPECT_EQ(keys.Run({"get", "k"}), Bulk("a"));
}

TEST(DumpsTest, ADumpOfACompactHashNeedsNoChecksum) {
  DumpWriter out(31);
  out.Raw("\1\1\1f\1v");
  const std::string dump = out.Finish(15);
  const auto without_checksum = [](std::string bytes) {
    return bytes.replace(bytes.size() - 8, 8, 8, '\0');
  };
  for (const std::string& bytes : {dump, without_checksum(dump)}) {
    KeyRunner keys({{"k", {}}});
    EXPECT_EQ(keys.Run({"restore", "k", "0", bytes}), kOk);
    EXPECT_EQ(keys.Run({"hget", "k", "f"}), Bulk("v"));
  }
  DumpWriter older(kDumpedString);
  older.String("a");
  KeyRunner keys({{"k", {}}});
  EXPECT_TRUE(keys.Run({"restore", "k", "0", without_checksum(older.Finish())}).starts_with('-'));
}

TEST(DumpsTest, CollectionsComeBackAsTheyWere) {
  KeyRunner keys({{"h", {}}, {"s", {}}, {"z", {}}, {"k", Holding("old")}});
  keys.Run({"hset", "h", "a", "1", "b", ""});
  const std::string hash = BytesOf(keys.Run({"dump", "h"}));
  EXPECT_EQ(keys.Run({"restore", "k", "100", hash, "REPLACE"}), kOk);
  EXPECT_EQ(keys.Run({"type", "k"}), "+hash\r\n");
  EXPECT_EQ(keys.Run({"hget", "k", "a"}), Bulk("1"));
  EXPECT_EQ(keys.Run({"hget", "k", "b"}), Bulk(""));
  EXPECT_EQ(keys.Run({"hlen", "k"}), Number(2));
  EXPECT_EQ(keys.Run({"pttl", "k"}), Number(100));
  // A string takes the place of a hash.
  EXPECT_EQ(keys.Run({"restore", "k", "0", DumpOf("a"), "REPLACE"}), kOk);
  EXPECT_EQ(keys.Run({"get", "k"}), Bulk("a"));

  DumpWriter set(kDumpedSet);
  set.Count(1);
  set.String("7");
  const std::string members = set.Finish();
  EXPECT_EQ(keys.Run({"restore", "s", "0", members}), kOk);
  EXPECT_EQ(keys.Run({"dump", "s"}), Bulk(members));
  EXPECT_EQ(keys.Run({"type", "s"}), "+set\r\n");

  DumpWriter sorted(kDumpedSortedSet);
  sorted.Count(1);
  sorted.String("a");
  sorted.Score(-2.5);
  const std::string scores = sorted.Finish();
  EXPECT_EQ(keys.Run({"restore", "z", "0", scores}), kOk);
  EXPECT_EQ(keys.Run({"dump", "z"}), Bulk(scores));
  EXPECT_EQ(keys.Run({"type", "z"}), "+zset\r\n");
}

TEST(DumpsTest, ARefusedDumpChangesNothing) {
  const std::string damaged = "garbage of more than ten bytes";
  Expect(Apply({"restore", "k", "0", damaged, "REPLACE"}, Holding("v")),
         ErrorLine("ERR DUMP payload version or checksum are wrong"), kLeft);
  const std::string list = DumpWriter(1).Finish();
  Expect(Apply({"restore", "k", "0", list, "REPLACE"}, Holding("v")),
         ErrorLine("ERR Bad data format"), kLeft);
  const std::string longer(kMaxValue + 1, 'x');
  Expect(Apply({"restore", "k", "0", DumpOf(longer), "REPLACE"}, Holding("v")),
         ErrorLine(kValueTooLong), kLeft);
  KeyRunner keys({{"k", {}}});
  keys.settings.max_key_bytes = 10;
  EXPECT_EQ(keys.Run({"restore", "k", "0", DumpOf("ten bytes and more")}), ErrorLine(kKeyTooLarge));
  // Redis looks at the key before the payload, and at the options before both.
  Expect(Apply({"restore", "k", "x", damaged}, Holding("v")),
         ErrorLine("BUSYKEY Target key name already exists."), kLeft);
  Expect(Apply({"restore", "k", "x", damaged}, {}), ErrorLine(kNotAnInteger), kLeft);
  Expect(Apply({"restore", "k", "x", damaged, "FOO"}, Holding("v")), ErrorLine("ERR syntax error"),
         kLeft);
}

std::string EventsOf(const Words& words, const Object& object) {
  KeyRunner keys({{"k", object}});
  ProgramCall call = CallOf(words);
  call.wants_events = true;
  keys.Run(call);
  std::string names;
  for (const KeyspaceEvent& event : keys.outcome().events) names += event.name + " ";
  return names;
}

TEST(DumpsTest, AKeyThatIsReplacedIsANewOne) {
  const std::string dump = DumpOf("a");
  DumpWriter set(kDumpedSet);
  set.Count(1);
  set.String("7");
  const std::string members = set.Finish();
  for (const std::string& value : {dump, members}) {
    EXPECT_EQ(EventsOf({"restore", "k", "0", value}, {}), "new restore ");
    EXPECT_EQ(EventsOf({"restore", "k", "0", value, "REPLACE"}, Holding("v")), "new restore ");
    EXPECT_EQ(EventsOf({"restore", "k", "5", value, "REPLACE", "ABSTTL"}, Holding("v")), "del ");
    EXPECT_EQ(EventsOf({"restore", "k", "5", value, "ABSTTL"}, {}), "");
  }
}

TEST(DumpsTest, RestoreLeavesOutFieldsThatHaveExpired) {
  const auto hash_until = [](int64_t second_ms) {
    return ExpiringHash(RdbFamily::kValkey, kWall,
                        {{"a", "1", 0, kWall}, {"b", "2", 0, second_ms}});
  };
  KeyRunner keys({{"k", {}}});
  EXPECT_EQ(keys.Run({"restore-asking", "k", "0", hash_until(0)}), kOk);
  EXPECT_EQ(BulksIn(keys.Run({"hkeys", "k"})), std::vector<std::string>{"b"});
  EXPECT_EQ(keys.Run({"restore", "k", "9", hash_until(kWall), "REPLACE"}), kOk);
  EXPECT_EQ(keys.Run({"exists", "k"}), Number(0));
}

TEST(DumpsTest, TheDeadlinesOfFieldsTravel) {
  const std::vector<DumpedElement> fields = {{"a", "1", 0, kWall + 7}, {"b", "2"}};
  const std::string of_valkey = ExpiringHash(RdbFamily::kValkey, kWall, fields);
  KeyRunner keys({{"k", {}}});
  EXPECT_EQ(keys.Run({"restore", "k", "0", of_valkey}), kOk);
  EXPECT_EQ(keys.Run({"hpttl", "k", "FIELDS", "2", "a", "b"}), "*2\r\n:7\r\n:-1\r\n");
  EXPECT_EQ(keys.Run({"dump", "k"}), Bulk(ExpiringHash(RdbFamily::kRedis, kWall + 7, fields)));
}

TEST(DumpsTest, SiblingsAreRestoredWithTheirOwnExpiries) {
  const std::string later = std::to_string(kWall + 5);
  const Words words = {"dyn.restore-siblings", "k", "NX", "7", "old", later, "a", "0", "b"};
  Expect(Apply(words, {}), kOk, Versions{{kWall + 5, "a"}, {0, "b"}});
  Expect(Apply(words, Holding("v")), ErrorLine("BUSYKEY Target key name already exists."), kLeft);
  Expect(Apply({"dyn.restore-siblings", "k", "REPLACE", "0", "a"}, Holding("v")), kOk, One("a"));
  Expect(Apply({"dyn.restore-siblings", "k", "NX", "0", "a", "0"}, {}),
         ErrorLine("ERR syntax error"), kLeft);
}

TEST(DumpsTest, APartMayComeTwiceButNeedsTheEarlierOnes) {
  const auto part_of = [](uint8_t type, std::string_view element) {
    DumpWriter out(type);
    out.Count(1);
    out.String(element);
    return out.Finish();
  };
  const std::string changed =
      ErrorLine("ERR the key was changed, deleted or evicted between two of its parts");
  KeyRunner keys({{"l", {}}, {"s", {}}});
  EXPECT_EQ(keys.Run({"dyn.restore-part", "s", "1", part_of(kDumpedSet, "b")}), changed);
  EXPECT_EQ(keys.Run({"restore", "l", "0", part_of(kDumpedList, "a")}), kOk);
  EXPECT_EQ(keys.Run({"dyn.restore-part", "l", "2", part_of(kDumpedList, "c")}), changed);
  EXPECT_EQ(keys.Run({"dyn.restore-part", "l", "1", part_of(kDumpedList, "b")}), kOk);
  EXPECT_EQ(keys.Run({"dyn.restore-part", "l", "1", part_of(kDumpedList, "b")}), kOk);
  EXPECT_EQ(keys.Run({"dyn.restore-part", "l", "0", part_of(kDumpedSet, "b")}),
            ErrorLine(kWrongType));
  EXPECT_EQ(BulksIn(keys.Run({"lrange", "l", "0", "-1"})), (std::vector<std::string>{"a", "b"}));
}

}  // namespace
}  // namespace cartwheel
