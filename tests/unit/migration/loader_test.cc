#include "migration/loader.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/decimal.h"
#include "migration/held_deadline.h"
#include "migration/unfinished_key.h"
#include "tests/unit/values/rdb/rdb_files.h"
#include "values/rdb/dumped_value.h"

namespace cartwheel {
namespace {

// A load whose replies the test gives.
class Load {
 public:
  explicit Load(std::string file, LoadOptions options = {}, RdbPlace from = {})
      : file_(std::move(file)),
        loader_(SourceOfBytes(file_), InTinyParts(std::move(options)), from) {}

  // All commands that may leave now. A dump shows as its contents: "RESTORE k 0 <a b> ABSTTL; ".
  std::string Sent() {
    std::string sent;
    for (;;) {
      const auto words = loader_.Next(now_ms_);
      if (!words) return words.error().message;
      if (words->empty()) return sent;
      for (const std::string_view word : *words) sent += Show(word) + " ";
      sent.back() = ';';
    }
  }
  // Gives replies such as "OK", "1" and "-BUSY". Returns the commands that follow, or the error.
  std::string After(const std::vector<std::string>& replies) {
    for (const std::string& text : replies) {
      Reply reply;
      reply.type = text[0] == '-' ? Reply::Type::kError : Reply::Type::kInteger;
      reply.text = text.substr(1);
      reply.integer = ParseInteger(text).value_or(0);
      if (auto taken = loader_.OnReply(reply, now_ms_); !taken) return taken.error().message;
    }
    return Sent();
  }
  // Takes the reply to the first SELECT.
  std::string Begin() {
    EXPECT_TRUE(Sent().starts_with("SELECT"));
    return After({"OK"});
  }
  std::string Later(int64_t ms = Loader::kPauseMs) {
    now_ms_ += ms;
    return Sent();
  }
  std::string Counts() const {
    const LoadCounts& counts = loader_.counts();
    return fmt::format("{}{} written, {} stayed, {} expired, {} left out",
                       loader_.done() ? "" : "not done: ", counts.written, counts.stayed,
                       counts.expired, counts.left_out);
  }
  Loader& loader() { return loader_; }
  int64_t now_ms() const { return now_ms_; }
  std::string mark() const { return std::to_string(mark_ms_); }

 private:
  static LoadOptions InTinyParts(LoadOptions options) {
    options.limits.part_bytes = 100;  // two elements
    return options;
  }
  std::string Show(std::string_view word) {
    if (const int64_t ms = ParseInteger(word).value_or(0); IsUnfinishedMark(ms)) {
      mark_ms_ = ms;
      return "MARK";
    }
    auto value = DumpedValue::Read(word, UINT64_MAX);
    if (!value) return std::string(word);
    if (value->type() == DumpedType::kString) return "<" + value->text() + ">";
    std::string shown = "<";
    value->ForEach([&](const DumpedElement& element) {
      shown += element.name;
      shown += element.expires_at_ms != 0 ? fmt::format("@{} ", element.expires_at_ms) : " ";
    });
    shown.back() = '>';
    return shown;
  }

  std::string file_;
  Loader loader_;
  int64_t now_ms_ = 1000;
  int64_t mark_ms_ = 0;  // the last one that was sent
};

LoadOptions Replacing() {
  LoadOptions options;
  options.replace = true;
  return options;
}

std::string TwoKeys() { return RdbFile().String("a", "1").String("b", "2").Finish(); }

std::string LongList() {
  return RdbFile().Expiry(2000).List("l", {"a", "b", "c", "d", "e"}).String("k", "v").Finish();
}

std::string HashUntil(int64_t expires_at_ms) {
  return ExpiringHash(RdbFamily::kRedis, expires_at_ms, {{"f", "v", 0, expires_at_ms}});
}

TEST(LoaderTest, KeysAreWrittenStayOrHaveExpired) {
  RdbFile file;
  file.String("a", "1").Expiry(1000).String("old", "2").Key("gone", HashUntil(9));
  Load load(file.Expiry(1001).String("b", "3").Select(2).String("c", "4").Finish());
  EXPECT_EQ(load.Sent(), "SELECT 0;");
  EXPECT_EQ(load.After({"OK"}), "RESTORE a 0 <1> ABSTTL;RESTORE b 1001 <3> ABSTTL;SELECT 2;");
  EXPECT_EQ(load.After({"OK", "-BUSYKEY exists"}), "");
  EXPECT_EQ(load.After({"OK"}), "RESTORE c 0 <4> ABSTTL;");
  EXPECT_EQ(load.After({"OK"}), "");
  EXPECT_EQ(load.Counts(), "2 written, 1 stayed, 2 expired, 0 left out");
}

TEST(LoaderTest, ALargeCollectionGoesInPartsAndGetsItsExpiryLast) {
  Load load(LongList());
  EXPECT_EQ(load.Begin(), "EXISTS l;");
  EXPECT_EQ(load.After({"0"}), "RESTORE l MARK <a b> ABSTTL;");
  EXPECT_EQ(load.After({"OK"}), "DYN.RESTORE-PART l 2 <c d>;");
  EXPECT_EQ(load.After({"OK"}), "DYN.RESTORE-PART l 4 <e>;");
  EXPECT_EQ(load.After({"OK"}), "PEXPIREAT l 2000;");
  EXPECT_TRUE(load.loader().half_written().has_value());
  EXPECT_EQ(load.After({"1"}), "RESTORE k 0 <v> ABSTTL;");
  EXPECT_FALSE(load.loader().half_written().has_value());
  load.After({"OK"});
  EXPECT_EQ(load.Counts(), "2 written, 0 stayed, 0 expired, 0 left out");
}

TEST(LoaderTest, ALargeKeyThatExistsGetsNoPart) {
  for (const bool is_late : {false, true}) {
    Load load(LongList());
    load.Begin();
    if (is_late) load.After({"0"});
    EXPECT_EQ(load.After({is_late ? "-BUSYKEY exists" : "1"}), "PEXPIRETIME l;");
    EXPECT_EQ(load.After({"7000"}), "RESTORE k 0 <v> ABSTTL;");
    load.After({"OK"});
    EXPECT_EQ(load.Counts(), "1 written, 1 stayed, 0 expired, 0 left out");
    EXPECT_FALSE(load.loader().half_written().has_value());
  }
}

std::string MarkOfLongList() {
  Load load(LongList());
  load.Begin();
  load.After({"0"});
  return load.mark();
}

TEST(LoaderTest, AnUnfinishedKeyGetsTheMissingPartsUnlessItsSizeHasChanged) {
  const auto at_size = [](const std::string& size) {
    Load load(LongList());
    load.Begin();
    load.After({"1"});
    EXPECT_EQ(load.After({MarkOfLongList()}), "LLEN l;");
    return load.After({size});
  };
  EXPECT_EQ(at_size("2"), "DYN.RESTORE-PART l 2 <c d>;");
  EXPECT_EQ(at_size("4"), "DYN.RESTORE-PART l 4 <e>;");
  EXPECT_EQ(at_size("5"), "PEXPIREAT l 2000;");
  for (const char* const size : {"0", "1", "3", "6"}) {
    EXPECT_NE(at_size(size).find("a client has changed it"), std::string::npos) << size;
  }
}

TEST(LoaderTest, AnUnfinishedKeyEndsIfItHasExpiredSince) {
  for (const bool is_unfinished : {false, true}) {
    Load load(LongList());
    EXPECT_EQ(load.Later(1000), "SELECT 0;");
    EXPECT_EQ(load.After({"OK"}), "EXISTS l;");
    EXPECT_EQ(load.After({"1"}), "PEXPIRETIME l;");
    EXPECT_EQ(load.After({is_unfinished ? MarkOfLongList() : "7000"}),
              is_unfinished ? "PEXPIREAT l 2000;" : "RESTORE k 0 <v> ABSTTL;");
  }
}

TEST(LoaderTest, AFirstPartReplacesItsOwnFailedAttempt) {
  Load load(LongList());
  load.Begin();
  load.After({"0"});
  EXPECT_EQ(load.After({"-NOQUORUM"}), "");
  EXPECT_EQ(load.Later(), "RESTORE l MARK <a b> ABSTTL REPLACE;");
}

TEST(LoaderTest, ACommandIsRepeatedInItsDatabaseUntilPatienceEnds) {
  Load load(RdbFile().String("a\n", "1").Select(1).String("b", "2").Finish());
  load.Begin();
  EXPECT_EQ(load.After({"-NOQUORUM 1 of 2", "OK"}), "");
  EXPECT_EQ(load.Later(), "SELECT 0;");
  EXPECT_EQ(load.After({"OK"}), "RESTORE a\n 0 <1> ABSTTL;SELECT 1;");
  load.Later(60'000);
  EXPECT_EQ(load.After({"-BUSY now"}),
            "cannot write key \"a\\n\" of database 0: BUSY now (tried for 60 s)");
}

TEST(LoaderTest, ANewConnectionGetsWhatTheLostOneOwed) {
  Load load(TwoKeys(), Replacing());
  load.Begin();
  load.After({"OK"});
  EXPECT_TRUE(load.loader().OnDisconnect(load.now_ms()).has_value());
  EXPECT_EQ(load.Later(), "SELECT 0;");
  EXPECT_EQ(load.After({"OK"}), "RESTORE b 0 <2> ABSTTL REPLACE;");
  load.After({"OK"});
  EXPECT_EQ(load.Counts(), "2 written, 0 stayed, 0 expired, 0 left out");
}

TEST(LoaderTest, AnyOtherErrorEndsTheLoad) {
  Load select(TwoKeys());
  select.Sent();
  EXPECT_EQ(select.After({"-ERR out of range"}), "cannot select database 0: ERR out of range");
  Load write(TwoKeys());
  write.Begin();
  EXPECT_EQ(write.After({"OK", "-OOM"}), "cannot write key \"b\" of database 0: OOM");
  EXPECT_FALSE(write.loader().done());
}

TEST(LoaderTest, ALoadResumesBeforeTheFirstKeyWithoutAReply) {
  const std::string file = RdbFile().Select(4).String("a", "1").String("b", "2").Finish();
  Load load(file);
  load.Begin();
  load.After({"OK"});
  Load resumed(file, Replacing(), load.loader().resume_place());
  EXPECT_EQ(resumed.Sent(), "SELECT 4;");
  EXPECT_EQ(resumed.After({"OK"}), "RESTORE b 0 <2> ABSTTL REPLACE;");
}

TEST(LoaderTest, OnlySoManyCommandsWait) {
  LoadOptions options;
  options.most_commands = 1;
  Load load(TwoKeys(), options);
  EXPECT_EQ(load.Begin(), "RESTORE a 0 <1> ABSTTL;");
}

TEST(LoaderTest, AChoiceOfKeysLeavesTheLibrariesOut) {
  RdbFile file;
  file.Raw("\xf5\x01x").String("a1", "1").Select(1).String("a2", "2").String("b", "3");
  const std::string bytes = file.Finish();
  LoadOptions options;
  options.match = "a*";
  options.only_db = 1;
  Load chosen(bytes, options);
  EXPECT_EQ(chosen.Begin(), "RESTORE a2 0 <2> ABSTTL;");
  chosen.After({"OK"});
  EXPECT_EQ(chosen.Counts(), "1 written, 0 stayed, 0 expired, 2 left out");

  Load all(bytes);
  EXPECT_EQ(all.Sent(), "FUNCTION LOAD x;SELECT 0;");
  all.After({"-ERR Library 'x' already exists"});
  EXPECT_EQ(all.loader().counts().libraries_stayed, 1U);
}

TEST(LoaderTest, SiblingsComeBackNewestFirstIfAskedFor) {
  RdbFile file;
  file.Sibling("oldest").Sibling("older", 3000).Expiry(2000).String("k", "shown");
  const std::string bytes = file.Sibling("lives").Expiry(5).String("old", "x").Finish();
  EXPECT_EQ(Load(bytes).Begin(), "RESTORE k 2000 <shown> ABSTTL;");
  LoadOptions options;
  options.siblings = true;
  EXPECT_EQ(Load(bytes, options).Begin(),
            "DYN.RESTORE-SIBLINGS k NX 2000 shown 3000 older 0 oldest;"
            "DYN.RESTORE-SIBLINGS old NX 5 x 0 lives;");
}

TEST(LoaderTest, HeldDeadlinesKeepEvenExpiredKeysAndFields) {
  LoadOptions options;
  options.holds_deadlines = true;
  Load load(RdbFile().Expiry(5).String("k", "v").Key("h", HashUntil(9)).Finish(), options);
  EXPECT_EQ(load.Begin(), fmt::format("RESTORE k {} <v> ABSTTL;RESTORE h 0 <f@{}> ABSTTL;",
                                      kHoldMs + 5, kHoldMs + 9));
}

}  // namespace
}  // namespace cartwheel
