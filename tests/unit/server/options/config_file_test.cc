#include "server/options/config_file.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <sstream>

namespace cartwheel {
namespace {

// The options that a file of that text sets.
Options OptionsOf(std::string_view text) {
  Options options;
  const Result<void> parsed = ParseConfig(text, "test.conf", &options);
  EXPECT_TRUE(parsed) << parsed.error().message;
  CompleteOptions(&options);
  return options;
}

TEST(ConfigFileTest, AnUnchangedOptionStaysAsItWasWritten) {
  const std::string_view text =
      "# a comment\n\n  PORT 7001  \nbind '127.0.0.1'   ::1\n# maxclients 5\nmaxmemory 1gb\n";
  EXPECT_EQ(RewriteConfig(text, OptionsOf(text)), text);
}

TEST(ConfigFileTest, AChangedOptionChangesItsLine) {
  const std::string_view text = "timeout 1\n# between\nloglevel debug\n";
  Options options = OptionsOf(text);
  ASSERT_TRUE(SetOption(&options, "timeout", "0"));
  EXPECT_EQ(RewriteConfig(text, options), "timeout 0\n# between\nloglevel debug\n");
}

TEST(ConfigFileTest, OptionsThatWereSetElsewhereFollowUnlessTheyHaveTheirDefault) {
  const std::string_view text = "timeout 1";
  Options options = OptionsOf(text);
  ASSERT_TRUE(SetOption(&options, "maxclients", "77"));
  ASSERT_TRUE(SetOption(&options, "loglevel", "notice"));
  const std::string once = RewriteConfig(text, options);
  EXPECT_EQ(once, "timeout 1\n# Written by CONFIG REWRITE\nmaxclients 77\n");
  EXPECT_EQ(RewriteConfig(once, options), once);
}

TEST(ConfigFileTest, OfSeveralLinesForOneOptionNoneContradicts) {
  const std::string_view text = "timeout 1\ntimeout 2\n";
  EXPECT_EQ(RewriteConfig(text, OptionsOf(text)), "timeout 2\ntimeout 2\n");
}

TEST(ConfigFileTest, EveryOptionIsReadBackFromWhatWasWritten) {
  const std::pair<const char*, const char*> values[] = {
      {"bind", "127.0.0.1 ::1"},
      {"requirepass", "a \"b\\c'd#e\n\x01\xff"},
      {"client-output-buffer-limit", "normal 100 50 7"},
      {"latency-tracking-info-percentiles", "1 2.5"},
      {"notify-keyspace-events", "KEA$"},
      {"seeds", "a.example:17001,[::1]:17002"},
      {"enable-debug-command", "local"},
      {"slowlog-log-slower-than", "-1"},
      {"cluster-slot-stats-enabled", "cpu net"},
  };
  Options options = OptionsOf("");
  for (const auto& [name, value] : values) ASSERT_TRUE(SetOption(&options, name, value)) << name;
  const Options read = OptionsOf(RewriteConfig("", options));
  for (const OptionRow& row : OptionTable()) {
    EXPECT_EQ(row.print(read), row.print(options)) << row.name;
  }
}

// A directory that is removed with the test.
class ConfigFileOnDiskTest : public testing::Test {
 protected:
  void SetUp() override {
    char made[] = "/tmp/config_file_test_XXXXXX";
    ASSERT_NE(mkdtemp(made), nullptr);
    directory_ = made;
    std::ofstream(directory_ / "node.conf") << "timeout 1\n";
    ASSERT_TRUE(SetOption(&options_, "timeout", "2"));
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  static std::string TextOf(const std::filesystem::path& path) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
  }

  std::filesystem::path directory_;
  Options options_;
};

TEST_F(ConfigFileOnDiskTest, TheNewFileHasTheModeOfTheOldOneAndNothingElseStays) {
  const std::string path = directory_ / "node.conf";
  ASSERT_EQ(chmod(path.c_str(), 0640), 0);
  ASSERT_TRUE(RewriteConfigFile(path, options_));
  EXPECT_EQ(TextOf(path), "timeout 2\n");
  struct stat attributes {};
  ASSERT_EQ(stat(path.c_str(), &attributes), 0);
  EXPECT_EQ(attributes.st_mode & 07777, 0640u);
  const std::filesystem::directory_iterator files(directory_);
  EXPECT_EQ(std::distance(begin(files), end(files)), 1);
}

TEST_F(ConfigFileOnDiskTest, ASymbolicLinkIsNotFollowed) {
  const std::string link = directory_ / "link.conf";
  std::filesystem::create_symlink(directory_ / "node.conf", link);
  const Result<void> rewritten = RewriteConfigFile(link, options_);
  ASSERT_FALSE(rewritten);
  EXPECT_EQ(rewritten.error().message, "it is a symbolic link");
  EXPECT_TRUE(std::filesystem::is_symlink(link));
  EXPECT_EQ(TextOf(directory_ / "node.conf"), "timeout 1\n");
}

TEST_F(ConfigFileOnDiskTest, NorIsOneWhereTheNewFileWasExpected) {
  std::ofstream(directory_ / "victim") << "untouched";
  std::filesystem::create_symlink(directory_ / "victim", directory_ / "node.conf.new");
  ASSERT_TRUE(RewriteConfigFile(directory_ / "node.conf", options_));
  EXPECT_EQ(TextOf(directory_ / "victim"), "untouched");
  EXPECT_EQ(TextOf(directory_ / "node.conf"), "timeout 2\n");
}

TEST(ConfigFileTest, AMissingFileIsAnError) {
  const Result<void> rewritten = RewriteConfigFile("/nowhere/at/all.conf", Options());
  ASSERT_FALSE(rewritten);
  EXPECT_EQ(rewritten.error().message, "No such file or directory");
}

}  // namespace
}  // namespace cartwheel
