// Feeds arbitrary bytes to the parsers of ACL rules and files. Each line is one word of ACL
// SETUSER. The stored rules of an accepted user must make a user with the same rights.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/text.h"
#include "server/commands/families.h"
#include "server/options/acl_file.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

void CheckSameRights(const User& a, const User& b, std::vector<std::string_view> words) {
  const auto compare = [&](const Command& command) {
    for (const uint32_t db : {0U, 1U}) {
      CHECK(a.Check(command, words, db).has_value() == b.Check(command, words, db).has_value());
    }
  };
  for (const Command& command : CommandTable()) {
    words[0] = command.name;
    compare(command);
    for (const Command& subcommand : command.subcommands) compare(subcommand);
  }
}

void CheckRules(std::string_view input) {
  constexpr size_t kMostWords = 8;
  const RuleSettings settings{.all_channels = input.size() % 2 == 1};
  (void)ParseAclFile(input, "file", settings.all_channels);
  const std::vector<std::string_view> rules = SplitAt(input, "\n");
  User user("name", settings);
  if (user.Apply(rules, settings)) return;
  const User stored = User::FromStored("name", user.Stored());
  CHECK(stored.selectors().size() == user.selectors().size());
  CHECK(stored.password_hashes() == user.password_hashes() && stored.Flags() == user.Flags());
  // The rules' own patterns make likely keys and channels.
  std::vector<std::string_view> words = {""};
  for (const std::string_view word : SplitAt(input, "\n ~&|")) {
    if (words.size() < kMostWords) words.push_back(word);
  }
  CheckSameRights(user, stored, words);
  if (user.has_all_rights()) return;
  CheckSameRights(user, User::FromScriptRights(user.ScriptRights(true)), words);
}

}  // namespace
}  // namespace cartwheel

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cartwheel::InstallCommands();
  cartwheel::CheckRules({reinterpret_cast<const char*>(data), size});
  return 0;
}
