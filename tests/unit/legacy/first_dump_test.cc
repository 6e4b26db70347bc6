// RESTORE with the dumps of the first release. redis-tests/upgrades/ restores real ones.
#include <gtest/gtest.h>

#include "tests/unit/commands/key_runner.h"
#include "tests/unit/legacy/first_writer.h"

namespace cartwheel::legacy {
namespace {

TEST(FirstDumpTest, RestoreKeepsAllSiblingsInTheirOrder) {
  const std::string dump = FirstDumpOf({"new", "", "old"});
  const int64_t at = kWall + 5;
  const Versions versions{{at, "new"}, {at, ""}, {at, "old"}};
  Expect(Apply({"restore", "k", "5", dump}, {}), kOk, versions);
  Expect(Apply({"restore", "k", "5", dump, "REPLACE"}, Holding("v")), kOk, versions);
  Expect(Apply({"restore", "k", "5", dump}, Holding("v")),
         ErrorLine("BUSYKEY Target key name already exists."), kLeft);
  Expect(Apply({"restore", "k", "5", dump, "REPLACE", "ABSTTL"}, Holding("v")), kOk, kRemoved);
}

TEST(FirstDumpTest, ADamagedDumpGetsTheUsualErrorAndChangesNothing) {
  const auto expect_refusal = [](const std::string& dump, std::string_view line) {
    Expect(Apply({"restore", "k", "0", dump, "REPLACE"}, Holding("v")), ErrorLine(line), kLeft);
  };
  const std::string dump = FirstDumpOf({"a", "b"});
  for (size_t at = 0; at < dump.size(); ++at) {
    std::string changed = dump;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    expect_refusal(changed, "ERR DUMP payload version or checksum are wrong");
    expect_refusal(dump.substr(0, at), "ERR DUMP payload version or checksum are wrong");
  }
  using namespace std::string_literals;
  for (const std::string& copies : {"\0"s, "\2\0\1a"s, "\1\0\5a"s, "\1\0\1ab"s}) {
    expect_refusal(SealedDump(copies), "ERR Bad data format");
  }
}

TEST(FirstDumpTest, TheLimitsOfAKeyHold) {
  KeyRunner keys({{"k", {}}});
  keys.settings.siblings_max = 2;
  keys.settings.max_key_bytes = kMaxValue;
  const auto restore = [&keys](const std::vector<std::string>& values) {
    return keys.Run({"restore", "k", "0", FirstDumpOf(values)});
  };
  const std::string longest(kMaxValue, 'x');
  EXPECT_TRUE(restore({"a", "b", "c"}).starts_with("-TOOMANYSIBLINGS "));
  EXPECT_NE(restore({longest + "x"}).find("proto-max-bulk-len"), std::string::npos);
  EXPECT_NE(restore({longest, "x"}).find("object-max-bytes"), std::string::npos);
  EXPECT_EQ(keys.WrittenTo("k"), kLeft);
  EXPECT_EQ(restore({longest, ""}), kOk);
}

}  // namespace
}  // namespace cartwheel::legacy
