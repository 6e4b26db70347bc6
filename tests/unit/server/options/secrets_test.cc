#include "server/options/secrets.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/options/options.h"

namespace cartwheel {
namespace {

using Arguments = std::vector<std::string>;

Arguments Hidden(Arguments words) {
  const std::vector<std::string_view> views(words.begin(), words.end());
  HideSecrets(*FindCommand(views), words);
  return words;
}

TEST(SecretsTest, PasswordsAreHiddenWhereverTheyStand) {
  EXPECT_EQ(Hidden({"AUTH", "a"}), (Arguments{"AUTH", "(redacted)"}));
  EXPECT_EQ(Hidden({"auth", "u", "a"}), (Arguments{"auth", "(redacted)", "(redacted)"}));
  EXPECT_EQ(
      Hidden({"hello", "3", "SETNAME", "n", "auth", "u", "p", "x"}),
      (Arguments{"hello", "3", "SETNAME", "n", "auth", "(redacted)", "(redacted)", "(redacted)"}));
  EXPECT_EQ(Hidden({"hello", "3", "SETNAME", "auth", "auth", "u", "p"}),
            (Arguments{"hello", "3", "SETNAME", "auth", "(redacted)", "(redacted)", "(redacted)"}));
  EXPECT_EQ(Hidden({"config", "set", "timeout", "1", "RequirePass", "p", "cluster-secret", "q"}),
            (Arguments{"config", "set", "timeout", "1", "RequirePass", "(redacted)", "(redacted)",
                       "(redacted)"}));
  EXPECT_EQ(Hidden({"acl", "setuser", "u", ">p"}),
            (Arguments{"acl", "setuser", "(redacted)", "(redacted)"}));
}

TEST(SecretsTest, PasswordsAreHiddenWhereAWordIsMissing) {
  EXPECT_EQ(Hidden({"config", "set", "timeout", "requirepass", "p", "masterauth", "q"}),
            (Arguments{"config", "set", "timeout", "requirepass", "(redacted)", "(redacted)",
                       "(redacted)"}));
}

TEST(SecretsTest, OnlyRequirepassIsShownByConfigGet) {
  for (const OptionRow& row : OptionTable()) {
    const bool hidden =
        row.name == "cluster-secret" || row.name.ends_with("-key-file-pass") || row.name == "user";
    EXPECT_EQ(IsSecretOption(row.name), hidden || row.name == "requirepass") << row.name;
    EXPECT_EQ(IsHiddenOption(row.name), hidden) << row.name;
  }
  EXPECT_TRUE(IsSecretOption("RequirePas"));
  EXPECT_FALSE(IsSecretOption("tls-auth-clients"));
}

TEST(SecretsTest, EverythingElseIsShown) {
  for (const Arguments& words :
       {Arguments{"set", "auth", "requirepass"}, Arguments{"config", "get", "requirepass"},
        Arguments{"hello", "3"}, Arguments{"ping"}}) {
    EXPECT_EQ(Hidden(words), words);
  }
}

}  // namespace
}  // namespace cartwheel
