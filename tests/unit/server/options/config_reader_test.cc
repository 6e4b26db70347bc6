#include "server/options/config_reader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "server/options/config_file.h"

namespace cartwheel {
namespace {

using namespace std::string_literals;

class ConfigReaderTest : public testing::Test {
 protected:
  void SetUp() override {
    char made[] = "/tmp/config_reader_test_XXXXXX";
    ASSERT_NE(mkdtemp(made), nullptr);
    folder_ = made;
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  void Write(const std::string& name, std::string_view text) const {
    std::ofstream(folder_ + "/" + name, std::ios::binary) << text;
  }

  // Returns the error without the folder's name, or "accepted".
  std::string Read(std::string_view text, std::vector<const char*> flags = {}) {
    Write("a.conf", text);
    const std::string path = folder_ + "/a.conf";
    flags.insert(flags.begin(), {path.c_str(), "--dir", folder_.c_str()});
    const Result<CommandLine> parsed = ParseCommandLine(flags);
    if (parsed) options_ = parsed->options;
    notes_ = parsed ? fmt::format("{}", fmt::join(parsed->notes, "\n")) : "";
    std::string error = parsed ? "accepted" : parsed.error().message;
    for (size_t at = 0; (at = error.find(folder_ + "/")) != std::string::npos;) {
      error.erase(at, folder_.size() + 1);
    }
    return error;
  }

  static testing::AssertionResult Has(const std::string& text, std::string_view part) {
    if (text.find(part) != std::string::npos) return testing::AssertionSuccess();
    return testing::AssertionFailure() << "'" << part << "' is not in: " << text;
  }

  std::string folder_;
  Options options_;
  std::string notes_;
};

TEST_F(ConfigReaderTest, OneStartReportsAllMistakes) {
  EXPECT_EQ(Read("maxclient 100\ntimeout 5 # idle\nuser app on +nothing\nr 5\n", {"--hzz", "1"}),
            "the options have 5 mistakes:\n"
            "  a.conf:1: unknown option 'maxclient' (value '100'): did you mean maxclients?\n"
            "  a.conf:2: option 'timeout': bad value '5 # idle': wrong number of arguments; a "
            "comment needs a line of its own\n"
            "  unknown option 'hzz' (value '1'): did you mean hz?\n"
            "  a.conf:3: option 'user': user 'app', rule '+nothing': Unknown command or category "
            "name in ACL\n"
            "  option 'r': bad value '5': more than n");
}

TEST_F(ConfigReaderTest, TuningTakesOneLineOfTheLogAndOtherDirectivesTheirOwn) {
  ASSERT_EQ(Read("hz 20\nsave 1 1\nsave 2 2\nHZ 30\nmasterauth hunter2\nrepl-timeout 1\n"
                 "lazyfree-lazy-expire yes\nmaxmemory-policy volatile-ttl\n"),
            "accepted");
  EXPECT_EQ(notes_,
            "`masterauth` is ignored: a node follows no primary; `cluster-secret` protects the "
            "links between nodes\n"
            "`maxmemory-policy volatile-ttl` is ignored: without `maxmemory` it evicts nothing\n"
            "`save` is ignored: every write is stored, and only BGSAVE writes an RDB file\n"
            "ignored, because they tune parts of Redis that Cartwheel lacks: hz, repl-timeout, "
            "lazyfree-lazy-expire");
  EXPECT_TRUE(CheckOptions(options_));
}

TEST_F(ConfigReaderTest, AGuardIsRefusedUnlessItIsOff) {
  EXPECT_TRUE(Has(Read("min-replicas-to-write 1"), "`w`"));
  EXPECT_EQ(Read("tls-auth-clients-user CN"), "accepted");
  EXPECT_TRUE(Has(Read("slaveof 127.0.0.1 1"), "cartwheelctl import"));
  EXPECT_TRUE(Has(Read("loadmodule a.so"), "no modules"));
  EXPECT_TRUE(Has(Read("replica-of 127.0.0.1 1"), "did you mean replicaof?"));
  EXPECT_TRUE(Has(Read("cluster_secret x"), "did you mean cluster-secret?"));
  EXPECT_TRUE(Has(Read("rename-command FLUSHAL \"\""), "there is no command 'FLUSHAL'"));
  EXPECT_TRUE(Has(Read("rename-command FLUSHALL get"), "another command"));
  EXPECT_TRUE(Has(Read("rename-command FLUSHALL"), "its new name"));
  EXPECT_EQ(Read("min-replicas-to-write 0\nreplicaof NO ONE\nrename-command SLAVEOF ''"),
            "accepted");
}

TEST_F(ConfigReaderTest, RedisNamesSetOurOptions) {
  ASSERT_EQ(Read("appendfsync ALWAYS\ncommandlog-slow-execution-max-len 7\ncluster-port 0\n"
                 "cluster-announce-port 9\nengine memory\nappendonly Yes\nloglevel nothing",
                 {"--timeout 4"}),
            "accepted");
  EXPECT_EQ(options_.fsync, FsyncPolicy::kAlways);
  EXPECT_EQ(options_.slowlog_max_entries, 7u);
  EXPECT_EQ(options_.bus_port, 16379);
  EXPECT_EQ(options_.announce_port, 9);
  EXPECT_EQ(options_.engine, EngineKind::kLmdb);
  EXPECT_EQ(options_.loglevel, std::nullopt);
  EXPECT_EQ(options_.timeout_s, 4);
}

TEST_F(ConfigReaderTest, APolicyThatEvictsChoosesTheCacheOnlyIfNothingAsksForTheDisk) {
  const std::string cache = "maxmemory 300mb\nmaxmemory-policy allkeys-lru\n";
  ASSERT_EQ(Read(cache + "appendonly yes", {"--appendonly", "no"}), "accepted");
  EXPECT_EQ(options_.engine, EngineKind::kMemory);
  EXPECT_TRUE(Has(notes_, "chooses `engine memory`"));
  EXPECT_TRUE(Has(RewriteConfig(cache, options_), "\nengine memory\n"));
  EXPECT_TRUE(Has(Read(cache + "appendonly yes"), "add `engine memory`"));
  EXPECT_TRUE(Has(Read(cache + "engine lmdb"), "`engine` says lmdb"));
  std::filesystem::create_directory(folder_ + "/store");
  EXPECT_TRUE(Has(Read(cache), "`dir` has an lmdb store"));
}

TEST_F(ConfigReaderTest, IncludedFilesCountInTheirPlaceAndInTheOrderOfTheirNames) {
  Write("2.inc", "timeout 2\nmaxclients 2\n");
  Write("1.inc", "timeout 1\n");
  const std::string include = "include " + folder_ + "/";
  const std::string text = "timeout 9\n" + include + "*.inc\n" + include + "*.none\nmaxclients 3\n";
  ASSERT_EQ(Read(text), "accepted");
  EXPECT_EQ(options_.timeout_s, 2);
  EXPECT_EQ(options_.maxclients, 3u);

  ASSERT_TRUE(SetOption(&options_, "timeout", "0"));
  ASSERT_EQ(Read(RewriteConfig(text, options_)), "accepted");
  EXPECT_EQ(options_.timeout_s, 0);

  Write("loop", "\n" + include + "a.conf");
  EXPECT_EQ(Read(include + "loop\n" + include + "gone"),
            "the options have 2 mistakes:\n"
            "  loop:2: option 'include': bad value 'a.conf': it includes itself\n"
            "  a.conf:2: option 'include': bad value 'gone': cannot be read: No such file or "
            "directory");
}

TEST_F(ConfigReaderTest, AFileIsReadAsEditorsSaveItOrRefusedWithTheCause) {
  ASSERT_EQ(Read("\xef\xbb\xbf# one\rtimeout 5\r\rrequirepass a\xc2\xa0z\r"), "accepted");
  EXPECT_EQ(options_.timeout_s, 5);
  EXPECT_EQ(options_.requirepass, "a\xc2\xa0z");
  EXPECT_TRUE(Has(Read("#\r\n\rtimeout x"), "a.conf:3: "));
  for (const std::string& text : {"\xff\xfe#\0"s, "\xfe\xff\0#"s, "#\0 \0"s, "\0#\0 "s}) {
    EXPECT_TRUE(Has(Read(text), "UTF-16"));
  }
  for (const char* const line :
       {"timeout\xc2\xa0 5", "requirepass\xc2\xa0x", "requirepass x\xc2\xa0",
        "bind 127.0.0.1\xc2\xa0::1", "maxmemory 1\xc2\xa0gb",
        "user app on +@all ~app:*\xc2\xa0-flushall"}) {
    EXPECT_TRUE(Has(Read(line), "no-break space"));
  }
  EXPECT_TRUE(Has(Read("REDIS0010\xfa\t\0\0"s), "no text"));
  EXPECT_TRUE(Has(Read("\x1b[2J 1"), "'\\x1b[2J'"));
}

TEST_F(ConfigReaderTest, AnOptionalAddressMayBeAbsent) {
  ASSERT_EQ(Read("bind -192.0.2.77 127.0.0.1"), "accepted");
  EXPECT_EQ(options_.bind, std::vector<std::string>{"127.0.0.1"});
  EXPECT_EQ(options_.announce_host, "127.0.0.1");
  EXPECT_FALSE(options_.KeepsBusClosed());
  EXPECT_TRUE(Has(Read("bind -192.0.2.77"), "none of them"));
}

TEST_F(ConfigReaderTest, ALoneNodeKeepsABusClosedThatWouldBeOpenToAllOrHasNoPort) {
  for (const char* const text : {"bind * -::*", "port 0\nunixsocket s"}) {
    ASSERT_EQ(Read(text), "accepted");
    EXPECT_TRUE(options_.KeepsBusClosed());
    EXPECT_TRUE(Has(Read(text, {"--seeds", "127.0.0.1:1"}), "the bus "));
  }
}

TEST(CommandNamesTest, LinesApplyInTheirOrder) {
  CommandNames names;
  EXPECT_EQ(names.Rename("GET", "fetch"), "");
  EXPECT_EQ(names.Rename("del", "Get"), "");
  EXPECT_EQ(names.Rename("keys", ""), "");
  EXPECT_EQ(names.Rename("keys", "list"), "an earlier line has renamed 'keys'");
  EXPECT_EQ(names.RealName("FETCH"), "get");
  EXPECT_EQ(names.RealName("get"), "del");
  EXPECT_EQ(names.RealName("DEL"), std::nullopt);
  EXPECT_EQ(names.RealName("SET"), "SET");
  EXPECT_EQ(names.SpokenName("get"), "fetch");
  EXPECT_EQ(names.SpokenName("keys"), std::nullopt);
}

TEST_F(ConfigReaderTest, ANewFileGoesWhereItsFolderIs) {
  std::filesystem::create_directory(folder_ + "/only-in-dir");
  ASSERT_EQ(Read("logfile only-in-dir/log\npidfile pid"), "accepted");
  EXPECT_EQ(options_.logfile, folder_ + "/only-in-dir/log");
  EXPECT_EQ(options_.pidfile, "pid");
  EXPECT_TRUE(Has(Read("logfile nowhere/log\ntimeout x"), "its folder is missing"));
}

TEST_F(ConfigReaderTest, ValkeysUsersMayHaveAllDatabases) {
  EXPECT_EQ(Read("user default on nopass sanitize-payload ~* &* alldbs +@all"), "accepted");
  EXPECT_EQ(Read("user app on db=1"), "accepted");
  EXPECT_TRUE(Has(Read("user app on db=-1"), "database ID is out of range"));
}

}  // namespace
}  // namespace cartwheel
