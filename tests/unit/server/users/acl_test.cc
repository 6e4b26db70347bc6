#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "base/text.h"
#include "server/options/acl_file.h"
#include "server/users/acl_log.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

User UserWith(std::string_view rules) {
  User user("u", {});
  const auto bad = user.Apply(SplitAt(rules, " "), {});
  EXPECT_FALSE(bad) << rules;
  return user;
}

// The name of the command, key or channel that is refused, or "ok".
std::string RefusedIn(const User& user, std::string_view line, uint32_t db = 0) {
  const auto words = SplitAt(line, " ");
  const auto denial = user.Check(*FindCommand(words), words, db);
  return denial ? std::string(denial->object) : "ok";
}

TEST(AclTest, ACommandNeedsEachDatabaseThatItReaches) {
  const User user = UserWith("+@all ~* &* db=2,1");
  EXPECT_FALSE(user.has_all_rights());
  for (const std::string_view line : {"get a", "move a 2", "copy a b db 2", "eval x 0", "dbsize"}) {
    EXPECT_EQ(RefusedIn(user, line, 1), "ok") << line;
    EXPECT_EQ(RefusedIn(user, line, 0), line.substr(0, line.find(' ')));
  }
  for (const std::string_view line : {"select 3", "move a 3", "copy a b db 2 replace db 3",
                                      "swapdb 1 3", "dyn.layout 3 spread", "dyn.sites home 3 a"}) {
    EXPECT_EQ(RefusedIn(user, line, 1), "3") << line;
  }
  for (const std::string_view line :
       {"ping", "select 1", "select x", "publish a b", "client tracking on bcast"}) {
    EXPECT_EQ(RefusedIn(user, line, 0), "ok") << line;
  }
  EXPECT_EQ(RefusedIn(user, "copy db 3", 1), "ok");
  EXPECT_EQ(RefusedIn(user, "flushall", 1), "flushall");
}

TEST(AclTest, ASelectorGrantsItsRightsOnlyInItsDatabases) {
  const User user =
      User::FromStored("u", UserWith("allchannels (db=1 +@all ~* &*) (db=2 +get ~a)").Stored());
  EXPECT_EQ(RefusedIn(user, "get a", 2), "ok");
  EXPECT_EQ(RefusedIn(user, "get b", 2), "b");
  EXPECT_TRUE(user.MayMonitor(1) && user.MayHearEvents(1, "*", true));
  EXPECT_FALSE(user.MayMonitor(2) || user.MayHearEvents(2, "*", true));
}

TEST(AclTest, AKeyThatLooksLikeAnOptionHidesNoOtherKey) {
  const User user = UserWith("+@all ~own ~by ~get ~limit ~store");
  for (const std::string_view line :
       {"SORT own STORE by STORE other", "SORT own STORE limit STORE other",
        "SORT own BY store STORE other", "SORT own LIMIT 0 1 STORE other",
        "GEORADIUS own 0 0 1 km STOREDIST store STORE other",
        "GEORADIUSBYMEMBER own store 1 km STORE other", "XREAD COUNT 1 STREAMS own other 0 0",
        "XREADGROUP GROUP streams streams STREAMS other >", "ZUNIONSTORE own 2 own other",
        "MIGRATE h 1 own 0 1 AUTH keys KEYS own other", "EVAL s 2 own other", "DYN.GET other",
        "DYN.EXPLAIN other", "MEMORY USAGE other", "OBJECT FREQ other"}) {
    EXPECT_EQ(RefusedIn(user, line), "other") << line;
  }
  EXPECT_EQ(RefusedIn(user, "GEORADIUS own 0 0 1 km STORE store COUNT 1"), "ok");
  EXPECT_EQ(RefusedIn(user, "SORT own BY nosort"), "ok");
  EXPECT_EQ(RefusedIn(user, "SORT own STORE by GET other*"), "GET");
  EXPECT_EQ(RefusedIn(user, "SORT_RO own BY other*"), "BY");
}

TEST(AclTest, ALaterRuleReplacesThoseThatItCovers) {
  EXPECT_EQ(UserWith("+get +set -get").Describe(), "off sanitize-payload resetchannels -@all +set");
  EXPECT_EQ(UserWith("+config|get +select|0 +@all -config +config|get").Describe(),
            "off sanitize-payload resetchannels +@all -config +config|get");
  const User user = UserWith("+select|0 +sync -@connection");
  EXPECT_EQ(user.Describe(), "off sanitize-payload resetchannels -@all +sync -@connection");
  EXPECT_EQ(RefusedIn(user, "SELECT 0"), "select");
}

TEST(AclTest, StoredRulesMakeTheSameUser) {
  User user = UserWith("on >a %R~* %W~* ~more &a) +@read -keys");
  const std::string_view selector[] = {"(~a) +get)"};
  ASSERT_FALSE(user.Apply(selector, {.all_channels = true}));
  const User again = User::FromStored("u", user.Stored());
  EXPECT_EQ(again.Describe(), user.Describe());
  EXPECT_TRUE(again.Accepts(HashOfPassword("a")));
  EXPECT_FALSE(User::FromScriptRights(user.ScriptRights(true)).Accepts(HashOfPassword("a")));
}

TEST(AclTest, SanitizePayloadIsStoredOnlyIfItWasGiven) {
  const User plain = UserWith("on");
  const User flagged = UserWith("on sanitize-payload");
  EXPECT_EQ(plain.Stored(), "on\nresetchannels\n-@all");
  EXPECT_EQ(flagged.Stored(), "on\nsanitize-payload\nresetchannels\n-@all");
  EXPECT_TRUE(plain.HasRulesOf(flagged));
  for (const char* other : {"on skip-sanitize-payload", "off", "on >a", "on +get"}) {
    EXPECT_FALSE(plain.HasRulesOf(UserWith(other))) << other;
  }
}

TEST(AclTest, TheRightsOfAScriptMayNameItsUser) {
  const User user = UserWith("on >a +get");
  EXPECT_EQ(user.ScriptRights(false), "resetchannels\n-@all\n+get");
  EXPECT_EQ(User::FromScriptRights(user.ScriptRights(false)).name(), "");
  const User named = User::FromScriptRights(user.ScriptRights(true));
  EXPECT_EQ(named.name(), user.name());
  EXPECT_EQ(named.ScriptRights(true), user.ScriptRights(true));
  EXPECT_EQ(User("new", {}).ScriptRights(false), "-@all");
  EXPECT_EQ(UserWith("~* &* +@all").ScriptRights(true), "");
}

TEST(AclTest, ALaterReleasesRulesGiveNoRights) {
  EXPECT_EQ(User::FromStored("u", "on\n+later\n+@later\n+get").Describe(),
            "on sanitize-payload resetchannels -@all +later +@later +get");
  EXPECT_EQ(User::FromStored("u", "on\nnopass\n+@all\nlater").Describe(),
            "off sanitize-payload resetchannels -@all");
}

TEST(AclTest, AFileMayBeSavedByAnyEditor) {
  const auto users =
      ParseAclFile("\xef\xbb\xbf# users\r\n\r\n  user\ta on >p\r\nuser b (+get  ~k)", "f", false);
  ASSERT_TRUE(users) << users.error().message;
  EXPECT_TRUE(User::FromStored("a", users->at("a")).Accepts(HashOfPassword("p")));
  EXPECT_EQ(RefusedIn(User::FromStored("b", users->at("b")), "GET k"), "ok");
}

TEST(AclTest, AFilesErrorsNameEveryLineAndNoPassword) {
  const auto users = ParseAclFile(
      "user a on\nuser a off\nuser b >hunter2 +nothing\nuser c >hun hunter2\nuser d <hunter2\n"
      "user e (>hunter2 +get)\nuser f #hunter2\nhunter2\nuser >hunter2\nuser g (>hunter2\n"
      "user h on hunter2\n",
      "f", false);
  ASSERT_FALSE(users);
  const std::string& error = users.error().message;
  for (int line = 2; line <= 11; ++line) {
    EXPECT_NE(error.find("f:" + std::to_string(line) + ": "), std::string::npos) << error;
  }
  EXPECT_EQ(error.find("hunter2"), std::string::npos) << error;
}

TEST(AclTest, TheLogCountsRepeatsForAMinute) {
  AclLog log;
  const auto add = [&log](std::string object, int64_t at_s) {
    log.Add({{"key", "toplevel", std::move(object), "u"}, "", at_s * 1'000'000}, 3);
  };
  add("a", 0);
  add("b", 1);
  add("a", 2);
  ASSERT_EQ(log.entries().size(), 2u);
  EXPECT_EQ(log.entries().front().count, 2);
  add("a", 63);
  add("c", 64);
  ASSERT_EQ(log.entries().size(), 3u);
  EXPECT_EQ(log.entries()[1].count, 1);
}

}  // namespace
}  // namespace cartwheel
