// User: a name with its passwords and rights, made by Redis's ACL rules. It keeps only the SHA-256
// of a password. Plain data.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/users/rules/acl_selector.h"

namespace cartwheel {

inline constexpr std::string_view kDefaultUser = "default";
inline constexpr std::string_view kBadUserName =
    "Usernames can't contain spaces or null characters";

inline constexpr std::string_view kPasswordAsName =
    "the user's name must stand before its password";

// User::Stored, by name.
using UserRules = std::map<std::string, std::string, std::less<>>;

// 64 hex digits.
std::string HashOfPassword(std::string_view password);

struct BadRule {
  std::string rule;         // without any password
  std::string_view reason;  // empty: it opens a selector that never closes
};

class User {
 public:
  // A new user is off, and may do nothing.
  User(std::string name, const RuleSettings& settings);
  // Reads the text of Stored(). After a wrong rule, the user may do nothing.
  static User FromStored(std::string name, std::string_view text);
  // The same for ScriptRights().
  static User FromScriptRights(std::string_view text);

  // A selector in parentheses may span several words. After an error, drop the user. An error
  // hides the word after a password, which may have had a blank. With `is_logged`, it hides every
  // word that is no rule, because a password may lack its '>'.
  std::optional<BadRule> Apply(std::span<const std::string_view> words,
                               const RuleSettings& settings, bool is_logged = false);

  // `db` is the database in which the command would run.
  std::optional<Denial> Check(const Command& command, std::span<const std::string_view> words,
                              uint32_t db) const;
  // Whether a selector has the database, and a pattern to read or write the key. Its commands do
  // not count.
  bool MayUse(uint32_t db, std::string_view key) const;
  // Whether MONITOR may show the user the commands of a database.
  bool MayMonitor(uint32_t db) const;
  // Whether the user's subscription to a channel or pattern gets the keyspace events of a database.
  bool MayHearEvents(uint32_t db, std::string_view subscribed, bool is_pattern) const;
  bool AllowsChannel(std::string_view name, bool is_pattern) const;
  bool Accepts(std::string_view password_hash) const;

  const std::string& name() const { return name_; }
  bool is_on() const { return is_on_; }
  bool needs_no_password() const { return no_password_; }
  bool has_all_rights() const { return has_all_rights_; }
  // Whether any selector lacks a database.
  bool has_database_rules() const { return has_database_rules_; }
  // The rights without the passwords, for the node that runs a script. Empty with all rights.
  // `is_named` puts a line "user NAME" in front.
  std::string_view ScriptRights(bool is_named) const;
  const std::vector<std::string>& password_hashes() const { return password_hashes_; }
  // The first one has the rules that stand outside of parentheses.
  const std::vector<Selector>& selectors() const { return selectors_; }
  std::vector<std::string_view> Flags() const;

  // The rules, as ACL LIST shows them.
  std::string Describe() const;
  // The same with a rule on each line. So no pattern can be taken for the end of a selector.
  std::string Stored() const;
  // Whether the rules say the same. Stored() also tells whether `sanitize-payload` was given.
  bool HasRulesOf(const User& other) const;

 private:
  std::string_view ApplyRule(std::string_view rule, const RuleSettings& settings);
  std::string_view ChangePasswords(std::string_view rule, const RuleSettings& settings);
  std::string_view AddSelector(std::string_view rules, const RuleSettings& settings);
  std::string LoginRules(std::span<const std::string_view> flags, char separator) const;
  std::string Rights(char separator) const;

  std::string name_;
  bool is_on_ = false;
  bool no_password_ = false;
  std::string_view payload_flag_;  // only shown: RESTORE always checks its payload
  std::vector<std::string> password_hashes_;
  std::vector<Selector> selectors_;
  bool has_all_rights_ = false;
  bool has_database_rules_ = false;
  std::string script_rights_;  // with the name
};

}  // namespace cartwheel
