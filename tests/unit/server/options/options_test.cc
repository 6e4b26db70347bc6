#include "server/options/options.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <initializer_list>

namespace cartwheel {
namespace {

Result<CommandLine> Parse(std::initializer_list<const char*> arguments) {
  return ParseCommandLine(std::span(arguments.begin(), arguments.size()));
}

std::string ErrorOf(std::initializer_list<const char*> arguments) {
  const Result<CommandLine> parsed = Parse(arguments);
  return parsed ? "accepted" : parsed.error().message;
}

// A configuration file that is removed with the test.
class ConfigFile {
 public:
  explicit ConfigFile(std::string_view text) {
    char path[] = "/tmp/options_test_XXXXXX";
    const int fd = mkstemp(path);
    EXPECT_GE(fd, 0);
    close(fd);
    path_ = path;
    std::ofstream(path_) << text;
  }
  ~ConfigFile() { std::filesystem::remove(path_); }
  const char* path() const { return path_.c_str(); }

 private:
  std::string path_;
};

TEST(OptionsTest, EveryStatedDefaultIsTheDefault) {
  for (const OptionRow& row : OptionTable()) {
    // These defaults follow from other options.
    if (row.name == "bus-port" || row.name.starts_with("announce-")) continue;
    if (row.name == "seeds" || row.name == "read-lease") continue;
    Options options;
    const std::string before = row.print(options);
    ASSERT_TRUE(SetOption(&options, row.name, row.default_text)) << row.name;
    EXPECT_EQ(row.print(options), before) << row.name;
  }
}

TEST(OptionsTest, ARowReadsBackItsOwnText) {
  const std::pair<const char*, const char*> values[] = {
      {"port", "7001"},
      {"bind", "127.0.0.1 ::1"},
      {"engine", "memory"},
      {"maxmemory", "104857600"},
      {"fsync", "always"},
      {"seeds", "a.example:17001,[::1]:17002"},
      {"bootstrap", "yes"},
      {"partitions", "1024"},
      {"placement", "tokens"},
      {"tokens", "1024"},
      {"partitioner", "md5"},
      {"together", "0-3,7"},
      {"strict", "1-3"},
      {"replace", "0123456789abcdef9d0a16a121edc615dc7da558"},
      {"transfer-rate", "0"},
      {"weight", "0.5"},
      {"loglevel", "debug"},
      {"client-output-buffer-limit", "normal 100 50 7 slave 5 4 3 pubsub 2 1 0"},
      {"requirepass", "a b"},
      {"replica-timeout", "1000"},
      {"zone", "rack-1"},
      {"n", "7"},
  };
  for (const auto& [name, value] : values) {
    Options options;
    const OptionRow* const row = FindOption(name);
    ASSERT_NE(row, nullptr) << name;
    ASSERT_NE(row->print(options), value) << name;
    ASSERT_TRUE(SetOption(&options, name, value)) << name;
    EXPECT_EQ(row->print(options), value);
    EXPECT_TRUE(options.Given(name));
  }
}

TEST(OptionsTest, AnUnreadableValueIsNamedAndChangesNothing) {
  const std::pair<const char*, const char*> values[] = {
      {"port", "-1"},
      {"port", "65536"},
      {"port", "80x"},
      {"port", ""},
      {"bind", ""},
      {"engine", "rocks"},
      {"maxmemory", "-1"},
      {"maxmemory", "1tb"},
      {"fsync", "maybe"},
      {"seeds", "nowhere"},
      {"seeds", "a:0"},
      {"bootstrap", "true"},
      {"n", "8"},
      {"n", "0"},
      {"partitions", "3"},
      {"partitions", "32768"},
      {"placement", "odd"},
      {"tokens", "0"},
      {"tokens", "1025"},
      {"replace", "0123"},
      {"replace", "0123456789abcdef0000000000000000000000000"},
      {"transfer-rate", "fast"},
      {"weight", "0"},
      {"weight", "heavy"},
      {"loglevel", "loud"},
      {"zone", ""},
      {"cluster-name", ""},
      {"databases", "0"},
      {"client-output-buffer-limit", "master 1 1 1"},
      {"client-output-buffer-limit", "normal 1 1"},
      {"maxmemory", "99999999999gb"},
  };
  for (const auto& [name, value] : values) {
    Options options;
    const std::string before = FindOption(name)->print(options);
    const Result<void> set = SetOption(&options, name, value);
    ASSERT_FALSE(set) << name << " " << value;
    const std::string named = std::string("option '") + name + "': bad value '" + value + "': ";
    EXPECT_TRUE(set.error().message.starts_with(named)) << set.error().message;
    EXPECT_GT(set.error().message.size(), named.size());
    EXPECT_EQ(FindOption(name)->print(options), before);
    EXPECT_FALSE(options.Given(name));
  }
}

TEST(OptionsTest, SizesAreReadAsRedisReadsThem) {
  EXPECT_EQ(ParseBytes("100"), 100u);
  EXPECT_EQ(ParseBytes("1k"), 1000u);
  EXPECT_EQ(ParseBytes("1kb"), 1024u);
  EXPECT_EQ(ParseBytes("5M"), 5000000u);
  EXPECT_EQ(ParseBytes("5Mb"), 5u << 20);
  EXPECT_EQ(ParseBytes("1GB"), 1u << 30);
  EXPECT_EQ(ParseBytes("2g"), 2000000000u);
  EXPECT_EQ(ParseBytes("gb"), std::nullopt);
  EXPECT_EQ(ParseBytes("1 gb"), std::nullopt);
}

TEST(OptionsTest, AFileHasCommentsQuotesAndAnyCase) {
  Options options;
  const Result<void> parsed = ParseConfig(
      "# a comment\n\n  PORT 7001\r\nbind 127.0.0.1 ::1\nrequirepass \"a \\\"b\\x41\"\n"
      "cluster-name 'x y'\nunixsocket \"\"",
      "test.conf", &options);
  ASSERT_TRUE(parsed) << parsed.error().message;
  EXPECT_EQ(options.port, 7001);
  EXPECT_EQ(options.bind, (std::vector<std::string>{"127.0.0.1", "::1"}));
  EXPECT_EQ(options.requirepass, "a \"bA");
  EXPECT_EQ(options.cluster_name, "x y");
  EXPECT_EQ(options.unixsocket, "");
}

TEST(OptionsTest, AMistakeInAFileIsNamedWithItsLine) {
  Options options;
  const Result<void> unknown = ParseConfig("port 7001\ncolour blue\n", "a.conf", &options);
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().message,
            "a.conf:2: unknown option 'colour' (value 'blue'): remove it, or look for its name in "
            "`cartwheel --help`");
  const Result<void> quotes = ParseConfig("dir \"x", "a.conf", &options);
  ASSERT_FALSE(quotes);
  EXPECT_EQ(quotes.error().message, "a.conf:1: option 'dir': unbalanced quotes");
}

TEST(OptionsTest, NoErrorRepeatsAPassword) {
  Options options;
  for (const char* const line :
       {"requirepass hunter2 x", "requirepass \"hunter2", "requirepass=hunter2",
        "requirepass\"hunter2", "requirepass: hunter2", "reqirepass hunter2", "requirepas hunter2",
        "cluster-secret hunter2 x", "cluster-secet hunter2", "masteraut hunter2",
        "primaryaut hunter2", "rename-comand CONFIG hunter2", "rename-command CONFI hunter2",
        "tls-key-file-pass hunter2 x", "usr app on >hunter2"}) {
    const Result<void> parsed = ParseConfig(line, "a.conf", &options);
    ASSERT_FALSE(parsed) << line;
    EXPECT_EQ(parsed.error().message.find("hunter2"), std::string::npos) << parsed.error().message;
  }
  for (const std::string& error :
       {ErrorOf({"--requirepass", "hunter2", "x"}), ErrorOf({"--requirepass=hunter2"}),
        ErrorOf({"--cluster-secret", "hunter2", "--cluster-secret", "hunter2", "x"})}) {
    EXPECT_NE(error, "accepted");
    EXPECT_EQ(error.find("hunter2"), std::string::npos) << error;
  }
}

TEST(OptionsTest, FlagsWinOverTheFile) {
  const ConfigFile file("port 7001\nzone east\n");
  const Result<CommandLine> parsed = Parse({file.path(), "--port", "7002"});
  ASSERT_TRUE(parsed) << parsed.error().message;
  EXPECT_EQ(parsed->options.port, 7002);
  EXPECT_EQ(parsed->options.zone, "east");
  EXPECT_EQ(parsed->config_file, file.path());
}

TEST(OptionsTest, SeveralWordsOfAFlagAreOneValue) {
  const Result<CommandLine> parsed = Parse({"--bind", "127.0.0.1", "::1", "--port", "7001"});
  ASSERT_TRUE(parsed) << parsed.error().message;
  EXPECT_EQ(parsed->options.bind.size(), 2u);
  EXPECT_EQ(Parse({"--bind", "127.0.0.1 ::1"})->options.bind.size(), 2u);
}

TEST(OptionsTest, TheCommandLineNamesWhatIsWrong) {
  EXPECT_EQ(ErrorOf({"--prot", "7"}), "unknown option 'prot' (value '7'): did you mean port?");
  EXPECT_EQ(ErrorOf({"--port=7001"}), "option 'port': a blank stands before its value");
  EXPECT_EQ(ErrorOf({"-p", "7001"}), "unexpected argument '-p': the option is --port");
  EXPECT_EQ(ErrorOf({"--bind", "::1", "-p", "7001"}),
            "unexpected argument '-p': the option is --port");
  EXPECT_EQ(ErrorOf({"--zone", "-p"}), "accepted");
  EXPECT_EQ(ErrorOf({"--port"}), "option 'port': bad value '': wrong number of arguments");
  EXPECT_EQ(ErrorOf({"--announce-host", "a b"}),
            "option 'announce-host': bad value 'a b': argument must not have blanks in it");
  EXPECT_EQ(ErrorOf({"--zone", "a\nb"}),
            "option 'zone': bad value 'a\\x0ab': argument must not have blanks in it");
  EXPECT_EQ(ErrorOf({""}), "config file '': cannot be read: No such file or directory");
  EXPECT_EQ(ErrorOf({"--port", "1", "2"}),
            "option 'port': bad value '1 2': wrong number of arguments");
  EXPECT_EQ(ErrorOf({"/nowhere/x.conf"}),
            "config file '/nowhere/x.conf': cannot be read: No such file or directory");
  EXPECT_EQ(ErrorOf({"/tmp"}), "config file '/tmp': cannot be read: Is a directory");
  EXPECT_EQ(ErrorOf({"--users", "default", "on", ">hunter2"}),
            "unknown option 'users' (value '(redacted)'): did you mean user?");
}

TEST(OptionsTest, OptionsThatContradictEachOtherAreRefused) {
  EXPECT_EQ(ErrorOf({"--n", "2", "--r", "3"}), "option 'r': bad value '3': more than n");
  EXPECT_EQ(ErrorOf({"--w", "4"}), "option 'w': bad value '4': more than n");
  EXPECT_EQ(
      ErrorOf({"--replace", "0123456789abcdef"}),
      "option 'replace': bad value '0123456789abcdef9d0a16a121edc615dc7da558': it needs seeds");
  EXPECT_EQ(ErrorOf({"--replace", "0123456789abcdef", "--seeds", "a:1"}), "accepted");
  EXPECT_EQ(ErrorOf({"--maxmemory", "1kb"}), "accepted");
  EXPECT_EQ(
      ErrorOf({"--maxmemory", "1kb", "--engine", "memory", "--maxmemory-policy", "allkeys-lru"}),
      "option 'maxmemory': bad value '1024': an empty node needs 4mb");
  EXPECT_EQ(ErrorOf({"--maxmemory", "4mb", "--engine", "memory"}), "accepted");
  EXPECT_EQ(ErrorOf({"--port", "60000"}),
            "option 'bus-port': bad value '': port + 10000 is past 65535, so it must be given");
  EXPECT_EQ(ErrorOf({"--port", "7001", "--bus-port", "7001"}),
            "option 'bus-port': bad value '7001': that is port");
  EXPECT_EQ(ErrorOf({"--bind", "0.0.0.0", "--seeds", "a:1"}),
            "option 'bind': bad value '0.0.0.0': beyond loopback the bus needs a cluster-secret");
  EXPECT_EQ(ErrorOf({"--bind", "127.1.evil.example", "--seeds", "a:1"}),
            "option 'bind': bad value '127.1.evil.example': beyond loopback the bus needs a "
            "cluster-secret");
  EXPECT_EQ(ErrorOf({"--bind", "127.9.9.9", "127.1", "::1", "localhost"}), "accepted");
  EXPECT_EQ(ErrorOf({"--bind", "0.0.0.0", "--cluster-secret", "sixteen bytes it"}), "accepted");
}

TEST(OptionsTest, APasswordWithoutASecretAllowsOnlySeedsThatNameThisNode) {
  const auto starts = [](const char* bind, const char* seeds) {
    return Parse({"--requirepass", "p", "--bind", bind, "--seeds", seeds}).has_value();
  };
  EXPECT_TRUE(starts("127.0.0.1", ""));
  EXPECT_TRUE(starts("127.0.0.1", "127.0.0.1:16379,localhost:16379"));
  EXPECT_TRUE(starts("0.0.0.0", "127.0.0.2:16379"));
  EXPECT_FALSE(starts("127.0.0.1", "127.0.0.2:16379"));
  EXPECT_FALSE(starts("127.0.0.1", "127.0.0.1:16379,127.0.0.1:16380"));
  EXPECT_FALSE(starts("0.0.0.0", "b:16379"));
  EXPECT_TRUE(Parse({"--requirepass", "p", "--announce-host", "b", "--announce-bus-port", "9",
                     "--seeds", "b:9"}));
}

TEST(OptionsTest, APasswordNeedsASecretForTheBusAndNeitherIsRepeated) {
  EXPECT_EQ(ErrorOf({"--requirepass", "hunter2", "--seeds", "b:1"}),
            "option 'requirepass': the seed b:1 is another node, and without a secret the bus of a "
            "ring gives everything away: start all nodes with the same cluster-secret, of 16 bytes "
            "or more");
  EXPECT_EQ(ErrorOf({"--requirepass", "hunter2", "--seeds", "b:1", "--cluster-secret",
                     "sixteen bytes it"}),
            "accepted");
  const std::string way_out =
      ": give all nodes the same longer one, such as the output of `head -c 32 /dev/urandom | "
      "base64`";
  EXPECT_EQ(ErrorOf({"--cluster-secret", "only fifteen by"}),
            "option 'cluster-secret': it has 15 bytes, and must have 16 or more" + way_out);
  Options options;
  const Result<void> parsed = ParseConfig("Cluster-Secret short\n", "a.conf", &options);
  ASSERT_FALSE(parsed);
  EXPECT_EQ(
      parsed.error().message,
      "a.conf:1: option 'cluster-secret': it has 5 bytes, and must have 16 or more" + way_out);
}

TEST(OptionsTest, DerivedOptionsAreFilledIn) {
  const Result<CommandLine> parsed = Parse({"--port", "7001", "--n", "1"});
  ASSERT_TRUE(parsed) << parsed.error().message;
  EXPECT_EQ(parsed->options.bus_port, 17001);
  EXPECT_EQ(parsed->options.announce_port, 7001);
  EXPECT_EQ(parsed->options.announce_bus_port, 17001);
  EXPECT_EQ(parsed->options.announce_host, "127.0.0.1");
  EXPECT_EQ(parsed->options.r, 1);
  EXPECT_EQ(parsed->options.w, 1);
}

TEST(OptionsTest, HelpListsEveryOptionWithItsDefault) {
  const std::string help = HelpText();
  for (const OptionRow& row : OptionTable()) {
    const std::string text(row.default_text.empty() ? "none" : row.default_text);
    const size_t at = help.find("  --" + std::string(row.name) + " ");
    ASSERT_NE(at, std::string::npos) << row.name;
    const std::string line = help.substr(at, help.find('\n', at) - at);
    EXPECT_NE(line.find("(default: " + text + ")"), std::string::npos) << line;
  }
}

}  // namespace
}  // namespace cartwheel
