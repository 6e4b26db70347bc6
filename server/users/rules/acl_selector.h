// Selector: one set of rights to commands, keys, channels and databases, made by ACL rules. A user
// may run a command if one of its selectors allows all of it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/table/command_keys.h"
#include "server/table/command_table.h"
#include "server/users/rules/database_rule.h"
#include "server/users/rules/equivalents.h"

namespace cartwheel {

inline constexpr std::string_view kBadRuleSyntax = "Syntax error";

struct RuleSettings {
  bool all_channels = false;  // acl-pubsub-default
  // The ring has stored the rule. A later release may have named a command that this one lacks.
  bool is_stored = false;
};

// Why a command is refused. Of several selectors, the one that gets furthest gives the reason.
struct Denial {
  enum class Kind : uint8_t { kDatabase, kCommand, kKey, kChannel, kSortPattern };

  Kind kind = Kind::kCommand;
  size_t index = 0;         // among the command's keys or words
  std::string_view object;  // the name of the command, key, channel, database or option
};

class Selector {
 public:
  explicit Selector(const RuleSettings& settings);

  // Returns the reason if the rule is wrong, else an empty string.
  std::string_view Apply(std::string_view rule, const RuleSettings& settings);
  // Call it after the last rule. It denies each DYN. command that no rule names, unless all its
  // equivalents are allowed (server/users/rules/equivalents.h).
  void DenyEquivalents();

  // `keys` are those of the words. `db` is the client's database.
  std::optional<Denial> Check(const Command& command, std::span<const std::string_view> words,
                              const UsedKeys& keys, uint32_t db) const;
  bool AllowsKey(const UsedKey& key) const;
  // A pattern of PSUBSCRIBE must equal one of the selector's.
  bool AllowsChannel(std::string_view name, bool is_pattern) const;
  bool AllowsEverything() const;
  // Whether the command may show what happens in the database.
  bool AllowsIn(const Command& command, uint32_t db) const;
  // For a command that finds its keys by itself. If the selector allows it in the database, adds
  // the patterns of the keys that it may read.
  void AddReadPatterns(const Command& command, std::span<const std::string_view> words, uint32_t db,
                       std::vector<std::string>* patterns) const;
  // The same for one key that such a command has found.
  bool AllowsRead(const Command& command, uint32_t db, std::string_view key) const;
  // Whether one pattern lets the command write every key that begins with the prefix.
  bool AllowsWritesUnder(const Command& command, uint32_t db, const std::string& prefix) const;

  const DatabaseRule& databases() const { return databases_; }
  // These return rules, separated by blanks.
  std::string Commands() const;
  std::string Keys() const;
  std::string Channels() const;
  // The rules that make this selector from any new one.
  std::string Describe() const;

 private:
  enum Access : uint8_t { kReads = 1, kWrites = 2 };
  struct KeyPattern {
    std::string pattern;
    uint8_t access;
  };
  // A rule has a category or a command. With neither, it names a command that Cartwheel lacks.
  struct CommandRule {
    std::string text;  // "+get"
    uint32_t category = 0;
    const Command* command = nullptr;
    std::string first_argument = {};  // if set, the rule allows only calls that begin with it

    bool allows() const { return text.front() == '+'; }
    // Such a rule matters even if the earlier ones allow its command.
    bool GrantsByName() const { return allows() && command != nullptr && HasEquivalents(*command); }
    bool Covers(const Command& other) const;
    bool Replaces(const CommandRule& earlier) const;
  };

  std::string_view AddKeyPattern(std::string_view rule);
  std::string_view AddChannel(std::string_view pattern);
  std::string_view AddCommandRule(std::string_view rule, const RuleSettings& settings);
  void Add(CommandRule rule);
  void SetAllCommands(bool allowed);
  bool RulesAllow(const Command& command) const;
  bool RulesAllow(const Equivalents::OfRedis& theirs) const;
  bool AllowsCommand(const Command& command, std::span<const std::string_view> words) const;
  uint8_t AccessToAllKeys() const;
  std::optional<Denial> CheckDatabases(const Command& command,
                                       std::span<const std::string_view> words, uint32_t db) const;

  bool all_commands_ = false;               // before the first rule
  std::vector<CommandRule> command_rules_;  // in order, without those that no longer matter
  std::vector<bool> allowed_;               // their result, by Command::id
  std::set<std::string> narrow_names_;      // at least of those rules that cover no command
  bool all_keys_ = false;
  std::vector<KeyPattern> key_patterns_;
  std::map<std::string, size_t, std::less<>> key_places_;  // in key_patterns_, by pattern
  bool all_channels_;
  std::vector<std::string> channels_;  // in the order of their rules
  std::set<std::string, std::less<>> channel_set_;
  DatabaseRule databases_;
};

// Whether the pattern surely matches every key that begins with the prefix.
bool CoversPrefix(std::string_view pattern, std::string_view prefix);

// Whether the text has a blank or a NUL. No name or pattern may have one.
bool HasBlank(std::string_view text);

}  // namespace cartwheel
