#include "server/users/rules/acl_selector.h"

#include <algorithm>
#include <utility>

#include "base/glob.h"
#include "base/glob_prefix.h"
#include "base/text.h"
#include "server/table/command_categories.h"
#include "server/users/rules/absent_names.h"

namespace cartwheel {
namespace {

constexpr std::string_view kUnknownInRule = "Unknown command or category name in ACL";
// A new rule is compared with all earlier ones. Only rules with a first argument can be so many.
constexpr size_t kMostCommandRules = 5000;

// By Command::id. A subcommand also has the categories of its container.
const std::vector<uint32_t>& CategoriesById() {
  static const std::vector<uint32_t> kCategories = [] {
    std::vector<uint32_t> categories(cartwheel::CommandCount());
    for (const Command& command : CommandTable()) {
      categories[command.id] = CategoriesOf(command);
      for (const Command& subcommand : command.subcommands) {
        categories[subcommand.id] = CategoriesOf(subcommand) | categories[command.id];
      }
    }
    return categories;
  }();
  return kCategories;
}

bool MatchesWhole(std::string_view pattern, std::string_view text) {
  int64_t steps = INT64_MAX;
  return GlobMatch(pattern, text).Go(&steps) == GlobMatch::Outcome::kMatches;
}

void AppendRule(std::string_view prefix, std::string_view rest, std::string* text) {
  text->append(text->empty() ? "" : " ").append(prefix).append(rest);
}

// Whether `is_true` holds for the command and all its subcommands.
template <typename Predicate>
bool HoldsForAll(const Command& command, Predicate is_true) {
  return is_true(command) && std::ranges::all_of(command.subcommands, is_true);
}

// The words that name channels. Leaving a channel needs no right.
std::span<const std::string_view> ChannelsOf(const Command& command,
                                             std::span<const std::string_view> words) {
  const std::string_view name = command.name;
  if ((command.flags & kPubSub) == 0 || words.size() < 2) return {};
  if (name == "publish" || name == "spublish") return words.subspan(1, 1);
  const bool subscribes = name == "subscribe" || name == "ssubscribe" || name == "psubscribe";
  return words.subspan(subscribes ? 1 : words.size());
}

}  // namespace

bool CoversPrefix(std::string_view pattern, std::string_view prefix) {
  return GlobCoversPrefix(pattern, prefix);
}

bool HasBlank(std::string_view text) {
  return std::ranges::any_of(text,
                             [](char c) { return c == 0 || c == ' ' || (c >= '\t' && c <= '\r'); });
}

Selector::Selector(const RuleSettings& settings)
    : allowed_(CommandCount()), all_channels_(settings.all_channels) {}

std::string_view Selector::Apply(std::string_view rule, const RuleSettings& settings) {
  const auto is = [rule](std::string_view name) { return EqualsIgnoreCase(rule, name); };
  if (rule.empty() || HasBlank(rule)) return kBadRuleSyntax;
  if (is("allkeys") || is("~*") || is("resetkeys")) {
    all_keys_ = !is("resetkeys");
    key_patterns_.clear();
    key_places_.clear();
  } else if (is("allchannels") || is("&*") || is("resetchannels")) {
    all_channels_ = !is("resetchannels");
    channels_.clear();
    channel_set_.clear();
  } else if (is("allcommands") || is("+@all") || is("nocommands") || is("-@all")) {
    SetAllCommands(is("allcommands") || is("+@all"));
  } else if (is("alldbs")) {
    databases_ = {};
  } else if (DatabaseRule::Binds(rule)) {
    return databases_.Apply(rule);
  } else if (rule[0] == '~' || rule[0] == '%') {
    return AddKeyPattern(rule);
  } else if (rule[0] == '&') {
    return AddChannel(rule.substr(1));
  } else {
    return rule[0] == '+' || rule[0] == '-' ? AddCommandRule(rule, settings) : kBadRuleSyntax;
  }
  return {};
}

// ~pattern, %R~pattern, %W~pattern or %RW~pattern
std::string_view Selector::AddKeyPattern(std::string_view rule) {
  if (all_keys_) {
    return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not "
           "have any effect. Try 'resetkeys' to start with an empty list of patterns";
  }
  const size_t tilde = std::min(rule.find('~'), rule.size());
  uint8_t access = 0;
  for (const char letter : tilde == 0 ? "RW" : UpperCase(rule.substr(1, tilde - 1))) {
    const uint8_t bit = letter == 'R' ? kReads : kWrites;
    if ((letter != 'R' && letter != 'W') || (access & bit) != 0) return kBadRuleSyntax;
    access |= bit;
  }
  if (access == 0) return kBadRuleSyntax;
  const std::string_view pattern = rule.substr(std::min(tilde + 1, rule.size()));
  const auto [place, is_new] = key_places_.emplace(pattern, key_patterns_.size());
  if (is_new) key_patterns_.push_back({std::string(pattern), 0});
  key_patterns_[place->second].access |= access;
  return {};
}

std::string_view Selector::AddChannel(std::string_view pattern) {
  if (all_channels_) {
    return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does "
           "not have any effect. Try 'resetchannels' to start with an empty list of channels";
  }
  if (channel_set_.emplace(pattern).second) channels_.emplace_back(pattern);
  return {};
}

// +@category, +command, +command|subcommand or +command|first-argument; the first three also with -
std::string_view Selector::AddCommandRule(std::string_view rule, const RuleSettings& settings) {
  CommandRule made{LowerCase(rule)};
  const std::string name = made.text.substr(1);
  const bool is_category = name.starts_with('@');
  made.category = is_category ? FindCategory(name.substr(1)).value_or(0) : 0;
  made.command = is_category ? nullptr : FindByFullName(name);
  const size_t bar = name.rfind('|');
  const Command* const before = bar != name.npos ? FindByFullName(name.substr(0, bar)) : nullptr;
  if (made.command == nullptr && before != nullptr && made.allows()) {
    if (before->container != nullptr) return "Allowing first-arg of a subcommand is not supported";
    if (bar + 1 == name.size()) return kBadRuleSyntax;
    if (before->subcommands.empty()) {
      made.command = before;
      made.first_argument = name.substr(bar + 1);
    }
  }
  if (made.command == nullptr && made.category == 0 && !settings.is_stored && !IsAbsentName(name) &&
      !IsForeignName(name)) {
    return kUnknownInRule;
  }
  const size_t earlier = command_rules_.size();
  Add(std::move(made));
  if (command_rules_.size() > std::max(earlier, kMostCommandRules) && !settings.is_stored) {
    return "A selector may have 5000 rules for commands: allow a command with all its arguments";
  }
  return {};
}

bool Selector::CommandRule::Covers(const Command& other) const {
  if (category != 0) return (CategoriesById()[other.id] & category) != 0;
  return first_argument.empty() && command != nullptr &&
         (&other == command || other.container == command);
}

bool Selector::CommandRule::Replaces(const CommandRule& earlier) const {
  if (std::string_view(text).substr(1) == std::string_view(earlier.text).substr(1)) return true;
  if (earlier.command == nullptr || !Covers(*earlier.command)) return false;
  return category == 0 || !allows() || !earlier.GrantsByName();
}

// A category stays even if it changes nothing today. It may matter for a later release's commands.
void Selector::Add(CommandRule rule) {
  // A rule that covers no command can replace only its twin. There may be thousands of those.
  const bool covers =
      rule.category != 0 || (rule.command != nullptr && rule.first_argument.empty());
  if (covers || !narrow_names_.insert(rule.text.substr(1)).second) {
    std::erase_if(command_rules_, [&rule](const CommandRule& old) { return rule.Replaces(old); });
  }
  const auto is_so_already = [&](const Command& command) {
    return (covers ? RulesAllow(command) : bool{allowed_[command.id]}) == rule.allows();
  };
  const bool is_needless = rule.command != nullptr
                               ? HoldsForAll(*rule.command, is_so_already)
                               : command_rules_.empty() && all_commands_ == rule.allows();
  if (rule.category != 0) {
    const std::vector<uint32_t>& categories = CategoriesById();
    for (size_t id = 0; id < categories.size(); ++id) {
      if ((categories[id] & rule.category) != 0) allowed_[id] = rule.allows();
    }
  } else if (rule.command != nullptr && rule.first_argument.empty()) {
    allowed_[rule.command->id] = rule.allows();
    for (const Command& subcommand : rule.command->subcommands) {
      allowed_[subcommand.id] = rule.allows();
    }
  }
  if (!is_needless || rule.GrantsByName()) command_rules_.push_back(std::move(rule));
}

void Selector::SetAllCommands(bool allowed) {
  all_commands_ = allowed;
  command_rules_.clear();
  narrow_names_.clear();
  allowed_.assign(allowed_.size(), allowed);
}

bool Selector::RulesAllow(const Command& command) const {
  const auto last = std::find_if(command_rules_.rbegin(), command_rules_.rend(),
                                 [&command](const auto& rule) { return rule.Covers(command); });
  return last != command_rules_.rend() ? last->allows() : all_commands_;
}

// A command that Cartwheel lacks has no categories. So only a rule with its name denies it.
bool Selector::RulesAllow(const Equivalents::OfRedis& theirs) const {
  if (theirs.command != nullptr) return RulesAllow(*theirs.command);
  const std::string_view container = theirs.name.substr(0, theirs.name.find('|'));
  const auto names_it = [&](const CommandRule& rule) {
    const std::string_view name = std::string_view(rule.text).substr(1);
    return name == theirs.name || name == container;
  };
  const auto last = std::find_if(command_rules_.rbegin(), command_rules_.rend(), names_it);
  return last == command_rules_.rend() || last->allows();
}

void Selector::DenyEquivalents() {
  const auto is_allowed = [this](const auto& theirs) { return RulesAllow(theirs); };
  for (const Equivalents& row : AllEquivalents()) {
    const auto names_ours = [&row](const CommandRule& rule) {
      return rule.allows() && rule.category == 0 && rule.Covers(*row.ours);
    };
    allowed_[row.ours->id] =
        RulesAllow(*row.ours) && (std::ranges::all_of(row.theirs, is_allowed) ||
                                  std::ranges::any_of(command_rules_, names_ours));
  }
}

bool Selector::AllowsCommand(const Command& command,
                             std::span<const std::string_view> words) const {
  if (allowed_[command.id] || (command.flags & kNoAuth) != 0) return true;
  return words.size() > 1 && std::ranges::any_of(command_rules_, [&](const CommandRule& rule) {
           return rule.command == &command && !rule.first_argument.empty() &&
                  EqualsIgnoreCase(rule.first_argument, words[1]);
         });
}

// A command that only tells whether a key exists needs either kind of access.
bool Selector::AllowsKey(const UsedKey& key) const {
  if (all_keys_ || (key.flags & kKeyNotKey) != 0) return true;
  const int needed = ((key.flags & kKeyAccess) != 0 ? kReads : 0) |
                     ((key.flags & (kKeyInsert | kKeyDelete | kKeyUpdate)) != 0 ? kWrites : 0);
  return std::ranges::any_of(key_patterns_, [&](const KeyPattern& own) {
    return (own.access & needed) == needed && MatchesWhole(own.pattern, key.name);
  });
}

bool Selector::AllowsChannel(std::string_view name, bool is_pattern) const {
  if (all_channels_) return true;
  if (is_pattern) return channel_set_.contains(name);
  return std::ranges::any_of(channels_,
                             [name](const std::string& own) { return MatchesWhole(own, name); });
}

uint8_t Selector::AccessToAllKeys() const {
  if (all_keys_) return kReads | kWrites;
  const auto star = std::ranges::find(key_patterns_, "*", &KeyPattern::pattern);
  return star != key_patterns_.end() ? star->access : 0;
}

bool Selector::AllowsEverything() const {
  return all_commands_ && std::ranges::all_of(command_rules_, &CommandRule::allows) && all_keys_ &&
         all_channels_ && databases_.allows_all();
}

bool Selector::AllowsIn(const Command& command, uint32_t db) const {
  return databases_.Allows(db) && AllowsCommand(command, {});
}

void Selector::AddReadPatterns(const Command& command, std::span<const std::string_view> words,
                               uint32_t db, std::vector<std::string>* patterns) const {
  if (!databases_.Allows(db) || !AllowsCommand(command, words)) return;
  if (all_keys_) patterns->emplace_back("*");
  for (const KeyPattern& own : key_patterns_) {
    if ((own.access & kReads) != 0) patterns->push_back(own.pattern);
  }
}

bool Selector::AllowsRead(const Command& command, uint32_t db, std::string_view key) const {
  return AllowsIn(command, db) && AllowsKey({key, kReadsKey});
}

bool Selector::AllowsWritesUnder(const Command& command, uint32_t db,
                                 const std::string& prefix) const {
  const auto covers = [&prefix](const KeyPattern& own) {
    return (own.access & kWrites) != 0 && CoversPrefix(own.pattern, prefix);
  };
  return AllowsIn(command, db) && (all_keys_ || std::ranges::any_of(key_patterns_, covers));
}

// The channels of keyspace events belong to their database.
[[gnu::noinline]] std::optional<Denial> Selector::CheckDatabases(
    const Command& command, std::span<const std::string_view> words, uint32_t db) const {
  if (const std::optional<size_t> word = databases_.RefusedWord(command, words, db)) {
    return Denial{Denial::Kind::kDatabase, *word, *word == 0 ? command.name : words[*word]};
  }
  for (const std::string_view channel : ChannelsOf(command, words)) {
    const std::optional<uint32_t> of_events = DatabaseOfEvents(channel);
    if (of_events && !databases_.Allows(*of_events)) {
      return Denial{Denial::Kind::kDatabase, 0, channel};
    }
  }
  return std::nullopt;
}

std::optional<Denial> Selector::Check(const Command& command,
                                      std::span<const std::string_view> words, const UsedKeys& keys,
                                      uint32_t db) const {
  if (!databases_.allows_all()) [[unlikely]] {
    if (const auto denial = CheckDatabases(command, words, db)) return denial;
  }
  if (!AllowsCommand(command, words)) return Denial{Denial::Kind::kCommand, 0, command.name};
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!AllowsKey(keys[i])) return Denial{Denial::Kind::kKey, i, keys[i].name};
  }
  if ((command.flags & (kPubSub | kMovableKeys)) == 0) return std::nullopt;
  const auto channels = ChannelsOf(command, words);
  for (size_t i = 0; i < channels.size(); ++i) {
    if (AllowsChannel(channels[i], command.name == "psubscribe")) continue;
    return Denial{Denial::Kind::kChannel, i, channels[i]};
  }
  if (!HasUnknownKeys(command) || (AccessToAllKeys() & kReads) != 0) return std::nullopt;
  const std::string_view option = PatternOptionOf(words);
  if (option.empty()) return std::nullopt;
  return Denial{Denial::Kind::kSortPattern, 0, option};
}

std::string Selector::Commands() const {
  std::string text = all_commands_ ? "+@all" : "-@all";
  for (const CommandRule& rule : command_rules_) AppendRule("", rule.text, &text);
  return text;
}

std::string Selector::Keys() const {
  if (AccessToAllKeys() == (kReads | kWrites)) return "~*";
  constexpr std::string_view kPrefixes[] = {"", "%R~", "%W~", "~"};
  std::string text;
  for (const KeyPattern& own : key_patterns_) AppendRule(kPrefixes[own.access], own.pattern, &text);
  return text;
}

std::string Selector::Channels() const {
  std::string text = all_channels_ ? "&*" : "";
  for (const std::string& pattern : channels_) AppendRule("&", pattern, &text);
  return text;
}

std::string Selector::Describe() const {
  std::string text = Keys();
  if (!all_channels_) AppendRule("", "resetchannels", &text);
  if (all_channels_ || !channels_.empty()) AppendRule("", Channels(), &text);
  // Without `alldbs`, Redis and earlier releases can read the text.
  if (!databases_.allows_all()) AppendRule("", databases_.Text(), &text);
  AppendRule("", Commands(), &text);
  return text;
}

}  // namespace cartwheel
