#include "server/users/rules/acl_user.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "base/hash.h"
#include "base/text.h"

namespace cartwheel {
namespace {

constexpr size_t kHashDigits = 64;
constexpr std::string_view kPayloadFlags[] = {"sanitize-payload", "skip-sanitize-payload"};

constexpr std::string_view kPasswordSigns = "><#!";
// Each login compares all of them.
constexpr size_t kMostPasswords = 1000;

constexpr std::string_view kNameSign = "user ";  // no rule begins so

std::string NameLine(std::string_view name) { return fmt::format("{}{}\n", kNameSign, name); }

bool IsAboutPassword(std::string_view rule) {
  return rule.substr(0, 1).find_first_of(kPasswordSigns) == 0;
}

std::string WithoutPasswords(std::string_view rule) {
  const std::string_view shown = Shown(rule);
  const size_t sign = shown.find_first_of(kPasswordSigns);
  if (sign == std::string_view::npos) return std::string(shown);
  return std::string(shown.substr(0, sign + 1)) + "(redacted)";
}

}  // namespace

User::User(std::string name, const RuleSettings& settings)
    : name_(std::move(name)),
      selectors_{Selector(settings)},
      script_rights_(NameLine(name_) + "-@all") {}

std::string HashOfPassword(std::string_view password) {
  const auto digest = Sha256(password);
  return Hex({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

User User::FromStored(std::string name, std::string_view text) {
  const RuleSettings settings{.is_stored = true};
  User user(name, settings);
  return user.Apply(SplitAt(text, "\n"), settings) ? User(std::move(name), settings) : user;
}

User User::FromScriptRights(std::string_view text) {
  const size_t end = text.find('\n');
  if (!text.starts_with(kNameSign) || end == std::string_view::npos) return FromStored({}, text);
  const std::string_view name = text.substr(kNameSign.size(), end - kNameSign.size());
  return FromStored(std::string(name), text.substr(end + 1));
}

std::string_view User::ScriptRights(bool is_named) const {
  const std::string_view text = script_rights_;
  return is_named || text.empty() ? text : text.substr(kNameSign.size() + name_.size() + 1);
}

std::optional<BadRule> User::Apply(std::span<const std::string_view> words,
                                   const RuleSettings& settings, bool is_logged) {
  bool follows_password = false;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view first = words[i];
    std::string rule(first);
    while (rule.starts_with('(') && !rule.ends_with(')')) {
      if (++i == words.size()) return BadRule{WithoutPasswords(first), {}};
      rule.append(" ").append(words[i]);
    }
    const std::string_view reason = ApplyRule(rule, settings);
    if (!reason.empty()) {
      if (reason != kBadRuleSyntax) return BadRule{WithoutPasswords(rule), reason};
      if (follows_password) return BadRule{"(the word after a password)", reason};
      return BadRule{is_logged ? fmt::format("(number {})", i + 1) : WithoutPasswords(rule),
                     reason};
    }
    follows_password = rule.starts_with('>') || rule.starts_with('<');
  }
  for (Selector& selector : selectors_) selector.DenyEquivalents();
  has_all_rights_ = std::ranges::any_of(selectors_, &Selector::AllowsEverything);
  has_database_rules_ =
      !std::ranges::all_of(selectors_, &DatabaseRule::allows_all, &Selector::databases);
  script_rights_ = has_all_rights_ ? "" : NameLine(name_) + Rights('\n');
  return std::nullopt;
}

std::string_view User::ApplyRule(std::string_view rule, const RuleSettings& settings) {
  const auto is = [rule](std::string_view name) { return EqualsIgnoreCase(rule, name); };
  if (rule.empty()) return {};
  if (IsAboutPassword(rule)) return ChangePasswords(rule, settings);
  if (rule.starts_with('(')) return AddSelector(rule.substr(1, rule.size() - 2), settings);
  if (is("on") || is("off")) {
    is_on_ = is("on");
  } else if (is("nopass") || is("resetpass")) {
    no_password_ = is("nopass");
    password_hashes_.clear();
  } else if (is(kPayloadFlags[0]) || is(kPayloadFlags[1])) {
    payload_flag_ = kPayloadFlags[is(kPayloadFlags[0]) ? 0 : 1];
  } else if (is("clearselectors")) {
    selectors_.erase(selectors_.begin() + 1, selectors_.end());
  } else if (is("reset")) {
    *this = User(std::move(name_), settings);
    payload_flag_ = kPayloadFlags[0];
  } else {
    return selectors_.front().Apply(rule, settings);
  }
  return {};
}

// >password and #hash add one, <password and !hash remove one.
std::string_view User::ChangePasswords(std::string_view rule, const RuleSettings& settings) {
  const std::string_view rest = rule.substr(1);
  const bool is_hash = rule[0] == '#' || rule[0] == '!';
  if (is_hash &&
      (rest.size() != kHashDigits || rest.find_first_not_of("0123456789abcdef") != rest.npos)) {
    return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
           "characters";
  }
  std::string hash = is_hash ? std::string(rest) : HashOfPassword(rest);
  if (rule[0] == '<' || rule[0] == '!') {
    if (std::erase(password_hashes_, hash) > 0) return {};
    return "The password you are trying to remove from the user does not exist";
  }
  if (std::ranges::count(password_hashes_, hash) == 0) {
    if (password_hashes_.size() >= kMostPasswords && !settings.is_stored) {
      return "A user may have 1000 passwords: remove some, or make more users";
    }
    password_hashes_.push_back(std::move(hash));
  }
  no_password_ = false;
  return {};
}

std::string_view User::AddSelector(std::string_view rules, const RuleSettings& settings) {
  Selector& selector = selectors_.emplace_back(settings);
  for (const std::string_view rule : SplitAt(rules, " ")) {
    if (const std::string_view reason = selector.Apply(rule, settings); !reason.empty()) {
      return reason;
    }
  }
  return {};
}

std::optional<Denial> User::Check(const Command& command, std::span<const std::string_view> words,
                                  uint32_t db) const {
  const UsedKeys keys = KeysUsedBy(command, words);
  std::optional<Denial> furthest;
  for (const Selector& selector : selectors_) {
    const std::optional<Denial> denial = selector.Check(command, words, keys, db);
    if (!denial) return std::nullopt;
    if (!furthest ||
        std::tie(denial->kind, denial->index) > std::tie(furthest->kind, furthest->index)) {
      furthest = denial;
    }
  }
  return furthest;
}

bool User::MayUse(uint32_t db, std::string_view key) const {
  return has_all_rights_ || std::ranges::any_of(selectors_, [&](const Selector& selector) {
           return selector.databases().Allows(db) && selector.AllowsKey({key, kKeyRead});
         });
}

bool User::MayMonitor(uint32_t db) const {
  if (!has_database_rules_) return true;
  const Command& monitor = *FindCommand("monitor");
  return std::ranges::any_of(
      selectors_, [&](const Selector& selector) { return selector.AllowsIn(monitor, db); });
}

bool User::MayHearEvents(uint32_t db, std::string_view subscribed, bool is_pattern) const {
  if (!has_database_rules_) return true;
  const Command& subscribe = *FindCommand(is_pattern ? "psubscribe" : "subscribe");
  return std::ranges::any_of(selectors_, [&](const Selector& selector) {
    return selector.AllowsIn(subscribe, db) && selector.AllowsChannel(subscribed, is_pattern);
  });
}

bool User::AllowsChannel(std::string_view name, bool is_pattern) const {
  return std::ranges::any_of(selectors_, [&](const Selector& selector) {
    return selector.AllowsChannel(name, is_pattern);
  });
}

bool User::Accepts(std::string_view password_hash) const {
  const auto is_same = [&](const std::string& own) { return SameBytes(own, password_hash); };
  return is_on_ && (no_password_ || std::ranges::any_of(password_hashes_, is_same));
}

std::vector<std::string_view> User::Flags() const {
  std::vector<std::string_view> flags = {is_on_ ? "on" : "off"};
  if (no_password_) flags.emplace_back("nopass");
  flags.push_back(payload_flag_.empty() ? kPayloadFlags[0] : payload_flag_);
  return flags;
}

std::string User::Stored() const {
  std::vector<std::string_view> flags = Flags();
  if (payload_flag_.empty()) flags.pop_back();  // the text stays that of earlier releases
  return LoginRules(flags, '\n') + '\n' + Rights('\n');
}

bool User::HasRulesOf(const User& other) const {
  return Flags() == other.Flags() && password_hashes_ == other.password_hashes_ &&
         Rights('\n') == other.Rights('\n');
}

std::string User::LoginRules(std::span<const std::string_view> flags, char separator) const {
  std::string text;
  for (const std::string_view flag : flags) text.append(flag).push_back(separator);
  for (const std::string& hash : password_hashes_) text.append("#" + hash).push_back(separator);
  text.pop_back();
  return text;
}

std::string User::Rights(char separator) const {
  std::string text = selectors_.front().Describe();
  std::ranges::replace(text, ' ', separator);
  for (const Selector& selector : std::span(selectors_).subspan(1)) {
    text.append(1, separator).append("(" + selector.Describe() + ")");
  }
  return text;
}

std::string User::Describe() const { return LoginRules(Flags(), ' ') + ' ' + Rights(' '); }

}  // namespace cartwheel
